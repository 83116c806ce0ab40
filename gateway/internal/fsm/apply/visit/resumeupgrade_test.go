package visit_test

import (
	"testing"
	"time"

	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/ledgertest"
)

// TestResumeAcrossAnUpgrade: the time for which a region of release 0.5.0 is stopped for its upgrade is not held
// against a payer's home, as for any other time without a leader.
func TestResumeAcrossAnUpgrade(t *testing.T) {
	t.Parallel()
	f := ledgertest.Family(ledgertest.AtFormat(t, ledger.FormatServed-1))
	_, _, mother := f.Kin()
	bill := f.Bill(fuzhou, mother, "100.00")
	bill.DecideWithin = 15 * time.Minute
	p := f.Payment(f.Must(fuzhou, bill).ID)
	f.Now = f.Now.Add(3 * time.Minute)
	if data := f.Regions[fuzhou].Nodes[0].Machine.ChooseFirstCommand(f.Now); data != nil {
		first, err := ledger.DecodeCommand(data)
		if err != nil {
			t.Fatal(err)
		}
		f.Must(fuzhou, first)
	}
	f.Upgrade()
	f.Flow()
	f.Want(p, "held 100.00/100.00; 110000 placed 100.00")
}
