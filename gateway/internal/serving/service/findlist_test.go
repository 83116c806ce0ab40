package service_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/serving/search"
	"gongji/gateway/internal/simtest/regiontest"
)

// TestListInEveryRegion: each region with a part lists a payment under the status of its visit region.
func TestListInEveryRegion(t *testing.T) {
	t.Parallel()
	runFederation(t, regiontest.Config{}, func(t *testing.T, w *testFederation) {
		paid, _ := w.captureFromTwo()
		letPass(time.Second) // IDs of the same millisecond have no order.
		grandson, _ := w.newFamily()
		held := w.makePayment(w.sh, grandson, "1.00") // Only the first payer, in Beijing, has a part in it.
		for _, c := range []struct {
			at     *regiontest.Region
			filter string
			want   []string
		}{
			{w.sh, "all", []string{held.PaymentID, paid.PaymentID}},
			{w.sh, "held", []string{held.PaymentID}},
			{w.bj, "all", []string{held.PaymentID, paid.PaymentID}},
			{w.bj, "captured", []string{paid.PaymentID}},
			{w.bj, "declined", nil},
			{w.regionByCode(string(fuzhou)), "all", []string{paid.PaymentID}},
		} {
			found, err := c.at.Service.ListNewestPayments(t.Context(), c.filter, "")
			var got []string
			for _, p := range found.Payments {
				got = append(got, p.PaymentID)
			}
			if err != nil || fmt.Sprint(got) != fmt.Sprint(c.want) || found.More || len(found.Missing) > 0 {
				t.Errorf("%s, %s: got %v, want %v: %+v, %v", c.at.Code, c.filter, got, c.want, found, err)
			}
		}
	})
}

// copies is a state in which one payment is stored under many keys. It counts what is read.
type copies struct {
	keys          []string // sorted
	record        []byte
	read, scanned int
}

func (c *copies) Get([]byte) ([]byte, bool) {
	c.read++
	return c.record, true
}

func (c *copies) Scan(lo, hi []byte, visit func(key, value []byte) bool) {
	i, _ := slices.BinarySearch(c.keys, string(lo))
	for ; i < len(c.keys) && c.keys[i] < string(hi); i++ {
		if c.scanned++; !visit([]byte(c.keys[i]), c.record) {
			return
		}
	}
}

// TestListReadsBoundedPages: after a busy hour and a quiet week, pages read at most 2,000 payments each, and
// together they pass every payment once.
func TestListReadsBoundedPages(t *testing.T) {
	t.Parallel()
	runFederation(t, regiontest.Config{}, func(t *testing.T, w *testFederation) {
		paid, _ := w.captureFromTwo()
		var ids []string
		stored, busy := &copies{}, time.Now().AddDate(0, 0, -7)
		for i := range 20_100 {
			ids = append(ids, w.sh.Vault.IDAt("p-310000", busy.Add(time.Duration(i/3)*time.Second/2)))
			stored.keys = append(stored.keys, string(state.KeyPayment)+ids[i])
		}
		slices.Sort(stored.keys)
		search.SortIDs(ids)
		finder := search.Finder{Vault: w.sh.Vault, Self: "310000", Asker: "310000", Now: time.Now()}
		finder.View.State = stored
		err := w.sh.ReadState(func(v ledger.View) error {
			record, _ := v.State.Get(state.Key(state.KeyPayment, paid.PaymentID))
			stored.record = slices.Clone(record)
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
		for _, c := range []struct {
			filter, before string
			found          []string
			next           string
		}{
			{"all", "", ids[:20], ids[19]},
			{"captured", ids[19], ids[20:40], ids[39]},
			{"all", ids[20_079], ids[20_080:], ""},
			{"declined", "", nil, ids[1999]},
			{"declined", ids[1999], nil, ids[3999]},
			{"declined", ids[19_999], nil, ""},
		} {
			stored.read, stored.scanned = 0, 0
			page, failed := finder.ListNewest(t.Context(), c.filter, c.before)
			if failed != nil || !slices.Equal(page.IDs, c.found) || page.Next != c.next {
				t.Errorf("%s before %q: %+v, %v", c.filter, c.before, page, failed)
			}
			if stored.read > 2000 || stored.scanned > len(ids)/2 {
				t.Errorf("%s before %q: read %d payments and %d keys", c.filter, c.before, stored.read, stored.scanned)
			}
		}
	})
}
