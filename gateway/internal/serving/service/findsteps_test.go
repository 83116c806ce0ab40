package service_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/auditlog"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/serving/search"
	"gongji/gateway/internal/simtest/regiontest"
)

// wantSteps compares the kind, region and amount of each milestone, and returns all their English sentences.
func (w *testFederation) wantSteps(at *regiontest.Region, id string, want ...string) string {
	w.t.Helper()
	found, err := at.Service.FindPayments(w.t.Context(), byID(id), "")
	if err != nil || len(found.Payments) != 1 {
		w.t.Fatalf("%+v, %v", found, err)
	}
	var got, text []string
	for _, m := range found.Payments[0].Milestones {
		got, text = append(got, strings.TrimSpace(m.Kind+" "+m.Region+" "+m.Amount)), append(text, m.What.EN)
		if m.Why != nil {
			text = append(text, m.Why.EN)
		}
	}
	if !slices.Equal(got, want) {
		w.t.Errorf("at %s\n got %q\nwant %q", at.Code, got, want)
	}
	return strings.Join(text, " ")
}

func wantText(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("%q is missing in %q", part, text)
		}
	}
}

// TestMilestonesOfPartialCaptureAndRefund: two payers, of whom the second is captured in part, and a refund that
// reaches both. A payer's region learns neither the other payer nor the platform's reason.
func TestMilestonesOfPartialCaptureAndRefund(t *testing.T) {
	t.Parallel()
	runFederation(t, regiontest.Config{}, func(t *testing.T, w *testFederation) {
		child, payers := w.newFamily()
		w.makeGrant(payers[0], child, func(g *client.GrantRequest) { g.PerPaymentLimit = "120.00" })
		w.makeGrant(payers[2], child)
		id := w.makePayment(w.sh, child, "200.00").PaymentID
		cashier, err := w.sh.RegisterPlatform(t.Context(), "cashier")
		if err != nil {
			t.Fatal(err)
		}
		letPass(time.Second)
		key, _ := cashier.SignRequest("POST", "/v1/payments/"+id+"/confirm", nil)
		if _, _, err = w.sh.Service.Confirm(t.Context(), key, id, parseAmount(t, "150.00"), 5*time.Second); err != nil {
			t.Fatal(err)
		}
		_, _, err = w.sh.Service.CreateRefund(t.Context(), w.nextKey(), id,
			client.RefundRequest{Amount: "40.00", Reason: "退药 " + child.IDNumber}, *parseAmount(t, "40.00"))
		if err != nil {
			t.Fatal(err)
		}
		held := []string{"requested 310000 200.00", "held 110000 120.00", "held 350100 80.00"}
		captured := []string{"captured 110000 120.00", "captured 350100 30.00"}
		text := w.wantSteps(w.sh, id, slices.Concat(held, []string{"confirmed 310000 150.00"}, captured,
			[]string{"refund_requested 310000 40.00", "refunded 350100 30.00", "refunded 110000 10.00"})...)
		wantText(t, text, "Platform test requested", "less than was requested", "Platform cashier confirmed",
			"other 50.00 yuan were not debited", "Reason: 退药 "+child.Masked().IDNumber)
		text = w.wantSteps(w.bj, id, slices.Concat(held, []string{"confirmed 310000"}, captured,
			[]string{"refunded 110000 10.00", "refunded 350100 30.00"})...)
		if strings.Contains(text, payers[2].Masked().IDNumber) || strings.Contains(text, "退药") {
			t.Errorf("the payer's region learns too much: %s", text)
		}
	})
}

func TestMilestonesOfPaymentsThatTookNothing(t *testing.T) {
	t.Parallel()
	runFederation(t, regiontest.Config{}, func(t *testing.T, w *testFederation) {
		child, payers := w.newFamily()
		wantText(t, w.wantSteps(w.sh, w.makePayment(w.sh, child, "9.00").PaymentID, "requested 310000 9.00",
			"declined 310000"), "no grant that can be used")
		w.makeGrant(payers[0], child, func(g *client.GrantRequest) { g.AnnualLimit = "30.00" })
		cancelled := w.makePayment(w.sh, child, "20.00").PaymentID
		expired := w.makePayment(w.sh, child, "10.00", func(r *client.PaymentRequest) { *r.DecideWithinSeconds = 10 })
		declined := w.makePayment(w.sh, child, "5.00").PaymentID
		if _, _, err := w.sh.Service.Cancel(t.Context(), w.nextKey(), cancelled); err != nil {
			t.Fatal(err)
		}
		letPass(12 * time.Second)
		for _, at := range []*regiontest.Region{w.sh, w.bj} {
			w.wantSteps(at, cancelled, "requested 310000 20.00", "held 110000 20.00", "cancelled 310000",
				"released 110000 20.00")
			w.wantSteps(at, expired.PaymentID, "requested 310000 10.00", "held 110000 10.00", "expired 310000",
				"released 110000 10.00")
			wantText(t, w.wantSteps(at, declined, "requested 310000 5.00", "hold_declined 110000", "declined 310000"),
				search.ExplainCode("grant_annual_limit").EN)
		}
	})
}

