package check_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"gongji/gateway/client"
	"gongji/testnet/check"
)

const (
	home, origin = "110000", "310000"
	payerNumber  = "synthetic-1"
	paidOn       = "2026-11-20"
)

// side is what one region has about the day on which the payment p1 was captured.
type side struct {
	day   *client.AuditDay
	entry *client.AuditDayEntry
	round *client.AuditRound
}

// cleared is the valid world two months later. The captured payment was signed and cleared, the platform has its
// responses in the journal, and the payer's account is in an outside core system.
type cleared struct {
	parts

	t         *testing.T
	f         check.Federation
	journal   *check.Journal
	sides     map[string]side
	accounts  []check.CoreAccount
	movements []check.CoreMovement
}

func newCleared(t *testing.T) *cleared {
	t.Helper()
	c := &cleared{parts: goodParts(), t: t, sides: map[string]side{}}
	c.f = c.federation(t)
	c.f.Now, c.f.Journal = func() time.Time { return noon.AddDate(0, 2, 0) }, filepath.Join(t.TempDir(), "journal")
	c.waiting.DecideBy = noon.AddDate(1, 0, 0)
	c.payment.RequestID, c.waiting.RequestID = "first", "second"
	for region, peer := range map[string]string{home: origin, origin: home} {
		totals := client.AuditTotals{Payable: 10000}
		if region == origin {
			totals = client.AuditTotals{Receivable: 10000}
		}
		s := side{
			&client.AuditDay{Peer: peer, Day: paidOn, Signed: true, Entries: 1, Totals: totals, Digest: "d"},
			&client.AuditDayEntry{Peer: peer, Day: paidOn, ID: "h1-1", Origin: origin, Amount: 10000},
			&client.AuditRound{ID: "r1", Payable: true, Transfers: totals, Lines: []client.AuditRoundLine{
				{Peer: peer, Month: "2026-11", Days: []string{paidOn}, Totals: totals},
			}},
		}
		c.sides[region] = s
		c.world.lines[region][len(c.world.lines[region])-1].End.Complete = true
		c.add(region, client.AuditLine{Day: s.day}, client.AuditLine{DayEntry: s.entry}, client.AuditLine{Round: s.round})
	}
	var err error
	if c.journal, err = check.OpenJournal(c.f.Journal); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.journal.Close)
	c.must(c.journal.AddGrant(home, "g1", client.Person{IDNumber: payerNumber}))
	c.tell("p1", "first", "captured", "200.00", "100.00")
	c.tell("p2", "second", "held", "50.00", "0.00")
	c.useOutsideCore()
	return c
}

func (c *cleared) useOutsideCore() {
	c.accounts = []check.CoreAccount{
		{Name: "7", IDNumber: payerNumber, Opening: 100000, Balance: 90000, Held: 5000, YearOpening: 90000, Year: 2026},
		{Name: "8", IDNumber: "synthetic-2", Opening: 100000, Balance: 100000},
	}
	for _, l := range c.world.lines[home] {
		if m := l.Movement; m != nil && m.Ref != "opening" {
			c.movements = append(c.movements, check.CoreMovement{
				Account: "7", At: m.At, Kind: m.Kind, Ref: m.Ref, Amount: m.Amount, Balance: m.Balance, Held: m.Held,
			})
		}
	}
	c.drop(home, func(l client.AuditLine) bool { return l.Movement != nil || l.Account != nil })
	c.f.Cores = map[string]func(context.Context) (*check.CoreBook, error){
		home: func(context.Context) (*check.CoreBook, error) {
			book := check.NewCoreBook()
			for _, a := range c.accounts {
				book.AddAccount(a)
			}
			var err error
			for _, m := range c.movements {
				err = errors.Join(err, book.AddMovement(m))
			}
			return book, err
		},
	}
}

func (c *cleared) must(err error) {
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c *cleared) add(region string, lines ...client.AuditLine) {
	c.world.lines[region] = append(lines, c.world.lines[region]...)
}

func (c *cleared) drop(region string, match func(client.AuditLine) bool) {
	c.world.lines[region] = slices.DeleteFunc(c.world.lines[region], match)
}

func (c *cleared) tell(id, request, status, amount, captured string) {
	c.must(c.journal.AddPayment(origin, &client.Payment{
		PaymentID: id, RequestID: request, Status: status, Amount: amount, Captured: captured, Refunded: "0.00",
	}))
}

func (c *cleared) tellRefund(state string) {
	c.must(c.journal.AddRefund(origin,
		&client.Refund{RefundID: "r1-1", PaymentID: "p1", RequestID: "back", Status: state, Amount: "3.00"}))
}

