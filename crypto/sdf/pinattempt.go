package sdf

// This file counts the attempts with a PIN that got no clear response, because the device may have counted them as
// wrong. Each attempt is recorded before it is made, since the process may exit while the device hangs.

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"gongji/crypto"
)

// unclearMax is more than one, so that a single outage during a login needs no operator.
const unclearMax = 2

// errUnclear is no ErrSetup, because one of the attempts may still succeed in another process.
var errUnclear = newError(crypto.ErrAway, "it has not responded to two attempts with the PIN: check the device and "+
	"the PIN, and then write pin_file again",
	"设备对两次 PIN 尝试均无响应：请检查设备和 PIN，然后重新写入 pin_file")

// pinAttempt has its own files, so processes need no lock.
type pinAttempt struct {
	isRecorded   bool
	own, earlier []string // paths
}

// beginAttempt counts an attempt for its key pair, and for all pairs if that is its scope.
// A PIN gets a second attempt if the device hangs at the first, or if the connection ends and the current pin_file has
// worked before. The attempts for a spare or new key pair are counted separately from those for the pairs in use.
func (g *pinGuard) beginAttempt(index, scope uint32, version string) (pinAttempt, error) {
	var a pinAttempt
	if g.conf.PINFile == "" { // A typed PIN ends with its process.
		return pinAttempt{isRecorded: true}, nil
	}
	entries, failed := os.ReadDir(g.conf.Keys)
	prefixes := []string{fmt.Sprintf("pin-attempt-%d-", index), "pin-attempt-all-"}
	for _, prefix := range prefixes {
		count := 0
		for _, entry := range entries {
			if !strings.HasPrefix(entry.Name(), prefix) {
				continue
			}
			path := filepath.Join(g.conf.Keys, entry.Name())
			if stored, _ := os.ReadFile(path); string(stored) == version { // Another process may have removed it.
				count++
			}
			a.earlier = append(a.earlier, path)
		}
		if count >= unclearMax {
			return a, errUnclear
		}
	}
	if scope != allIndexes {
		prefixes = prefixes[:1]
	}
	for _, prefix := range prefixes {
		failed = errors.Join(failed, a.write(g.conf.Keys, prefix, version))
	}
	a.isRecorded = failed == nil // A full disk must not prevent a login.
	return a, nil
}

func (a *pinAttempt) write(dir, prefix, version string) error {
	file, err := os.CreateTemp(dir, prefix)
	if err != nil {
		return err
	}
	a.own = append(a.own, file.Name())
	_, err = file.WriteString(version)
	return errors.Join(err, file.Close())
}

func removeRecords(paths []string) {
	for _, path := range paths {
		_ = os.Remove(path) // Another process may have done so.
	}
}
