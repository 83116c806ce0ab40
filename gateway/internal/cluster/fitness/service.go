package fitness

// This file finds the paths that a command can use, but that systemd hides from the packaged service.

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"

	"gongji/gateway/internal/support/finding"
	"gongji/gateway/internal/support/lists"
)

var (
	// hiddenPath matches what ProtectHome and PrivateTmp hide in deploy/linux/gongji-gateway.service.
	hiddenPath = regexp.MustCompile(`^/(home|root|run/user|tmp|var/tmp)(/|$)`)
	pathKey    = regexp.MustCompile(`(file|dir|target|module)$`)
)

// IsServiceConfig reports whether the system at root has the packaged service, and configFile is its configuration.
func IsServiceConfig(root, configFile string) bool {
	given, _ := os.Stat(configFile) // A missing file equals no other.
	packaged, _ := os.Stat(filepath.Join(root, "etc/gongji/gateway.yaml"))
	return os.SameFile(given, packaged) && slices.ContainsFunc([]string{"etc", "lib", "usr/lib"}, func(dir string) bool {
		_, err := os.Stat(filepath.Join(root, dir, "systemd/system/gongji-gateway.service"))
		return err == nil
	})
}

// CheckServicePaths only warns, because an administrator may have changed the unit.
func (c Machine) CheckServicePaths() {
	all := ListSettings(c.Config)
	all["keys.module"] = c.Config.Keys.Socket()
	for _, key := range lists.Keys(all) {
		if pathKey.MatchString(key) && isHidden(filepath.Clean(all[key])) {
			c.Report("files", finding.Warn("the systemd service cannot see this path", "systemd 服务看不到该路径").
				Show(key+": "+all[key]).Fix(
				"The service has no home folders or shared temporary folders. Use a path in /etc/gongji, /var/lib/gongji or /srv.",
				"该服务无法访问主目录和共用的临时目录。请改用 /etc/gongji、/var/lib/gongji 或 /srv 下的路径。"))
		}
	}
}

// isHidden also follows symbolic links, even if the end of the path does not exist yet.
func isHidden(path string) bool {
	for ; path != filepath.Dir(path); path = filepath.Dir(path) {
		if target, _ := filepath.EvalSymlinks(path); hiddenPath.MatchString(path) || hiddenPath.MatchString(target) {
			return true
		}
	}
	return false
}