// TestMilestonesOfForcedRelease: the payer's region names its operators and their reasons, and the visit region
// shows the shortfall.
func TestMilestonesOfForcedRelease(t *testing.T) {
	t.Parallel()
	runFederation(t, regiontest.Config{}, func(t *testing.T, w *testFederation) {
		child, payers := w.newFamily()
		w.makeGrant(payers[0], child)
		p := w.makePayment(w.sh, child, "50.00", func(r *client.PaymentRequest) { *r.DecideWithinSeconds = 10 })
		id, hold := p.PaymentID, p.Legs[0].HoldID
		w.cutPair(shanghai, beijing)
		if _, _, err := w.sh.Service.Confirm(t.Context(), w.nextKey(), id, nil, 0); err != nil {
			t.Fatal(err)
		}
		letPass(45 * time.Second)
		act := func(event, reason string, c state.Command) {
			line := access.AuditLine(event, "li", hold, "", auditlog.Attr{Name: "reason", Value: reason})
			w.applyAt(w.bj, &access.OperatorCommand{Line: line, Command: ledger.EncodeCommand(c)})
			letPass(time.Second)
		}
		act(search.EventAskedAgain, "ticket 5", &ledger.AskAgain{HoldID: hold})
		act(search.EventForceRelease, "letter 7", &ledger.ForceRelease{HoldID: hold, Operator: "li", Second: "wang"})
		wantText(t, w.wantSteps(w.bj, id, "held 110000 50.00", "in_doubt 110000", "asked_again 110000",
			"force_released 110000", "released 110000 50.00"),
			"Operator li queried the visit region again. Reason: ticket 5",
			"Operators li and wang forced a release. Reason: letter 7")
		w.Bus.Mend(federation.Lane{From: shanghai, To: beijing})
		w.Bus.Mend(federation.Lane{From: beijing, To: shanghai})
		letPass(2 * time.Minute)
		wantText(t, w.wantSteps(w.sh, id, "requested 310000 50.00", "held 110000 50.00", "confirmed 310000 50.00",
			"in_doubt 110000", "released 110000 50.00", "shortfall 310000 50.00"), "had forced a release")
	})
}

// TestTimelineIsCausalWhenClocksDiffer shifts the times of one region in a real trace.
func TestTimelineIsCausalWhenClocksDiffer(t *testing.T) {
	t.Parallel()
	runFederation(t, regiontest.Config{}, func(t *testing.T, w *testFederation) {
		p, _ := w.captureFromTwo()
		letPass(3 * time.Second)
		found := w.wantFound(w.sh, byID(p.PaymentID), "captured, taken 200.00, done")
		want := []string{
			"sent hold_request to 110000", "110000 received hold_request", "110000 sent hold_answer",
			"received hold_answer from 110000", "payment held", "payment capturing", "sent capture to 110000",
			"110000 received capture", "-1 captured", "110000 sent outcome", "received outcome from 110000", "payment captured",
		}
		for _, shift := range []time.Duration{0, -time.Minute, time.Minute} {
			events := slices.Clone(found.Payments[0].Timeline)
			for i, e := range events {
				if at, err := time.Parse(time.RFC3339Nano, e.Time); err == nil && e.Region == string(beijing) {
					events[i].Time = client.FormatTime(at.Add(shift))
				}
			}
			if shift != 0 {
				events = search.SortByCause(string(shanghai), events)
			}
			rest := events
			for _, text := range want {
				i := slices.IndexFunc(rest, func(e client.TraceEvent) bool {
					return strings.Contains(e.Region+" "+e.What+" "+e.ToState, text)
				})
				if i < 0 {
					t.Fatalf("shift %s: %q is out of order in %+v", shift, text, events)
				}
				rest = rest[i+1:]
			}
		}
	})
}

func widen(s string) string { return strings.Map(func(r rune) rune { return r - '0' + '０' }, s) }

