//go:build integration

package releases_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"gongji/consensus"
	"gongji/gateway/client"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/cluster/backup"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/testnet/check"
)

// facts is what Beijing's release reported just before it was killed.
type facts struct {
	Killed time.Time `json:"killed"`
	// LogOnlyAfter is a log index. The last payments, their balances, the unconfirmed round and the outbox came later.
	LogOnlyAfter uint64 `json:"log_only_after"`

	Payments    []client.Payment     `json:"payments"`
	Grants      []client.Grant       `json:"grants"`
	Accounts    []admin.Account      `json:"accounts"`
	Unpaid      admin.ClearingRound  `json:"unpaid"`
	Unconfirmed admin.ClearingRound  `json:"unconfirmed"` // by Fuzhou
	Uncleared   []admin.ClearingRest `json:"uncleared"`
	Days        []admin.Day          `json:"days"` // signed, but in no round

	// Outbox is the link to Fuzhou. A payment's confirmation, a refund and a revocation wait in it.
	Outbox    admin.Link `json:"outbox"`
	Confirmed string     `json:"confirmed"`
	Refunded  string     `json:"refunded"`
	Revoked   grant      `json:"revoked"`

	// SpentFen is the recorder's own sum for each payer's identity number, including the messages in the outbox.
	SpentFen map[string]int64 `json:"spent_fen"`
	Payable  []grant          `json:"payable"`
}

type grant struct {
	ID          string        `json:"id"`
	Payer       client.Person `json:"payer"`
	Beneficiary client.Person `json:"beneficiary"`
}

func forEachRelease(t *testing.T, test func(f *federation)) {
	t.Helper()
	for _, release := range []string{"0.3.0", "0.4.0", "0.5.0", "0.6.0"} {
		t.Run(release, func(t *testing.T) {
			t.Parallel()
			test(openRecording(t, filepath.Join("testdata", release+".tar.gz")))
		})
	}
}

// TestKilledNodesOfReleasesContinue: all nodes of a release are stopped, and all start with this program.
func TestKilledNodesOfReleasesContinue(t *testing.T) {
	t.Parallel()
	forEachRelease(t, func(f *federation) {
		f.start(beijing)
		f.wantFacts()
		f.wantLogReplayed()
		f.start(shanghai)
		f.start(fuzhou)
		f.wantBusinessToContinue()
	})
}

// TestContinuousBackupsOfReleasesRestore: Beijing has lost all its nodes. It reports the facts before its peers
// start, so they can come only from the backup.
func TestContinuousBackupsOfReleasesRestore(t *testing.T) {
	t.Parallel()
	forEachRelease(t, func(f *federation) {
		f.wantSnapshotsBehindLog()
		for _, file := range f.listConfigs(beijing) {
			f.must(os.RemoveAll(f.loadConfig(file).DataDir))
			f.must(f.run("restore", "--config", file))
		}
		f.start(beijing)
		f.wantFacts()
		f.start(shanghai)
		f.start(fuzhou)
		f.operate("recovery", "begin", "--reason", "all nodes were lost")
		f.operate("recovery", "show", "--wait", "1m")
		f.operate("recovery", "finish")
		f.wantBusinessToContinue()
	})
}

// wantSnapshotsBehindLog checks that the backup has the last changes only in its log segments.
func (f *federation) wantSnapshotsBehindLog() {
	files, err := filepath.Glob(filepath.Join(f.dir, "backup", "snapshots", "*.json"))
	if len(files) == 0 {
		f.t.Fatalf("the backup has no snapshot: %v", err)
	}
	for _, file := range files {
		var manifest struct{ Backup backup.Manifest }
		f.readJSON(file, &manifest)
		if index := manifest.Backup.Index; index == 0 || index > f.facts.LogOnlyAfter {
			f.t.Fatalf("the snapshot has index %d, but the last changes begin after %d", index, f.facts.LogOnlyAfter)
		}
	}
}

// wantLogReplayed checks that Beijing's nodes had the last changes only in their logs.
func (f *federation) wantLogReplayed() {
	for _, m := range f.members[beijing] {
		if s := m.Log().Status(); s.AppliedIndex-s.Entries > f.facts.LogOnlyAfter || s.Snapshots > 0 {
			f.t.Fatalf("%s has not replayed the entries after %d: %+v", m.id, f.facts.LogOnlyAfter, s)
		}
	}
}

func (f *federation) wantEqual(what string, got, want any) {
	f.t.Helper()
	gotText, err1 := json.Marshal(got)
	wantText, err2 := json.Marshal(want)
	if f.must(err1, err2); !bytes.Equal(gotText, wantText) {
		f.t.Fatalf("%s:\n got %s\nwant %s", what, gotText, wantText)
	}
}

