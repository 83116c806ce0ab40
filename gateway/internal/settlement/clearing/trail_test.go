package clearing_test

// This file follows a payment to the bank, in the operators' view and in an evidence bundle.

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"gongji/consensus/consensustest"
	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/audit/evidence"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/countrytest"
)

// firstPayment is the payment behind the first capture of a test, if Beijing is its visit region.
const firstPayment = "p-" + string(beijing) + "-1"

func readView(w *countrytest.Country, at federation.Region, read func(ledger.View) error) {
	w.T.Helper()
	_, err := leader.ReadState(w.T.Context(), w.Regions[at].Log, w.Regions[at].Ledger,
		func(v ledger.View) (bool, error) { return true, read(v) })
	w.Must(err)
}

func wantTexts(w *countrytest.Country, got string, want ...string) {
	w.T.Helper()
	for _, text := range want {
		if !strings.Contains(got, text) || strings.Contains(got, "%!") {
			w.T.Fatalf("want %q in:\n%s", text, got)
		}
	}
}

func wantTrail(w *countrytest.Country, at federation.Region, id string, want ...string) *admin.Trail {
	w.T.Helper()
	var trail *admin.Trail
	readView(w, at, func(v ledger.View) error {
		var err error
		trail, err = w.Regions[at].DescribeTrail(v, id)
		return err
	})
	wantTexts(w, fmt.Sprintf("%+v", trail), want...)
	return trail
}

func exportBundle(w *countrytest.Country, at federation.Region, id string) []byte {
	w.T.Helper()
	b := &evidence.Bundle{Subject: id, Region: string(at), Prepared: time.Now()}
	readView(w, at, func(v ledger.View) error { return b.CollectClearing(v, w.Regions[at].Ledger, w.Sealers[at]) })
	data, err := b.Sign(w.Sealers[at])
	w.Must(err)
	return data
}

// verifyBundle returns the report in both languages. Doubts begin with an exclamation mark.
func verifyBundle(w *countrytest.Country, data []byte) (string, error) {
	dirs, err := evidence.NewDirectories(w.Regions[beijing].Ledger.InForce().Directory)
	w.Must(err)
	report, err := (&evidence.Verifier{Sealer: new(countrytest.CheapSealer), Directories: dirs}).Verify(data)
	if err != nil {
		return "", err
	}
	var text strings.Builder
	for _, l := range report.Lines {
		text.WriteString(l.EN + "\n" + l.ZH + "\n")
	}
	for _, l := range report.Doubts {
		text.WriteString("! " + l.EN + "\n" + l.ZH + "\n")
	}
	return text.String(), nil
}

func wantProven(w *countrytest.Country, at federation.Region, id string, want ...string) {
	w.T.Helper()
	report, err := verifyBundle(w, exportBundle(w, at, id))
	w.Must(err)
	wantTexts(w, report, want...)
}

// payBeijing lets both sides match the bank entry of Fuzhou's transfer of 400.00.
func payBeijing(w *countrytest.Country, reference string) {
	w.T.Helper()
	w.Must(w.Match(fuzhou, fuzhou, countrytest.NewEntry("OUT-1", beijing, -400_00, reference)))
	w.Must(w.Match(beijing, beijing, countrytest.NewEntry("IN-1", fuzhou, 400_00, reference)))
	w.Work(five...)
	w.ClearEverywhere()
}

// TestTrailLeadsToTheBankEntry: a payment leads to its transfer and bank entry, in a settlement and in a round.
func TestTrailLeadsToTheBankEntry(t *testing.T) {
	t.Parallel()
	countrytest.WithTransfers(t, func(w *countrytest.Country, _ string) {
		x := w.FindTransfer(fuzhou, beijing)
		wantTrail(w, fuzhou, firstPayment, "signed by both regions, and is in "+x.Round, x.Reference, "It is due.",
			"No bank entry is matched yet.")
		payBeijing(w, x.Reference)
		wantTrail(w, fuzhou, firstPayment, "It is confirmed.", `Bank entry "OUT-1"`, "paid ¥400.00")
		want := []string{"only the word of 350100: the capture", "350100 owes 110000 400.00 (signed by both regions)"}
		if ledger.IsSettlementID(x.Round) {
			want = append(want, "is in the lines of settlement 1",
				"members have stored settlement 1, which makes it final", "pays 110000 400.00 with the reference "+x.Reference,
				`350100 confirms that it has paid`, `110000 confirms that it has received`,
				`only the word of 350100: the bank entry "OUT-1"`)
		} else {
			want = append(want, x.Round, "in the export of the clearing report")
		}
		wantProven(w, fuzhou, firstPayment, want...)
		if data := exportBundle(w, xiamen, firstPayment); strings.Contains(string(data), "clearing") {
			w.T.Errorf("a region that has moved no money for the payment has %s", data)
		}
	})
}

