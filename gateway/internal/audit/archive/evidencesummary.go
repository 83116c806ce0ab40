package archive

// A summary says which of 128 consecutive archives mention a subject or a link, so that a search over many years opens
// only a few archives. It is a hash table that takes two reads and five bytes for each subject. Like an index, it is
// derived and can be rebuilt. Each bucket has a checksum that covers the digest of the last archive, so a summary that
// is corrupted or belongs to another history is ignored.

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"os"

	"gongji/federation"
	"gongji/gateway/internal/fsm/ledger"
)

const (
	summarySuffix   = ".summary"
	summaryArchives = 128
	summaryBuckets  = 1024
	summarySlot     = 3 * 4   // offset, length and checksum of a bucket
	summaryEntry    = 4 + 1   // four more bytes of the subject's key, and the archive's position in the summary
	bucketMax       = 4 << 20 // bytes; the largest archives fill a bucket with about 600 KB
)

// summaryName names a summary after its last archive.
func summaryName(last uint64) string { return fmt.Sprintf("%08d%s", last, summarySuffix) }

// linkSubject is the subject under which a summary lists the lines of one kind and peer, given the key of a line.
func linkSubject(line []byte) string { return "link " + string(line[:linkBytes]) }

func bucketOf(key []byte) int { return int(binary.BigEndian.Uint16(key)) % summaryBuckets }

func bucketChecksum(last *ledger.ArchiveRecord, bucket int, entries []byte) uint32 {
	seed := crc32.ChecksumIEEE(fmt.Appendf(nil, "%x %d", last.Digest, bucket))
	return crc32.Update(seed, crc32.IEEETable, entries)
}

// searchSummary returns the archives that may mention the subject with a key, in ascending order. It returns false if
// the folder has no valid summary that ends with this archive.
func searchSummary(root *os.Root, last *ledger.ArchiveRecord, key []byte) ([]uint64, bool) {
	in, err := root.Open(summaryName(last.No))
	if err != nil {
		return nil, false
	}
	defer func() { _ = in.Close() }()
	slot := make([]byte, summarySlot)
	if _, err = in.ReadAt(slot, int64(bucketOf(key)*summarySlot)); err != nil {
		return nil, false
	}
	entries := make([]byte, min(binary.BigEndian.Uint32(slot[4:]), bucketMax))
	_, err = in.ReadAt(entries, int64(binary.BigEndian.Uint32(slot)))
	if err != nil || bucketChecksum(last, bucketOf(key), entries) != binary.BigEndian.Uint32(slot[8:]) {
		return nil, false
	}
	var found []uint64
	for ; len(entries) >= summaryEntry; entries = entries[summaryEntry:] {
		no := last.No - summaryArchives + 1 + uint64(entries[4])
		if bytes.Equal(entries[:4], key[2:6]) && (len(found) == 0 || found[len(found)-1] != no) {
			found = append(found, no)
		}
	}
	return found, true
}

// writeSummary writes the summary that ends with an archive, unless it exists. While one of its archives is missing or
// unreadable, there is no summary, and readers open each of the archives.
func writeSummary(root *os.Root, h federation.Hash, last *ledger.ArchiveRecord) error {
	if _, valid := searchSummary(root, last, subjectKey(h, "")); valid {
		return nil
	}
	buckets, complete := fillBuckets(root, h, last.No)
	if !complete {
		return nil
	}
	return writeFile(root, summaryName(last.No), evidenceMode, func(out io.Writer) error {
		var slots []byte
		offset := summaryBuckets * summarySlot
		for i, entries := range buckets {
			slots = binary.BigEndian.AppendUint32(slots, uint32(offset))       //nolint:gosec // see bucketMax
			slots = binary.BigEndian.AppendUint32(slots, uint32(len(entries))) //nolint:gosec // see bucketMax
			slots = binary.BigEndian.AppendUint32(slots, bucketChecksum(last, i, entries))
			offset += len(entries)
		}
		_, err := out.Write(slots)
		for i := 0; i < len(buckets) && err == nil; i++ {
			_, err = out.Write(buckets[i])
		}
		return err
	})
}

func fillBuckets(root *os.Root, h federation.Hash, last uint64) ([][]byte, bool) {
	buckets := make([][]byte, summaryBuckets)
	for i := range byte(summaryArchives) {
		f, err := openEvidence(root, h, last-summaryArchives+1+uint64(i))
		if err != nil {
			return nil, false
		}
		f.index.visitKeys(h, func(key []byte) {
			buckets[bucketOf(key)] = append(append(buckets[bucketOf(key)], key[2:6]...), i)
		})
		if errors.Join(f.index.err, f.close()) != nil {
			return nil, false
		}
	}
	return buckets, true
}

// visitKeys visits the key of each link and each subject of an index once.
func (x *index) visitKeys(h federation.Hash, visit func(key []byte)) {
	x.in = bytes.NewReader(x.readAt(0, x.subjectOffset(x.subjects))) // one read instead of one for each record
	var previous []byte
	for i := range x.lines {
		if link := x.lineAt(i)[:linkBytes]; !bytes.Equal(link, previous) {
			visit(subjectKey(h, linkSubject(link)))
			previous = link
		}
	}
	for i := range x.subjects {
		if key := x.subjectAt(i)[:16]; !bytes.Equal(key, previous) {
			visit(key)
			previous = key
		}
	}
}

// listCandidates returns the archives from a number on that have left the state and may mention a subject.
func (r *Reader) listCandidates(subject string, from uint64) ([]uint64, error) {
	var out []uint64
	for from <= r.last {
		end := (from + summaryArchives - 1) / summaryArchives * summaryArchives
		a, err := r.Archive(end)
		if err != nil {
			return nil, err
		}
		var found []uint64
		valid := false
		if a != nil && r.root != nil {
			found, valid = searchSummary(r.root, a, subjectKey(r.folder.Hash, subject))
		}
		for no := from; !valid && no <= end; no++ {
			found = append(found, no)
		}
		for _, no := range found {
			if from <= no && no <= r.last {
				out = append(out, no)
			}
		}
		from = end + 1
	}
	return out, nil
}
