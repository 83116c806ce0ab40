package ledger_test

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"gongji/consensus"
	"gongji/federation"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/support/record"
)

// oldLayout reads a state of format 8 by its raw keys, and requires a view to answer what those keys say.
type oldLayout struct {
	t   testing.TB
	old consensus.Reader
	v   ledger.View
	sum federation.Hash
}

// each visits the keys under a prefix, without that prefix.
func (o oldLayout) each(prefix string, visit func(key string, value []byte)) {
	o.old.Scan([]byte(prefix), state.PrefixEnd([]byte(prefix)), func(key, value []byte) bool {
		visit(string(key[len(prefix):]), bytes.Clone(value))
		return true
	})
}

func (o oldLayout) want(what string, got, want any, errs ...error) {
	o.t.Helper()
	if err := errors.Join(errs...); err != nil || fmt.Sprint(got) != fmt.Sprint(want) {
		o.t.Fatalf("%q: %v\n got %v\nwant %v", what, err, got, want)
	}
}

func (o oldLayout) check() {
	o.t.Helper()
	o.checkMovements()
	o.checkSums()
	o.checkBills()
	o.checkDayLists()
	o.checkDeadlines()
}

func (o oldLayout) checkMovements() {
	o.each("+", func(key string, value []byte) {
		var want ledger.PairMovement
		unread := record.Decode(value, &want)
		want.ID = key[:len(key)-len(beijing)]
		got, err := o.v.PairMovement(federation.Region(key[len(want.ID):]), want.ID)
		o.want(key, got, want, err, unread)
	})
}

func (o oldLayout) checkSums() {
	ranges := map[string][]ledger.RangeDigest{}
	o.each("=s", func(key string, value []byte) {
		var sum ledger.DaySum
		o.want(key, nil, nil, record.Decode(value, &sum))
		for n := 10; n < 12; n++ { // after the peer and the day
			if ranges[key[:n]] == nil {
				ranges[key[:n]] = make([]ledger.RangeDigest, len(ledger.PlaceDigits))
			}
			part := ledger.RangeDigest{Digest: sum.Digest, Count: sum.Count()}
			ranges[key[:n]][strings.IndexByte(ledger.PlaceDigits, key[n])].Add(part)
		}
	})
	for key, want := range ranges {
		peer, day := federation.Region(key[:6]), date.Date(binary.BigEndian.Uint32([]byte(key[6:])))
		got, err := o.v.SplitRange(o.sum, peer, day, key[10:])
		o.want(key, slices.Equal(got, want), true, err)
		sum, err := o.v.SumDay(peer, day, "")
		before, unread := ledger.View{View: access.View{State: o.old}}.SumDay(peer, day, "")
		o.want(key, sum, before, err, unread)
	}
}

func (o oldLayout) checkBills() {
	want, got := map[string]int64{}, map[string]int64{}
	o.each("b", func(key string, value []byte) {
		parts := state.SplitKey([]byte(key))
		used, err := o.v.BillUsed(parts[0], parts[1])
		stored, _ := binary.Varint(value)
		if o.want(key, used.Fen(), stored, err); stored != 0 {
			want[parts[0]+"/"+parts[1]] = stored
		}
	})
	err := o.v.Bills(func(institution, bill string, used money.Amount) bool {
		if used != 0 { // format 9 also has a record for a bill whose only payment was declined immediately
			got[institution+"/"+bill] += used.Fen()
		}
		return true
	})
	o.want("bills", maps.Equal(got, want), true, err)
	byBill := map[string][]string{}
	o.each("i", func(key string, _ []byte) {
		parts := state.SplitKey([]byte(key))
		byBill[parts[0]] = append(byBill[parts[0]], parts[1][8:])
	})
	for bill, ids := range byBill {
		var found []string
		for after := ""; ; after = found[len(found)-1] {
			page, err := o.v.PaymentsOf("", bill, after, 2)
			for _, p := range page {
				found = append(found, p.ID)
			}
			if len(page) < 2 || len(found) > len(ids) {
				o.want(bill, found, ids, err)
				break
			}
		}
	}
}

func (o oldLayout) checkDayLists() {
	lists := map[ledger.DayQuery][]ledger.DayEntry{}
	o.each("Hp", func(key string, value []byte) {
		var e ledger.DayEntry
		o.want(key, nil, nil, record.Decode(value, &e))
		q := ledger.DayQuery{List: ledger.ListPayments, Platform: state.SplitKey([]byte(key))[0], Day: date.Of(e.At)}
		lists[q] = append(lists[q], e)
	})
	for q, want := range lists {
		for _, from := range []int{0, len(want) / 2, len(want)} {
			if from > 0 {
				q.After = want[from-1]
			}
			var got []ledger.DayEntry
			err := o.v.DayEntries(q, func(e *ledger.DayEntry) bool {
				got = append(got, *e)
				return true
			})
			same := slices.EqualFunc(got, want[from:], func(a, b ledger.DayEntry) bool {
				return a == b || b.Status == "" && a.ID == b.ID // the entry of an open payment has no amounts
			})
			if !same || err != nil {
				o.want(q.Platform, got, want[from:], err)
			}
		}
	}
}

