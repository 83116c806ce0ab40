package sdf

// This file compares the device with the software engine.

import (
	"bytes"
	"slices"
	"time"

	"gongji/crypto"
	"gongji/crypto/sm"
)

// Timing is the median duration of an operation that works.
type Timing struct {
	Operation string
	Median    time.Duration
}

// MeasurePair measures a key pair that has been loaded or tested before. Without one, it returns crypto.ErrNoKey.
func (d *Device) MeasurePair(use crypto.Use) (Timing, error) {
	found, _ := d.pairs.Load(use)
	p, ok := found.(*pair)
	if !ok {
		return Timing{}, crypto.ErrNoKey
	}
	return d.measure("SM2 "+string(use), p)
}

func (d *Device) measure(operation string, k testedKey) (Timing, error) {
	var times [5]time.Duration
	for i := range times {
		var err error
		times[i], err = call(d, func(s *session) (time.Duration, error) {
			failed := k.test(s) // The first use in a session also logs in or imports the key.
			start := time.Now()
			if failed == nil {
				failed = k.test(s)
			}
			return time.Since(start), failed
		})
		if err != nil {
			return Timing{}, err
		}
	}
	slices.Sort(times[:])
	return Timing{operation, times[len(times)/2]}, nil
}

// Check tests the operations that need no PIN, and returns those that have passed. A key pair is tested whenever it is
// loaded.
func (d *Device) Check() ([]Timing, error) {
	for _, compare := range []func(*session) error{d.compareGCM, d.rejectForgery} {
		if _, err := call(d, withoutResult(compare)); err != nil {
			return nil, err
		}
	}
	var passed []Timing
	for _, step := range []struct {
		name string
		key  testedKey
	}{{"SM2 verify", d.signed}, {"SM4 key import", d.own}, {"SM4-GCM ecb", &dataKey{wrappedKey: d.own}}} {
		timing, err := d.measure(step.name, step.key)
		if err != nil {
			return passed, err
		}
		passed = append(passed, timing)
	}
	return passed, nil
}

func (d *Device) rejectForgery(s *session) error {
	forged := *d.signed
	if forged.sig.S[len(forged.sig.S)-1] ^= 1; forged.test(s) == nil {
		return refuseSetup("SDF_ExternalVerify_ECC accepts an invalid signature: ask the vendor for a corrected library",
			"SDF_ExternalVerify_ECC 接受了无效签名：请向厂商索取修正后的库")
	}
	return nil
}

// shareKey has the device generate a key that the software engine has too. That also tests the layout of a ciphertext,
// before the library is ever given one to read.
func (d *Device) shareKey(s *session) (uintptr, []byte, error) {
	const function = "GenerateKeyWithEPK_ECC"
	private, err := d.suite.Generate()
	if err != nil {
		return 0, nil, err
	}
	var handle uintptr
	to, c := &publicKey{bits: pairBits, point: pointOf(private.Public())}, new(ciphertext)
	if code := s.lib.newWithEPK(s.handle, keyBits, s.conf.Algorithms.SM2Encrypt, to, c, &handle); code != 0 {
		if err = d.own.test(s); err != nil {
			return 0, nil, err
		}
		return 0, nil, explain(ErrSetup, checkCode(function, code),
			"check algorithms.sm2_encrypt, and that the library uses the structures of GM/T 0018",
			"请检查 algorithms.sm2_encrypt，并确认该库的数据结构符合 GM/T 0018")
	}
	c1, isPoint := c.point.public()
	secret, err := private.Unwrap((&sm.Ciphertext{C1: c1, C3: c.hash[:], C2: c.data[:crypto.KeySize]}).DER())
	if !isPoint || c.size != crypto.KeySize || err != nil {
		s.lib.destroyKey(s.handle, handle)
		return 0, nil, refuseLayout(function)
	}
	return handle, secret, nil
}

func (d *Device) compareGCM(s *session) error {
	handle, secret, err := d.shareKey(s)
	if err != nil {
		return err
	}
	defer s.lib.destroyKey(s.handle, handle)
	software, err := d.suite.AEAD(secret)
	k := loadedKey{handle: handle}
	if err == nil {
		k.check, _, err = s.encryptBlocks(handle, nil)
	}
	if err != nil {
		return err
	}
	additional := []byte(testMessage)
	for i, size := range []int{1, callMax - len(additional), callMax + 1} {
		nonce, plaintext := additional[i:i+crypto.NonceSize], bytes.Repeat([]byte{'m'}, size)
		sealed, failed := s.sealGCM(k, nonce, plaintext, additional)
		if failed == nil && !bytes.Equal(sealed, software.Seal(nil, nonce, plaintext, additional)) {
			return refuseSetup("its cipher is not SM4: check algorithms.sm4_ecb", "设备使用的算法不是 SM4：请检查 algorithms.sm4_ecb")
		}
		if failed == nil {
			_, failed = s.openGCM(k, nonce, sealed, additional)
		}
		if failed != nil {
			return explain(errFault, failed, "check the setting algorithms", "请检查 algorithms 设置")
		}
	}
	return nil
}
