package grantimport_test

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gongji/adapters"
	"gongji/adapters/adaptertest"
	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/formats/mapping"
	"gongji/gateway/internal/formats/spreadsheet"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/ops/grantimport"
	"gongji/gateway/internal/simtest/regiontest"
)

const (
	beijing  = regiontest.Beijing
	shanghai = regiontest.Shanghai
)

// world is Beijing, which imports, and Shanghai. It is March 10, 2000, until a test lets time pass.
type world struct {
	*regiontest.Federation

	t     *testing.T
	home  *regiontest.Region
	core  *adaptertest.SimCore // of Beijing; nil with the embedded account store
	fresh int

	rejectsBacking *atomic.Bool // makes the core system reject backing holds

	approved map[string][]admin.GrantChange // by the ID of a correction

	payer, second regiontest.Person // in Beijing, with 10,000.00 each and a quota of 6,000.00
	mother, child regiontest.Person // in Shanghai and in Beijing
}

// backingGate is a core system that rejects backing holds while isShut is set.
type backingGate struct {
	*adaptertest.SimCore

	isShut *atomic.Bool
}

func (g backingGate) Hold(ctx context.Context, c adapters.Call, p adapters.Person, amount, floor int64) (int64, error) {
	if _, _, isBacking := ledger.ParseReserveRef(c.Ref); isBacking && g.isShut.Load() {
		return 0, &adapters.RefusedError{Reason: adapters.ReasonStatus}
	}
	return g.SimCore.Hold(ctx, c, p, amount, floor)
}

// inBothStores runs a test with the embedded account store, and with a core system.
func inBothStores(t *testing.T, test func(w *world)) {
	t.Helper()
	t.Parallel()
	for name, hasCore := range map[string]bool{"embedded": false, "core": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) { test(newWorld(t, hasCore, nil)) })
		})
	}
}

func newWorld(t *testing.T, hasCore bool, rules func(federation.Region, *policy.Rules)) *world {
	t.Helper()
	return newWorldAt(t, 0, hasCore, rules)
}

func newWorldAt(t *testing.T, format int, hasCore bool, rules func(federation.Region, *policy.Rules)) *world {
	t.Helper()
	time.Sleep(69 * 24 * time.Hour)
	w := &world{
		t: t, payer: regiontest.NewEmployee("110000", "张建国", 1, 10_000_00),
		second: regiontest.NewEmployee("110000", "张建军", 2, 10_000_00),
		mother: regiontest.NewResident("310000", "王秀英", 3), child: regiontest.NewResident("110000", "张小雨", 4),
		approved: map[string][]admin.GrantChange{},
	}
	c := regiontest.Config{Codes: []federation.Region{beijing, shanghai}, RotationLook: 24 * time.Hour, Rules: rules}
	if c.Format = format; hasCore {
		w.core = adaptertest.NewCoreWith(adaptertest.SimOptions{Seed: 1, Clock: time.Now, Claims: adapters.Capabilities{
			NativeHolds: true, RemembersRefusals: true, ReleaseIsFinal: true, Premiums: true,
		}})
		w.rejectsBacking = new(atomic.Bool)
		c.Cores = map[federation.Region]adapters.Core{beijing: backingGate{w.core, w.rejectsBacking}}
	}
	var err error
	w.Federation, err = regiontest.New(c)
	w.must(err)
	w.Start(t)
	time.Sleep(time.Second)
	w.home = w.Regions[beijing]
	w.put(&ledger.NameHistory{ID: "history"})
	for _, p := range []regiontest.Person{w.payer, w.second, w.mother, w.child} {
		r := w.Regions[federation.Region(p.Region)]
		if p.Facts.Year = r.Ledger.InForce().BenefitYear(time.Now()); r != w.home || !hasCore {
			w.must(r.OpenAccounts(t.Context(), p))
			continue
		}
		w.core.AddPerson(ledger.CorePerson(p.Identity()), p.Facts.Account())
	}
	return w
}

func (w *world) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

func (w *world) put(c state.Command) {
	w.t.Helper()
	if out, err := w.home.Put(w.t.Context(), c); err != nil || out.Code != "" {
		w.t.Fatalf("%T: %+v, %v", c, out, err)
	}
}

func (w *world) newKey() ledger.Request {
	w.fresh++
	return regiontest.RequestKey(fmt.Sprint("request-", w.fresh))
}

// wait lets virtual time pass.
func (*world) wait(d time.Duration) { time.Sleep(d) }

// passUntil lets time pass without leaders, and then lets them work for a minute.
func (w *world) passUntil(day string) {
	w.t.Helper()
	d, err := date.Parse(day)
	w.must(err)
	for leader, wait := range []time.Duration{time.Until(d.Start().Add(time.Hour)), time.Minute} {
		for _, r := range w.Regions {
			r.Group.SetLeader(leader - 1)
		}
		time.Sleep(wait)
	}
	synctest.Wait()
}

func newRow(payer, beneficiary regiontest.Person, change ...func(*admin.GrantRow)) admin.GrantRow {
	row := admin.GrantRow{
		Payer: payer.Person, Beneficiary: beneficiary.Person, Relation: "parent", Channel: "counter", Funding: "balance",
		ConsentReference: "CN-7", Status: "active", ValidFrom: "1999-05-01", AsOf: "2000-03-09",
	}
	for _, c := range change {
		c(&row)
	}
	return row
}