func (o oldLayout) checkDeadlines() {
	const kinds = "phrfX"
	var got, want []string
	o.each("d", func(key string, _ []byte) {
		if strings.Contains(kinds, key[8:9]) {
			want = append(want, fmt.Sprint(binary.BigEndian.Uint64([]byte(key)), key[8:]))
		}
	})
	err := state.EachDeadline(o.v.State, func(d state.Deadline) bool {
		if strings.Contains(kinds, string(d.Kind)) {
			got = append(got, fmt.Sprint(d.At.UnixMicro(), string(d.Kind)+d.ID))
		}
		return true
	})
	o.want("deadlines", got, want, err)
}

// countKeys counts the keys that begin with a prefix.
func countKeys(r consensus.Reader, prefix string) int {
	return len(state.Keys(r, []byte(prefix), "", math.MaxInt))
}

// timedBill is bill with an ID as a leader makes it, some time before the command is applied.
func (f *fed) timedBill(before time.Duration) *ledger.CreatePayment {
	c := f.bill(shanghai, f.mother, "1.00")
	letters := make([]byte, ledger.TimeLetters)
	for i, ms := len(letters)-1, f.now.Add(-before).UnixMilli(); i >= 0; i, ms = i-1, ms>>5 {
		letters[i] = ledger.IDLetters[ms&31]
	}
	c.PaymentID = fmt.Sprintf("p-%s-%s%013d", shanghai, letters, f.fresh)
	c.Ticket = []byte(ticketOf(c.PaymentID))
	return c
}

// payInVariety makes payments whose IDs are early and late, and which share bills. Most are captured, some are
// refunded, and some stay open until they expire.
func (f *fed) payInVariety(n int) {
	f.t.Helper()
	var ids []string
	for i := range n {
		f.now = f.now.Add(10 * time.Millisecond)
		c := f.timedBill([]time.Duration{0, 9 * time.Second, -9 * time.Second, time.Second, time.Minute}[i%5])
		if i%7 < 2 {
			c.Bill = payment.Bill{ID: "shared", Total: 1000_00, SelfBorne: 1000_00}
			c.Institution += strings.Repeat("x", i%2)
		}
		if i%11 == 3 {
			c.Request.Platform += " 2"
		}
		c.AutoConfirm = i%4 != 1
		ids = append(ids, f.must(shanghai, c).ID)
	}
	f.flow()
	f.refunds(f.payment(ids[0]), "0.50")
}

func (f *fed) upgradeTo(format int) {
	f.t.Helper()
	for _, code := range f.order {
		for done := false; !done; {
			done = f.must(code, &ledger.Upgrade{Format: format}).Replay
		}
	}
}

func (f *fed) stored(at federation.Region) consensus.Reader { return f.regions[at].nodes[0].txn }

// answersLike requires the answers that the raw keys of a federation of format 8 give.
func (f *fed) answersLike(old *fed) {
	f.t.Helper()
	for _, at := range []federation.Region{beijing, shanghai} {
		oldLayout{f.t, old.stored(at), f.view(at), hash}.check()
	}
}

// upgradePage converts one page in each region, restarts all nodes, and reports whether that was the last page.
func (f *fed) upgradePage(format int) bool {
	f.t.Helper()
	done := true
	for _, at := range f.order {
		done = f.must(at, &ledger.Upgrade{Format: format}).Replay && done
		for _, n := range f.regions[at].nodes {
			if err := n.l.Reset(n.txn); err != nil {
				f.t.Fatal(err)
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
			old, _ := pairOf(t)
			f, _ := pairOf(t)
			for _, each := range []*fed{old, f} {
				if format > ledger.FormatFirst {
					each.upgradeTo(format)
				}
				day := date.Of(each.now)
				each.payInVariety(20)
				each.now = day.AddDays(1).Start().Add(-600 * time.Millisecond) // these straddle midnight
				each.payInVariety(130)
				if format > ledger.FormatFirst {
					each.closeDayAtHome(day)
				}
			}
			pages := 0
			for done := false; !done; pages++ {
				old.upgradePage(ledger.FormatInbox)
				done = f.upgradePage(ledger.FormatHistory)
				converted, err := f.view(shanghai).HasNewKeys()
				old.payInVariety(5)
				f.payInVariety(5)
				f.answersLike(old)
				if err != nil || converted != done {
					t.Fatalf("page %d: the conversion is reported as %t: %v", pages, converted, err)
				}
			}
			if n := countKeys(f.stored(shanghai), "b\x00"); pages < 2 || n > 0 {
				t.Errorf("%d old bills after %d pages", n, pages)
			}
			old.pass(time.Hour)
			f.pass(time.Hour)
			old.flow()
			f.flow()
			f.answersLike(old)
			for _, prefix := range []string{"Hp", "i"} {
				if now, before := countKeys(f.stored(shanghai), prefix), countKeys(old.stored(shanghai), prefix); now > before/2 {
					t.Errorf("%d of %d keys are left under %s", now, before, prefix)
				}
			}
		})
	}
}

