package command

// This file has what the commands gateway region and gateway office share: new folders, and the files that pass
// between the two.

import (
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"gongji/crypto/sm/emm"
	"gongji/federation"
)

// Files that a region and the office hand each other.
const (
	requestName   = "request.json"
	rootsName     = "roots.yaml"
	directoryName = "directory.json"
)

// admissionRequest is what a region sends the office. No secret is in it.
type admissionRequest struct {
	Offer federation.Member `json:"offer"`
	CSR   []byte            `json:"csr"` // DER
	// Protocol is the highest protocol of the release that wrote the request. It is not part of the offer, because an
	// office of an earlier release would copy it into the directory, and so open pairs without showing them.
	Protocol uint16 `json:"protocol,omitempty"`
}

// identity returns the part of the request that its fingerprint covers in all releases.
func (r admissionRequest) identity() admissionRequest {
	return admissionRequest{Offer: r.Offer, CSR: r.CSR}
}

func parseJSON[T any](text []byte) (T, error) {
	var out T
	err := json.Unmarshal(text, &out)
	return out, err
}

// printFingerprint prints 128 bits for two persons to compare by telephone. They are of the content, since mail changes
// the line ends of a file.
func (p *Program) printFingerprint(file string, content any) error {
	text, err := json.Marshal(content)
	if err != nil {
		return err
	}
	sum := emm.New().Sum(text)
	return p.print("%s: fingerprint / 指纹 %x-%x-%x-%x\n", file, sum[:4], sum[4:8], sum[8:12], sum[12:16])
}

// refuseWith returns ErrRefused with a text in both languages, which take the same arguments.
func refuseWith(en, zh string, args ...any) error {
	return statusError{ErrRefused, &pairError{en, zh, args}}
}

// redirectOutput returns the program for a command that runs as a step of another.
func (p *Program) redirectOutput(to io.Writer) *Program {
	step := *p
	step.Stdout, step.out = to, voice{}
	return &step
}

// fillNewFolder makes a folder for its owner alone, and removes it if fill fails, so that the command can be repeated.
func fillNewFolder(dir string, fill func() error) error {
	err := os.Mkdir(dir, 0o700)
	if errors.Is(err, fs.ErrExist) {
		return refuseWith("%s already exists and will not be overwritten: choose another folder",
			"%s 已存在，不会覆盖：请另选目录", dir)
	}
	if err != nil {
		return err
	}
	if err = fill(); err != nil {
		return errors.Join(err, os.RemoveAll(dir))
	}
	return nil
}

// folderContent are files by their names.
type folderContent map[string][]byte

// writeInto writes new files, for their owner alone.
func (c folderContent) writeInto(dir string) error {
	for name, content := range c {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			return err
		}
		if err := writeNew(path, content); err != nil {
			return err
		}
	}
	return nil
}

func isMissing(path string) bool {
	_, err := os.Stat(path)
	return errors.Is(err, fs.ErrNotExist)
}
