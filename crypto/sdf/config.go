package sdf

// This file has the settings of a device.

import (
	"slices"
	"time"
)

// sm4CBC is the ID of SM4 in CBC mode in GM/T 0006.
const sm4CBC = 0x402

// Values of Config.Decrypt. All but the first name the arguments that SDF_InternalDecrypt_ECC has after the session.
// They cannot be detected, because a call with the wrong list passes a number as a pointer.
const (
	DecryptSoftware = "software"
	DecryptIndex    = "index"
	DecryptIndexAlg = "index_alg"
	DecryptAlgIndex = "alg_index"
)

const (
	sessionsMax = 64
	timeoutMin  = 100 * time.Millisecond
	timeoutMax  = 8 * time.Second // A node waits ten seconds for its key module.
)

// Algorithms has the library's algorithm IDs.
type Algorithms struct {
	SM4ECB     uint32 `yaml:"sm4_ecb"`
	KEK        uint32 `yaml:"kek"` // If it is 0, keys are wrapped in CBC mode, or else with SM4ECB.
	SM2Sign    uint32 `yaml:"sm2_sign"`
	SM2Encrypt uint32 `yaml:"sm2_encrypt"`
}

// Config says how to use a device.
type Config struct {
	Library string `yaml:"library"`
	// PINFile has the PIN of the private keys. It is read for each login. If it is empty, PIN is used.
	PINFile string `yaml:"pin_file"`
	PIN     []byte `yaml:"-"`
	// Keys is the key folder, which also records the spare key pairs and a rejected PIN.
	Keys       string        `yaml:"keys"`
	KEKIndex   uint32        `yaml:"kek_index"`
	Sessions   int           `yaml:"sessions"`
	Timeout    time.Duration `yaml:"timeout"`
	Decrypt    string        `yaml:"decrypt"`
	Algorithms Algorithms    `yaml:"algorithms"`
}

// DefaultConfig fits a device of the 2012 edition without extensions, with the algorithm IDs of GM/T 0006.
func DefaultConfig() Config {
	return Config{
		KEKIndex: 1, Sessions: 8, Timeout: 2 * time.Second, Decrypt: DecryptSoftware,
		Algorithms: Algorithms{SM4ECB: 0x401, SM2Sign: 0x20200, SM2Encrypt: 0x20800},
	}
}

// Validate returns ErrSetup for the first invalid setting.
func (c *Config) Validate() error {
	switch {
	case c.Library == "":
		return refuseSetup("set library to the vendor's SDF library", "请将 library 设为厂商的 SDF 库")
	case c.Keys == "":
		return refuseSetup("set keys to the key folder", "请将 keys 设为密钥目录")
	case c.Sessions < 1 || c.Sessions > sessionsMax:
		return refuseSetup("sessions must be from 1 to %d", "sessions 须为 1 至 %d", sessionsMax)
	case c.Timeout < timeoutMin || c.Timeout > timeoutMax:
		return refuseSetup("timeout must be from %s to %s", "timeout 须为 %s 至 %s", timeoutMin, timeoutMax)
	case !slices.Contains([]string{DecryptSoftware, DecryptIndex, DecryptIndexAlg, DecryptAlgIndex}, c.Decrypt):
		return refuseSetup("decrypt must be software, index, index_alg or alg_index",
			"decrypt 须为 software、index、index_alg 或 alg_index")
	}
	return nil
}