// TestTrailWaitsAndNetsToZero: the trail tells each stage of a day whose two directions cancel out.
func TestTrailWaitsAndNetsToZero(t *testing.T) {
	t.Parallel()
	countrytest.WithCenter(t, five, func(w *countrytest.Country) {
		w.Capture(w.Day, fuzhou, beijing, 30_00)
		w.Capture(w.Day, fuzhou, beijing, 12_34)
		w.Capture(w.Day, beijing, fuzhou, 42_34)
		wantTrail(w, fuzhou, firstPayment, "The day is not signed yet, and waits")
		wantProven(w, fuzhou, firstPayment, "which is not signed yet")
		w.CloseDay(w.Day, fuzhou, beijing)
		wantTrail(w, fuzhou, firstPayment, "waits for the center's settlement")
		wantProven(w, fuzhou, firstPayment, "is not cleared yet")
		w.Settle(five...)
		wantTrail(w, fuzhou, firstPayment, "the net position is zero")
		wantProven(w, fuzhou, firstPayment, "needs no transfer of 350100")
		if data := string(exportBundle(w, fuzhou, firstPayment)); strings.Count(data, `"h-`) != 1 ||
			strings.Contains(data, " 1234") || strings.Contains(data, ":1234") {
			t.Errorf("the bundle shows another payment: %s", data)
		}
	})
}

// TestTrailAtTheCenterHasOnlyThePeersTransfer: the center's other transfers do not carry its payment.
func TestTrailAtTheCenterHasOnlyThePeersTransfer(t *testing.T) {
	t.Parallel()
	countrytest.WithCenter(t, five, func(w *countrytest.Country) {
		w.Owe(w.Day, beijing, fuzhou, 5_00)
		w.Owe(w.Day, xiamen, chengdu, 7_00)
		w.Settle(five...)
		x := wantTrail(w, beijing, "p-350100-1", "110000 pays 350100 ¥5.00").Rounds[0].Transfers
		if len(x) != 1 {
			t.Errorf("%+v", x)
		}
	})
}

// TestBundleOfDisputedSettlementIsDoubtful: the center has changed the day, and the region's bundle says so.
func TestBundleOfDisputedSettlementIsDoubtful(t *testing.T) {
	t.Parallel()
	countrytest.WithCenter(t, five, func(w *countrytest.Country) {
		w.Owe(w.Day, fuzhou, xiamen, 5_00)
		d := w.ReadDeposit(fuzhou, xiamen, w.Day)
		d.Day.Sum.AToB.Captured += 9_00
		w.ForgeBook(d)
		w.Settle(five...)
		id := "p-" + string(xiamen) + "-1"
		wantTrail(w, fuzhou, id, "not payable (disputed)", "It must not be paid.")
		wantProven(w, fuzhou, id, `! 350100 has found the fault "days"`)
		b, err := evidence.DecodeBundle(exportBundle(w, fuzhou, id))
		w.Must(err)
		b.Clearing.Settlements[0].Fault = ""
		wantRejected(w, b, "as it was signed")
	})
}

// wantRejected lets a dishonest region sign a changed bundle.
func wantRejected(w *countrytest.Country, b *evidence.Bundle, why string) {
	w.T.Helper()
	data, err := b.Sign(w.Sealers[federation.Region(b.Region)])
	w.Must(err)
	if _, err = verifyBundle(w, data); !errors.Is(err, evidence.ErrBundle) || !strings.Contains(err.Error(), why) {
		w.T.Errorf("got %v, want an invalid bundle with %q", err, why)
	}
}

