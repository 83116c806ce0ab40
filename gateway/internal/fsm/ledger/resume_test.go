package ledger_test

import (
	"testing"
	"time"

	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/fsm/ledger"
)

// TestResumePayments: the time without a leader is not held against a payer's home. Its own silence is, and the
// platform's deadline stays.
func TestResumePayments(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		leaderless, silent time.Duration
		want               string
	}{
		{2 * time.Second, 2 * time.Second, "held 100.00/100.00; 110000 placed 100.00"},
		{20 * time.Second, 0, "held 100.00/100.00; 110000 placed 100.00"},
		{
			20 * time.Second, payment.LegWait,
			"held 100.00/100.00; 110000 released 0.00; 310000 placed 100.00; -110000 region_unreachable",
		},
		{59 * time.Second, time.Second, "expired 0.00/100.00; 110000 released 0.00"},
		{time.Hour, 0, "expired 0.00/100.00; 110000 released 0.00"},
	} {
		f := family(t)
		f.must(fuzhou, &ledger.Upgrade{Format: ledger.FormatNewest})
		_, _, mother := f.kin()
		bill := f.bill(fuzhou, mother, "100.00")
		bill.DecideWithin = time.Minute
		p := f.payment(f.must(fuzhou, bill).ID)
		f.now = f.now.Add(c.leaderless)
		first, err := ledger.DecodeCommand(f.regions[fuzhou].nodes[0].l.ChooseFirstCommand(f.now))
		if err != nil {
			t.Fatal(err)
		}
		f.must(fuzhou, first)
		f.pass(c.silent)
		f.flow()
		f.want(p, c.want)
	}
}

// TestNoResumeBeforeUpgrade: nodes of the first format would stop at the command.
func TestNoResumeBeforeUpgrade(t *testing.T) {
	t.Parallel()
	f := family(t)
	_, _, mother := f.kin()
	f.must(fuzhou, f.bill(fuzhou, mother, "100.00"))
	if first := f.regions[fuzhou].nodes[0].l.ChooseFirstCommand(f.now.Add(time.Second)); first != nil {
		t.Errorf("%x", first)
	}
}
