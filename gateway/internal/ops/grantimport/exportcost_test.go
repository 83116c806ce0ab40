package grantimport_test

import (
	"io"
	"testing"
	"testing/synctest"
	"time"

	"gongji/consensus"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/ops/grantimport"
)

type scanCounter struct {
	consensus.Reader

	scans int
}

func (c *scanCounter) Scan(lo, hi []byte, visit func(key, value []byte) bool) {
	c.scans++
	c.Reader.Scan(lo, hi, visit)
}

// TestExportScansLittle: each scan searches all levels of the store, so a payer needs only one, and a grant two.
func TestExportScansLittle(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, false, nil)
		w.sendFile(newRow(w.payer, w.child), newRow(w.payer, w.mother), newRow(w.second, w.child))
		w.must(w.home.ReadState(func(v ledger.View) error {
			counter := &scanCounter{Reader: v.State}
			v.State = counter
			e := grantimport.Exporter{View: v, Vault: w.home.Vault, Today: date.Of(time.Now()), BenefitYear: 2000}
			sum, err := e.Export(t.Context(), io.Discard)
			if sum.Rows != 3 || counter.scans > 1+2+2*3 {
				t.Errorf("%d rows took %d scans", sum.Rows, counter.scans)
			}
			return err
		}))
	})
}
