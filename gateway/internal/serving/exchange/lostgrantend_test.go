//go:build integration

package exchange_test

import (
	"context"
	"testing"
	"time"

	"gongji/federation"
	"gongji/federation/membus"
	"gongji/gateway/client"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
)

// TestEndByTheBeneficiaryIsRebuilt: the payer's home has acknowledged the message of the
// beneficiary's home, and is lost before its notice of the end arrives.
func TestEndByTheBeneficiaryIsRebuilt(t *testing.T) {
	t.Parallel()
	for renounced, want := range map[bool]string{false: client.GrantEnded, true: client.GrantRevoked} {
		runLostRegion(t, inBook, true, func(w *lostRegion) {
			ctx, home := w.t.Context(), w.Regions[fuzhou]
			w.takeBackup()
			lane := federation.Lane{From: beijing, To: fuzhou}
			w.Bus.SetLaneFaults(lane, membus.Faults{Drop: 1})
			if renounced {
				within, cancel := context.WithTimeout(ctx, 100*time.Millisecond) // It would wait for the notice.
				defer cancel()
				_, _, _ = home.Service.RenounceGrant(within, regiontest.RequestKey("no"), w.toChild)
			} else {
				w.must(home.EnterLifeEvent(ctx, "1", ledger.LifeDied, w.child, nil))
			}
			passTime(time.Second)
			link := w.linkRecord(fuzhou, beijing)
			w.put(fuzhou, &ledger.Deliver{Peer: beijing, Parcels: []ledger.Parcel{{
				Epoch: link.In.Epoch, AckEpoch: link.Out.Epoch, AckNumber: link.Out.Last, AckChain: link.Out.Chain[:],
			}}})
			w.wantGrantStatus(beijing, w.toChild, want)
			w.restore()
			w.Bus.SetLaneFaults(lane, membus.Faults{})
			w.begin()
			w.finish()
			w.wantGrantStatus(beijing, w.toChild, want)
		})
	}
}