func wallet(left string) func(*admin.GrantRow) {
	return func(r *admin.GrantRow) { r.Funding, r.WalletLeft = client.FundingVirtualLimit, left }
}

// send imports rows under a new approval, or checks them if importID is empty.
func (w *world) send(importID string, rows ...admin.GrantRow) []admin.GrantResult {
	w.t.Helper()
	if importID != "" {
		w.put(&ledger.ApproveImport{ID: importID, Parts: make([]ledger.ImportPart, 1)})
	}
	out, err := grantimport.Import(w.t.Context(), w.home.Service.Service,
		&grantimport.Order{ImportID: importID, Rows: rows})
	w.must(err)
	return out.Results
}

// sendFile imports rows under an ID that depends on them, as that of a file does.
func (w *world) sendFile(rows ...admin.GrantRow) []admin.GrantResult {
	w.t.Helper()
	data, err := json.Marshal(rows)
	w.must(err)
	return w.send(fmt.Sprint("i-", crc32.ChecksumIEEE(data)), rows...)
}

// wantImport imports rows, checks their states and codes, and returns the first grant.
func (w *world) wantImport(want string, rows ...admin.GrantRow) string {
	w.t.Helper()
	results := w.sendFile(rows...)
	w.wantResults(want, results)
	return results[0].GrantID
}

func (w *world) wantResults(want string, results []admin.GrantResult) {
	w.t.Helper()
	var got []string
	for _, r := range results {
		got = append(got, strings.TrimSpace(r.State+" "+r.Code))
		if r.Code != "" && (r.Reason == nil || r.Reason.EN == "" || r.Reason.ZH == "") {
			w.t.Errorf("%+v has no reason in both languages", r)
		}
	}
	if strings.Join(got, ",") != want {
		w.t.Fatalf("the results are %q, want %q", got, want)
	}
}

// wantPaid pays a bill at Shanghai's hospital as far as the grants allow, and returns the payment.
func (w *world) wantPaid(patient regiontest.Person, bill, want string) client.Payment {
	w.t.Helper()
	p := w.pay(patient, bill)
	if p.Captured != want {
		w.t.Fatalf("%s of %s were paid, want %s: %+v", p.Captured, bill, want, p)
	}
	return p
}

func (w *world) pay(patient regiontest.Person, bill string) client.Payment {
	w.t.Helper()
	p, err := w.Regions[shanghai].MakePayment(w.t.Context(), patient, w.newKey().ID, bill, func(r *client.PaymentRequest) {
		r.Confirm, r.DecideWithinSeconds, r.Purpose = client.ConfirmAuto, nil, "inpatient"
	})
	w.must(err)
	time.Sleep(time.Second)
	p, err = w.Regions[shanghai].Service.Payment(w.t.Context(), p.PaymentID)
	w.must(err)
	return p
}

// wantAccount checks a payer's balance and held amount in the account store, and what is used of this year's quota.
func (w *world) wantAccount(payer regiontest.Person, want string) {
	w.t.Helper()
	if got := w.describeAccount(payer); got != want {
		w.t.Errorf("the account has %s, want %s", got, want)
	}
}

func (w *world) describeAccount(payer regiontest.Person) string {
	w.t.Helper()
	time.Sleep(time.Second)
	var got string
	no, facts, err := w.home.Exchange.PersonFacts(w.t.Context(), payer.Identity())
	w.must(err)
	w.must(w.home.ReadState(func(v ledger.View) error {
		used, failed := v.UsedYear(no, date.YearOf(time.Now()))
		got = fmt.Sprintf("balance %s, held %s, quota %s", facts.Balance, facts.Held, used)
		return failed
	}))
	return got
}

func (w *world) revoke(id string) {
	w.t.Helper()
	_, _, err := w.home.Service.RevokeGrant(w.t.Context(), w.newKey(), id)
	w.must(err)
}

func (w *world) export() string {
	w.t.Helper()
	var text bytes.Buffer
	w.must(w.home.ReadState(func(v ledger.View) error {
		e := grantimport.Exporter{View: v, Vault: w.home.Vault, Today: date.Of(time.Now()), BenefitYear: 2000}
		_, err := e.Export(w.t.Context(), &text)
		return err
	}))
	return text.String()
}

// readText reads a file, and returns its rows and the errors of its rows.
func readText(t *testing.T, file grantimport.File, text string) ([]admin.GrantRow, string) {
	t.Helper()
	file.Path = filepath.Join(t.TempDir(), "grants.csv")
	if err := os.WriteFile(file.Path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	file.Mapping.Assume = map[string]string{} // TestAssumptionsNeedAnAnswer tests them
	for _, column := range []string{"used_year", "used_month", "annual_limit", "wallet_left", "paid_year"} {
		file.Mapping.Assume["no_"+column] = mapping.Accept
	}
	var refusals spreadsheet.Refusals
	list, _, err := file.Read(&refusals)
	if err != nil {
		t.Fatal(err)
	}
	if refusals.All > 0 {
		return nil, fmt.Sprint(refusals.Kept)
	}
	var all []admin.GrantRow
	for _, p := range list.Parts {
		rows, failed := p.Rows()
		if failed != nil || grantimport.SumRows(rows) != p.Totals {
			t.Fatalf("the part has the totals %+v, but its rows have %+v: %v", p.Totals, grantimport.SumRows(rows), failed)
		}
		all = append(all, rows...)
	}
	return all, ""
}