// signAsFuzhou replaces the signatures of a text with that of Fuzhou.
func signAsFuzhou(w *countrytest.Country, s *evidence.Signed) {
	id, value, err := w.Sealers[fuzhou].Sign([]byte(s.Text))
	w.Must(err)
	s.Signatures = []evidence.Signature{{Region: string(fuzhou), KeyID: id, At: s.Signatures[0].At, Value: value}}
}

func replaceIn(text *string, old, changed string) { *text = strings.ReplaceAll(*text, old, changed) }

// forgery changes a bundle's clearing, which the verifier must reject with the words in why.
type forgery struct {
	why    string
	change func(c *evidence.Clearing, d *evidence.Day, s *evidence.Settlement)
}

// listForgeries takes the clearing of another day of the same pair, which the next settlement has.
func listForgeries(w *countrytest.Country, other *evidence.Clearing) []forgery {
	type (
		C = evidence.Clearing
		D = evidence.Day
		S = evidence.Settlement
	)
	return []forgery{
		{"not a capture or refund", func(c *C, _ *D, _ *S) { c.Movements[0].ID = other.Movements[0].ID }},
		{"cannot include it", func(c *C, _ *D, _ *S) { c.Movements[0].Fen-- }},
		{"day without a movement", func(c *C, _ *D, _ *S) { c.Days = append(c.Days, other.Days[0]) }},
		{"not a business day", func(_ *C, d *D, _ *S) { d.Text += "more\n" }},
		{"signature of 110000 is invalid", func(_ *C, d *D, _ *S) { replaceIn(&d.Text, "captured 0", "captured 1") }},
		{"both regions must have signed", func(_ *C, d *D, _ *S) { d.Signatures[0] = d.Signatures[1] }},
		{"receipt is for another day", func(_ *C, d *D, _ *S) { d.Receipt = other.Days[0].Receipt }},
		{"does not name 350100 as the clearing center", func(_ *C, d *D, _ *S) {
			replaceIn(&d.Receipt.Text, "center 110000", "center 350100")
			signAsFuzhou(w, d.Receipt)
		}},
		{"does not name 350100 as the clearing center", func(_ *C, _ *D, s *S) {
			replaceIn(&s.Head.Text, "center 110000", "center 350100")
			signAsFuzhou(w, &s.Head)
		}},
		{"not signed by the center", func(_ *C, _ *D, s *S) { signAsFuzhou(w, &s.Head) }},
		{"does not have", func(c *C, _ *D, _ *S) { c.Settlements = nil }},
		{"no day of the payment", func(c *C, _ *D, _ *S) { c.Settlements = append(c.Settlements, other.Settlements...) }},
		{"do not have the day", func(_ *C, d *D, s *S) { *s, d.Settlement = other.Settlements[0], 2 }},
		{"signed another settlement", func(_ *C, _ *D, s *S) { replaceIn(&s.Text, "40000", "50000") }},
		{"do not follow", func(_ *C, _ *D, s *S) { replaceIn(&s.Text, "pays 110000 40000", "pays 110000 1") }},
		{"do not follow", func(_ *C, _ *D, s *S) { replaceIn(&s.Text, "reference GJ99", "reference GJ98") }},
		{"digest and the sums", func(_ *C, _ *D, s *S) { replaceIn(&s.Lines, "days 0", "days 1") }},
		{"later settlement does not follow", func(_ *C, _ *D, s *S) { s.Later[0] = s.Text }},
		{"votes are for another", func(_ *C, _ *D, s *S) { s.Later = nil }},
		{"votes are repeated", func(_ *C, _ *D, s *S) { s.Votes.Signatures[1] = s.Votes.Signatures[0] }},
		{"is invalid", func(_ *C, _ *D, s *S) { s.Votes.Signatures[1].Value[0]++ }},
		{"is invalid", func(_ *C, _ *D, s *S) { replaceIn(&s.Marks[1].Text, "IN-1", "IN-2") }},
		{"about another transfer", func(_ *C, _ *D, s *S) {
			replaceIn(&s.Marks[0].Text, "40000", "1")
			signAsFuzhou(w, &s.Marks[0])
		}},
		{"has signed the side of 110000", func(_ *C, _ *D, s *S) {
			replaceIn(&s.Marks[1].Text, "110000 says", "350100 says")
			signAsFuzhou(w, &s.Marks[1])
		}},
		{"belongs to another transfer", func(_ *C, _ *D, s *S) { s.Entries[0].Transfer = "GJ0" }},
	}
}

