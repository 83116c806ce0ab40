package aging_test

// This file refunds payments whose payer's home, Beijing, has left the federation.

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/config"
	"gongji/gateway/internal/cluster/retention"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/refund"
	"gongji/gateway/internal/formats/wire"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/ops/approval"
	"gongji/gateway/internal/simtest/ledgertest"
)

const third = ledgertest.Fuzhou

type merger struct {
	*ledgertest.AgingFederation

	paid *ledger.PaymentRecord
}

// newMerger has a payment of 100.00 in Shanghai, and a third region with an effects version.
func newMerger(t *testing.T, format int) *merger {
	t.Helper()
	f := &ledgertest.AgingFederation{
		Federation: ledgertest.New(ledgertest.AtFormat(t, format), beijing, shanghai, third),
		Files:      map[federation.Region][][]ledger.Bundle{},
	}
	m := &merger{AgingFederation: f}
	f.UpgradeRegion(beijing, ledger.FormatNewest)
	f.UpgradeRegion(shanghai, ledger.FormatNewest)
	f.Son = f.Live("Son", beijing, ledgertest.Employee(1_000_000, 1_000_000))
	f.Mother = f.Live("Mother", shanghai, ledgertest.Resident())
	f.Grants(f.Son, f.Mother)
	m.paid = f.Pay(f.NewOrder(f.Mother, "100.00"))
	return m
}

func (m *merger) leave(successor federation.Region) {
	m.Directory(func(d *federation.DirectoryData) {
		d.Members[0].State = federation.MemberClosed
		for i := range d.Members {
			if d.Members[i].Code == successor {
				d.Members[i].Aliases = []string{federation.SuccessorAlias(beijing)}
			}
		}
	})
	m.Cut(beijing, shanghai)
}

func (m *merger) wait(d time.Duration) {
	m.Pass(d)
	m.Flow()
}

// wantSuspense checks the number and the sum of a region's open items.
func (m *merger) wantSuspense(at federation.Region, count int, sum money.Amount) {
	m.T.Helper()
	ledgertest.NoError(m.T, m.View(at).OpenIrregulars(func(i *ledger.Irregular) bool {
		count, sum = count-1, sum-i.Amount
		return i.Kind == ledger.IrregularSuspense
	}))
	if count != 0 || sum != 0 {
		m.T.Fatalf("%s lacks %d items and %s", at, count, sum)
	}
}

// wantRefundedToday checks what Shanghai owes a peer for today's refunds, and that the successor agrees.
func (m *merger) wantRefundedToday(peer federation.Region, want money.Amount) {
	m.T.Helper()
	here, err := m.View(shanghai).SumDay(peer, date.Of(m.Now), "")
	ledgertest.NoError(m.T, err)
	there, err := m.View(peer).SumDay(shanghai, date.Of(m.Now), "")
	ledgertest.NoError(m.T, err)
	if here.AToB.Refunded+here.BToA.Refunded != want || peer == third && here != there {
		m.T.Fatalf("the day with %s is %+v, and there %+v", peer, here, there)
	}
}

func (m *merger) wantSummary(at federation.Region, c state.Command, words string) {
	m.T.Helper()
	reader := approval.Reader{View: m.View(at), InForce: m.Regions[at].Nodes[0].Machine.InForce(), Hash: ledgertest.Hash}
	if s, err := reader.Summarize(c); err != nil || !strings.Contains(fmt.Sprint(s), words) {
		m.T.Errorf("want %q in %v: %v", words, s, err)
	}
}

func newInherited(hold, id string, amount int64, home federation.Region) *wirepb.Body {
	r := &wirepb.Refund{RefundId: id, HoldId: hold, PaymentId: ledger.PaymentOfHold(hold), Amount: amount}
	wire.SetRefundHome(r, string(home), false)
	return &wirepb.Body{Kind: &wirepb.Body_Refund{Refund: r}}
}

// TestRefundToMergedRegionEnds: the payer's pool is merged, and its gateway is switched off. A later refund
// becomes one suspense item of the successor, also if that is the visit region or the payment is archived.
func TestRefundToMergedRegionEnds(t *testing.T) {
	for _, successor := range []federation.Region{third, shanghai} {
		for _, days := range []int{30, 450} {
			t.Run(fmt.Sprint(successor, "/", days), func(t *testing.T) {
				m := newMerger(t, ledger.FormatNewest)
				m.Age(days)
				m.leave(successor)
				m.Must(shanghai, m.Find(shanghai, ledger.PaymentKey(m.paid.ID)))
				id := m.Refunds(m.paid, "40.00")
				m.RecallWaiting()
				m.Flow()
				m.WantRefund(id, "done 40.00; 110000 done 40.00")
				if successor == third {
					m.Tells(shanghai, third, newInherited(m.paid.Legs[0].HoldID, id, 40_00, beijing), nil)
					m.Flow()
					m.wantRefundedToday(third, 40_00)
				}
				m.wantSuspense(successor, 1, 40_00)
				m.wantRefundedToday(beijing, 0)
				m.WantAlarms(successor)
			})
		}
	}
}

