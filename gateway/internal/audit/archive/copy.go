package archive

// This file lets the nodes of a region copy files from each other: a new member cannot write those whose content has
// left the state.

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"gongji/gateway/internal/fsm/auditlog"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
)

// copyName is the file of a copy until it is checked.
const copyName = "copy" + partSuffix

var errName = errors.New("archive: invalid archive name")

// parseName returns the number in the name of one of this folder's files. Seals and indexes are none: each node makes
// its own.
func (a *Archivist) parseName(name string) (uint64, bool) {
	if a.kind() == KindPayments {
		return parsePaymentsName(name)
	}
	form, nameOf := "%d", EvidenceName
	if a.keepsAudit() {
		form, nameOf = "audit-%d", auditName
	}
	var number uint64
	_, err := fmt.Sscanf(name, form, &number)
	return number, err == nil && nameOf(number) == name
}

func (a *Archivist) keepsAudit() bool {
	return a.kind() == KindAudit
}

// ListFiles returns the sorted names of the files on this node's disk.
func (a *Archivist) ListFiles() ([]string, error) {
	entries, err := os.ReadDir(a.Dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("archive: %w", err)
	}
	var names []string
	for _, e := range entries {
		if number, ok := a.parseName(e.Name()); ok && number > a.absent.Load() {
			names = append(names, e.Name())
		}
	}
	return names, nil
}

// ReadPart returns at most size bytes of a file from an offset on; none at its end.
func (a *Archivist) ReadPart(name string, offset, size int64) ([]byte, error) {
	if _, ok := a.parseName(name); !ok {
		return nil, errName
	}
	f, err := os.Open(filepath.Join(a.Dir, name))
	if err != nil {
		return nil, fmt.Errorf("archive: %w", err)
	}
	data, err := io.ReadAll(io.NewSectionReader(f, offset, size))
	return data, errors.Join(err, f.Close())
}

// TakeFile stores a file of another node, unless it is damaged. Run may be running.
func (a *Archivist) TakeFile(name string, write func(out io.Writer) error) error {
	if _, ok := a.parseName(name); !ok {
		return errName
	}
	a.taking.Lock()
	defer a.taking.Unlock()
	return a.inFolder(func(root *os.Root) error { return a.storeCopy(root, name, write) })
}

func (a *Archivist) storeCopy(root *os.Root, name string, write func(out io.Writer) error) error {
	mode := fs.FileMode(evidenceMode)
	if a.kind() != KindEvidence {
		mode = 0o600
	}
	if err := writeFile(root, copyName, mode, write); err != nil {
		return err
	}
	in, err := root.Open(copyName)
	if err == nil {
		err = errors.Join(a.checkCopy(name, in), in.Close())
	}
	if err != nil {
		return errors.Join(err, root.Remove(copyName))
	}
	defer a.copied.Store(true)
	return renameFile(root, copyName, name)
}

// checkCopy compares evidence with the digest that was sealed. Of audit lines the state keeps none, so their chain is
// checked; the signatures may be of keys that have left the directory.
func (a *Archivist) checkCopy(name string, in io.Reader) error {
	if a.keepsAudit() {
		v := AuditVerifier{Hash: a.Sealer.Hash, Check: func(*auditlog.Checkpoint) error { return nil }}
		return v.VerifyFile(name, in)
	}
	number, _ := a.parseName(name)
	if s, ok := a.series.(*paymentSeries); ok {
		return s.checkCopy(number, in)
	}
	sealed, err := leader.FindInOwnState(a.Log, a.Ledger, ledger.View.Archive, number)
	if err != nil {
		return err
	}
	digest, err := fileDigest(in, a.Sealer.Hash)
	if err == nil && (sealed == nil || digest != sealed.Digest) {
		err = fmt.Errorf("archive: %s does not match the digest that the region signed", name)
	}
	return err
}
