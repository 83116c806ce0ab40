package aging_test

import (
	"testing"

	"gongji/federation"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/ledgertest"
)

// TestOldInheritedRefundIsNotTakenAgain: the visit region archives the payment. The successor has no hold
// by which it could recall the refund, so it keeps that record, and a repeat opens no second item.
func TestOldInheritedRefundIsNotTakenAgain(t *testing.T) {
	t.Parallel()
	m := newMerger(t, ledger.FormatNewest)
	m.Age(30)
	m.leave(third)
	id, hold, day := m.Refunds(m.paid, "40.00"), m.paid.Legs[0].HoldID, date.Of(m.Now)
	m.Flow()
	item, err := m.View(third).OpenIrregular(hold + "/1")
	ledgertest.NoError(t, err)
	m.Must(third, &ledger.SettleIrregular{Item: *item, End: ledger.EndPaid, Reference: "B-1"})
	m.Pass(ledgertest.OneDay)
	for at, peer := range map[federation.Region]federation.Region{shanghai: third, third: shanghai} {
		sum, unread := m.View(at).SumDay(peer, day, "")
		m.Must(at, &ledger.CloseDay{Closed: ledger.ClosedDay{A: shanghai, B: third, Day: day, Sum: sum}})
		lines, failed := m.View(at).ListDue(at, peer, ledger.FindMonth(day), day)
		if unread != nil || failed != nil {
			t.Fatal(unread, failed)
		}
		m.Must(at, &ledger.KeepRound{Round: ledger.Round{ID: m.ID(day.String(), third), Organizer: third, Lines: lines}})
	}
	m.Pass(450 * ledgertest.OneDay)
	m.Archive()
	if n := m.CountKeys(shanghai, m.paid); n > 0 || len(m.Files[third]) == 0 {
		t.Fatalf("the visit region has %d keys of the payment, and the successor %d archives", n, len(m.Files[third]))
	}
	m.Tells(shanghai, third, newInherited(hold, id, 40_00, beijing), nil)
	m.RecallWaiting()
	m.wantSuspense(third, 0, 0)
	m.wantRefundedToday(third, 0)
}
