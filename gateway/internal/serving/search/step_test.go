package search_test

import (
	"slices"
	"testing"
	"time"

	"gongji/adapters/adaptertest"
	"gongji/consensus"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/apply/machine"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/serving/search"
)

// newDeclinedFile returns a declined payment with one leg, about which the two regions report the given states.
func newDeclinedFile(atOrigin, atHome string) *search.File {
	const id, holdID = "p-310000-1", "h-310000-1-1"
	files := search.Files{}
	files.Add("110000", "310000", &wirepb.Found{Payments: []*wirepb.PaymentFacts{{
		Id: id, Status: "declined",
		Legs: []*wirepb.HoldFacts{{Id: holdID, Region: "110000", State: atOrigin, Amount: 50_00}},
	}}})
	files.Add("110000", "110000", &wirepb.Found{Holds: []*wirepb.HoldFacts{{
		Id: holdID, PaymentId: id, Region: "110000", State: atHome, Amount: 50_00,
	}}})
	return files[id]
}

// TestUnconfirmedReleaseIsOverdueWhilePayerRegionReportsMoney: the payer's region responds, so the missing
// deadline for an outage does not apply, and "no action is needed" would be wrong.
func TestUnconfirmedReleaseIsOverdueWhilePayerRegionReportsMoney(t *testing.T) {
	t.Parallel()
	for atHome, overdue := range map[string]bool{"placed": true, "in_doubt": true, "captured": true, "released": false} {
		f := newDeclinedFile("releasing", atHome)
		for _, self := range []string{"110000", "310000"} {
			next := search.Judge{Self: self, Now: time.Unix(3600, 0)}.Describe(f, nil).Next
			if next == nil || next.Overdue != overdue || (next.Code == "release_unconfirmed") == overdue {
				t.Errorf("a hold that is %s, seen from %s: %+v", atHome, self, next)
			}
		}
	}
}

// TestMilestonesShowNoReleaseWhilePayerRegionReportsMoney: a restored or dishonest visit region may report a
// release that has not happened.
func TestMilestonesShowNoReleaseWhilePayerRegionReportsMoney(t *testing.T) {
	t.Parallel()
	for atHome, want := range map[string]bool{"placed": false, "in_doubt": false, "releasing": false, "released": true} {
		steps := newDeclinedFile("released", atHome).ListMilestones(&search.Records{}, nil)
		if slices.ContainsFunc(steps, func(m admin.Milestone) bool { return m.Kind == "released" }) != want {
			t.Errorf("a hold that is %s: %+v", atHome, steps)
		}
	}
}

// TestUnconfirmedReleaseHidesNoAlarm: a payment with an open money alarm never says that no action is needed.
func TestUnconfirmedReleaseHidesNoAlarm(t *testing.T) {
	t.Parallel()
	l, err := machine.New(ledger.Config{Self: "310000", Hash: func(...[]byte) [32]byte { return [32]byte{} }})
	if err != nil {
		t.Fatal(err)
	}
	txn, now := adaptertest.NewTxn(), time.Date(2026, 11, 20, 2, 0, 0, 0, time.UTC)
	if err = l.Reset(txn); err != nil {
		t.Fatal(err)
	}
	f, j := newDeclinedFile("releasing", "released"), search.Judge{Self: "310000", Now: now}
	for _, c := range []state.Command{
		&ledger.Upgrade{Format: ledger.FormatAlarms}, &ledger.RaiseAlarm{What: ledger.AlarmRecoveryIncomplete, ID: f.ID},
	} {
		if _, err = l.Apply(txn, consensus.Command{Stamp: now, Data: ledger.EncodeCommand(c)}); err != nil {
			t.Fatal(err)
		}
	}
	cases := []admin.Case{j.Describe(f, nil)}
	if err = j.AddAlarms(l.View(txn), cases); err != nil || cases[0].Next.Code != ledger.AlarmRecoveryIncomplete {
		t.Errorf("the next step is %s, %v", cases[0].Next.Code, err)
	}
}
