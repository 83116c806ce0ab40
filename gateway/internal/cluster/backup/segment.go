package backup

// This file stores entries of the log as signed segments, and reads them for a restore. A segment is:
//
//	key id     1 byte of length, and the bytes
//	signature  1 byte of length, and the bytes
//	entries    for each: its term in 8 bytes, the length of its data in 4, the data; numbers are big endian

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/maphash"
	"io/fs"
	"iter"
	"math"
	"regexp"
	"slices"
	"strconv"

	"gongji/consensus"
	"gongji/federation"
	"gongji/internal/bilingual"
)

// ErrGap means that entries are missing between a snapshot and the index to restore.
var ErrGap = bilingual.Errorf(
	"the backed-up log has a gap: use --incomplete to restore up to the gap, and the recovery then looks for the rest",
	"已备份的日志有缺口：--incomplete 可恢复到缺口之前，其余由恢复流程找回")

// ErrBeyondEnd means that the index to restore is higher than that of any shipped entry.
var ErrBeyondEnd = bilingual.Errorf(
	"--index is beyond the end of the backed-up log: check the number and --from, or omit --index",
	"--index 超出已备份日志的末尾：请检查该数值和 --from，或省略 --index")

const (
	segmentContext = "gongji-backup-log-v1\x00"
	segmentBytes   = 4 << 20 // a segment ends with the entry that reaches this size
	segmentMax     = 2*segmentBytes + 2*consensus.CommandMax
	entryHead      = 8 + 4
	// segmentFolderDigits is how many of the 20 digits of an index name a folder, which has at most 100,000 files.
	segmentFolderDigits = 15
)

// segment names the file that has the entries first to last.
type segment struct {
	key         string
	first, last uint64
}

var segmentPattern = regexp.MustCompile(`^` + logFolder + `/\d{20}/\d{15}/(\d{20})-(\d{20})-[0-9a-f]{16}$`)

// segmentPrefix begins the keys of the segments that end with an index. Keys sort by generation and last index.
func segmentPrefix(generation, last uint64) string {
	index := fmt.Sprintf("%020d", last)
	return fmt.Sprintf("%s/%020d/%s/%s", logFolder, generation, index[:segmentFolderDigits], index)
}

// segmentKey includes a checksum, so a deposed leader that ships the same entries again never overwrites a file.
func segmentKey(generation uint64, s segment, head []byte, bodySum [sha256.Size]byte) string {
	sum := sha256.Sum256(slices.Concat(head, bodySum[:]))
	return fmt.Sprintf("%s-%020d-%x", segmentPrefix(generation, s.last), s.first, sum[:8])
}

// segmentMessage binds a segment to its place: it cannot be moved to another region, history, generation or index.
func segmentMessage(m *Manifest, s segment, bodySum [sha256.Size]byte) []byte {
	return fmt.Appendf(nil, "%s%q %q %d %d %d %x", segmentContext, m.Region, m.History, m.Generation, s.first, s.last,
		bodySum)
}

// storeSegment signs and stores consecutive entries for the region, history and generation of m.
func (t *Target) storeSegment(
	ctx context.Context, m *Manifest, all []consensus.Entry, sign federation.SignFunc,
) (segment, error) {
	size := 0
	for _, e := range all {
		size += entryHead + len(e.Data)
	}
	body := make([]byte, 0, size)
	for _, e := range all {
		body = binary.BigEndian.AppendUint64(body, e.Term)
		body = binary.BigEndian.AppendUint32(body, uint32(len(e.Data))) //nolint:gosec // about CommandMax at most
		body = append(body, e.Data...)
	}
	s, sum := segment{first: all[0].Index, last: all[len(all)-1].Index}, sha256.Sum256(body)
	keyID, signature, err := sign(segmentMessage(m, s, sum))
	if err != nil {
		return s, fmt.Errorf("sign the log: %w", err)
	}
	//nolint:gosec // ids have at most 64 bytes, and SM2 signatures 72
	head := slices.Concat([]byte{byte(len(keyID))}, []byte(keyID), []byte{byte(len(signature))}, signature)
	text := slices.Concat(head, body)
	s.key = segmentKey(m.Generation, s, head, sum)
	return s, t.putBytes(ctx, s.key, text)
}

