package grantimport_test

import (
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"gongji/consensus"
	"gongji/gateway/client/admin"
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

// TestExportBeforeAWalletReturns: an expired wallet that waits for its turn is exported as returned.
func TestExportBeforeAWalletReturns(t *testing.T) {
	inBothStores(t, func(w *world) {
		w.wantImport("imported,imported", newRow(w.payer, w.mother, wallet("500.00"), func(r *admin.GrantRow) {
			r.UsedYear, r.QuotaUsed, r.ValidUntil = "200.00", "700.00", "2000-03-20"
		}), newRow(w.payer, w.child))
		var early strings.Builder
		w.must(w.home.ReadState(func(v ledger.View) error {
			day, _ := date.Parse("2000-03-21")
			e := grantimport.Exporter{View: v, Vault: w.home.Vault, Today: day, BenefitYear: 2000}
			_, err := e.Export(w.t.Context(), &early)
			return err
		}))
		if w.passUntil("2000-03-21"); w.export() != early.String() {
			w.t.Errorf("the return has changed the export from\n%s\nto\n%s", early.String(), w.export())
		}
	})
}
