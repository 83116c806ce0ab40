package archive

// This file compresses evidence and audit files. A compressed file is a series of independent gzip members, so zcat
// reads all of it, and an index leads to one member. Digests cover the content, never the compressed bytes. Earlier
// releases have left uncompressed files under the same names. Readers recognize both forms by their first bytes.

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"

	"github.com/klauspost/compress/flate"
	"github.com/klauspost/compress/gzip"

	"gongji/internal/bilingual"
)

const (
	// A member ends with the write that brings its content to memberBytes. A position in a compressed file is the
	// offset of a member, followed by memberBits for the offset in its content.
	memberBits  = 16
	memberBytes = 1 << memberBits
	// compressionLevel is low because most of the content is digests and signatures. Level 2 saves 1% of the
	// bytes and takes half as long again.
	compressionLevel = 1
	gzipMagic        = "\x1f\x8b"
)

var errCompressed = bilingual.Errorf("the compressed data is corrupted or truncated", "压缩数据已损坏或不完整")

// countingWriter counts the bytes of a file.
type countingWriter struct {
	out  io.Writer
	size uint64
}

func (c *countingWriter) Write(p []byte) (int, error) {
	c.size += uint64(len(p))
	return c.out.Write(p)
}

// contentWriter writes a file in compressed form. One write is never split between two members.
type contentWriter struct {
	file    countingWriter
	members *gzip.Writer
	begin   uint64 // of the current member
	filled  uint64 // bytes of its content
}

func newContentWriter(out io.Writer) *contentWriter {
	w := &contentWriter{file: countingWriter{out: out}}
	w.members, _ = gzip.NewWriterLevel(&w.file, compressionLevel) // the level is valid
	return w
}

// position returns the position of the next write.
func (w *contentWriter) position() uint64 { return w.begin<<memberBits | w.filled }

func (w *contentWriter) Write(p []byte) (int, error) {
	n, err := w.members.Write(p)
	if w.filled += uint64(len(p)); err == nil && w.filled >= memberBytes {
		err = w.endMember()
	}
	return n, err
}

// endMember must be called after the last write.
func (w *contentWriter) endMember() error {
	if w.filled == 0 {
		return nil
	}
	err := w.members.Close()
	w.members.Reset(&w.file)
	w.begin, w.filled = w.file.size, 0
	return err
}

func isCompressed(in io.ReaderAt) bool {
	magic := make([]byte, len(gzipMagic))
	_, err := in.ReadAt(magic, 0)
	return err == nil && string(magic) == gzipMagic
}

// contentReader reads the content of a file in either form. It is a stream, so the limits of a line also limit the
// memory that decompression takes.
type contentReader struct {
	file    *bufio.Reader
	content io.Reader // nil before the first read
}

func newContentReader(in io.Reader) io.Reader { return &contentReader{file: bufio.NewReader(in)} }

func (r *contentReader) Read(p []byte) (int, error) {
	if r.content == nil {
		magic, err := r.file.Peek(len(gzipMagic))
		if r.content = r.file; string(magic) == gzipMagic {
			r.content, err = gzip.NewReader(r.file)
		}
		if err != nil && !errors.Is(err, io.EOF) {
			r.content = r.file
			return 0, explainCompression(err)
		}
	}
	n, err := r.content.Read(p)
	return n, explainCompression(err)
}

// explainCompression replaces the errors of a decompressor with errCompressed.
func explainCompression(err error) error {
	_, corrupted := errors.AsType[flate.CorruptInputError](err)
	if corrupted || errors.Is(err, gzip.ErrChecksum) || errors.Is(err, gzip.ErrHeader) ||
		errors.Is(err, io.ErrUnexpectedEOF) {
		return errCompressed
	}
	return err
}

// memberReader reads single members of an evidence archive.
type memberReader struct {
	inflate gzip.Reader
	content bytes.Buffer
	begin   int64 // of the member whose content it has
	end     int64 // 0 if it has none
}

// readMember returns the content of the member at an offset. It is valid until the next call.
func (m *memberReader) readMember(file *io.SectionReader, offset int64) ([]byte, error) {
	const most = memberBytes + lineMax
	if m.end > 0 && m.begin == offset {
		return m.content.Bytes(), nil
	}
	rest := io.NewSectionReader(file, offset, file.Size()-offset)
	in := bufio.NewReaderSize(rest, 16<<10)
	m.content.Reset()
	m.begin, m.end = offset, 0
	err := m.inflate.Reset(in)
	if err == nil {
		m.inflate.Multistream(false)
		_, err = m.content.ReadFrom(io.LimitReader(&m.inflate, most+1))
	}
	if err != nil {
		return nil, fmt.Errorf("%w: at byte %d: %w", ErrArchive, offset, explainCompression(err))
	}
	if m.content.Len() > most {
		return nil, errForeignMembers
	}
	read, err := rest.Seek(0, io.SeekCurrent)
	m.end = offset + read - int64(in.Buffered())
	return m.content.Bytes(), err
}

var errForeignMembers = bilingual.Errorf(
	"%w: the file was compressed by another program: replace it with its decompressed content",
	"文件由其他程序压缩：请用解压后的内容替换该文件", ErrArchive)

// scanPositions visits the lines of an evidence archive in either form, with their positions.
func scanPositions(file *io.SectionReader, visit func(position uint64, raw []byte) error) error {
	var position uint64
	if !isCompressed(file) {
		return scanLines(io.NewSectionReader(file, 0, file.Size()), func(_ uint64, raw []byte) error {
			position += uint64(len(raw)) + 1
			return visit(position-uint64(len(raw))-1, raw)
		})
	}
	for m := new(memberReader); m.end < file.Size(); {
		content, err := m.readMember(file, m.end)
		if err != nil {
			return err
		}
		position = 0
		for line := range bytes.Lines(content) {
			if position >= memberBytes {
				return errForeignMembers
			}
			//nolint:gosec // an offset
			if err = visit(uint64(m.begin)<<memberBits|position, bytes.TrimSuffix(line, []byte("\n"))); err != nil {
				return err
			}
			position += uint64(len(line))
		}
	}
	return nil
}
