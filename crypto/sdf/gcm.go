package sdf

// This file computes SM4-GCM with a key inside the device. Both settings of Config.GCM give the same bytes.

import (
	"bytes"
	"crypto/cipher"
	"encoding/binary"
	"slices"

	"gongji/crypto"
)

const (
	blockSize = 16
	callMax   = 4096 // bytes in one call, since devices have small buffers
	// checkBlock is neither the zero block nor a counter block of GCM, whose last four bytes are never all zero.
	checkBlock = "gongji check\x00\x00\x00\x00"
)

// checkValue is the beginning of checkBlock, encrypted with a key.
type checkValue [8]byte

// encryptBlocks makes one ECB call. It puts checkBlock before and after the input, and returns the check value.
func (s *session) encryptBlocks(key uintptr, blocks []byte) (checkValue, []byte, error) {
	in := slices.Concat([]byte(checkBlock), blocks, []byte(checkBlock))
	out, iv := make([]byte, len(in)+2*blockSize), make([]byte, blockSize)
	size := sizeOf(out)
	if code := s.lib.encrypt(s.handle, key, s.conf.Algorithms.SM4ECB, iv, in, sizeOf(in), out, &size); code != 0 {
		return checkValue{}, nil, checkCode("Encrypt", code)
	}
	end := len(in) - blockSize
	if size != sizeOf(in) || !bytes.Equal(out[:blockSize], out[end:len(in)]) {
		return checkValue{}, nil, wrongResult("Encrypt")
	}
	return checkValue(out), out[blockSize:end], nil
}

// encryptChecked fails if the device has used another key. Data that was encrypted with it would be lost.
func (s *session) encryptChecked(k loadedKey, blocks []byte) ([]byte, error) {
	check, out, err := s.encryptBlocks(k.handle, blocks)
	if err == nil && check != k.check {
		err = newError(errFault, "a key's check value is wrong, so the device is faulty or its key-encryption key at "+
			"index %d has been replaced", "密钥校验值不正确：设备故障，或索引 %d 处的密钥加密密钥已被替换", k.index)
	}
	return out, err
}

// keyStream is a cipher.Block for one message. It has the encrypted zero block, followed by the counter blocks.
type keyStream []byte

func (keyStream) BlockSize() int      { return blockSize }
func (keyStream) Decrypt(_, _ []byte) {} // GCM only encrypts.

func (k keyStream) Encrypt(dst, src []byte) {
	copy(dst[:blockSize], k[blockSize*int(binary.BigEndian.Uint32(src[crypto.NonceSize:])):])
}

// gcmFromECB returns GCM for one nonce and a message of some size.
func (s *session) gcmFromECB(k loadedKey, nonce []byte, size int) (cipher.AEAD, error) {
	in := make([]byte, blockSize, size+3*blockSize)
	for counter := uint32(1); len(in) < size+2*blockSize; counter++ {
		in = binary.BigEndian.AppendUint32(append(in, nonce...), counter)
	}
	for part := range slices.Chunk(in, callMax-2*blockSize) {
		out, err := s.encryptChecked(k, part)
		if err != nil {
			return nil, err
		}
		copy(part, out)
	}
	return cipher.NewGCM(keyStream(in))
}

// usesAuthEnc leaves empty and long inputs to ECB, because libraries reject them.
func (s *session) usesAuthEnc(size int, additional []byte) bool {
	return s.conf.GCM == GCMAuthEnc && size > 0 && size+len(additional) <= callMax
}

// sealGCM compares the result of SDF_AuthEnc with that of ECB, since only ECB shows which key the device has used.
func (s *session) sealGCM(k loadedKey, nonce, plaintext, additional []byte) ([]byte, error) {
	aead, err := s.gcmFromECB(k, nonce, len(plaintext))
	if err != nil {
		return nil, err
	}
	sealed := aead.Seal(nil, nonce, plaintext, additional)
	if !s.usesAuthEnc(len(plaintext), additional) {
		return sealed, nil
	}
	out, tag := make([]byte, len(plaintext)+2*blockSize), make([]byte, 2*crypto.TagSize)
	size, tagSize := sizeOf(out), uint32(crypto.TagSize)
	code := s.lib.authEnc(s.handle, k.handle, s.conf.Algorithms.SM4GCM, padNonce(nonce), crypto.NonceSize,
		additional, sizeOf(additional), plaintext, sizeOf(plaintext), out, &size, tag, &tagSize)
	if code == 0 && !bytes.Equal(sealed, slices.Concat(out[:len(plaintext)], tag[:crypto.TagSize])) {
		return nil, wrongResult("AuthEnc")
	}
	return sealed, checkCode("AuthEnc", code)
}

// padNonce returns a copy, because a library may write a whole block back.
func padNonce(nonce []byte) []byte { return slices.Concat(nonce, make([]byte, blockSize)) }

// openGCM lets ECB decide whether a ciphertext is authentic, because the codes of SDF_AuthDec do not tell.
func (s *session) openGCM(k loadedKey, nonce, sealed, additional []byte) ([]byte, error) {
	body, tag := sealed[:len(sealed)-crypto.TagSize], sealed[len(sealed)-crypto.TagSize:]
	aead, err := s.gcmFromECB(k, nonce, len(body))
	if err != nil {
		return nil, err
	}
	plaintext, err := aead.Open(nil, nonce, sealed, additional)
	if err != nil {
		return nil, crypto.ErrOpen
	}
	if !s.usesAuthEnc(len(body), additional) {
		return plaintext, nil
	}
	out := make([]byte, len(body)+2*blockSize)
	size, tagSize := sizeOf(out), uint32(crypto.TagSize)
	code := s.lib.authDec(s.handle, k.handle, s.conf.Algorithms.SM4GCM, padNonce(nonce), crypto.NonceSize,
		additional, sizeOf(additional), tag, &tagSize, body, sizeOf(body), out, &size)
	if code == 0 && !bytes.Equal(plaintext, out[:len(body)]) {
		return nil, wrongResult("AuthDec")
	}
	return plaintext, checkCode("AuthDec", code)
}
