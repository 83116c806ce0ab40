package cli

// This file reads passphrases and PINs, from a file or from a prompt.

import (
	"bytes"

	"gongji/crypto/keyfile"
	"gongji/gateway/internal/domain/operator"
	"gongji/gateway/internal/support/textfile"
)

// ReadSecret reads a passphrase or PIN from a file, or from the terminal, which does not show it.
func (p *Program) ReadSecret(path, label string, fresh bool) ([]byte, error) {
	if path != "" {
		return keyfile.ReadPassphrase(path)
	}
	label = p.Err.Text(label)
	if p.Secret == nil {
		return nil, UsageErrorf("there is no terminal for the prompt \"%s\": pass the secret in a file", label)
	}
	one, err := p.Secret(label + ": ")
	if err != nil || !fresh {
		return one, err
	}
	two, err := p.Secret(label + p.Err.Text(" (repeat): "))
	defer clear(two)
	if err == nil && string(one) != string(two) {
		err = RefusedErrorf("the two entries do not match: run the command again")
	}
	return one, err
}

// askPassphrase reads a file, or else prompts. A fresh passphrase is typed twice.
func (p *Program) askPassphrase(path, label string, fresh bool) ([]byte, error) {
	if path != "" {
		return readPassphrase(path)
	}
	return p.ReadSecret("", label, fresh)
}

// readPassphrase reads a file that only its owner may read.
func readPassphrase(path string) ([]byte, error) {
	text, err := textfile.ReadPrivate(path, operator.PassphraseMax+2) // with a line end
	if err != nil {
		return nil, UsageErrorf("%w", err)
	}
	return bytes.TrimRight(text, "\r\n"), nil
}

// RefuseWrongPassphrase returns the error for a typed passphrase that does not open a key folder.
func RefuseWrongPassphrase(folder string) error {
	return RefuseWith("the passphrase does not open the key in %s: repeat the command, and type it again",
		"该口令无法打开 %s 中的密钥：请重新执行命令，并再次输入", folder)
}
