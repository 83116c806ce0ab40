package setupcmd

// This file reads the passphrase of the safe, and checks a new one.

import (
	"bytes"
	"errors"
	"unicode"
	"unicode/utf8"

	"gongji/crypto/keyfile"
	"gongji/gateway/command/internal/cli"
	"gongji/gateway/internal/domain/operator"
)

const promptWord = "prompt" // in place of the passphrase's file

// safeFlag is the flag of the commands that open the safe.
type safeFlag struct {
	SafePassphraseFile string `placeholder:"FILE" help:"Passphrase of the safe. Default: a prompt."`
}

// readSafePassphrase reads the file that source names, or else prompts. A new passphrase is typed twice.
func readSafePassphrase(p *cli.Program, source string, isNew bool) ([]byte, error) {
	if source == promptWord {
		source = ""
	}
	passphrase, err := p.ReadSecret(source, "Passphrase of the safe / 离线目录的口令", isNew)
	if err != nil {
		return nil, errors.Join(err, cli.RefuseWith(
			"the safe needs its passphrase: type it in a terminal, or name a file with mode 0600 in --safe-passphrase-file "+
				"(in region.yaml: safe_passphrase_file)",
			"离线目录需要口令：请在终端输入，或用 --safe-passphrase-file（在 region.yaml 中为 safe_passphrase_file）指定权限为 0600 的文件"))
	}
	// Somebody may have to type it years later, so a file must have nothing invisible.
	passphrase = bytes.TrimPrefix(passphrase, []byte("\ufeff"))
	if !isNew {
		return passphrase, nil
	}
	if !utf8.Valid(passphrase) || bytes.ContainsFunc(passphrase, func(r rune) bool { return !unicode.IsGraphic(r) }) ||
		len(bytes.TrimSpace(passphrase)) != len(passphrase) {
		return nil, cli.RefuseWith("the safe's passphrase must be one line of UTF-8 text without spaces at its ends",
			"离线目录的口令须为一行 UTF-8 文本，且首尾不能有空格")
	}
	if len(passphrase) > keyfile.PassphraseMax || isTrivial(passphrase) {
		return nil, cli.RefuseWith("the safe's passphrase is too simple or too long: choose several random words, with "+
			"at least %d characters and at most %d bytes", "离线目录的口令过于简单或过长：请随机选取若干词语，至少 %d 个字符，至多 %d 字节",
			keyfile.PassphraseMin, keyfile.PassphraseMax)
	}
	return passphrase, nil
}

// isTrivial finds a short passphrase, a repetition, and a mere number such as a date. It cannot prove strength.
func isTrivial(passphrase []byte) bool {
	return utf8.RuneCount(passphrase) < keyfile.PassphraseMin || operator.IsTrivial(string(passphrase), "") ||
		!bytes.ContainsFunc(passphrase, unicode.IsLetter)
}