func (c *cleared) addRefund(id, state string) {
	c.add(origin, client.AuditLine{
		Refund: &client.AuditRefund{ID: id, PaymentID: "p1", RequestID: "back", State: state, Amount: 300},
	})
}

// move adds a movement to the core system's tables, and keeps those consistent in themselves.
func (c *cleared) move(account int, kind, ref string, balance, held int64) {
	a := &c.accounts[account]
	a.Balance, a.Held = a.Balance+balance, a.Held+held
	c.movements = append(c.movements, check.CoreMovement{
		Account: a.Name, At: afterNoon(8), Kind: kind, Ref: ref, Amount: max(balance, held, -balance, -held),
		Balance: a.Balance, Held: a.Held,
	})
}

// unclear removes the round at the origin. The statement lists the amount if listed is set.
func (c *cleared) unclear(listed bool) {
	c.drop(origin, func(l client.AuditLine) bool { return l.Round != nil })
	if listed {
		c.add(origin, client.AuditLine{Uncleared: &client.AuditUncleared{Peer: home, Totals: c.sides[origin].day.Totals}})
	}
}

func (c *cleared) raise(what, id string, open bool) {
	c.add(origin, client.AuditLine{Alarm: &client.AuditAlarm{What: what, ID: id, Peer: home, Open: open}})
}

func (c *cleared) raiseLate(month string, open bool) { c.raise("clearing_late", home+"/"+month, open) }

func (c *cleared) disputeRound(open bool) {
	c.sides[origin].round.Payable, c.sides[origin].round.Disputed = false, true
	c.raise("round_disputed", "r1", open)
}

func (c *cleared) awaitConfirmations(since time.Duration) {
	r := c.sides[origin].round
	r.Payable, r.Disputed, r.UnconfirmedSince = false, true, c.f.Now().Add(-since)
}

func (c *cleared) repeatRound(payable bool) {
	again := *c.sides[origin].round
	again.ID, again.Payable = "r2", payable
	c.add(origin, client.AuditLine{Round: &again})
}

// tampering is one change of the cleared world, and a part of the text that must report it. Without a text the change
// must pass.
type tampering struct {
	name, text string
	change     func(c *cleared)
}

func runTamperings(t *testing.T, invariant check.Invariant, all []tampering) {
	t.Helper()
	for _, tc := range all {
		t.Run(tc.name, func(t *testing.T) {
			c := newCleared(t)
			tc.change(c)
			r, err := check.Once(t.Context(), c.f)
			if c.must(err); tc.text == "" && !r.OK() || !strings.Contains(r.TextOf(invariant), tc.text) {
				t.Errorf("want %s %q, got %v", invariant, tc.text, r.Texts())
			}
		})
	}
}

// TestResponsesStayTrue (R-18, I-8) changes what the platform was told, or what is true now.
func TestResponsesStayTrue(t *testing.T) {
	runTamperings(t, check.Responses, []tampering{
		{"nothing is changed", "", func(*cleared) {}},
		{"no journal", "", func(c *cleared) { c.f.Journal += "-missing" }},
		{"payment is gone", "no longer exists", func(c *cleared) { c.tell("p3", "third", "declined", "1.00", "0.00") }},
		{"other capture", "p1 was reported", func(c *cleared) { c.tell("p1", "first", "captured", "200.00", "100.01") }},
		{"core took less", "p1 was reported", func(c *cleared) { c.movements[1].Amount-- }},
		{
			"capture is held again", "p2 was reported", func(c *cleared) { c.tell("p2", "second", "captured", "50.00", "0.00") },
		},
		{"decision is undone", "p2 was reported", func(c *cleared) { c.tell("p2", "second", "capturing", "50.00", "0.00") }},
		{
			"cancellation is undone", "p2 was reported",
			func(c *cleared) { c.tell("p2", "second", "releasing", "50.00", "0.00") },
		},
		{"cancelled and taken", "p2 was reported", func(c *cleared) {
			c.waiting.State = "released"
			c.tell("p2", "second", "released", "50.00", "0.00")
			c.move(0, "capture", "h2-1", -5000, -5000)
		}},
		{"silent shortfall", "p1 was reported", func(c *cleared) {
			c.payment.Confirmed++
			c.tell("p1", "first", "capturing", "200.00", "0.00")
		}},
		{"shortfall with an alarm", "", func(c *cleared) {
			c.payment.Confirmed++
			c.tell("p1", "first", "capturing", "200.00", "0.00")
			c.raise("shortfall", "p1", true)
		}},
		{"refund is gone", "refund r1-1", func(c *cleared) { c.tellRefund("requested") }},
		{"refund is under way", "", func(c *cleared) { c.tellRefund("requested"); c.addRefund("r1-1", "requested") }},
		{"failed refund is done", "refund r1-1", func(c *cleared) { c.tellRefund("failed"); c.addRefund("r1-1", "done") }},
		{"refund was never paid", "got 0 back", func(c *cleared) { c.tellRefund("done"); c.addRefund("r1-1", "done") }},
		{"refunded twice", "twice", func(c *cleared) { c.addRefund("r1-1", "done"); c.addRefund("r1-2", "done") }},
		{"paid twice", "twice", func(c *cleared) { c.waiting.RequestID, c.waiting.Captured = "first", 1 }},
		{"two responses", "two different responses", func(c *cleared) { c.tell("p2", "first", "held", "50.00", "0.00") }},
		{"refused and paid", "got the response busy", func(c *cleared) {
			c.payment.RequestID = "refused"
			c.must(c.journal.AddRefusal(origin, "refused", "busy"))
		}},
		{"refused, then accepted", "", func(c *cleared) { c.must(c.journal.AddRefusal(origin, "first", "busy")) }},
		{"damaged journal", "line 1", func(c *cleared) { c.must(os.WriteFile(c.f.Journal, []byte("{\n"), 0o600)) }},
		{"line is being written", "", func(c *cleared) { c.must(os.WriteFile(c.f.Journal, []byte("{"), 0o600)) }},
	})
}