// wantFacts compares Beijing's responses with those of the release, while no peer runs.
func (f *federation) wantFacts() {
	f.awaitNewestFormat(beijing)
	api := f.newClient(beijing)
	for _, want := range f.facts.Payments {
		got, err := api.Payment(f.t.Context(), want.PaymentID)
		f.must(err)
		f.wantEqual("payment", describePayment(&got), describePayment(&want))
	}
	for _, want := range f.facts.Grants {
		got, err := api.Grant(f.t.Context(), want.GrantID)
		f.must(err)
		f.wantEqual("grant", describeGrant(&got), describeGrant(&want))
	}
	accounts := f.readAccounts(beijing)
	for _, want := range f.facts.Accounts {
		f.wantEqual("account", accounts[want.IDNumber], want)
	}
	f.wantRound(beijing, &f.facts.Unpaid, "")
	f.wantRound(beijing, &f.facts.Unconfirmed, "unconfirmed")
	f.wantUnclearedDays()
	f.await(func() error {
		if got := f.readLink(beijing, fuzhou); got.Waiting < f.facts.Outbox.Waiting {
			return fmt.Errorf("the link is %+v, but it was %+v", got, f.facts.Outbox)
		}
		return nil
	})
}

func describePayment(p *client.Payment) []string {
	out := []string{p.PaymentID, p.Status, p.Amount, p.Held, p.Captured, p.Refunded}
	for _, leg := range p.Legs {
		out = append(out, leg.HoldID, leg.GrantID, leg.Region, leg.Amount)
	}
	return out
}

func describeGrant(g *client.Grant) []any {
	return []any{g.GrantID, g.Status, g.Payer, g.Beneficiary, g.Consent, g.ValidFrom, g.Funding, g.Limit, g.LimitLeft}
}

func describeRound(r *admin.ClearingRound) []any {
	out := []any{r.ID, r.Organizer, r.Amount, r.Positions}
	for _, t := range r.Transfers {
		out = append(out, t.From, t.To, t.Amount, t.Paid.Reference, t.Received.Reference)
	}
	return out
}

// awaitNewestFormat waits until every node of a region has converted all its records.
func (f *federation) awaitNewestFormat(region string) {
	for _, m := range f.members[region] {
		f.await(func() error {
			return m.Log().ReadStale(func(r consensus.Reader) error {
				var v ledger.View
				v.State = r
				format, err := v.Format()
				if err != nil || format != ledger.FormatNewest {
					return errors.Join(err, fmt.Errorf("%s has format %d", m.id, format))
				}
				for i, isDone := range []func() (bool, error){
					v.IsUpgraded, v.HasPremiumRegister, v.HasRoutineRecords, v.HasNewKeys, v.HasCurrentDebts,
				} {
					if done, err := isDone(); !done || err != nil {
						return errors.Join(err, fmt.Errorf("%s has not finished conversion %d", m.id, i))
					}
				}
				return nil
			})
		})
	}
}

func (f *federation) readAccounts(region string) map[string]admin.Account {
	accounts := map[string]admin.Account{}
	for _, a := range readAdmin[struct{ Accounts []admin.Account }](f, region, "books").Accounts {
		accounts[a.IDNumber] = a
	}
	return accounts
}

func (f *federation) readLink(region, peer string) admin.Link {
	links := readAdmin[admin.Status](f, region, "status").Peers
	if i := slices.IndexFunc(links, func(l admin.Link) bool { return l.Region == peer }); i >= 0 {
		return links[i]
	}
	return admin.Link{}
}

// wantRound expects the only round of a month. It is payable if there is no reason why it must not be paid.
func (f *federation) wantRound(region string, want *admin.ClearingRound, why string) {
	f.t.Helper()
	statement := readAdmin[admin.Clearing](f, region, "clearing?month="+want.ID[:len("2027-01")])
	rounds := statement.Rounds
	if why != "" {
		rounds = statement.DoNotPay
	}
	if len(rounds) != 1 || rounds[0].Why != why || len(want.Transfers) == 0 {
		f.t.Fatalf("%s does not list the round %s with the reason %q: %+v", region, want.ID, why, statement)
	}
	f.wantEqual("round", describeRound(&rounds[0]), describeRound(want))
}

func (f *federation) wantUnclearedDays() {
	for _, want := range f.facts.Days {
		got := readAdmin[admin.Day](f, beijing, "reconcile/"+want.Peer+"/"+want.Day)
		f.wantEqual("day", []any{got.State, got.Net, got.Text, len(got.Signatures), got.Signatures},
			[]any{"closed", want.Net, want.Text, 2, want.Signatures})
	}
	f.wantEqual("uncleared", readAdmin[admin.Clearing](f, beijing, "clearing").Uncleared, f.facts.Uncleared)
}