// TestSearchNormalizesNumbersButNotBillIDs.
func TestSearchNormalizesNumbersButNotBillIDs(t *testing.T) {
	t.Parallel()
	runFederation(t, regiontest.Config{}, func(t *testing.T, w *testFederation) {
		child, payers := w.newFamily()
		w.makeGrant(payers[0], child)
		w.makePayment(w.sh, child, "1.00")
		const held = "held, held 0.00, undecided platform 310000"
		n := child.IDNumber
		for _, word := range []string{
			n[:6] + " " + n[6:14] + " " + n[14:], widen(n), n[:6] + "-" + n[6:14] + "-" + n[14:], "'" + n, `="` + n + `"`,
			"\ufeff" + n + "\u200b", n[:6] + "\u3000" + n[6:14] + "\u00a0" + n[14:] + "\t",
			n[:6] + "–" + n[6:14] + "—" + n[14:], "’" + n,
		} {
			w.wantFound(w.bj, byWord(word), held)
			if masked := search.MaskNumbers(word); strings.Contains(search.NormalizeNumber(masked), n[6:14]) {
				t.Errorf("%q is not masked", masked)
			}
		}
		const other = "11010519491231002X"
		for _, bill := range []string{"mz-310000-17", other[:6] + "-" + other[6:14] + "-" + other[14:], other[:17]} {
			w.makePayment(w.sh, child, "1.00", func(r *client.PaymentRequest) { r.Bill.ID = bill })
			if found := w.wantFound(w.bj, byWord(bill), held); found.Invalid != nil {
				t.Errorf("%s: %v", bill, found.Invalid)
			}
		}
		for word, want := range map[string]string{
			n[:16]: "16 characters", n + "1": "19 characters", "110101700101001": "old number", "1.10101E+17": "rounded",
			"110101197002300011": "date of birth", "110101 19700101 0010": "check digit", "1101011970O1010011": "only digits",
			child.Masked().IDNumber: "masked", other: "", "11010519491231002x": "", "E12345678": "", "B20261218004200001": "",
		} {
			why := w.wantFound(w.bj, byWord(word)).Invalid
			if (why == nil) != (want == "") || why != nil && !strings.Contains(why.EN, want) {
				t.Errorf("%s: got %v, want %q", word, why, want)
			}
		}
	})
}

func formatGrants(grants []admin.CitizenGrant) string {
	var out []string
	for _, g := range grants {
		out = append(out, fmt.Sprintf("%s annual %s/%s wallet %s/%s %t", g.Relative.Region, g.AnnualLeft, g.AnnualLimit,
			g.WalletLeft, g.Wallet, g.Why != nil))
	}
	slices.Sort(out)
	return strings.Join(out, "; ")
}

// TestCitizenInEachRegion: each region shows what it knows, masked, and says what it does not.
func TestCitizenInEachRegion(t *testing.T) {
	t.Parallel()
	runFederation(t, regiontest.Config{}, func(t *testing.T, w *testFederation) {
		child, payers := w.newFamily()
		w.makePayment(w.sh, child, "9.00") // declined, and known only to the visit region
		letPass(time.Second)
		w.makeGrant(payers[0], child, func(g *client.GrantRequest) { g.AnnualLimit = "100.00" })
		w.makePayment(w.sh, child, "30.00")
		read := func(at *regiontest.Region, who regiontest.Person, unknown ...string) admin.Citizen {
			c, err := at.Service.Citizen(t.Context(), who.IDNumber, "")
			text, _ := json.Marshal(c)
			if err != nil || strings.Contains(string(text), "19700101") || strings.Contains(string(text), who.Name) ||
				len(c.Unknown) != len(unknown) {
				t.Fatalf("%v: %s", err, text)
			}
			wantText(t, string(text), unknown...)
			return c
		}
		c := read(w.fz, child, "only the payer's page")
		if paid := c.Payments.Payments; !c.Home || c.Quota != nil || len(paid) != 2 || paid[1].Declined == nil ||
			formatGrants(c.AsBeneficiary) != "110000 annual /100.00 wallet / false" {
			t.Errorf("%+v", c)
		}
		c = read(w.bj, payers[0])
		if c.Quota == nil || c.Quota.Used != "30.00" || len(c.Payments.Payments) == 0 ||
			formatGrants(c.AsPayer) != "350100 annual 70.00/100.00 wallet / false" {
			t.Errorf("%+v", c)
		}
		if c = read(w.bj, child, "insured in another region", "only the payer's page"); len(c.AsBeneficiary) != 1 {
			t.Errorf("%+v", c)
		}
		read(w.sh, payers[2], "does not store this person")
		w.makeGrant(payers[1], child, asWalletOf("300.00"))
		w.makePayment(w.sh, child, "90.00")
		got := formatGrants(read(w.fz, child, "only the payer's page").AsBeneficiary)
		if got != "110000 annual /100.00 wallet / true; 310000 annual / wallet 280.00/300.00 false" {
			t.Error(got)
		}
		w.cutPair(fuzhou, shanghai)
		c = read(w.fz, child, "only the payer's page")
		if !strings.HasSuffix(formatGrants(c.AsBeneficiary), "wallet /300.00 true") || len(c.Payments.Missing) == 0 {
			t.Errorf("an unavailable region is not reported: %+v", c)
		}
	})
}