// TestWaitingRefundIsInDoubt: the home has executed a refund, and leaves before its response arrives. The
// successor is warned, and the late response does not count the money a second time.
func TestWaitingRefundIsInDoubt(t *testing.T) {
	m := newMerger(t, ledger.FormatNewest)
	id := m.Must(shanghai, m.RefundCommand(m.paid, "40.00")).ID
	m.Carry(shanghai, beijing)
	m.WantAccount(m.Son, "9940.00", "0.00")
	m.leave(third)
	m.Heal()
	m.Flow()
	m.wait(time.Minute)
	m.WantRefund(id, "done 40.00; 110000 done 40.00")
	m.wantSuspense(third, 1, 40_00)
	m.WantAlarms(third, "refund_in_doubt "+m.paid.Legs[0].HoldID+"/1 310000 40.00")
	item, err := m.View(third).OpenIrregular(m.paid.Legs[0].HoldID + "/1")
	ledgertest.NoError(t, err)
	m.wantSummary(third, &ledger.SettleIrregular{Item: *item}, "may already have executed this refund")
	m.wantRefundedToday(third, 40_00)
	m.wantRefundedToday(beijing, 0)
}

// TestAcceptedRefundIsNotHandedOver: a waiting refund that already counts in a day with its home is done.
func TestAcceptedRefundIsNotHandedOver(t *testing.T) {
	m := newMerger(t, ledger.FormatNewest)
	m.Cut(beijing, shanghai)
	id, ref, today := m.Refunds(m.paid, "40.00"), m.paid.Legs[0].HoldID+"/1", date.Of(m.Now)
	m.Must(shanghai, &ledger.AmendDays{Peer: beijing, Amendments: []ledger.Amendment{{
		Old: ledger.PairMovement{ID: ref}, New: ledger.PairMovement{ID: ref, Day: today, Of: today, Amount: 40_00},
	}}})
	m.leave(third)
	m.wait(time.Minute)
	m.WantRefund(id, "done 40.00; 110000 done 40.00")
	m.wantSuspense(third, 0, 0)
	m.wantRefundedToday(beijing, 40_00)
}

// TestRefundWaitsForAnOlderSuccessor: an earlier release failed the refund of an unknown hold.
func TestRefundWaitsForAnOlderSuccessor(t *testing.T) {
	m := newMerger(t, ledger.FormatTakeover)
	m.leave(third)
	id := m.Refunds(m.paid, "40.00")
	m.wait(2 * refund.RefusedWait)
	m.WantRefund(id, "requested 40.00; 110000 requested 40.00 region_unreachable")
	m.UpgradeRegion(third, ledger.FormatNewest)
	m.wait(2 * refund.RefusedWait)
	m.WantRefund(id, "done 40.00; 110000 done 40.00")
	m.wantSuspense(third, 1, 40_00)
	m.wantRefundedToday(third, 40_00)
	m.WantAlarms(third)
}

// TestSuccessorChecksRefunds: a sender cannot name another region's payment or a region that has not left, take
// money with a negative amount, or open items without limit.
func TestSuccessorChecksRefunds(t *testing.T) {
	m := newMerger(t, ledger.FormatNewest)
	hold, id := m.paid.Legs[0].HoldID, refund.ID(m.paid.ID, 1)
	m.Tells(shanghai, third, newInherited(hold, id, 1, beijing), nil)
	m.Flow()
	m.leave(third)
	m.Tells(beijing, third, newInherited(hold, id, 1, beijing), nil)
	m.Tells(shanghai, third, newInherited(hold, id, 1, third), nil)
	m.Tells(shanghai, third, newInherited(hold, id, -1, beijing), nil)
	m.Tells(shanghai, third, newInherited(hold, id, money.Max.Fen()+1, beijing), nil)
	m.Tells(shanghai, third, newInherited(hold, "r-310000-other-1", 1, beijing), nil)
	m.Flow()
	m.wantSuspense(third, 0, 0)
	for i := range 1010 {
		m.Tells(shanghai, third, newInherited(fmt.Sprintf("h-310000-%d-1", i), fmt.Sprintf("r-310000-%d-1", i), 1, beijing),
			nil)
	}
	m.Flow()
	m.wantSuspense(third, 1000, 1000)
}

// TestCloseOutNamesTheSuccessor: the second operator learns whom the bank transfer concerns.
func TestCloseOutNamesTheSuccessor(t *testing.T) {
	for successor, words := range map[federation.Region]string{third: "Pay its successor 350100", shanghai: "internally"} {
		m := newMerger(t, ledger.FormatNewest)
		m.leave(successor)
		m.wantSummary(shanghai, &ledger.JudgeRound{
			Round: ledger.Round{
				Organizer: shanghai,
				Lines:     []ledger.ClearingLine{{A: beijing, B: shanghai, Month: ledger.FindMonth(date.Of(m.Now)), AToB: 1}},
			},
			Verdict: ledger.RoundVerdict{Why: ledger.RoundAlone},
		}, words)
	}
}

// TestDepartedRegionHoldsBackNoRetention: a payment waits for its payer's home. It holds back the cutoff only
// until that region has left.
func TestDepartedRegionHoldsBackNoRetention(t *testing.T) {
	m := newMerger(t, ledger.FormatNewest)
	held := m.Pays(shanghai, m.Mother, "10.00")
	m.Cut(beijing, shanghai)
	m.Confirms(held, "10.00")
	cfg := config.Default()
	cfg.DataDir, cfg.Retention.Years = t.TempDir(), 3
	for _, left := range []bool{false, true} {
		if left {
			m.leave(third)
		}
		in := m.Regions[shanghai].Nodes[0].Machine.InForce()
		order, err := retention.Plan(t.Context(), m.View(shanghai), in, cfg, m.Now.AddDate(5, 0, 0))
		if err != nil || order.Before.After(m.Now) != left {
			t.Errorf("left: %t, order: %+v, %v", left, order, err)
		}
	}
}
