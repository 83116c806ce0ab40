package biff

// This file finds the workbook's stream in a compound file (MS-CFB), which is a small file system of chained sectors.

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"strings"
)

const (
	compoundSignature = "\xd0\xcf\x11\xe0\xa1\xb1\x1a\xe1"

	headerSize     = 512
	entrySize      = 128
	entriesMax     = 1 << 16
	miniSectorSize = 64
	miniStreamMax  = 4096       // a shorter stream is stored in mini sectors
	firstMark      = 0xfffffffa // from here on, a sector's number marks the end of a chain or a free sector
)

func u16(b []byte, at int) int    { return int(binary.LittleEndian.Uint16(b[at:])) }
func u32(b []byte, at int) uint32 { return binary.LittleEndian.Uint32(b[at:]) }

// volume is a space of sectors with the table that chains them.
type volume struct {
	data       io.ReaderAt
	sectorSize int64
	table      []byte // the number of each sector's successor
	taken      []bool // A sector belongs to one chain, once. This rejects loops and chains that cross.
}

func newVolume(data io.ReaderAt, size, sectorSize int64) *volume {
	return &volume{data: data, sectorSize: sectorSize, taken: make([]bool, (max(size, 0)+sectorSize-1)/sectorSize)}
}

func (v *volume) take(sector uint32) bool {
	if int64(sector) >= int64(len(v.taken)) || v.taken[sector] {
		return false
	}
	v.taken[sector] = true
	return true
}

// readTableSector reads a sector of sector numbers. Some programs leave out the unused end of the file's last sector.
func (v *volume) readTableSector(sector uint32) ([]byte, error) {
	if !v.take(sector) {
		return nil, ErrCorrupted
	}
	data := bytes.Repeat([]byte{0xff}, int(v.sectorSize))
	if _, err := v.data.ReadAt(data, int64(sector)*v.sectorSize); err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	return data, nil
}

// readTable reads the table of chains. The header lists its first sectors, and a chain of its own lists the others.
func (v *volume) readTable(header []byte) error {
	list, next := header[76:], u32(header, 68)
	for range u32(header, 44) {
		if len(list) == 0 {
			more, err := v.readTableSector(next)
			if err != nil {
				return err
			}
			list, next = more[:len(more)-4], u32(more, len(more)-4)
		}
		if len(v.table) >= 4*len(v.taken) {
			break
		}
		part, err := v.readTableSector(u32(list, 0))
		if err != nil {
			return err
		}
		v.table, list = append(v.table, part...), list[4:]
	}
	return nil
}

// open returns the stream that begins in a sector. A negative size means the whole chain.
func (v *volume) open(sector uint32, size int64) (*io.SectionReader, error) {
	c, length := &chain{volume: v}, int64(0)
	for ; length < size || size < 0 && sector < firstMark; length += v.sectorSize {
		if !v.take(sector) || int(sector) >= len(v.table)/4 {
			return nil, ErrCorrupted
		}
		c.sectors, sector = append(c.sectors, sector), u32(v.table, 4*int(sector))
	}
	if size < 0 {
		size = length
	}
	return io.NewSectionReader(c, 0, size), nil
}

// readAll reads a chain that describes the file.
func (v *volume) readAll(sector uint32) ([]byte, error) {
	stream, err := v.open(sector, -1)
	if err != nil {
		return nil, err
	}
	if stream.Size() > entriesMax*entrySize {
		return nil, ErrTooLarge
	}
	return io.ReadAll(stream)
}

// chain is the content of a list of sectors.
type chain struct {
	volume  *volume
	sectors []uint32
}

func (c *chain) ReadAt(p []byte, offset int64) (int, error) {
	size, done := c.volume.sectorSize, 0
	for done < len(p) {
		i, within := int(offset/size), offset%size
		start, run := int64(c.sectors[i])*size+within, size-within
		for ; run < int64(len(p)-done) && c.sectors[i+1] == c.sectors[i]+1; i++ {
			run += size // neighbors are read in one call
		}
		n, err := c.volume.data.ReadAt(p[done:done+int(min(run, int64(len(p)-done)))], start)
		if done, offset = done+n, offset+int64(n); err != nil {
			return done, err
		}
	}
	return done, nil
}

// openCompound returns the workbook's stream.
func openCompound(file io.ReaderAt, size int64) (*io.SectionReader, error) {
	header := make([]byte, headerSize)
	if _, err := file.ReadAt(header, 0); err != nil || u16(header, 30) != 9 && u16(header, 30) != 12 {
		return nil, ErrCorrupted
	}
	sectorSize := int64(1) << u16(header, 30)
	v := newVolume(io.NewSectionReader(file, sectorSize, max(size-sectorSize, 0)), size-sectorSize, sectorSize)
	if err := v.readTable(header); err != nil {
		return nil, err
	}
	directory, err := v.readAll(u32(header, 48))
	if err != nil {
		return nil, err
	}
	entry, err := findWorkbook(directory)
	if err != nil {
		return nil, err
	}
	start, length := u32(entry, 116), int64(u32(entry, 120))
	if length >= miniStreamMax {
		return v.open(start, length)
	}
	container, err := v.open(u32(directory, 116), int64(u32(directory, 120)))
	if err != nil {
		return nil, err
	}
	mini := newVolume(container, container.Size(), miniSectorSize)
	if mini.table, err = v.readAll(u32(header, 60)); err != nil {
		return nil, err
	}
	return mini.open(start, length)
}

// findWorkbook returns the workbook's entry in the root folder. Other folders hold embedded documents.
func findWorkbook(directory []byte) ([]byte, error) {
	if len(directory) < entrySize {
		return nil, ErrCorrupted
	}
	named, seen := map[string][]byte{}, make([]bool, len(directory)/entrySize)
	for queue := []uint32{u32(directory, 76)}; len(queue) > 0; queue = queue[1:] {
		i := int(queue[0])
		if i >= len(seen) || seen[i] {
			continue
		}
		entry := directory[i*entrySize:][:entrySize]
		seen[i], queue = true, append(queue, u32(entry, 68), u32(entry, 72))
		name, _, _ := strings.Cut(string(appendUTF16(nil, entry[:64])), "\x00")
		named[strings.ToLower(name)] = entry
	}
	switch {
	case named["workbook"] != nil:
		return named["workbook"], nil
	case named["book"] != nil:
		return named["book"], nil
	case named["encryptedpackage"] != nil:
		return nil, ErrEncrypted
	}
	return nil, ErrOtherDocument
}
