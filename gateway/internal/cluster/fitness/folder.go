package fitness

// This file checks the folders in which a node writes.

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"gongji/gateway/config"
	"gongji/gateway/internal/support/finding"
	"gongji/gateway/internal/support/scratch"
)

// ListFolders returns data_dir and the configured folders of archives.
func ListFolders(c config.Config) []string {
	all := []string{c.DataDir, c.Audit.ArchiveDir, c.Evidence.ArchiveDir, c.Payments.ArchiveDir}
	return slices.DeleteFunc(all, func(dir string) bool { return dir == "" })
}

// TryFolder writes a file in a folder, or in the nearest one above it that exists. It returns that folder and the time
// of the write.
func TryFolder(c config.Config, dir string) (string, time.Duration, finding.Finding) {
	if f := CheckOwners(c, dir); f.Verdict == finding.Failed {
		return dir, 0, f
	}
	took, err := timeSync(dir)
	for errors.Is(err, fs.ErrNotExist) && dir != filepath.Dir(dir) { // The node creates what is missing.
		dir = filepath.Dir(dir)
		took, err = timeSync(dir)
	}
	if cause, ok := errors.AsType[*fs.PathError](err); ok { // The file's random name would only distract.
		err = fmt.Errorf("%s: %w", dir, cause.Err)
	}
	if err != nil {
		return dir, 0, finding.Fail("cannot be written", "无法写入").Show(err).Fix(
			"Create the folder, and make the node's user its owner (chown). Its disk must be writable and have free space.",
			"请创建该目录，并使其属于节点的用户（chown）。其磁盘须可写且有剩余空间。")
	}
	return dir, took, finding.Pass("writable", "可以写入")
}

func timeSync(dir string) (time.Duration, error) {
	f, err := os.CreateTemp(dir, ".check-*")
	if err != nil {
		return 0, err
	}
	began := time.Now()
	_, err = f.WriteString("gateway check\n")
	err = errors.Join(err, f.Sync())
	return time.Since(began), errors.Join(err, f.Close(), os.Remove(f.Name()))
}

// ownersMax limits the entries of each folder whose owners are checked. The last names are those of the newest files.
const ownersMax = 256

// CheckOwners finds what another user has left in a node's folder, for example after a start as root. If root calls it,
// the node's user is the owner of both the folder and the node's private key.
func CheckOwners(c config.Config, dir string) finding.Finding {
	user := os.Geteuid()
	key, err := os.Stat(c.TLS.KeyFile)
	home, unread := os.Stat(dir)
	if user == 0 && err == nil && unread == nil && ownerOf(key) == ownerOf(home) {
		user = ownerOf(key)
	}
	const depth = 3 // reaches the files of the log, the state and the snapshots
	if user > 0 {
		if path, owner := findForeign(dir, user, depth); path != "" {
			chown := fmt.Sprintf("chown -R %d %s", user, dir)
			return finding.Fail("a file has another owner than the node's user", "文件不属于节点的用户").
				Show(fmt.Sprintf("%s, uid %d", path, owner)).Fix(
				"Stop the node, run "+chown+" as root, and start the node only as its own user.",
				"请停止节点，以 root 执行 "+chown+"，并只以节点的用户启动它。")
		}
	}
	return finding.Pass("the owners are correct", "属主正确")
}

// findForeign returns the first entry that the user cannot change. It skips what a backup job of root may leave.
func findForeign(dir string, user, depth int) (string, int) {
	entries, _ := os.ReadDir(dir) // The test of writing reports a folder that cannot be used.
	for _, e := range entries[max(len(entries)-ownersMax, 0):] {
		info, err := e.Info()
		if err != nil || slices.ContainsFunc(harmless, func(name string) bool { return strings.HasPrefix(e.Name(), name) }) {
			continue
		}
		path := filepath.Join(dir, e.Name())
		if owner := ownerOf(info); owner != user && info.Mode().Perm()&0o022 == 0 {
			return path, owner
		}
		if e.IsDir() && depth > 1 {
			if found, owner := findForeign(path, user, depth-1); found != "" {
				return found, owner
			}
		}
	}
	return "", 0
}

// harmless has the beginnings of the names that a node never has to open for writing.
var harmless = []string{".", "lost+found", "last-backup.json", "snapshot-request-", "before-restore", scratch.Prefix}
