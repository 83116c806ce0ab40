package raftlog

import (
	"encoding/binary"
	"fmt"
	"hash/crc64"

	"github.com/hashicorp/raft"

	"gongji/consensus/raftlog/internal/fault"
)

// Each log entry has a checksum. The node that makes the entry computes it when the entry has
// its index and term. It is part of the entry (raft's Extensions), so every node stores and
// checks the same one:
//
//	version  1 byte, 1
//	sum      8 bytes, big endian: CRC-64 (ECMA) of index, term, type and data
//
// Entries of the first release have none and are accepted without.
const (
	checksumVersion = 1
	checksumLen     = 1 + 8
)

func entryChecksum(l *raft.Log) []byte {
	var head [17]byte
	binary.BigEndian.PutUint64(head[:], l.Index)
	binary.BigEndian.PutUint64(head[8:], l.Term)
	head[16] = byte(l.Type)
	table := crc64.MakeTable(crc64.ECMA) // crc64 makes this table once
	sum := crc64.Update(crc64.Checksum(head[:], table), table, l.Data)
	return binary.BigEndian.AppendUint64([]byte{checksumVersion}, sum)
}

// addChecksum gives an entry its checksum, unless it has one.
func addChecksum(l *raft.Log) {
	if len(l.Extensions) == 0 {
		l.Extensions = entryChecksum(l)
	}
}

// verifyChecksum returns fault.ErrDamaged if an entry does not match its checksum. One without a checksum passes.
func verifyChecksum(l *raft.Log) error {
	if len(l.Extensions) == 0 {
		return nil
	}
	if string(l.Extensions) != string(entryChecksum(l)) {
		return fmt.Errorf("%w: entry %d has a wrong checksum", fault.ErrDamaged, l.Index)
	}
	return nil
}