// TestCoreTablesAgree (R-26, I-9) changes the core system's tables so that they still add up.
func TestCoreTablesAgree(t *testing.T) {
	runTamperings(t, check.CoreTables, []tampering{
		{"contribution", "", func(c *cleared) { c.move(0, "credit", "wage", 700, 0) }},
		{"captured behind the gateway", "h2-1 on account 7", func(c *cleared) { c.move(0, "capture", "h2-1", -5000, -5000) }},
		{"hold is lost", "h2-1 on account 7", func(c *cleared) { c.move(0, "release", "h2-1", 0, -5000) }},
		{"capture is lost", "h1-1 on account", func(c *cleared) { c.movements = c.movements[3:] }},
		{"unknown refund", "h1-1 on account 7", func(c *cleared) { c.move(0, "refund", "h1-1/1", 300, 0) }},
		{"refund to a stranger", "h1-1 on account 8", func(c *cleared) { c.move(1, "refund", "h1-1/1", 300, 0) }},
		{"unknown hold", "h9-1 on account 8", func(c *cleared) { c.move(1, "hold", "h9-1", 0, 1) }},
		{"balance changed without a movement", "account 8 of", func(c *cleared) { c.accounts[1].Balance-- }},
		{"one hold on another account", "payer has a different account", func(c *cleared) { c.movements[3].Account = "8" }},
		{"all holds on a stranger's account", "did not give", func(c *cleared) { c.accounts[0].IDNumber = "synthetic-3" }},
		{"virtual limit is held", "", func(c *cleared) {
			c.grant.Account, c.grant.Reserve = "a1", 700
			c.move(0, "hold", "g1/v1", 0, 500)
			c.move(0, "hold", "g1/v2", 0, 200)
		}},
		{"virtual limit is not held", "g1 on account", func(c *cleared) { c.grant.Account, c.grant.Reserve = "a1", 700 }},
	})
}