// listSegments returns the segments of a generation that have entries from an index on, by their first index.
func (t *Target) listSegments(ctx context.Context, generation, from uint64) ([]segment, error) {
	sizes, err := t.store.listFiles(ctx, segmentPrefix(generation, from), segmentPrefix(generation, math.MaxUint64))
	var all []segment
	for key := range sizes {
		if parts := segmentPattern.FindStringSubmatch(key); parts != nil {
			last, _ := strconv.ParseUint(parts[1], 10, 64) // the range of the list has checked it
			if first, bad := strconv.ParseUint(parts[2], 10, 64); bad == nil && first <= last {
				all = append(all, segment{key, first, last})
			}
		}
	}
	slices.SortFunc(all, func(a, b segment) int {
		return cmp.Or(cmp.Compare(a.first, b.first), cmp.Compare(a.key, b.key))
	})
	return all, err
}

// findReach returns how far segments continue an index without a gap, and the highest index that they have.
func findReach(index uint64, all []segment) (uint64, uint64) {
	reach, end := index, index
	for _, s := range all {
		if end = max(end, s.last); s.first <= reach+1 {
			reach = max(reach, s.last)
		}
	}
	return reach, end
}

// segmentFile is a segment whose checksum is good. Its signature is not checked yet.
type segmentFile struct {
	keyID     string
	signature []byte
	bodySum   [sha256.Size]byte
	entries   []consensus.Entry
}

// readSegment reads a segment. Errors: ErrDamaged, the store's.
func (t *Target) readSegment(ctx context.Context, generation uint64, s segment) (*segmentFile, error) {
	var text bytes.Buffer
	if err := t.store.getFile(ctx, s.key, &text, segmentMax); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	rest, short := text.Bytes(), false
	cut := func(n int) []byte {
		if short = short || n > len(rest); short {
			return make([]byte, entryHead)
		}
		part := rest[:n:n]
		rest = rest[n:]
		return part
	}
	f := &segmentFile{keyID: string(cut(int(cut(1)[0])))}
	f.signature, f.bodySum = cut(int(cut(1)[0])), sha256.Sum256(rest)
	key := segmentKey(generation, s, text.Bytes()[:text.Len()-len(rest)], f.bodySum)
	for index := s.first; index <= s.last && !short; index++ {
		head := cut(entryHead)
		f.entries = append(f.entries, consensus.Entry{
			Index: index, Term: binary.BigEndian.Uint64(head), Data: cut(int(binary.BigEndian.Uint32(head[8:]))),
		})
	}
	if short || len(rest) > 0 || key != s.key {
		return nil, fmt.Errorf("%s/%s: %w", t.address, s.key, ErrDamaged)
	}
	return f, nil
}

// ShippedLog is the log that continues a backup.
type ShippedLog struct {
	// Last is the index of the last entry that Entries has returned, or that of the backup.
	Last uint64
	// EndsBefore is optional. The log ends before the first entry for which it holds.
	EndsBefore func(consensus.Entry) bool

	target     *Target
	m          *Manifest
	segments   []segment
	until      uint64
	incomplete bool

	// For checkEnd.
	others []targetEnd
	asked  uint64 // the index that OpenLog was given
	isCut  bool   // EndsBefore has ended the log.

	seed  maphash.Seed
	known map[uint64]uint64 // hashes of the entries that a later segment may have too
}

// OpenLog finds the entries after a backup up to an index, or with 0 up to the last one. Only the backup's own
// generation counts. If incomplete is set, the log ends at a gap, with a warning in m. Errors: ErrGap,
// ErrBeyondEnd, the store's. With ErrGap it also returns the log, whose entries can be read until they reach the gap.
func (t *Target) OpenLog(ctx context.Context, m *Manifest, index uint64, incomplete bool) (*ShippedLog, error) {
	l := &ShippedLog{
		Last: m.Index, target: t, m: m, until: index, asked: index, incomplete: incomplete, seed: maphash.MakeSeed(),
	}
	if m.Version == 0 { // a bare snapshot, whose index is not known yet
		return l, nil
	}
	if m.History != "" {
		var err error
		if l.segments, err = t.listSegments(ctx, m.Generation, m.Index+1); err != nil {
			return nil, err
		}
	}
	reach, end := findReach(m.Index, l.segments)
	if reach == end && index > end && !incomplete {
		return nil, bilingual.Errorf("the last entry is %d", "最后一条为第 %d 条: %w", end, ErrBeyondEnd)
	}
	if l.until = cmp.Or(index, end); reach < l.until {
		return l, l.reportGap(reach, nil)
	}
	return l, nil
}