// TestForgedClearingIsRejected: the region that signs a bundle can change no link that others have signed.
func TestForgedClearingIsRejected(t *testing.T) {
	t.Parallel()
	countrytest.WithCenter(t, five, func(w *countrytest.Country) {
		w.Owe(w.Day, fuzhou, beijing, 400_00)
		w.Work(five...) // gets the receipt
		w.Settle(five...)
		payBeijing(w, w.FindTransfer(fuzhou, beijing).Reference)
		w.Owe(w.Day+1, fuzhou, beijing, 9_00)
		w.Work(five...)
		countrytest.PassTime(31 * 24 * time.Hour)
		w.Settle(five...)
		wantProven(w, fuzhou, firstPayment, "the center 110000 accepted the day", "stored settlement 1, which makes it final")
		decode := func(id string) *evidence.Bundle {
			b, err := evidence.DecodeBundle(exportBundle(w, fuzhou, id))
			w.Must(err)
			return b
		}
		for _, f := range listForgeries(w, decode("p-110000-2").Clearing) {
			b := decode(firstPayment)
			f.change(b.Clearing, &b.Clearing.Days[0], &b.Clearing.Settlements[0])
			wantRejected(w, b, f.why)
		}
		b := decode(firstPayment)
		votes := b.Clearing.Settlements[0].Votes
		votes.Signatures = votes.Signatures[:2]
		data, err := b.Sign(w.Sealers[fuzhou])
		w.Must(err)
		report, err := verifyBundle(w, data)
		w.Must(err)
		wantTexts(w, report, "2 of 5 members have stored settlement 1, which does not prove that it is final")
	})
}

// wantClaim compares a month's split with the statement, and its rows with their reasons and amounts.
func wantClaim(w *countrytest.Country, at federation.Region, month date.Date, want string) {
	w.T.Helper()
	var claim *admin.Claim
	readView(w, at, func(v ledger.View) error {
		var err error
		claim, err = w.Regions[at].SplitClaim(w.T.Context(), v, month)
		return err
	})
	var got []string
	for _, r := range claim.Rows {
		got = append(got, fmt.Sprint(r.Why, " ", r.Count, " ", r.Net))
	}
	positions := w.ReadMonth(at, month).Rounds[0].Positions
	own := positions[slices.IndexFunc(positions, func(p admin.ClearingPosition) bool { return p.Region == string(at) })]
	if strings.Join(got, ", ") != want || claim.Total.Net != own.Sums.Receivable {
		w.T.Errorf("got %q with the total %s, want %q with %s", got, claim.Total.Net, want, own.Sums.Receivable)
	}
}

// TestClaimLosesNothing: lost movements, a payment without a record and a correction each get a row.
func TestClaimLosesNothing(t *testing.T) {
	t.Parallel()
	countrytest.WithCenter(t, five, func(w *countrytest.Country) {
		backups := []consensustest.Backup{w.Regions[fuzhou].Group.Backup(), w.Regions[xiamen].Group.Backup()}
		w.Owe(w.Day, xiamen, fuzhou, 100_00)
		w.Settle(five...)
		w.Restore(fuzhou, backups[0])
		w.Restore(xiamen, backups[1])
		w.Capture(w.Day, fuzhou, xiamen, 1_00) // a debt is no part of the claim
		w.Owe(w.Day, xiamen, fuzhou, 70_00)
		w.Work(five...)
		december := ledger.FindMonth(w.Day)
		wantClaim(w, fuzhou, december, "no_movements 0 30.00, no_payment 1 70.00")
		c, err := w.Regions[fuzhou].Center().PlanCorrection(t.Context(), xiamen, w.Day)
		w.Must(err)
		c.Operator = "li"
		w.Put(fuzhou, c)
		w.Work(fuzhou)
		countrytest.PassTime(31 * 24 * time.Hour)
		w.Settle(five...)
		wantClaim(w, fuzhou, ledger.NextMonth(december), "correction 0 -30.00")
		if rounds := wantTrail(w, xiamen, "p-350100-3").Rounds; len(rounds) != 2 {
			t.Errorf("the corrected day is in %+v", rounds)
		}
		wantProven(w, xiamen, "p-350100-3", "is cleared in")
	})
}
