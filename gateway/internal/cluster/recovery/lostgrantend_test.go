//go:build integration

package recovery_test

import (
	"context"
	"testing"
	"time"

	"gongji/federation"
	"gongji/federation/membus"
	"gongji/gateway/client"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
	"gongji/gateway/internal/simtest/restoretest"
)

// TestEndByTheBeneficiaryIsRebuilt: the payer's home has acknowledged the message of the
// beneficiary's home, and is lost before its notice of the end arrives.
func TestEndByTheBeneficiaryIsRebuilt(t *testing.T) {
	t.Parallel()
	for renounced, want := range map[bool]string{false: client.GrantEnded, true: client.GrantRevoked} {
		restoretest.Run(t, restoretest.InBook, true, func(w *restoretest.LostRegion) {
			ctx, home := w.T.Context(), w.Regions[fuzhou]
			w.TakeBackup()
			lane := federation.Lane{From: beijing, To: fuzhou}
			w.Bus.SetLaneFaults(lane, membus.Faults{Drop: 1})
			if renounced {
				within, cancel := context.WithTimeout(ctx, 100*time.Millisecond) // It would wait for the notice.
				defer cancel()
				_, _, _ = home.Service.RenounceGrant(within, regiontest.RequestKey("no"), w.ToChild)
			} else {
				w.Must(home.EnterLifeEvent(ctx, "1", ledger.LifeDied, w.Child, nil))
			}
			passTime(time.Second)
			link := w.LinkRecord(fuzhou, beijing)
			w.Put(fuzhou, &ledger.Deliver{Peer: beijing, Parcels: []ledger.Parcel{{
				Epoch: link.In.Epoch, AckEpoch: link.Out.Epoch, AckNumber: link.Out.Last, AckChain: link.Out.Chain[:],
			}}})
			wantGrantStatus(w, beijing, w.ToChild, want)
			w.RestoreBeijing()
			w.Bus.SetLaneFaults(lane, membus.Faults{})
			w.Begin()
			w.Finish()
			wantGrantStatus(w, beijing, w.ToChild, want)
		})
	}
}
