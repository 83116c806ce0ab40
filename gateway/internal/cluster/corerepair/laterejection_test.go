package corerepair_test

import (
	"testing"
	"time"

	"gongji/adapters"
	"gongji/federation"
	"gongji/gateway/internal/fsm/ledger"
)

// wantRefundNotDropped requires a credit, an item or an alarm in either region for a refund of 100.00 of 400.00.
func (w *world) wantRefundNotDropped() {
	w.t.Helper()
	var alarms []string
	for code, region := range w.Regions {
		w.must(region.ReadState(func(v ledger.View) error {
			return v.VisitAlarms(func(a *ledger.AlarmRecord) bool {
				if a.IsOpen() {
					alarms = append(alarms, string(code)+" "+a.What+" "+a.ID)
				}
				return true
			})
		}))
	}
	if w.readBalance() != opening-300_00 && len(w.openItems())+len(alarms) == 0 {
		w.t.Errorf("the platform was told that 100.00 are refunded, but the balance is %s, with no item or alarm",
			w.readBalance())
	}
}

// TestAcceptedRefundThatFailsLaterHasAnAlarm: the refund of a lost suspense item still waits for the core system
// when operators accept the differences, and is rejected afterward. All of this happens before refund_waits is due.
func TestAcceptedRefundThatFailsLaterHasAnAlarm(t *testing.T) {
	t.Parallel()
	withRememberingCore(t, func(w *world) {
		id := w.loseCaptureUnderRefund(false)
		own := w.home.Group.Backup()
		w.setStatus(w.payers[0], adapters.StatusSuspended)
		w.repair(time.Time{})
		passTime(2 * time.Minute)
		w.setStatus(w.payers[0], adapters.StatusNormal)
		w.repair(time.Time{})
		if got := w.readPayment(id).Legs[0].Refunded; got != "100.00" {
			w.t.Fatalf("%s are refunded", got)
		}
		w.core.intercept(func(string, string) error { return adapters.ErrUnavailable })
		w.restoreGateway(own)
		w.beginRecovery()
		_, err := w.home.Put(w.t.Context(), &ledger.FinishRecovery{Generation: 1})
		w.must(err)
		passTime(2 * time.Minute)
		for code, peer := range map[federation.Region]federation.Region{beijing: shanghai, shanghai: beijing} {
			var link ledger.LinkRecord
			w.must(w.Regions[code].ReadState(func(v ledger.View) error {
				link, err = v.Link(peer)
				return err
			}))
			_, err = w.Regions[code].Put(w.t.Context(), &ledger.AcceptDifferences{Peer: peer, Epoch: link.Out.Epoch})
			w.must(err)
		}
		passTime(10 * time.Second)
		w.core.intercept(func(string, string) error { return &adapters.RefusedError{Reason: adapters.ReasonIdentity} })
		passTime(time.Hour)
		w.wantRefundNotDropped()
	})
}
