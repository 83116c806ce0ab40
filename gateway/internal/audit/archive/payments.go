package archive

// This file is the series of payment archives. Apply copies old payments into pages and computes their Merkle
// root. The leader signs that root, and every node writes the pages into a file and indexes it.

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"gongji/federation"
	"gongji/gateway/internal/audit/archive/table"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/support/record"
)

const (
	// cutStepsMax limits the commands of a cut in one look, so that earlier files are written and dropped too.
	cutStepsMax = 256
	// paymentsKeepMax is how long a sealed archive stays in the state, so that a restarting node can still write it.
	paymentsKeepMax = time.Hour
	agePerKeep      = 100
)

// paymentSeries is the series of the payment archives.
type paymentSeries struct {
	Deps

	folder     *PaymentFolder
	age        time.Duration
	runEntries int
	checked    time.Time // when the folder was last compared with the state
	scrub      scrubTimer
	requested  time.Time // when the other nodes were last asked for missing files
}

// NewPayments makes the Archivist of payments that are older than age. Zero means ledger.PaymentAge. It ignores Dir and
// Keep of d.
func NewPayments(d Deps, folder *PaymentFolder, age time.Duration, reg prometheus.Registerer) (*Archivist, error) {
	age = cmp.Or(age, ledger.PaymentAge)
	d.Dir, d.Keep = folder.Dir, min(age/agePerKeep, paymentsKeepMax)
	s := &paymentSeries{Deps: d, folder: folder, age: age, runEntries: runEntriesDefault}
	a, err := newArchivist(d, s)
	if err != nil {
		return nil, err
	}
	a.upkeep = s.checkFolder
	a.newest = prometheus.NewGauge(prometheus.GaugeOpts{
		Name: "gongji_payment_archive_newest", Help: "Number of the newest payment archive on this node's disk.",
	})
	if reg == nil {
		return a, nil
	}
	return a, errors.Join(reg.Register(a.newest), reg.Register(prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "gongji_payment_archives_unavailable",
		Help: "Payment archives and indexes that are missing or corrupted on this node.",
	}, func() float64 { return float64(len(folder.ListUnavailable())) })))
}

func (s *paymentSeries) closeNext(ctx context.Context, _ *os.Root) error {
	no, err := leader.ReadOwnState(s.Log, s.Ledger, func(v ledger.View) (uint64, error) {
		return v.NextPaymentCut(s.Now(), s.age)
	})
	job := leader.BeginJob(s.Log, "archiving of payments", "支付归档")
	defer job.End()
	for step := 0; err == nil && no > 0 && step < cutStepsMax; step++ {
		var o state.Outcome
		if o, err = leader.Propose(ctx, s.Log, &ledger.CutPayments{No: no, Age: s.age}); o.Replay || o.Code != "" {
			break
		}
		err = cmp.Or(err, job.Yield(ctx, ledger.PageBundles))
	}
	if err != nil {
		return err
	}
	newest, err := s.readArchive(0)
	if err != nil || newest == nil || newest.IsSealed() {
		return err
	}
	newest.Time = s.Now().UTC().Truncate(time.Microsecond)
	id, signature, err := s.Sealer.Sign(newPaymentSeal(s.Region, newest).message())
	if err != nil {
		return fmt.Errorf("archive: seal: %w", err)
	}
	_, err = leader.Propose(ctx, s.Log, &ledger.SealPayments{
		No: newest.No, Digest: newest.Root, Time: newest.Time, KeyID: id, Signature: signature,
	})
	return err
}

func (s *paymentSeries) readArchive(no uint64) (*ledger.PaymentArchive, error) {
	return leader.FindInOwnState(s.Log, s.Ledger, ledger.View.PaymentArchive, no)
}

func (s *paymentSeries) visitFiles(v ledger.View, behind uint64, visit func(*file) bool) error {
	return v.PaymentArchives(behind+1, func(a *ledger.PaymentArchive) bool {
		return a.IsSealed() && visit(&file{
			name: PaymentsName(a.No), mode: paymentsMode, number: a.No, closed: a.Cut, whole: !hasLeftState(a), gone: a.Gone,
			write:  func(ctx context.Context, out io.Writer) error { return s.writePages(ctx, out, a) },
			isGood: func(in io.Reader) (bool, error) { return s.verifyFile(in, a) == nil, nil },
		})
	})
}

// writePages writes the file of an archive. It reads each page from a view of its own, because pages never change.
func (s *paymentSeries) writePages(ctx context.Context, out io.Writer, a *ledger.PaymentArchive) error {
	w, roots := table.NewWriter(out), make([]hashSum, a.Pages)
	var data []byte
	job := leader.BeginJob(s.Log, "archiving of payments", "支付归档")
	defer job.End()
	for page := range a.Pages {
		p, err := leader.ReadOwnState(s.Log, s.Ledger, func(v ledger.View) (*ledger.BundlePage, error) {
			return v.BundlePage(a.No, page)
		})
		if err = cmp.Or(err, job.Yield(ctx, ledger.PageBundles), w.Err()); err != nil || p == nil {
			return cmp.Or(err, errDropped)
		}
		roots[page], data = p.Root(s.Sealer.Hash), record.Append(data[:0], p)
		w.AddRow(pageKey(rowPage, page), data)
	}
	if federation.Root(s.Sealer.Hash, roots) != a.Root {
		s.Audit("archive_differs", slog.Uint64("archive", a.No), slog.String("reason", "digest"))
		return fmt.Errorf("archive: this node's state does not match the seal of %s", PaymentsName(a.No))
	}
	for page := range roots {
		w.AddRow(pageKey(rowRoot, page), roots[page][:])
	}
	header, err := json.Marshal(newPaymentSeal(s.Region, a))
	return errors.Join(err, w.Finish(header))
}

// verifyFile checks all of a file against the seal in the state.
func (s *paymentSeries) verifyFile(in io.Reader, a *ledger.PaymentArchive) error {
	f, err := readPaymentFile(in, s.Sealer.Hash)
	if err == nil {
		err = f.checkSeal(s.Region, a)
	}
	return err
}

// checkCopy checks a file that comes from another node or from a backup.
func (s *paymentSeries) checkCopy(no uint64, in io.Reader) error {
	a, err := s.readArchive(no)
	if err != nil {
		return err
	}
	if a == nil || a.No != no {
		return fmt.Errorf("archive: this node's state does not have %s yet", PaymentsName(no))
	}
	if err = s.verifyFile(in, a); err != nil {
		return fmt.Errorf("archive: %s: %w", PaymentsName(no), err)
	}
	return nil
}

func (*paymentSeries) confirmations(v ledger.View) (map[string]uint64, error) {
	return v.PaymentArchiveNodes()
}

func (s *paymentSeries) confirm(through uint64) state.Command {
	return &ledger.ConfirmPayments{Node: s.Node, Through: through}
}

func (*paymentSeries) drop(number uint64, need int) state.Command {
	return &ledger.DropPayments{No: number, Need: need}
}
