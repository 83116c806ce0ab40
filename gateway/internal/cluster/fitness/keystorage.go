package fitness

// This file checks that a copy of one disk does not open the node's keys.

import (
	"cmp"
	"os"

	"gongji/gateway/internal/support/finding"
)

// CheckKeyStorage warns if the key folder and its secret are on one file system. CheckFiles reports a missing file.
func (c Machine) CheckKeyStorage() {
	k := c.Config.Keys
	path := cmp.Or(k.KEKFile, k.PassphraseFile)
	keys, noKeys := os.Stat(k.Dir)
	secret, noSecret := os.Stat(path)
	if noKeys == nil && noSecret == nil && isSameFileSystem(keys, secret) {
		c.Report("kek", finding.Warn(
			"the keys and their key-encryption key are on one file system, so a copy of it opens all keys",
			"密钥与其密钥加密密钥位于同一文件系统，复制该文件系统即可打开所有密钥").Show(path).
			Fix("Move this file to other storage, and change keys.kek_file or keys.passphrase_file.",
				"请将该文件移到其他存储，并修改 keys.kek_file 或 keys.passphrase_file。"))
	}
}