// convertReplica upgrades the state that a release has left at a time, and requires the same answers after each page.
func convertReplica(t *testing.T, r replica, sum federation.Hash, at time.Time) {
	t.Helper()
	c := consensus.Command{Index: math.MaxUint32, Stamp: at}
	upgrade := func(format int, afterPage func()) {
		c.Data = ledger.EncodeCommand(&ledger.Upgrade{Format: format})
		for done := false; !done; afterPage() {
			result, err := r.l.Apply(r.txn, c)
			out, unread := state.DecodeOutcome(result)
			if err = errors.Join(err, unread, r.l.Reset(r.txn)); err != nil {
				t.Fatal(err)
			}
			done = out.Replay
		}
	}
	defer upgrade(ledger.FormatNewest, func() {})
	if r.l.InForce().Format >= ledger.FormatHistory {
		return
	}
	upgrade(ledger.FormatInbox, func() {})
	upgrade(ledger.FormatInbox, func() {}) // the deadlines that the first one has set may pass
	upgrade(ledger.FormatHistory, oldLayout{t, r.txn.Clone(), r.l.View(r.txn), sum}.check)
}

// TestKeysOfOnePayment: an ordinary payment between regions leaves none of the keys that can be derived.
func TestKeysOfOnePayment(t *testing.T) {
	t.Parallel()
	f, _ := pairOf(t)
	f.upgrade()
	day := date.Of(f.now)
	for range 3 {
		p := f.payment(f.must(shanghai, f.timedBill(time.Second)).ID)
		f.flow()
		if n := countKeys(f.stored(shanghai), state.OpenDeadlines) + countKeys(f.stored(beijing),
			state.OpenDeadlines); n != 2 {
			t.Errorf("a payment and its hold have %d open keys", n)
		}
		f.confirms(p, "1.00")
		f.flow()
	}
	for _, prefix := range []string{"+", "i", "Hp", state.OpenDeadlines} {
		if n := countKeys(f.stored(shanghai), prefix) + countKeys(f.stored(beijing), prefix); n > 0 {
			t.Errorf("%d keys under %q", n, prefix)
		}
	}
	f.pass(24 * time.Hour)
	f.closeDayAtHome(day)
	closed, err := f.view(beijing).SplitRange(hash, shanghai, day, "")
	open, unread := f.view(shanghai).SplitRange(hash, beijing, day, "")
	if n := countKeys(f.stored(beijing), "=s"); n != 1 || !slices.Equal(closed, open) || err != nil || unread != nil {
		t.Errorf("a closed day has %d sums, or other digests than the open one: %v, %v", n, err, unread)
	}
}

// TestMovementCountsOnceWithoutIndex: a repeated message counts no movement again, whether operators have
// left it alone, moved it to another day, struck it out or put it back.
func TestMovementCountsOnceWithoutIndex(t *testing.T) {
	t.Parallel()
	f, _ := pairOf(t)
	f.upgrade()
	c, day := f.timedBill(0), date.Of(f.now)
	c.AutoConfirm = true
	id := payment.HoldID(f.must(shanghai, c).ID, 1)
	f.flow()
	f.pass(24 * time.Hour)
	paid := ledger.PairMovement{ID: id, Day: day, Of: day, Amount: 1_00}
	steps := []ledger.PairMovement{paid, paid, {ID: id, Day: day + 1, Of: day, Amount: 1_00}, paid, {ID: id}, paid}
	for at, peer := range map[federation.Region]federation.Region{beijing: shanghai, shanghai: beijing} {
		for i, want := range steps[1:] {
			if want != steps[i] {
				f.must(at, &ledger.AmendDays{Peer: peer, Amendments: []ledger.Amendment{{Old: steps[i], New: want}}})
			}
			f.must(shanghai, &ledger.RepeatMovements{Peer: beijing, IDs: []string{id}})
			f.flow()
			got, err := f.view(at).PairMovement(peer, id)
			first, _ := f.view(at).SumDay(peer, day, "")
			second, _ := f.view(at).SumDay(peer, day+1, "")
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
	f, _ := pairOf(t)
	f.upgrade()
	var want []string
	for i := range 620 {
		f.now = f.now.Add(100 * time.Millisecond)
		c := f.timedBill(time.Duration(i*7%23-11) * time.Second)
		c.Offers = nil // it is declined in one command
		want = append(want, f.must(shanghai, c).ID)
	}
	var got []string
	for q := (ledger.DayQuery{List: ledger.ListPayments, Platform: "platform", Day: date.Of(f.now)}); ; {
		page := 0
		err := f.view(shanghai).DayEntries(q, func(e *ledger.DayEntry) bool {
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