// wantBusinessToContinue expects that the interrupted work ends exactly once, and that the old grants pay new bills.
func (f *federation) wantBusinessToContinue() {
	f.awaitNewestFormat(shanghai)
	f.awaitNewestFormat(fuzhou)
	f.await(f.checkDelivery)
	f.wantBalances()

	f.operate("clearing", "run")
	for _, region := range []string{beijing, shanghai, fuzhou} {
		f.await(func() error {
			if stopped := readAdmin[admin.Clearing](f, region, "clearing").DoNotPay; len(stopped) > 0 {
				return errors.Join(fmt.Errorf("%s: %+v", region, stopped),
					f.run("clearing", "run", "--admin", f.findLeader(region).admin))
			}
			return nil
		})
		f.wantRound(region, &f.facts.Unpaid, "")
		f.wantRound(region, &f.facts.Unconfirmed, "")
	}
	f.wantUnclearedDays()

	for i, g := range f.facts.Payable {
		f.pay(g, []string{fuzhou, beijing, shanghai, beijing}[i])
	}
	f.wantBalances()
	f.await(f.checkInvariants)
}

func (f *federation) checkDelivery() error {
	ctx, api, who := f.t.Context(), f.newClient(beijing), f.facts.Revoked.Beneficiary
	confirmed, err1 := api.Payment(ctx, f.facts.Confirmed)
	refunds, err2 := api.Refunds(ctx, f.facts.Refunded)
	grants, err3 := f.newClient(fuzhou).SearchGrants(ctx, client.GrantSearch{Beneficiary: &who})
	if err := errors.Join(err1, err2, err3); err != nil {
		return err
	}
	revoked := slices.ContainsFunc(grants.Grants, func(g client.Grant) bool {
		return g.GrantID == f.facts.Revoked.ID && g.Status == client.GrantRevoked
	})
	link := f.readLink(beijing, fuzhou)
	if confirmed.Status != client.PaymentCaptured || !revoked || link.Waiting > 0 ||
		len(refunds.Refunds) != 1 || refunds.Refunds[0].Status != client.RefundDone {
		return fmt.Errorf("the outbox is not delivered: %+v, %+v, %+v, %+v", confirmed, refunds, grants, link)
	}
	return nil
}

// wantBalances expects that each payer has paid exactly the sum of their bills.
func (f *federation) wantBalances() {
	f.t.Helper()
	for _, g := range f.facts.Payable {
		a := f.readAccounts(g.Payer.Region)[g.Payer.IDNumber]
		f.wantEqual("spent in "+a.Region, f.parseFen(a.Opening)-f.parseFen(a.Balance), f.facts.SpentFen[a.IDNumber])
	}
}

func (f *federation) parseFen(amount string) int64 {
	var yuan, fen int64
	_, err := fmt.Sscanf(amount, "%d.%d", &yuan, &fen)
	f.must(err)
	return 100*yuan + fen
}

// pay pays a new bill of 80.00. A decline is retried with another bill, because a link may not be ready yet.
// After an error, the same request is retried, because it may have paid.
func (f *federation) pay(g grant, visit string) {
	api, id := f.newClient(visit), client.NewRequestID()
	f.await(func() error {
		p, err := api.CreatePayment(f.t.Context(), client.PaymentRequest{
			RequestID: id, Beneficiary: g.Beneficiary, Grants: []string{g.ID}, Confirm: client.ConfirmAuto,
			Credential:  client.Credential{Type: client.CredentialECredential, HolderIDNumber: g.Beneficiary.IDNumber},
			Institution: client.Institution{Code: "H" + visit + "00001", Kind: "hospital"}, Purpose: "inpatient",
			VisitID: id, VisitDate: f.facts.Killed.Format(time.DateOnly), Amount: "80.00",
			Bill: client.Bill{ID: id, Total: "80.00", FundPaid: "0.00", SelfBorne: "80.00"},
		})
		if err != nil {
			return err
		}
		f.await(func() error {
			if p.Status == client.PaymentCaptured || p.Status == client.PaymentDeclined {
				return nil
			}
			p, err = api.Payment(f.t.Context(), p.PaymentID)
			f.must(err)
			return fmt.Errorf("the payment has no result: %+v", p)
		})
		if p.Captured != "80.00" {
			id = client.NewRequestID()
			return fmt.Errorf("the bill is not paid: %+v", p)
		}
		return nil
	})
	f.facts.SpentFen[g.Payer.IDNumber] += 8000
}

func (f *federation) checkInvariants() error {
	var regions []check.Region
	addresses := map[string]string{}
	for code, members := range f.members {
		region := check.Region{Code: code}
		for _, m := range members {
			region.Nodes, addresses[m.id] = append(region.Nodes, m.id), m.admin
		}
		regions = append(regions, region)
	}
	source := check.NewHTTP(regions, addresses)
	defer source.Close()
	report, err := check.Once(f.t.Context(), check.Federation{
		Regions: regions, Source: source, TempDir: f.dir, Now: f.now, Started: f.facts.Killed,
	})
	if err != nil || report.OK() {
		return err
	}
	var text bytes.Buffer
	return errors.Join(report.Print(&text), errors.New(text.String()))
}