// TestDebtsAreClearedOnce (R-26, R-29, I-10) changes days, rounds, the statement and alarms.
func TestDebtsAreClearedOnce(t *testing.T) {
	const late = "is not cleared, and has no alarm"
	runTamperings(t, check.Clearing, []tampering{
		{"in no day", "exactly one day", func(c *cleared) {
			c.drop(home, func(l client.AuditLine) bool { return l.Day != nil || l.DayEntry != nil || l.Round != nil })
		}},
		{"in two days", "exactly one day", func(c *cleared) {
			again := *c.sides[home].entry
			again.Day = "2027-02-01"
			c.add(home, client.AuditLine{DayEntry: &again})
		}},
		{"invented", "no account", func(c *cleared) {
			c.add(origin, client.AuditLine{DayEntry: &client.AuditDayEntry{
				Peer: home, Day: "2027-02-01", ID: "h9-1", Origin: origin, Amount: 1,
			}})
		}},
		{"other totals are signed", "was signed with", func(c *cleared) { c.sides[home].day.Entries++ }},
		{"other entries are signed", "different entries", func(c *cleared) { c.sides[home].day.Chain = "00" }},
		{"other digest", "different versions", func(c *cleared) { c.sides[home].day.Digest = "e" }},
		{"signed in different days", "is signed in day", func(c *cleared) {
			s := c.sides[home]
			s.day.Day, s.entry.Day, s.round.Lines[0].Days[0] = "2026-11-21", "2026-11-21", "2026-11-21"
		}},
		{"payable twice", "payable twice", func(c *cleared) { c.repeatRound(true) }},
		{"silent do not pay", "has no alarm", func(c *cleared) { c.repeatRound(false) }},
		{"do not pay", "", func(c *cleared) { c.repeatRound(false); c.raise("round_overlaps", "r2", true) }},
		{"disputed round", "", func(c *cleared) { c.disputeRound(true) }},
		{"dispute is only dismissed", late, func(c *cleared) { c.disputeRound(false) }},
		{"round is being confirmed", "", func(c *cleared) { c.awaitConfirmations(time.Hour) }},
		{"round stalls silently", "has no alarm", func(c *cleared) { c.awaitConfirmations(4 * time.Hour) }},
		{"round stalls", "", func(c *cleared) { c.awaitConfirmations(4 * time.Hour); c.raise("round_stalled", "r1", true) }},
		{"round has the day at one side", "but not at", func(c *cleared) {
			c.sides[origin].round.Lines, c.sides[origin].round.Transfers = nil, client.AuditTotals{}
		}},
		{"round of an open day", "which is not signed", func(c *cleared) { c.sides[home].day.Signed = false }},
		{"round asks for more", "differ from their signed days", func(c *cleared) {
			c.sides[home].round.Lines[0].Totals.Payable++
			c.sides[home].round.Transfers.Payable++
		}},
		{"transfer asks for more", "differ from its lines", func(c *cleared) { c.sides[home].round.Transfers.Payable++ }},
		{"not listed", "in the clearing report", func(c *cleared) { c.unclear(false); c.raiseLate("2026-11", true) }},
		{"listed without an alarm", late, func(c *cleared) { c.unclear(true) }},
		{"listed with an alarm", "", func(c *cleared) { c.unclear(true); c.raiseLate("2026-11", true) }},
		{"alarm is resolved", late, func(c *cleared) { c.unclear(true); c.raiseLate("2026-11", false) }},
		{"alarm about another month", late, func(c *cleared) { c.unclear(true); c.raiseLate("2026-10", true) }},
		{"payable in different rounds", "and in round", func(c *cleared) { c.sides[home].round.ID = "r2" }},
		{"not yet due", "", func(c *cleared) {
			c.unclear(true)
			c.f.Now = func() time.Time { return noon.AddDate(0, 0, 21) }
		}},
		{"just started", "", func(c *cleared) { c.unclear(true); c.f.Started = c.f.Now().Add(-time.Minute) }},
		{"moved to today", late, func(c *cleared) {
			c.unclear(false)
			s := c.sides[origin]
			s.day.Signed, s.day.Day, s.entry.Day = false, "2027-01-20", "2027-01-20"
		}},
		{"open day is not listed", "missing from the clearing report", func(c *cleared) {
			c.unclear(false)
			c.sides[origin].day.Signed = false
		}},
		{"dishonest region's days", "", func(c *cleared) { c.unclear(false); c.f.Regions[1].Dishonest = true }},
	})
}

// TestPlatformRecordsResponses (I-8) shows that the responses and refusals that a client receives reach the check.
func TestPlatformRecordsResponses(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Gongji-Call", r.Header.Get("Gongji-Call"))
		if r.Method == http.MethodPost {
			w.WriteHeader(http.StatusUnprocessableEntity)
			_, _ = fmt.Fprint(w, `{"code":"no_grant","outcome":"none"}`)
			return
		}
		_, _ = fmt.Fprint(w, `{"payment_id":"p1","status":"expired","amount":"200.00","captured":"0.00"}`)
	}))
	defer server.Close()
	connect := func(c *cleared) *check.Platform {
		api, err := client.New(client.Options{Nodes: []string{server.URL}})
		c.must(err)
		return c.journal.Record(origin, api)
	}
	runTamperings(t, check.Responses, []tampering{
		{"payment", "reported as expired", func(c *cleared) {
			_, err := connect(c).Payment(t.Context(), "p1")
			c.must(err)
		}},
		{"refusal", "got the response no_grant", func(c *cleared) {
			c.payment.RequestID = "refused"
			_, _ = connect(c).CreatePayment(t.Context(), client.PaymentRequest{RequestID: "refused"})
		}},
	})
}
