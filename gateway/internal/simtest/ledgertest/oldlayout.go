package ledgertest

// This file checks that a state gives the same results before and after its keys are converted.

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"gongji/consensus"
	"gongji/federation"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/support/record"
)

// OldLayout reads a state of format 8 by its raw keys, and requires a view to answer what those keys say.
type OldLayout struct {
	T   testing.TB
	Old consensus.Reader
	V   ledger.View
	Sum federation.Hash
}

// each visits the keys under a prefix, without that prefix.
func (o OldLayout) each(prefix string, visit func(key string, value []byte)) {
	o.Old.Scan([]byte(prefix), state.PrefixEnd([]byte(prefix)), func(key, value []byte) bool {
		visit(string(key[len(prefix):]), bytes.Clone(value))
		return true
	})
}

func (o OldLayout) want(what string, got, want any, errs ...error) {
	o.T.Helper()
	if err := errors.Join(errs...); err != nil || fmt.Sprint(got) != fmt.Sprint(want) {
		o.T.Fatalf("%q: %v\n got %v\nwant %v", what, err, got, want)
	}
}

// Check compares movements, sums, bills, lists and deadlines with those of the old layout.
func (o OldLayout) Check() {
	o.T.Helper()
	o.checkMovements()
	o.checkSums()
	o.checkBills()
	o.checkDayLists()
	o.checkDeadlines()
}

func (o OldLayout) checkMovements() {
	o.each("+", func(key string, value []byte) {
		var want ledger.PairMovement
		unread := record.Decode(value, &want)
		want.ID = key[:len(key)-len(Beijing)]
		got, err := o.V.PairMovement(federation.Region(key[len(want.ID):]), want.ID)
		o.want(key, got, want, err, unread)
	})
}

func (o OldLayout) checkSums() {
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
		got, err := o.V.SplitRange(o.Sum, peer, day, key[10:])
		o.want(key, slices.Equal(got, want), true, err)
		sum, err := o.V.SumDay(peer, day, "")
		before, unread := ledger.View{View: access.View{State: o.Old}}.SumDay(peer, day, "")
		o.want(key, sum, before, err, unread)
	}
}

func (o OldLayout) checkBills() {
	want, got := map[string]int64{}, map[string]int64{}
	o.each("b", func(key string, value []byte) {
		parts := state.SplitKey([]byte(key))
		used, err := o.V.BillUsed(parts[0], parts[1])
		stored, _ := binary.Varint(value)
		if o.want(key, used.Fen(), stored, err); stored != 0 {
			want[parts[0]+"/"+parts[1]] = stored
		}
	})
	err := o.V.Bills(func(institution, bill string, used money.Amount) bool {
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
			page, err := o.V.PaymentsOf("", bill, after, 2)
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

func (o OldLayout) checkDayLists() {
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
			err := o.V.DayEntries(q, func(e *ledger.DayEntry) bool {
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

func (o OldLayout) checkDeadlines() {
	const kinds = "phrfX"
	var got, want []string
	o.each("d", func(key string, _ []byte) {
		if strings.Contains(kinds, key[8:9]) {
			want = append(want, fmt.Sprint(binary.BigEndian.Uint64([]byte(key)), key[8:]))
		}
	})
	err := state.EachDeadline(o.V.State, false, func(d state.Deadline) bool {
		if strings.Contains(kinds, string(d.Kind)) {
			got = append(got, fmt.Sprint(d.At.UnixMicro(), string(d.Kind)+d.ID))
		}
		return true
	})
	o.want("deadlines", got, want, err)
}

// UpgradeTo brings every region to a data format.
func (f *Federation) UpgradeTo(format int) {
	f.T.Helper()
	for _, code := range f.Order {
		f.UpgradeRegion(code, format)
	}
}

// UpgradeRegion brings one region to a data format, and finishes its conversions.
func (f *Federation) UpgradeRegion(at federation.Region, format int) {
	f.T.Helper()
	for done := false; !done; {
		done = f.Must(at, &ledger.Upgrade{Format: format}).Replay
	}
}

// Stored returns the rows of a region's first replica.
func (f *Federation) Stored(at federation.Region) consensus.Reader { return f.Regions[at].Nodes[0].Txn }
