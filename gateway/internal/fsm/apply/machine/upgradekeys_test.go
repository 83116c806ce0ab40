package machine_test

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"gongji/consensus"
	"gongji/federation"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/simtest/ledgertest"
)

// countKeys counts the keys that begin with a prefix.
func countKeys(r consensus.Reader, prefix string) int {
	return len(state.Keys(r, []byte(prefix), "", math.MaxInt))
}

// timedBill is bill with an ID as a leader makes it, some time before the command is applied.
func timedBill(f *ledgertest.Federation, before time.Duration) *ledger.CreatePayment {
	c := f.Bill(shanghai, f.Mother, "1.00")
	letters := make([]byte, ledger.TimeLetters)
	for i, ms := len(letters)-1, f.Now.Add(-before).UnixMilli(); i >= 0; i, ms = i-1, ms>>5 {
		letters[i] = ledger.IDLetters[ms&31]
	}
	c.PaymentID = fmt.Sprintf("p-%s-%s%013d", shanghai, letters, f.Fresh)
	c.Ticket = []byte(ledgertest.TicketOf(c.PaymentID))
	return c
}

// payInVariety makes payments whose IDs are early and late, and which share bills. Most are captured, some are
// refunded, and some stay open until they expire.
func payInVariety(f *ledgertest.Federation, n int) {
	f.T.Helper()
	var ids []string
	for i := range n {
		f.Now = f.Now.Add(10 * time.Millisecond)
		c := timedBill(f, []time.Duration{0, 9 * time.Second, -9 * time.Second, time.Second, time.Minute}[i%5])
		if i%7 < 2 {
			c.Bill = payment.Bill{ID: "shared", Total: 1000_00, SelfBorne: 1000_00}
			c.Institution += strings.Repeat("x", i%2)
		}
		if i%11 == 3 {
			c.Request.Platform += " 2"
		}
		c.AutoConfirm = i%4 != 1
		ids = append(ids, f.Must(shanghai, c).ID)
	}
	f.Flow()
	f.Refunds(f.Payment(ids[0]), "0.50")
}

// answersLike requires the answers that the raw keys of a federation of format 8 give.
func answersLike(f, old *ledgertest.Federation) {
	f.T.Helper()
	for _, at := range []federation.Region{beijing, shanghai} {
		ledgertest.OldLayout{T: f.T, Old: old.Stored(at), V: f.View(at), Sum: ledgertest.Hash}.Check()
	}
}

// upgradePage converts one page in each region, restarts all nodes, and reports whether that was the last page.
func upgradePage(f *ledgertest.Federation, format int) bool {
	f.T.Helper()
	done := true
	for _, at := range f.Order {
		done = f.Must(at, &ledger.Upgrade{Format: format}).Replay && done
		for _, n := range f.Regions[at].Nodes {
			if err := n.Machine.Reset(n.Txn); err != nil {
				f.T.Fatal(err)
			}
		}
	}
	return done
}

// TestKeysAreConvertedBesidePayments: two federations get the same commands in the format of a release. One is
// then upgraded to format 8, and the other to format 9, with payments and a restart after each page. They always
// answer alike.
func TestKeysAreConvertedBesidePayments(t *testing.T) {
	t.Parallel()
	for release, format := range map[string]int{"66d7219": ledger.FormatFirst, "a184ac6": ledger.FormatCovers} {
		t.Run(release, func(t *testing.T) {
			t.Parallel()
			old, _ := ledgertest.PairOf(ledgertest.AtFormat(t, format))
			f, _ := ledgertest.PairOf(ledgertest.AtFormat(t, format))
			for _, each := range []*ledgertest.Federation{old, f} {
				day := date.Of(each.Now)
				payInVariety(each, 20)
				each.Now = day.AddDays(1).Start().Add(-600 * time.Millisecond) // these straddle midnight
				payInVariety(each, 130)
				if format > ledger.FormatFirst {
					each.CloseDayAtHome(day)
				}
			}
			pages := 0
			for done := false; !done; pages++ {
				upgradePage(old, ledger.FormatInbox)
				done = upgradePage(f, ledger.FormatHistory)
				converted, err := f.View(shanghai).HasNewKeys()
				payInVariety(old, 5)
				payInVariety(f, 5)
				answersLike(f, old)
				if err != nil || converted != done {
					t.Fatalf("page %d: the conversion is reported as %t: %v", pages, converted, err)
				}
			}
			if n := countKeys(f.Stored(shanghai), "b\x00"); pages < 2 || n > 0 {
				t.Errorf("%d old bills after %d pages", n, pages)
			}
			old.Pass(time.Hour)
			f.Pass(time.Hour)
			old.Flow()
			f.Flow()
			answersLike(f, old)
			for _, prefix := range []string{"Hp", "i"} {
				if now, before := countKeys(f.Stored(shanghai), prefix), countKeys(old.Stored(shanghai), prefix); now > before/2 {
					t.Errorf("%d of %d keys are left under %s", now, before, prefix)
				}
			}
		})
	}
}

