//go:build integration

package closing_test

// This file searches for two days whose movements have the same sum of hashes.

import (
	"encoding/binary"
	"math/bits"
	"testing"

	"gongji/crypto/sm/emm"
	"gongji/gateway/internal/fsm/ledger"
)

// findEqualSums returns two disjoint sets of captures whose hashes have the same sum. It repeatedly subtracts hashes
// whose low bits agree (the generalized birthday method), which takes about ten seconds.
func findEqualSums(t *testing.T) [2][]int32 {
	t.Helper()
	const n = 1 << 22
	suite := emm.New()
	digest := func(i int32) ledger.RangeDigest { return new(numberedCapture(i)).Digest(suite.Sum) }
	type item struct {
		v  [4]uint64 // lowest word first
		id int32
	}
	var made [][2]int32 // id n+i is made[i][0] less made[i][1]; -1 is nothing
	minus := func(a, b item) item {
		d, borrow := item{id: int32(n + len(made))}, uint64(0)
		for w := range 4 {
			d.v[w], borrow = bits.Sub64(a.v[w], b.v[w], borrow)
		}
		made = append(made, [2]int32{a.id, b.id})
		return d
	}
	take := func(a item, from, count int) uint64 {
		x := a.v[from/64] >> (from % 64)
		if from/64 < 3 {
			x |= a.v[from/64+1] << (64 - from%64)
		}
		return x & (1<<count - 1)
	}
	list := make([]item, n)
	for i := range list {
		d := digest(int32(i)).Digest
		for w := range 4 {
			list[i].v[3-w] = binary.BigEndian.Uint64(d[8*w:])
		}
		list[i].id = int32(i)
	}
	zeros := 0
	for len(list) > 2000 { // each item is used once
		count := bits.Len(uint(len(list)*3/2)) - 3
		waits, next := make([]int32, 1<<count), make([]item, 0, len(list)/2)
		for i, a := range list {
			if w := &waits[take(a, zeros, count)]; *w == 0 {
				*w = int32(i + 1)
			} else {
				next, *w = append(next, minus(a, list[*w-1])), 0
			}
		}
		list, zeros = next, zeros+count
	}
	var merge func(level int) ([]item, int)
	merge = func(level int) ([]item, int) {
		if level == 0 { // sums of the next 11 items, each with a sign or not at all
			var all []item
			for _, a := range list[:11] {
				negative := minus(item{id: -1}, a)
				for _, b := range all {
					all = append(all, minus(b, a), minus(b, negative))
				}
				all = append(all, a)
			}
			list = list[11:]
			return all, zeros
		}
		left, from := merge(level - 1)
		right, _ := merge(level - 1)
		count := min(16, 256-from)
		first, chain, out := make([]int32, 1<<count), make([]int32, len(left)+1), []item(nil)
		for i, a := range left {
			k := take(a, from, count)
			chain[i+1], first[k] = first[k], int32(i+1)
		}
		for _, b := range right {
			for i := first[take(b, from, count)]; i != 0 && len(out) < 1<<17; i = chain[i] {
				if a := left[i-1]; level < 6 || a.v == b.v {
					out = append(out, minus(a, b))
				}
			}
		}
		return out, from + count
	}
	found, _ := merge(6)
	if len(found) == 0 {
		t.Fatal("no collision was found")
	}
	var sets [2][]int32
	var walk func(id int32, side int)
	walk = func(id int32, side int) {
		if id >= n {
			walk(made[id-n][0], side)
			walk(made[id-n][1], 1-side)
		} else if id >= 0 {
			sets[side] = append(sets[side], id)
		}
	}
	walk(found[0].id, 0)
	return sets
}

// TestTwoDaysHaveTwoDigests: two days with equal totals and equal sums of hashes are signed as different texts.
func TestTwoDaysHaveTwoDigests(t *testing.T) {
	t.Parallel()
	hash := emm.New().Sum
	var sums [2]ledger.RangeDigest
	var texts [2]string
	for side, ids := range findEqualSums(t) {
		var chain [32]byte
		for _, id := range ids {
			m := numberedCapture(id)
			sums[side].Add(m.Digest(hash))
			chain = m.Chain(hash, chain)
		}
		day := ledger.ClosedDay{Day: 20800, Sum: ledger.DaySum{Digest: sums[side].Digest}, Chain: chain[:]}
		texts[side] = day.Text()
	}
	if sums[0] != sums[1] || texts[0] == texts[1] {
		t.Errorf("the sums are %x, and the signed texts %q", sums, texts)
	}
}
