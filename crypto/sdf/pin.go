package sdf

// This file logs in for private keys. Devices lock after a few wrong PINs, so a rejected PIN is not tried again by any
// session, or by a later process, until its file has been modified.

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"time"

	"gongji/crypto/keyfile"
)

type pinGuard struct {
	conf *Config

	mu                 sync.Mutex        // makes logins serial
	accepted, rejected map[uint32]string // the version of the PIN, by the index of the key pair
	outdated           string            // a version that the device has accepted and later rejected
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

// login gives a session the right to use a key pair. knownGood must not need a PIN.
func (g *pinGuard) login(s *session, index uint32, knownGood func(*session) error) error {
	if s.rights[index] {
		return nil
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	pin, version, err := g.read()
	if err != nil {
		return err
	}
	marker := filepath.Join(g.conf.Keys, fmt.Sprint("pin-rejected-", index))
	marked, _ := os.ReadFile(marker) // There is normally none.
	if version == g.outdated || version == g.rejected[index] || version == string(marked) {
		return refusePIN(index, refuseSetup("this was an earlier attempt", "这是此前的一次尝试"))
	}
	if err = knownGood(s); err != nil { // A device that is already lost must not count as a rejection.
		return err
	}
	terminated := append(bytes.Clone(pin), 0) // for a library that reads a C string
	code := s.lib.accessRight(s.handle, index, terminated, sizeOf(pin))
	clear(terminated)
	clear(pin)
	if code == 0 {
		s.rights[index], g.accepted[index] = true, version
		return nil
	}
	if g.accepted[index] == version {
		// The benefit of the doubt is given once, since a device may end a session because of a wrong PIN.
		if delete(g.accepted, index); knownGood(s) != nil {
			return checkCode("GetPrivateKeyAccessRight", code)
		}
		g.outdated = version
	}
	if g.rejected[index] = version; g.conf.PINFile != "" {
		err = os.WriteFile(marker, []byte(version), 0o600)
	}
	return errors.Join(refusePIN(index, refuseSetup("code %#x", "错误码 %#x", code)), err)
}

func refusePIN(index uint32, detail error) error {
	return explain(ErrSetup, detail,
		"it has rejected the PIN for index %d, which is not tried again until you write the correct PIN to pin_file "+
			"or type it at a new start",
		"设备拒绝了索引 %d 的 PIN；将正确的 PIN 写入 pin_file 或在重新启动时输入之前，不会再次尝试", index)
}