// TestKeysOfOnePayment: an ordinary payment between regions leaves none of the keys that can be derived.
func TestKeysOfOnePayment(t *testing.T) {
	t.Parallel()
	f, _ := ledgertest.PairOf(t)
	day := date.Of(f.Now)
	for range 3 {
		p := f.Payment(f.Must(shanghai, timedBill(f, time.Second)).ID)
		f.Flow()
		if n := countKeys(f.Stored(shanghai), state.OpenDeadlines) + countKeys(f.Stored(beijing),
			state.OpenDeadlines); n != 2 {
			t.Errorf("a payment and its hold have %d open keys", n)
		}
		f.Confirms(p, "1.00")
		f.Flow()
	}
	for _, prefix := range []string{"+", "i", "Hp", state.OpenDeadlines} {
		if n := countKeys(f.Stored(shanghai), prefix) + countKeys(f.Stored(beijing), prefix); n > 0 {
			t.Errorf("%d keys under %q", n, prefix)
		}
	}
	f.Pass(24 * time.Hour)
	f.CloseDayAtHome(day)
	closed, err := f.View(beijing).SplitRange(ledgertest.Hash, shanghai, day, "")
	open, unread := f.View(shanghai).SplitRange(ledgertest.Hash, beijing, day, "")
	if n := countKeys(f.Stored(beijing), "=s"); n != 1 || !slices.Equal(closed, open) || err != nil || unread != nil {
		t.Errorf("a closed day has %d sums, or other digests than the open one: %v, %v", n, err, unread)
	}
}

// TestMovementCountsOnceWithoutIndex: a repeated message counts no movement again, whether operators have
// left it alone, moved it to another day, struck it out or put it back.
func TestMovementCountsOnceWithoutIndex(t *testing.T) {
	t.Parallel()
	f, _ := ledgertest.PairOf(t)
	c, day := timedBill(f, 0), date.Of(f.Now)
	c.AutoConfirm = true
	id := payment.HoldID(f.Must(shanghai, c).ID, 1)
	f.Flow()
	f.Pass(24 * time.Hour)
	paid := ledger.PairMovement{ID: id, Day: day, Of: day, Amount: 1_00}
	steps := []ledger.PairMovement{paid, paid, {ID: id, Day: day + 1, Of: day, Amount: 1_00}, paid, {ID: id}, paid}
	for at, peer := range map[federation.Region]federation.Region{beijing: shanghai, shanghai: beijing} {
		for i, want := range steps[1:] {
			if want != steps[i] {
				f.Must(at, &ledger.AmendDays{Peer: peer, Amendments: []ledger.Amendment{{Old: steps[i], New: want}}})
			}
			f.Must(shanghai, &ledger.RepeatMovements{Peer: beijing, IDs: []string{id}})
			f.Flow()
			got, err := f.View(at).PairMovement(peer, id)
			first, _ := f.View(at).SumDay(peer, day, "")
			second, _ := f.View(at).SumDay(peer, day+1, "")
			if owed := first.AToB.Owed() + second.AToB.Owed(); got != want || err != nil || owed != want.Amount {
				t.Fatalf("%s, step %d: %+v, %s owed: %v", at, i, got, owed, err)
			}
		}
	}
}

// TestLongDayListIsInOrder: a list that is read from several pages of payments has the order of their creation,
// although their IDs have another.
func TestLongDayListIsInOrder(t *testing.T) {
	t.Parallel()
	f, _ := ledgertest.PairOf(t)
	var want []string
	for i := range 620 {
		f.Now = f.Now.Add(100 * time.Millisecond)
		c := timedBill(f, time.Duration(i*7%23-11)*time.Second)
		c.Offers = nil // it is declined in one command
		want = append(want, f.Must(shanghai, c).ID)
	}
	var got []string
	for q := (ledger.DayQuery{List: ledger.ListPayments, Platform: "platform", Day: date.Of(f.Now)}); ; {
		page := 0
		err := f.View(shanghai).DayEntries(q, func(e *ledger.DayEntry) bool {
			got, q.After, page = append(got, e.ID), *e, page+1
			return page < 530
		})
		if err != nil {
			t.Fatal(err)
		}
		if page < 530 {
			break
		}
	}
	if !slices.Equal(got, want) {
		t.Errorf("%d of %d payments are listed, or they are out of order", len(got), len(want))
	}
}
