package sdf

// This file uses the SM2 key pairs that the device stores at its indexes.

import (
	"bytes"
	"encoding/binary"
	"sync/atomic"

	"gongji/crypto"
	"gongji/crypto/keyfile"
	"gongji/crypto/sm"
	"gongji/crypto/sm/emm"
)

// testMessage is as long as the longest secret that regions wrap for each other.
const testMessage = "gongji device check, version one"

type pair struct {
	otherUses

	d        *Device
	use      crypto.Use
	index    uint32
	public   crypto.Public
	verifier crypto.Verifier
	sample   *ciphertext // of testMessage
	inUse    atomic.Bool // It has passed its first test.
}

// PairUses returns the uses whose new keys are key pairs inside the device.
func (d *Device) PairUses() []crypto.Use {
	if d.conf.Decrypt == DecryptSoftware {
		return []crypto.Use{crypto.UseSign}
	}
	return []crypto.Use{crypto.UseSign, crypto.UseDecrypt}
}

func refuseLayout(function string) error {
	return refuseSetup("SDF_%s does not use the structures of GM/T 0018: ask the vendor for a conforming library",
		"SDF_%s 的数据结构不符合 GM/T 0018：请向厂商索取符合标准的库", function)
}

func (s *session) exportPublic(use crypto.Use, index uint32) (crypto.Public, error) {
	function, export := "ExportSignPublicKey_ECC", s.lib.signPublic
	if use == crypto.UseDecrypt {
		function, export = "ExportEncPublicKey_ECC", s.lib.encPublic
	}
	key := new(publicKey)
	if err := checkCode(function, export(s.handle, index, key)); err != nil {
		return nil, err
	}
	public, ok := key.point.public()
	if !ok || key.bits != pairBits {
		return nil, refuseLayout(function)
	}
	return public, nil
}

func (d *Device) readPublic(use crypto.Use, index uint32) (crypto.Public, error) {
	if use == crypto.UseDecrypt && d.conf.Decrypt == DecryptSoftware {
		return nil, refuseSetup("a decryption key in the device needs the setting decrypt: take the arguments of "+
			"SDF_InternalDecrypt_ECC from the vendor's header file",
			"设备内的解密密钥需要 decrypt 设置：请按厂商头文件中 SDF_InternalDecrypt_ECC 的参数填写")
	}
	return call(d, func(s *session) (crypto.Public, error) {
		var public crypto.Public
		absent, err := isRejected(s, func(s *session) error {
			var failed error
			public, failed = s.exportPublic(use, index)
			return failed
		}, d.own.test)
		if absent {
			err = newError(crypto.ErrKey, "it has no %s key at index %d: create or restore it with the vendor's tool",
				"设备中没有 %s 密钥（索引 %d）：请用厂商工具生成或恢复", use, index)
		}
		return public, err
	})
}

func refuseOtherPair(kind error, index uint32) error {
	return newError(kind, "it has another public key at index %d: restore the key pair with the vendor's tool",
		"索引 %d 处的公钥与记录不符：请用厂商工具恢复该密钥对", index)
}

func encodeIndex(index uint32) []byte { return binary.BigEndian.AppendUint32(nil, index) }

func (d *Device) loadPair(use crypto.Use, public crypto.Public, reference []byte) (keyfile.DeviceKey, error) {
	if len(reference) != len(encodeIndex(0)) {
		return nil, keyfile.ErrFormat
	}
	p := &pair{d: d, use: use, index: binary.BigEndian.Uint32(reference)}
	var err error
	if p.public, err = d.readPublic(use, p.index); err != nil {
		return nil, err
	}
	if !bytes.Equal(p.public, public) { // The PIN is never tried on somebody else's key.
		return nil, d.blame(refuseOtherPair(crypto.ErrKey, p.index))
	}
	if err = p.prepare(); err != nil {
		return nil, err
	}
	if _, err = call(d, withoutResult(p.test)); err != nil {
		return nil, err
	}
	p.inUse.Store(true)
	d.pairs.Store(use, p)
	return p, nil
}

func (p *pair) prepare() error {
	wrapper, err := p.d.suite.Wrapper(p.public)
	if err != nil {
		return err
	}
	wrapped, err := wrapper.Wrap([]byte(testMessage))
	if err == nil {
		p.sample, err = parseWrapped(wrapped)
	}
	if err == nil {
		p.verifier, err = p.d.suite.Verifier(p.public)
	}
	return err
}

func (p *pair) Release() { p.d.noteTest(p, nil) }

func (p *pair) login(s *session) error {
	return p.d.pin.login(s, p.index, p.inUse.Load(), func(s *session) error {
		public, err := s.exportPublic(p.use, p.index)
		if err == nil && !bytes.Equal(public, p.public) {
			return refuseOtherPair(ErrSetup, p.index)
		}
		return err
	})
}

