package raftlog

// This file sends a snapshot to a node that is too far behind for the log, as a tar stream, and unpacks it there.

import (
	"archive/tar"
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// A snapshot is sent as a tar of the files of one Pebble checkpoint, without folders, in the
// order of their names. raft needs the length before the first byte; in GNU format it can be
// computed, since each file has exactly one header block.
const (
	tarBlock    = 512
	tarTrailer  = 2 * tarBlock
	tarNameMax  = 100     // fits the header block
	tarFilesMax = 1 << 20 // of one checkpoint
)

type tarFile struct {
	name string
	size int64
}

// tarFiles lists the files of a checkpoint and the length of their tar.
func tarFiles(fs vfs.FS, dir string) ([]tarFile, int64, error) {
	names, err := listDir(fs, dir)
	if err != nil {
		return nil, 0, err
	}
	files := make([]tarFile, 0, len(names))
	total := int64(tarTrailer)
	for _, name := range names {
		info, err := fs.Stat(fs.PathJoin(dir, name))
		if err != nil {
			return nil, 0, fmt.Errorf("stat %s in a checkpoint: %w", name, err)
		}
		if info.IsDir() || len(name) > tarNameMax {
			return nil, 0, fmt.Errorf("%w: the checkpoint contains %q", ErrSnapshot, name)
		}
		files = append(files, tarFile{name: name, size: info.Size()})
		total += tarBlock + roundToBlock(info.Size())
	}
	return files, total, nil
}

func roundToBlock(size int64) int64 { return (size + tarBlock - 1) / tarBlock * tarBlock }

// tarStream reads a checkpoint as a tar, one file open at a time.
type tarStream struct {
	io.Reader

	open vfs.File
}

func newTarStream(fs vfs.FS, dir string) (*tarStream, int64, error) {
	files, total, err := tarFiles(fs, dir)
	if err != nil {
		return nil, 0, err
	}
	t := &tarStream{}
	parts := make([]io.Reader, 0, 3*len(files)+1)
	for _, f := range files {
		var head bytes.Buffer
		h := &tar.Header{Name: f.name, Size: f.size, Mode: 0o600, Typeflag: tar.TypeReg, Format: tar.FormatGNU}
		if err = tar.NewWriter(&head).WriteHeader(h); err != nil {
			return nil, 0, fmt.Errorf("tar header of %s: %w", f.name, err)
		}
		parts = append(parts, &head, &tarContent{stream: t, fs: fs, path: fs.PathJoin(dir, f.name), left: f.size},
			bytes.NewReader(make([]byte, roundToBlock(f.size)-f.size)))
	}
	t.Reader = io.MultiReader(append(parts, bytes.NewReader(make([]byte, tarTrailer)))...)
	return t, total, nil
}

// tarContent reads one file of the checkpoint, and has it open from its first byte to its last.
type tarContent struct {
	stream *tarStream
	fs     vfs.FS
	path   string
	left   int64 // bytes not yet read
}

func (c *tarContent) Read(p []byte) (int, error) {
	if c.left == 0 {
		return 0, io.EOF
	}
	if c.stream.open == nil {
		file, err := c.fs.Open(c.path)
		if err != nil {
			return 0, fmt.Errorf("open %s in a checkpoint: %w", c.path, err)
		}
		c.stream.open = file
	}
	n, err := c.stream.open.Read(p[:min(int64(len(p)), c.left)])
	c.left -= int64(n)
	switch {
	case c.left == 0:
		return n, c.stream.Close()
	case n > 0:
		return n, nil
	case err == nil || errors.Is(err, io.EOF):
		err = fmt.Errorf("%w: a file of the checkpoint became shorter", ErrSnapshot)
	}
	return 0, err
}

func (t *tarStream) Close() error {
	if t.open == nil {
		return nil
	}
	err := t.open.Close()
	t.open = nil
	return err
}

// untar writes the files of a tar into dir, which is new, and syncs all of them. It
// takes plain files with plain names only.
func untar(fs vfs.FS, dir string, r io.Reader) error {
	if err := makeDir(fs, dir); err != nil {
		return err
	}
	tr := tar.NewReader(r)
	for range tarFilesMax {
		h, err := tr.Next()
		if errors.Is(err, io.EOF) {
			return syncDir(fs, dir)
		}
		if err != nil {
			return fmt.Errorf("%w: %w", ErrSnapshot, err)
		}
		if h.Typeflag != tar.TypeReg || !isPlainName(h.Name) {
			return fmt.Errorf("%w: the archive contains %q", ErrSnapshot, h.Name)
		}
		if err := untarFile(fs, fs.PathJoin(dir, h.Name), tr, h.Size); err != nil {
			return err
		}
	}
	return fmt.Errorf("%w: more than %d files", ErrSnapshot, tarFilesMax)
}

func isPlainName(name string) bool {
	return name != "" && name != "." && name != ".." && len(name) <= tarNameMax && !strings.ContainsAny(name, "/\\\x00")
}

func untarFile(fs vfs.FS, path string, r io.Reader, size int64) error {
	f, err := fs.Create(path, writeCategory)
	if err != nil {
		return fmt.Errorf("create %s: %w", path, err)
	}
	n, err := io.Copy(writerOnly{f}, r)
	if err == nil && n != size {
		err = fmt.Errorf("%w: %d bytes of %d", ErrSnapshot, n, size)
	}
	if err == nil {
		err = f.Sync()
	}
	if err = errors.Join(err, f.Close()); err != nil {
		return fmt.Errorf("unpack %s: %w", path, err)
	}
	return nil
}

// writerOnly hides all methods but Write, so that io.Copy uses no other one of vfs.File.
type writerOnly struct{ io.Writer }
