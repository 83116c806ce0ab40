package sdf

// This file records spare key pairs. GM/T 0018 cannot create a pair at an index, so the vendor's tool does that in
// advance. Each spare is a file in the key folder that contains its public key.

import (
	"cmp"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"gongji/crypto"
)

// Spare is a key pair in the device that can become the next key of its use.
type Spare struct {
	Use    crypto.Use
	Index  uint32
	Public crypto.Public
}

// File returns the name of the spare's file in the key folder.
func (s Spare) File() string { return fmt.Sprintf("spare-%s-%d", s.Use, s.Index) }

// Adopt tests the key pair at an index, and records it as a spare. It may be repeated.
func (d *Device) Adopt(use crypto.Use, index uint32) (Spare, error) {
	if use != crypto.UseSign && use != crypto.UseDecrypt {
		return Spare{}, crypto.ErrUse
	}
	public, err := d.readPublic(use, index)
	s := Spare{use, index, public}
	if err == nil {
		err = d.TestSpare(s)
	}
	if err != nil {
		return s, err
	}
	file, err := os.CreateTemp(d.conf.Keys, "adopting-")
	if err != nil {
		return s, err
	}
	_, err = file.WriteString(hex.EncodeToString(public))
	if err = errors.Join(err, file.Sync(), file.Close()); err != nil {
		return s, errors.Join(err, os.Remove(file.Name()))
	}
	return s, os.Rename(file.Name(), filepath.Join(d.conf.Keys, s.File()))
}

// TestSpare returns nil if the device has a spare and can use it.
func (d *Device) TestSpare(s Spare) error {
	_, err := d.loadPair(s.Use, s.Public, encodeIndex(s.Index))
	return err
}

// Spares returns the unused spares of a use, in the order of their indexes.
func (d *Device) Spares(use crypto.Use, isUsed func(crypto.Public) bool) ([]Spare, error) {
	entries, err := os.ReadDir(d.conf.Keys)
	if err != nil {
		return nil, err
	}
	var spares []Spare
	for _, entry := range entries {
		index, other := strconv.ParseUint(strings.TrimPrefix(entry.Name(), "spare-"+string(use)+"-"), 10, 32)
		s := Spare{Use: use, Index: uint32(index)}
		if other != nil || s.File() != entry.Name() {
			continue
		}
		text, failed := os.ReadFile(filepath.Join(d.conf.Keys, s.File()))
		if failed == nil {
			s.Public, failed = hex.DecodeString(string(text))
		}
		if failed != nil {
			return nil, explain(ErrSetup, failed, "%s is unreadable, so adopt it again", "无法读取 %s，请重新登记", s.File())
		}
		if !isUsed(s.Public) {
			spares = append(spares, s)
		}
	}
	slices.SortFunc(spares, func(a, b Spare) int { return cmp.Compare(a.Index, b.Index) })
	return spares, nil
}

func (d *Device) takeSpare(use crypto.Use, isUsed func(crypto.Public) bool) (crypto.Public, []byte, error) {
	spares, err := d.Spares(use, isUsed)
	if err != nil {
		return nil, nil, err
	}
	if len(spares) == 0 {
		return nil, nil, newError(crypto.ErrFull, "the cryptographic device has no spare key pair: create one with the "+
			"vendor's tool, and run gateway-sdf adopt --use %s --index N on every node",
			"密码设备没有备用密钥对：请用厂商工具生成，并在每个节点上执行 gateway-sdf adopt --use %s --index N", use)
	}
	s := spares[0]
	if err = d.TestSpare(s); err != nil { // before the ring's journal records an attempt
		return nil, nil, explain(crypto.ErrFull, err, "%s does not work", "%s 无法使用", s.File())
	}
	return s.Public, encodeIndex(s.Index), nil
}
