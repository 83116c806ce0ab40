package main

// This file reads the settings and the secrets that they name.

import (
	"bytes"
	"crypto/subtle"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
	"golang.org/x/term"

	"gongji/crypto/keyfile"
	"gongji/crypto/sdf"
	"gongji/internal/yamltext"
)

const (
	settingsMax = 64 << 10 // bytes
	prompt      = "prompt" // in place of the file of a secret
)

type settings struct {
	sdf.Config `yaml:",inline"`

	KEKFile        string `yaml:"kek_file"`
	PassphraseFile string `yaml:"passphrase_file"`
	Socket         string `yaml:"socket"`
	UIDs           []int  `yaml:"uids"`
}

// retiredKeys has the ends of the decoder's errors for the keys that earlier releases accepted: gcm and
// algorithms.sm4_gcm. Whatever their values, the device encrypts the same data with the same keys.
var retiredKeys = []string{
	"field gcm not found in type main.settings",
	"field sm4_gcm not found in type sdf.Algorithms",
}

// dropRetired removes the retired keys from an error of the decoder, which has read all other keys nevertheless.
func dropRetired(err error) error {
	list, ok := errors.AsType[*yaml.TypeError](err)
	if !ok {
		return err
	}
	list.Errors = slices.DeleteFunc(list.Errors, func(problem string) bool {
		return slices.ContainsFunc(retiredKeys, func(end string) bool { return strings.HasSuffix(problem, end) })
	})
	if len(list.Errors) == 0 {
		return nil
	}
	return list
}

func decodeSettings(path string, s *settings) error {
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	text, err := io.ReadAll(io.LimitReader(file, settingsMax+1))
	if err = errors.Join(err, file.Close()); err != nil {
		return err
	}
	if len(text) > settingsMax {
		return errors.New("the file is larger than 64 KiB / 文件超过 64 KiB")
	}
	if err = yamltext.Check(text); err != nil {
		return err
	}
	decoder := yaml.NewDecoder(bytes.NewReader(text))
	decoder.KnownFields(true)
	if err = dropRetired(decoder.Decode(s)); err != nil && !errors.Is(err, io.EOF) {
		if strings.Contains(err.Error(), "time.Duration") {
			return errors.New("timeout needs a unit, as in 2s / timeout 须带单位，如 2s")
		}
		return err
	}
	if !errors.Is(decoder.Decode(new(yaml.Node)), io.EOF) {
		return errors.New("the file must have only one YAML document / 文件只能包含一个 YAML 文档")
	}
	return nil
}

func readSettings(name string) (*settings, error) {
	s := &settings{Config: sdf.DefaultConfig()}
	path, err := filepath.Abs(name)
	if err == nil {
		err = decodeSettings(path, s)
	}
	if err != nil {
		return nil, fmt.Errorf("correct the settings in %[1]s, or name another file with --config "+
			"/ 请改正 %[1]s 中的设置，或用 --config 指定其他文件: %[2]w", name, err)
	}
	if s.KEKFile != "" && s.PassphraseFile != "" {
		return nil, errors.New("set only one of kek_file and passphrase_file / kek_file 和 passphrase_file 只能设置一个")
	}
	for _, secret := range []*string{&s.PINFile, &s.PassphraseFile} {
		if *secret == prompt {
			*secret = ""
		}
	}
	for _, p := range []*string{&s.Library, &s.PINFile, &s.Keys, &s.KEKFile, &s.PassphraseFile, &s.Socket} {
		if *p != "" && !filepath.IsAbs(*p) {
			*p = filepath.Join(filepath.Dir(path), *p)
		}
	}
	return s, s.Validate()
}

func askSecret(question, setting string) ([]byte, error) {
	input := int(os.Stdin.Fd())
	if !term.IsTerminal(input) {
		return nil, fmt.Errorf("there is no terminal for a prompt: set %[1]s / 没有可供输入的终端：请设置 %[1]s", setting)
	}
	_, _ = fmt.Fprint(os.Stderr, question, ": ")
	secret, err := term.ReadPassword(input)
	_, _ = fmt.Fprintln(os.Stderr)
	return secret, err
}

// readKEK returns the key-encryption key of the key folder, which is not the one in the device.
func (s *settings) readKEK() (*keyfile.KEK, error) {
	if s.KEKFile != "" {
		kek, err := keyfile.ReadKEK(s.KEKFile)
		if errors.Is(err, fs.ErrNotExist) && s.isFolderNew() {
			return keyfile.CreateKEK(s.KEKFile)
		}
		return kek, err
	}
	passphrase, err := s.readPassphrase()
	if err != nil {
		return nil, err
	}
	defer clear(passphrase)
	return keyfile.PBKDF2KEK(passphrase, keyfile.IterationsDefault)
}

func (s *settings) readPassphrase() ([]byte, error) {
	if s.PassphraseFile != "" {
		return keyfile.ReadPassphrase(s.PassphraseFile)
	}
	passphrase, err := askSecret("Passphrase of the key folder / 密钥目录的口令", "kek_file")
	if err != nil || !s.isFolderNew() {
		return passphrase, err
	}
	again, err := askSecret("Repeat it / 请再输入一次", "kek_file") // No key would reveal a typing mistake.
	defer clear(again)
	if err == nil && subtle.ConstantTimeCompare(passphrase, again) != 1 {
		err = errors.New("the two passphrases differ / 两次输入的口令不一致")
	}
	return passphrase, err
}

func (s *settings) isFolderNew() bool {
	entries, err := os.ReadDir(s.Keys)
	isKey := func(e fs.DirEntry) bool { return strings.HasSuffix(e.Name(), ".key") }
	return err == nil && !slices.ContainsFunc(entries, isKey)
}
