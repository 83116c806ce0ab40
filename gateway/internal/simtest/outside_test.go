package simtest_test

// This file runs the check of `testnet check` on a simulated federation.

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"gongji/adapters"
	"gongji/adapters/adaptertest"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/refund"
	"gongji/testnet/check"
)

// outsideCheck judges a federation by its audits, its platforms' journal and its core systems' tables.
type outsideCheck struct {
	federation check.Federation
	journal    *check.Journal
	events     *eventLog
	cores      map[string]*adaptertest.SimCore
}

func newOutsideCheck(dir string, source check.Source, now func() time.Time, events *eventLog) (*outsideCheck, error) {
	o := &outsideCheck{events: events, cores: map[string]*adaptertest.SimCore{}, federation: check.Federation{
		Source: source, TempDir: dir, Now: now, Journal: filepath.Join(dir, "responses.jsonl"),
		Cores:     map[string]func(context.Context) (*check.CoreBook, error){},
		LostCores: map[string]bool{}, RepairedCores: map[string]time.Time{},
	}}
	var err error
	o.journal, err = check.OpenJournal(o.federation.Journal)
	return o, err
}

// addRegion adds a region, whose core is nil if it uses the embedded account store.
func (o *outsideCheck) addRegion(r check.Region, core *adaptertest.SimCore) {
	o.federation.Regions = append(o.federation.Regions, r)
	if core != nil {
		o.cores[r.Code] = core
		o.federation.Cores[r.Code] = func(context.Context) (*check.CoreBook, error) { return readCoreBook(core) }
	}
}

func readCoreBook(core *adaptertest.SimCore) (*check.CoreBook, error) {
	book := check.NewCoreBook()
	var err error
	for _, a := range core.Accounts() {
		name := a.Person.Name + a.Person.Number[14:] // a new identity number keeps the name
		movements, opening := hidePurchases(core.Movements(a.Person.Number)), int64(0)
		if len(movements) > 0 && movements[0].Ref == adapters.RefOpening {
			opening, movements = movements[0].Amount, movements[1:]
		}
		book.AddAccount(check.CoreAccount{
			Name: name, IDNumber: a.Person.Number, Opening: opening, Balance: a.Account.Balance, Held: a.Account.Held,
			YearOpening: a.Account.Opening, Year: a.Account.Year,
		})
		for _, m := range movements {
			err = errors.Join(err, book.AddMovement(check.CoreMovement{
				Account: name, At: m.At, Kind: string(m.Kind), Ref: m.Ref, Amount: m.Amount, Balance: m.Balance, Held: m.Held,
			}))
		}
	}
	return book, err
}

// addGrant records a grant. owner is the identity under which the core system has its payer's account.
func (o *outsideCheck) addGrant(g *client.Grant, owner client.Person, form client.GrantRequest) error {
	if form.Payer = owner; form.Funding == client.FundingVirtualLimit {
		if parseFen(g.Limit) < parseFen(form.Limit) { // the first amount is not held yet
			form.Limit = ""
		}
		return o.journal.AddWallet(owner.Region, g.GrantID, form)
	}
	return o.journal.AddGrant(owner.Region, g.GrantID, owner)
}

// addRefund records a refund, and which of its legs no core system has credited because their account is closed.
func (o *outsideCheck) addRefund(region string, r *client.Refund) error {
	var uncredited []string
	_, number, _ := refund.OfID(r.RefundID)
	for _, l := range r.Legs {
		if core := o.cores[l.Region]; core != nil && !hasMovement(core, l.HoldID+"/"+strconv.Itoa(number)) {
			uncredited = append(uncredited, l.HoldID)
		}
	}
	return o.journal.AddRefund(region, r, uncredited...)
}

func hasMovement(core *adaptertest.SimCore, ref string) bool {
	for _, a := range core.Accounts() {
		if slices.ContainsFunc(core.Movements(a.Person.Number), func(m adapters.Movement) bool { return m.Ref == ref }) {
			return true
		}
	}
	return false
}

func (o *outsideCheck) expectNoError(err error) {
	if err != nil {
		o.events.reportFailure("%v", err)
	}
}

// checkFrom reports the failures of the invariants from first to I-11, except I-6: the source has no digests.
func (o *outsideCheck) checkFrom(first check.Invariant) {
	report, err := check.Once(context.Background(), o.federation)
	if o.expectNoError(err); err != nil {
		return
	}
	for i := first; i <= check.Wallets; i++ {
		if text := report.TextOf(i); text != "ok" && i != check.Replicas {
			o.events.reportFailure("%s %s", i, text)
		}
	}
	if len(report.Incomplete) > 0 {
		o.events.reportFailure("I-10 cannot be checked for %v", report.Incomplete)
	}
}

// auditSource is a check.Source without digests.
type auditSource func(ctx context.Context, region string, visit func(client.AuditLine) error) error

func (s auditSource) Audit(ctx context.Context, region string, visit func(client.AuditLine) error) error {
	return s(ctx, region, visit)
}

func (auditSource) Digests(context.Context, string) (map[uint64]string, error) { return nil, errDown }

func (w *world) prepareOutsideCheck(dir string) error {
	var err error
	if w.outside, err = newOutsideCheck(dir, auditSource(w.readAudit), time.Now, w.events); err != nil {
		return err
	}
	for _, r := range w.regions {
		w.outside.addRegion(check.Region{Code: r.code}, r.core)
	}
	return nil
}

// readAudit reads a region's audit from the first node that responds.
func (w *world) readAudit(ctx context.Context, region string, visit func(client.AuditLine) error) error {
	ctx, cancel := context.WithTimeout(ctx, auditTimeout)
	defer cancel()
	for _, m := range w.findRegion(region).machines {
		status, text, err := m.callNode(ctx, true, http.MethodGet, "/admin/v1/audit", "")
		if err != nil || status != http.StatusOK {
			continue
		}
		for lines := json.NewDecoder(strings.NewReader(text)); err == nil; {
			var l client.AuditLine
			if err = lines.Decode(&l); errors.Is(err, io.EOF) {
				return nil
			} else if err == nil {
				w.findRegion(region).correctLostInterval(l.Recovery)
				err = visit(l)
			}
		}
		return err
	}
	return errDown
}

// correctLostInterval converts the start of a lost interval, which may be nil, from the log's time to the journal's.
// Package testnet/check assumes that they are the same.
func (r *region) correctLostInterval(lost *client.AuditRecovery) {
	if lost == nil {
		return
	}
	if found, ok := r.earlyBackups.Load(lost.LostFrom.UnixMicro()); ok {
		lost.LostFrom, _ = found.(time.Time)
	}
}