func (l *ShippedLog) reportGap(reach uint64, cause error) error {
	gap := fmt.Sprintf("the log ends at entry %[1]d instead of %[2]d / 日志止于第 %[1]d 条，未达第 %[2]d 条", reach, l.until)
	if !l.incomplete {
		return errors.Join(cause, fmt.Errorf("%s: %w", gap, ErrGap))
	}
	l.until = reach
	l.m.warn(gap)
	return nil
}

// Entries returns the entries, or nil if there are none. They can be read once, after Verify or inside Restore, which
// find the keys. Their errors: ErrGap, ErrDamaged, ErrUntrusted, ErrOutdated, the store's.
func (l *ShippedLog) Entries(ctx context.Context) iter.Seq2[consensus.Entry, error] {
	if l.until <= l.Last || l.m.Version == 0 {
		return nil
	}
	return func(yield func(consensus.Entry, error) bool) {
		isWanted := true
		err := l.walkSegments(ctx, func(e consensus.Entry) bool {
			if l.isCut = l.EndsBefore != nil && l.EndsBefore(e); l.isCut {
				return false
			}
			l.Last = e.Index
			isWanted = yield(e, nil)
			return isWanted
		})
		if err == nil && isWanted {
			err = l.checkEnd()
		}
		if err != nil {
			yield(consensus.Entry{}, err)
		}
	}
}

// walkSegments calls visit for each entry after l.Last, which visit must advance.
func (l *ShippedLog) walkSegments(ctx context.Context, visit func(consensus.Entry) bool) error {
	var damage error
	for _, s := range l.segments {
		if s.first > min(l.Last+1, l.until) {
			break
		}
		f, err := l.readSigned(ctx, s)
		if l.skipSegment(s, err) { // another leader may have shipped the same entries
			damage = err
			continue
		}
		if err == nil {
			err = l.compareOverlap(s, f.entries)
		}
		if err != nil {
			return err
		}
		for _, e := range f.entries {
			if e.Index <= l.Last || e.Index > l.until {
				continue
			}
			if !visit(e) {
				return nil
			}
		}
	}
	if l.Last < l.until {
		return l.reportGap(l.Last, damage)
	}
	return nil
}

// skipSegment reports whether the log counts a segment as missing because of an error, and warns if so.
func (l *ShippedLog) skipSegment(s segment, err error) bool {
	switch {
	case errors.Is(err, ErrDamaged):
		l.m.warn("skipped a corrupted log segment / 已跳过损坏的日志段: " + s.key)
	case l.incomplete && errors.Is(err, ErrUntrusted):
		l.m.warn("skipped a segment whose key is not trusted / 已跳过密钥不受信任的日志段: " + s.key)
	default:
		return false
	}
	return true
}

func (l *ShippedLog) readSigned(ctx context.Context, s segment) (*segmentFile, error) {
	f, err := l.target.readSegment(ctx, l.m.Generation, s)
	if err != nil || l.target.Trust == nil {
		return f, err
	}
	return f, l.target.checkSignature(l.m, s.key, f.keyID, segmentMessage(l.m, s, f.bodySum), f.signature)
}

// compareOverlap accepts entries that an earlier segment had too only if they are identical.
func (l *ShippedLog) compareOverlap(s segment, entries []consensus.Entry) error {
	known := make(map[uint64]uint64, len(entries))
	for index, sum := range l.known {
		if index >= s.first {
			known[index] = sum
		}
	}
	for _, e := range entries {
		sum := maphash.Bytes(l.seed, e.Data) + e.Term
		if before, ok := known[e.Index]; ok && before != sum && e.Index <= l.until {
			return bilingual.Errorf("%s: two clusters backed up different versions of entry %d: restore with --index %d",
				"两个集群备份的第 %[2]d 条日志不同：请用 --index %[3]d 恢复: %[4]w", s.key, e.Index, e.Index-1, ErrDamaged)
		}
		known[e.Index] = sum
	}
	l.known = known
	return nil
}