func (p *pair) test(s *session) error {
	if p.use == crypto.UseSign {
		_, err := p.sign(s, []byte(testMessage))
		return err
	}
	text, err := p.decrypt(s, p.sample)
	if err == nil && string(text) != testMessage {
		return wrongResult("InternalDecrypt_ECC")
	}
	return err
}

func (p *pair) Sign(message []byte) ([]byte, error) {
	if len(message) == 0 {
		return nil, crypto.ErrSignature
	}
	own := bytes.Clone(message)
	return p.d.useKey(p, func(s *session) ([]byte, error) { return p.sign(s, own) })
}

func (p *pair) sign(s *session, message []byte) ([]byte, error) {
	digest, err := emm.SignedDigest(p.public, message)
	if err == nil {
		err = p.login(s)
	}
	sig := new(signature)
	if err == nil {
		err = checkCode("InternalSign_ECC", s.lib.sign(s.handle, p.index, digest, sizeOf(digest), sig))
	}
	if err != nil {
		return nil, err
	}
	der := (&sm.Signature{R: sig.r.value, S: sig.s.value}).DER()
	if p.verifier.Verify(message, der) != nil {
		return nil, wrongResult("InternalSign_ECC")
	}
	return der, nil
}

func parseWrapped(wrapped []byte) (*ciphertext, error) {
	parts, err := sm.ParseCiphertext(wrapped)
	if err != nil || len(parts.C2) > sm.SecretMax {
		return nil, crypto.ErrOpen
	}
	c := &ciphertext{point: pointOf(parts.C1), hash: [crypto.HashSize]byte(parts.C3), size: sizeOf(parts.C2)}
	copy(c.data[:], parts.C2)
	return c, nil
}

func (p *pair) Unwrap(wrapped []byte) ([]byte, error) {
	c, err := parseWrapped(wrapped)
	if err != nil {
		return nil, err
	}
	return p.d.useKey(p, func(s *session) ([]byte, error) {
		if failed := p.login(s); failed != nil {
			return nil, failed
		}
		var secret []byte
		invalid, fault := isRejected(s, func(s *session) error {
			var failed error
			secret, failed = p.decrypt(s, c)
			return failed
		}, p.test)
		if invalid {
			return nil, crypto.ErrOpen
		}
		return secret, fault
	})
}

func (p *pair) decrypt(s *session, c *ciphertext) ([]byte, error) {
	if err := p.login(s); err != nil {
		return nil, err
	}
	in, out, size, alg := new(*c), make([]byte, spare), uint32(spare), s.conf.Algorithms.SM2Encrypt
	var code uint32
	switch s.conf.Decrypt {
	case DecryptIndex:
		code = s.lib.decryptOne(s.handle, p.index, in, out, &size)
	case DecryptIndexAlg:
		code = s.lib.decryptTwo(s.handle, p.index, alg, in, out, &size)
	default:
		code = s.lib.decryptTwo(s.handle, alg, p.index, in, out, &size)
	}
	if code == 0 && size != c.size {
		return nil, wrongResult("InternalDecrypt_ECC")
	}
	return out[:c.size], checkCode("InternalDecrypt_ECC", code)
}

// verification is the input of SDF_ExternalVerify_ECC.
type verification struct {
	public crypto.Public
	digest []byte
	sig    sm.Signature
}

func newVerification(public crypto.Public, message, sig []byte) (*verification, error) {
	parts, malformed := sm.ParseSignature(sig)
	digest, err := emm.SignedDigest(public, message)
	if malformed != nil || err != nil || len(message) == 0 {
		return nil, crypto.ErrSignature
	}
	return &verification{bytes.Clone(public), digest, parts}, nil
}

func (v *verification) test(s *session) error {
	key := &publicKey{bits: pairBits, point: pointOf(v.public)}
	sig := &signature{r: number{value: v.sig.R}, s: number{value: v.sig.S}}
	code := s.lib.verify(s.handle, s.conf.Algorithms.SM2Sign, key, v.digest, sizeOf(v.digest), sig)
	return checkCode("ExternalVerify_ECC", code)
}

// Verify implements keyfile.Device. If the device rejects a signature that is valid in software, that is an outage.
func (d *Device) Verify(public crypto.Public, message, sig []byte) error {
	v, err := newVerification(public, message, sig)
	if err != nil {
		return err
	}
	own := bytes.Clone(message)
	_, err = d.useKey(d.signed, func(s *session) ([]byte, error) {
		fault := v.test(s)
		if fault == nil {
			return nil, nil
		}
		if verifier, invalid := d.suite.Verifier(v.public); invalid != nil || verifier.Verify(own, v.sig.DER()) != nil {
			return nil, crypto.ErrSignature
		}
		return nil, fault
	})
	return err
}

// signSample makes the known-good input of Verify.
func signSample(suite crypto.Suite) (*verification, error) {
	key, err := suite.Generate()
	if err != nil {
		return nil, err
	}
	sig, err := key.Sign([]byte(testMessage))
	if err != nil {
		return nil, err
	}
	return newVerification(key.Public(), []byte(testMessage), sig)
}
