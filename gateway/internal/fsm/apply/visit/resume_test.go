package visit_test

import (
	"testing"
	"time"

	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/ledgertest"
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
		f := ledgertest.Family(t)
		_, _, mother := f.Kin()
		bill := f.Bill(fuzhou, mother, "100.00")
		bill.DecideWithin = time.Minute
		p := f.Payment(f.Must(fuzhou, bill).ID)
		f.Now = f.Now.Add(c.leaderless)
		first, err := ledger.DecodeCommand(f.Regions[fuzhou].Nodes[0].Machine.ChooseFirstCommand(f.Now))
		if err != nil {
			t.Fatal(err)
		}
		f.Must(fuzhou, first)
		f.Pass(c.silent)
		f.Flow()
		f.Want(p, c.want)
	}
}

// TestNoResumeBeforeUpgrade: the first data format has no such command.
func TestNoResumeBeforeUpgrade(t *testing.T) {
	t.Parallel()
	f := ledgertest.Family(ledgertest.AtFormat(t, ledger.FormatFirst))
	_, _, mother := f.Kin()
	f.Must(fuzhou, f.Bill(fuzhou, mother, "100.00"))
	if first := f.Regions[fuzhou].Nodes[0].Machine.ChooseFirstCommand(f.Now.Add(time.Second)); first != nil {
		t.Errorf("%x", first)
	}
}
