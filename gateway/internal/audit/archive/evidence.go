package archive

// This file closes archives of evidence: by a cut, which fixes what belongs to the next one, and a seal, by which the
// leader signs the digest of its file. Every node compares its own file with that digest.

import (
	"bytes"
	"cmp"
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// evidenceMode is that of the files; their folder is for the gateway alone, unless an operator has made it.
const evidenceMode = 0o666

// evidenceSeries is the series of the archives of evidence.
type evidenceSeries struct {
	Deps

	messagesMax uint64
	// fresh wrote the newest file, whose index is not on the disk yet. Reading the file again for its digest and its index
	// would cost more than writing it did.
	fresh *evidenceWriter
	// saltsFrom is the first archive whose salts may still be in the state.
	saltsFrom uint64
}

// NewEvidence makes the Archivist of evidence. It closes an archive each day, and earlier after messagesMax messages.
func NewEvidence(d Deps, messagesMax uint64, reg prometheus.Registerer) (*Archivist, error) {
	d.Faults = cmp.Or(d.Faults, new(Faults))
	s := &evidenceSeries{Deps: d, messagesMax: max(messagesMax, 1)}
	a, err := newArchivist(d, s)
	if err != nil {
		return nil, err
	}
	a.upkeep = (&evidenceWatch{Archivist: a, evidence: s}).checkFolder
	if reg == nil {
		return a, nil
	}
	return a, errors.Join(reg.Register(a.newest), reg.Register(prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "gongji_archives_missing",
		Help: "Evidence archives that are missing or corrupted on this node, and whose content is no longer in the state.",
	}, func() float64 { return float64(len(d.Faults.ListUnavailable())) })))
}

func (s *evidenceSeries) closeNext(ctx context.Context, root *os.Root) error {
	if err := s.dropOldSalts(ctx); err != nil {
		return err
	}
	newest, due, err := s.readNewest()
	if err == nil && due {
		if _, err = leader.Propose(ctx, s.Log, &ledger.CutArchive{No: newest.No + 1}); err == nil {
			newest, _, err = s.readNewest()
		}
	}
	if err != nil || newest.No == 0 || newest.IsSealed() {
		return err
	}
	// The leader keeps what it writes for the digest. If its disk fails it still seals, so that the others can write.
	name := EvidenceName(newest.No)
	if _, err = root.Stat(name); errors.Is(err, fs.ErrNotExist) &&
		writeFile(root, name, evidenceMode, func(out io.Writer) error { return s.seal(ctx, out, newest) }) == nil {
		return nil
	}
	err = s.seal(ctx, io.Discard, newest)
	s.fresh = nil
	return err
}

// dropOldSalts deletes the salts of archives that are older than Keep.
func (s *evidenceSeries) dropOldSalts(ctx context.Context) error {
	for range dropsAtOnce {
		a, err := leader.FindInOwnState(s.Log, s.Ledger, ledger.View.OldestSalts, s.saltsFrom)
		if err != nil || a == nil {
			return err
		}
		if s.saltsFrom = a.No; !s.isOld(a) {
			return nil
		}
		if _, err = leader.Propose(ctx, s.Log, &ledger.DropArchive{No: a.No, OnlySalts: true}); err != nil {
			return err
		}
	}
	return nil
}

func (s *evidenceSeries) isOld(a *ledger.ArchiveRecord) bool { return s.Now().Sub(a.Cut) > s.Keep }

// readNewest returns the newest archive, with number 0 before the first, and whether the next one is due: when the day
// of the last cut is over, or enough messages have come since.
func (s *evidenceSeries) readNewest() (*ledger.ArchiveRecord, bool, error) {
	newest, due := new(ledger.ArchiveRecord), false
	err := s.readState(func(v ledger.View) error {
		found, err := v.Archive(0)
		if err != nil {
			return err
		}
		if found != nil {
			newest = found
		}
		n, last, err := v.ArchiveBacklog()
		due = (newest.No == 0 || newest.IsSealed()) && n > 0 &&
			(n >= s.messagesMax || date.Of(last) != date.Of(s.Now()))
		return err
	})
	return newest, due, err
}

// seal signs the digest of what the state has, and not of what somebody may have put on the disk, into the log.
func (s *evidenceSeries) seal(ctx context.Context, out io.Writer, a *ledger.ArchiveRecord) error {
	entries, digest, err := s.writeLines(ctx, out, a)
	if err != nil {
		return err
	}
	now := s.Now().UTC().Truncate(time.Microsecond)
	id, signature, err := s.Sealer.Sign(sealMessage(s.Region, a.No, entries, digest, now))
	if err != nil {
		return fmt.Errorf("archive: seal: %w", err)
	}
	_, err = leader.Propose(ctx, s.Log, &ledger.SealArchive{
		No: a.No, Entries: entries, Digest: digest, Time: now, KeyID: id, Signature: signature,
	})
	return err
}

// writeLines writes an archive from the state, and returns the number of its records and its digest.
func (s *evidenceSeries) writeLines(
	ctx context.Context, out io.Writer, a *ledger.ArchiveRecord,
) (uint64, hashSum, error) {
	previous := new(ledger.ArchiveRecord)
	var err error
	if a.No > 1 {
		previous, err = leader.FindInOwnState(s.Log, s.Ledger, ledger.View.Archive, a.No-1)
	}
	if err != nil {
		return 0, hashSum{}, err
	}
	w, err := newEvidenceWriter(newContentWriter(out), s.Sealer.Hash, s.Region, a.No, previous.Digest)
	var cursor ledger.ArchiveCursor
	job := leader.BeginJob(s.Log, "archiving of evidence", "证据归档")
	defer job.End()
	for job.Rate = chooseRate(a); err == nil && !cursor.IsAtEnd(a); {
		if err = s.writePage(w, a, &cursor); err == nil && !cursor.IsAtEnd(a) {
			err = job.Yield(ctx, pageMessages)
		}
	}
	if err != nil {
		return 0, hashSum{}, err
	}
	s.fresh = w
	return w.writeEnd()
}

