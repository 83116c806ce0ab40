//go:build integration

package exchange_test

import (
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/restoretest"
)

// TestPeerThatJoinsAfterTheScan: Shanghai has paid through the inbox, and an authority on 0.6.0 has taken
// its inbox away since. The scan skips its records. The authority then follows the upgrade step, and prunes the pairs.
// The scan still shows nothing about what Shanghai has paid.
func TestPeerThatJoinsAfterTheScan(t *testing.T) {
	t.Parallel()
	restoretest.With(t, true, true, func(w *restoretest.LostRegion) {
		setShanghai := func(protocol uint16) {
			for i := range w.Data.Members {
				if m := &w.Data.Members[i]; m.Code == shanghai {
					m.Protocol = protocol
				}
			}
			w.Must(w.UpdateDirectory(w.T.Context()))
			passTime(30 * time.Second)
		}
		loseShanghaisPayment(w)
		setShanghai(federation.ProtocolWallet)
		w.ChangeLanes(shanghai, w.Bus.Cut)
		w.RestoreBeijing()
		w.Put(beijing, &ledger.SetDirectory{Signed: w.Directory.Signed()})
		w.Begin()
		w.Finish()

		setShanghai(federation.ProtocolInbox)
		_, err := w.Request(beijing, w.Niece, "lost", "70.00")
		w.WantCode(err, code.RegionRecovering)

		w.Data.Pairs = nil
		w.Must(w.UpdateDirectory(w.T.Context()))
		passTime(30 * time.Second)
		_, err = w.Request(beijing, w.Niece, "lost", "70.00")
		w.WantSpent(shanghai, 70_00, 0)
		w.WantSpent(beijing, 0, 0)
		w.WantCode(err, code.RegionRecovering)
	})
}
