package sdf

// This file logs in for private keys. Devices lock after a few wrong PINs, so a rejected PIN is not tried again by any
// session, or by a later process, until its file has been modified.

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"math"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"gongji/crypto/keyfile"
)

type pinGuard struct {
	conf *Config

	mu sync.Mutex // makes logins serial
	// These have the version of the PIN for each index. With a PIN file, the key folder records them too.
	accepted, rejected map[uint32]string
	doubted            []doubt
}

// doubt says that the last attempt for an index, or for allIndexes, has looked like an outage.
type doubt struct {
	index   uint32
	version string
}

// allIndexes records a rejection that is not due to one key pair with a PIN of its own.
const allIndexes = math.MaxUint32

// Names of the records in the key folder.
const (
	acceptedFile = "pin-accepted"
	rejectedFile = "pin-rejected"
)

func (g *pinGuard) locate(name string, index uint32) (map[uint32]string, string) {
	known := g.rejected
	if name == acceptedFile {
		known = g.accepted
	}
	if index != allIndexes {
		name = fmt.Sprint(name, "-", index)
	}
	return known, filepath.Join(g.conf.Keys, name)
}

func (g *pinGuard) isRecorded(name string, index uint32, version string) bool {
	known, path := g.locate(name, index)
	stored, _ := os.ReadFile(path) // There is often none.
	return known[index] == version || string(stored) == version
}

func (g *pinGuard) record(name string, index uint32, version string) error {
	known, path := g.locate(name, index)
	if known[index] = version; g.conf.PINFile == "" {
		return nil
	}
	return os.WriteFile(path, []byte(version), 0o600)
}

// CheckPIN returns ErrSetup if the PIN is unreadable or has been rejected. It does not call the device.
func (d *Device) CheckPIN() error {
	d.pin.mu.Lock()
	defer d.pin.mu.Unlock()
	pin, version, err := d.pin.read()
	if clear(pin); err == nil && d.pin.isRecorded(rejectedFile, allIndexes, version) {
		return d.blame(errRejectedBefore)
	}
	return err
}

// read returns the PIN and its version.
func (g *pinGuard) read() ([]byte, string, error) {
	pin, version := bytes.Clone(g.conf.PIN), "typed"
	if g.conf.PINFile != "" {
		info, err := os.Stat(g.conf.PINFile)
		if err == nil {
			version = fmt.Sprint(info.ModTime().UTC().Format(time.RFC3339Nano), " ", g.conf.PINFile)
			pin, err = keyfile.ReadPassphrase(g.conf.PINFile)
		}
		if err != nil {
			return nil, "", explain(ErrSetup, err, "pin_file must be a file that only this user can read (chmod 600)",
				"pin_file 须为仅本用户可读的文件（chmod 600）")
		}
	}
	pin = bytes.TrimPrefix(pin, []byte("\ufeff"))
	if len(pin) == 0 || bytes.ContainsAny(pin, "\x00\r\n") {
		return nil, "", refuseSetup("the device's PIN must be one line of UTF-8 text", "设备 PIN 须为一行 UTF-8 文本")
	}
	return pin, version, nil
}

// login gives a session the right to use a key pair. knownGood must not need a PIN. If a pair is not in use yet, its
// rejection does not stop the others.
func (g *pinGuard) login(s *session, index uint32, inUse bool, knownGood func(*session) error) error {
	if s.rights[index] {
		return nil
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	pin, version, err := g.read()
	if err != nil {
		return err
	}
	defer clear(pin)
	if err = knownGood(s); err != nil { // A device that is already lost must not count as a rejection.
		return err
	}
	if g.isRecorded(rejectedFile, allIndexes, version) || g.isRecorded(rejectedFile, index, version) {
		return errRejectedBefore
	}
	scope, doubts := g.scopeOf(index, inUse), []doubt{{index, version}, {allIndexes, version}}
	applies := func(d doubt) bool { return slices.Contains(doubts, d) }
	try, err := g.beginAttempt(index, scope, version)
	if err != nil {
		return err
	}
	terminated := append(bytes.Clone(pin), 0) // for a library that reads a C string
	code := s.lib.accessRight(s.handle, index, terminated, sizeOf(pin))
	clear(terminated)
	if s.rights[index] = code == 0; code == 0 {
		if g.accepted[index] != version {
			_ = g.record(acceptedFile, index, version) // Without it, the next process is only more careful.
		}
		g.doubted = slices.DeleteFunc(g.doubted, applies)
		removeRecords(slices.Concat(try.own, try.earlier))
		return nil
	}
	// The benefit of the doubt is given once, since a device may end a session because of a wrong PIN.
	if try.isRecorded && !slices.ContainsFunc(g.doubted, applies) && g.hasWorked(index, version) && knownGood(s) != nil {
		g.doubted = append(g.doubted, doubts...)
		return checkCode("GetPrivateKeyAccessRight", code)
	}
	err = g.record(rejectedFile, scope, version)
	removeRecords(try.own)
	return errors.Join(refusePIN("index %d, code %#x", "索引 %d，错误码 %#x", index, code), err)
}

func (g *pinGuard) hasWorked(index uint32, version string) bool {
	return g.isRecorded(acceptedFile, index, version) || slices.Contains(slices.Collect(maps.Values(g.accepted)), version)
}

// scopeOf returns which key pairs a failed attempt stops: all, unless its pair is unused and another has worked.
func (g *pinGuard) scopeOf(index uint32, inUse bool) uint32 {
	_, wasAccepted := g.accepted[index]
	for other := range g.accepted {
		if other != index && (!inUse || !wasAccepted) {
			return index
		}
	}
	return allIndexes
}

var errRejectedBefore = refusePIN("this was an earlier attempt", "这是此前的一次尝试")

func refusePIN(english, chinese string, args ...any) error {
	return explain(ErrSetup, refuseSetup(english, chinese, args...),
		"it has rejected the PIN, which is not tried again until you write the correct one to pin_file or type it at "+
			"a new start",
		"设备拒绝了 PIN；将正确的 PIN 写入 pin_file 或在重新启动时输入之前，不会再次尝试")
}
