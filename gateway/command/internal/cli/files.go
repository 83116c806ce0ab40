package cli

// This file reads and writes the files that commands are given.

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"gongji/gateway/internal/support/textfile"
)

// PublicMode is the mode of drafts and directories: signatures protect them.
const PublicMode fs.FileMode = 0o644

// IsMissing reports whether a path does not exist. It is false after any other error.
func IsMissing(path string) bool {
	_, err := os.Stat(path)
	return errors.Is(err, fs.ErrNotExist)
}

// ParseFile reads a file of at most limit bytes and parses it; an error of parse gets the file's name.
func ParseFile[T any](path string, limit int64, parse func([]byte) (T, error)) (T, error) {
	var out T
	text, err := textfile.Read(path, limit)
	if err != nil {
		return out, err
	}
	if out, err = parse(text); err != nil {
		err = Errorf("%s: %w", path, err)
	}
	return out, err
}

// ParseJSON decodes a document. It suits ParseFile.
func ParseJSON[T any](text []byte) (T, error) {
	var out T
	err := json.Unmarshal(text, &out)
	return out, err
}

// WriteNew writes a file that must not exist, and waits until it is on the disk. A failure leaves no file.
func WriteNew(path string, raw []byte) error {
	f, err := os.OpenFile(filepath.Clean(path), os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(raw)
	if err = errors.Join(err, f.Sync(), f.Close()); err != nil {
		return errors.Join(err, os.Remove(path))
	}
	return nil
}

// ReplaceFile replaces a file in one step: a reader sees the old or the new content, never a part.
func ReplaceFile(path string, content []byte, mode fs.FileMode) error {
	f, err := os.CreateTemp(filepath.Dir(path), filepath.Base(path)+".*")
	if err != nil {
		return err
	}
	_, err = f.Write(content)
	err = errors.Join(err, f.Chmod(mode), f.Sync(), f.Close())
	if err == nil {
		err = os.Rename(f.Name(), path)
	}
	if err != nil {
		return errors.Join(err, os.Remove(f.Name()))
	}
	return nil
}

// FillNewFolder makes a folder for its owner alone, and removes it if fill fails, so that the command can be repeated.
func FillNewFolder(dir string, fill func() error) error {
	err := os.Mkdir(dir, 0o700)
	if errors.Is(err, fs.ErrExist) {
		return RefuseWith("%s already exists and will not be overwritten: choose another folder",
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
