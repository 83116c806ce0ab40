package keycmd

// This file keeps the recovery key that stays offline.

import (
	"bytes"
	"encoding/hex"
	"errors"
	"io/fs"

	"gongji/crypto"
	"gongji/crypto/sm/emm"
	"gongji/gateway/command/internal/cli"
	"gongji/gateway/internal/support/textfile"
)

// RecoveryKeyName is the key's file in a region's offline folder.
const RecoveryKeyName = "recovery.key"

// OpenRecoveryKey reads an SM2 private key, which is one line of hex. With create, it generates a missing file.
func OpenRecoveryKey(path string, create bool) (crypto.Private, error) {
	text, err := textfile.Read(path, textfile.SmallMax)
	if create && errors.Is(err, fs.ErrNotExist) {
		return createRecoveryKey(path)
	}
	if err != nil {
		return nil, err
	}
	defer clear(text)
	secret, err := hex.AppendDecode(nil, bytes.TrimSpace(text))
	defer clear(secret)
	key, invalid := emm.New().Private(secret)
	if err != nil || invalid != nil {
		return nil, cli.RefuseWith("%s is not a recovery key: specify the file recovery.key of the region's offline folder",
			"%s 不是恢复密钥：请指定本统筹区离线目录中的 recovery.key", path)
	}
	return key, nil
}

func createRecoveryKey(path string) (crypto.Private, error) {
	key, err := emm.New().Generate()
	if err != nil {
		return nil, err
	}
	secret := key.Bytes()
	defer clear(secret)
	text := append(hex.AppendEncode(nil, secret), '\n')
	defer clear(text)
	return key, cli.ReplaceFile(path, text, 0o600)
}