const pageMessages = 256 // a few milliseconds of work

// chooseRate returns how many messages are written in a second. All nodes write at the same time, so the rate is low,
// but the archive is finished long before the next one is due.
func chooseRate(a *ledger.ArchiveRecord) int {
	const rateMin, lead = 2000, 3
	return max(rateMin, int(lead*float64(a.CountMessages())/max(a.Cut.Sub(a.Since).Seconds(), 1)))
}

// writePage writes about pageMessages, from a view of their own: what was cut never changes until it is dropped.
func (s *evidenceSeries) writePage(w *evidenceWriter, a *ledger.ArchiveRecord, cursor *ledger.ArchiveCursor) error {
	return s.readState(func(v ledger.View) error {
		now, err := v.Archive(a.No)
		if err != nil || now == nil || now.Gone || now.Dropping {
			return cmp.Or(err, errDropped)
		}
		left := pageMessages
		failed := v.ArchiveItems(a, cursor, func(item *ledger.ArchiveItem) bool {
			if left--; item.Received != nil {
				left -= len(item.Received.Parcel.Messages) - 1
			}
			err = w.addItem(item)
			return err == nil && left > 0
		})
		return errors.Join(err, failed)
	})
}

func (s *evidenceSeries) visitFiles(v ledger.View, behind uint64, visit func(*file) bool) error {
	return v.Archives(behind+1, func(a *ledger.ArchiveRecord) bool { return a.IsSealed() && visit(s.fileOf(a)) })
}

func (s *evidenceSeries) fileOf(a *ledger.ArchiveRecord) *file {
	return &file{
		name: EvidenceName(a.No), mode: evidenceMode, number: a.No, closed: a.Cut, whole: !a.Gone && !a.Dropping,
		gone: a.Gone, checked: !s.isOld(a), early: s.Early && s.Now().Sub(a.Cut) >= s.KeepEarly,
		write: func(ctx context.Context, out io.Writer) error {
			_, digest, err := s.writeLines(ctx, out, a)
			if err != nil || digest == a.Digest {
				return err
			}
			s.Audit("archive_differs", slog.Uint64("archive", a.No), slog.String("reason", "digest"))
			return fmt.Errorf("archive: %s on this node differs from the file on the node that signed it", EvidenceName(a.No))
		},
		isGood: func(in io.Reader) (bool, error) {
			if s.isFresh(a) {
				return true, nil
			}
			digest, err := fileDigest(in, s.Sealer.Hash)
			return err == nil && digest == a.Digest, nil
		},
		finish: func(root *os.Root) error { return s.writeCompanions(root, a) },
	}
}

func (s *evidenceSeries) isFresh(a *ledger.ArchiveRecord) bool {
	return s.fresh != nil && s.fresh.last == a.Digest
}

// writeCompanions writes the index, the seal and the summary of an archive, unless they are there.
func (s *evidenceSeries) writeCompanions(root *os.Root, a *ledger.ArchiveRecord) error {
	defer func() { s.fresh = nil }()
	exists := func(name string) bool {
		_, err := root.Stat(name)
		return err == nil
	}
	var err error
	// A node that starts does not read the files of past years.
	if !a.Gone || !s.isOld(a) || !exists(indexName(a.No)) || !exists(SealName(a.No)) {
		err = errors.Join(s.writeIndex(root, a), s.writeSeal(root, a))
	}
	if err != nil || a.No%summaryArchives != 0 {
		return err
	}
	return writeSummary(root, s.Sealer.Hash, a)
}

func (s *evidenceSeries) writeIndex(root *os.Root, a *ledger.ArchiveRecord) error {
	if s.isFresh(a) {
		return writeBytes(root, indexName(a.No), s.fresh.index.encodeIndex(s.fresh.out.file.size))
	}
	f, err := openEvidence(root, s.Sealer.Hash, a.No)
	if err != nil {
		return err
	}
	if err = f.close(); err != nil || f.madeIndex == nil {
		return err
	}
	return writeBytes(root, indexName(a.No), f.madeIndex)
}

func (s *evidenceSeries) writeSeal(root *os.Root, a *ledger.ArchiveRecord) error {
	data, err := json.Marshal(Seal{
		string(s.Region), a.No, a.Entries, hex.EncodeToString(a.Digest[:]), a.Time, a.KeyID, a.Signature,
	})
	data = append(data, '\n')
	if there, _ := root.ReadFile(SealName(a.No)); err != nil || bytes.Equal(there, data) {
		return err
	}
	return writeBytes(root, SealName(a.No), data)
}

func writeBytes(root *os.Root, name string, data []byte) error {
	return writeFile(root, name, evidenceMode, func(out io.Writer) error {
		_, err := out.Write(data)
		return err
	})
}

func (*evidenceSeries) confirmations(v ledger.View) (map[string]uint64, error) {
	return v.ArchiveNodes()
}

func (s *evidenceSeries) confirm(through uint64) state.Command {
	return &ledger.ConfirmArchives{Node: s.Node, Through: through}
}

func (s *evidenceSeries) drop(number uint64, need int) state.Command {
	return &ledger.DropArchive{No: number, Need: need, KeepSalts: s.Early}
}
