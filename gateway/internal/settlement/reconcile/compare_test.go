package reconcile_test

import (
	"context"
	"maps"
	"slices"
	"strconv"
	"testing"

	"gongji/consensus"
	"gongji/crypto/sm/emm"
	"gongji/federation"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/hold"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/apply/machine"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/settlement/reconcile"
	"gongji/gateway/internal/support/record"
)

const (
	home, origin           = "110000", "310000"
	day          date.Date = 740_000
	planted                = 1000
)

var hash = emm.New().Sum

// store is a state of which two sides share the bulk. That is kept as rows without its index by id.
type store struct {
	values map[string][]byte
	rows   []string // key, value, length of the key
	bulk   bool
}

func (s *store) Get(key []byte) ([]byte, bool) { v, ok := s.values[string(key)]; return v, ok }
func (s *store) Delete(key []byte)             { delete(s.values, string(key)) }

func (s *store) Set(key, value []byte) {
	switch {
	case s.bulk && key[0] == state.KeyPairMovement:
	case s.bulk && key[0] == state.KeyPairDay && key[1] == 'm':
		s.addRow(string(key), value)
	default:
		s.values[string(key)] = slices.Clone(value)
	}
}

func (s *store) addRow(key string, value []byte) {
	s.rows = append(s.rows, key+string(value)+string(rune(len(key))))
}

func (s *store) Scan(lo, hi []byte, visit func(key, value []byte) bool) {
	if s.bulk {
		return
	}
	for i, _ := slices.BinarySearch(s.rows, string(lo)); i < len(s.rows) && s.rows[i] < string(hi); i++ {
		row := []byte(s.rows[i])
		if n := row[len(row)-1]; !visit(row[:n], row[n:len(row)-1]) {
			return
		}
	}
}

// mergeRows makes the values readable by Scan, among the sorted rows of the bulk.
func (s *store) mergeRows(bulk []string) {
	for _, key := range slices.Sorted(maps.Keys(s.values)) {
		i, _ := slices.BinarySearch(bulk, key)
		s.rows, bulk = append(s.rows, bulk[:i]...), bulk[i:]
		s.addRow(key, s.values[key])
	}
	s.rows = append(s.rows, bulk...)
}

// writeMovements has the real Apply write n movements.
func writeMovements(t testing.TB, s *store, n int, next func(i int) ledger.PairMovement) ledger.View {
	t.Helper()
	l, err := machine.New(ledger.Config{Self: home, Hash: hash})
	if err != nil || l.Reset(s) != nil {
		t.Fatal(err)
	}
	c := &ledger.AmendDays{Peer: origin}
	for i := range n {
		m := next(i)
		c.Amendments = append(c.Amendments, ledger.Amendment{Old: ledger.PairMovement{ID: m.ID}, New: m})
		if len(c.Amendments) == 4096 || i == n-1 {
			if _, err = l.Apply(s, consensus.Command{Stamp: (day + 2).Start(), Data: ledger.EncodeCommand(c)}); err != nil {
				t.Fatal(err)
			}
			c.Amendments = c.Amendments[:0]
		}
	}
	return l.View(s)
}

func newMovement(i int) ledger.PairMovement {
	return ledger.PairMovement{ID: "h-310000-" + strconv.Itoa(i) + "-1", Day: day, Of: day, Amount: money.Amount(1 + i%99)}
}

// plantDifferences makes two sides with n common movements and planted differences of each kind, half on either side.
func plantDifferences(t testing.TB, n int, traffic *int) ([2]reconcile.Side, map[string]string) {
	t.Helper()
	common := &store{values: map[string][]byte{}, bulk: true}
	if writeMovements(t, common, n, newMovement); len(common.rows) != n {
		t.Fatalf("%d movements", len(common.rows))
	}
	slices.Sort(common.rows)
	kinds := []string{"", "", reconcile.Amount, reconcile.State, reconcile.Timing, reconcile.Refund}
	want := map[string]string{}
	var sides [2]reconcile.Side
	for side := range sides {
		s := &store{values: maps.Clone(common.values)}
		v := writeMovements(t, s, planted*len(kinds), func(i int) ledger.PairMovement {
			m, kind := newMovement(n+i), kinds[i/planted]
			if kind == reconcile.Refund {
				m.ID += "/1"
			}
			if i%2 != side {
				return m
			}
			switch want[m.ID] = kind; {
			case kind == reconcile.Amount, kind == reconcile.Refund && i%4 < 2:
				m.Amount++
				return m
			case kind == reconcile.Timing:
				m.Day, m.Of = day+1, day+1
				return m
			case kind == reconcile.State:
				s.Set(state.Key(state.KeyHold, m.ID),
					record.Encode(&ledger.HoldRecord{Hold: hold.Hold{ID: m.ID, Origin: origin, State: hold.Released}}))
			case kind == "":
				want[m.ID] = []string{reconcile.MissingHere, reconcile.MissingThere}[side]
			}
			return ledger.PairMovement{ID: m.ID}
		})
		s.mergeRows(common.rows)
		sides[side] = func(_ context.Context, ask *ledger.DayAsk) (*ledger.DayTell, error) {
			if slices.ContainsFunc(ask.Sides, func(s ledger.MovementSide) bool { return want[s.Movement.ID] == "" }) {
				t.Error("a common movement is suspected")
			}
			tell, err := reconcile.Describe(v, hash, origin, ask)
			size := len(record.Encode(tell))
			if *traffic += size * side; size > federation.BodyMax {
				t.Errorf("an answer of %d bytes", size)
			}
			return tell, err
		}
	}
	return sides, want
}

func checkFound(t testing.TB, sides [2]reconcile.Side, want map[string]string) {
	t.Helper()
	found, err := reconcile.Compare(t.Context(), day, sides[0], sides[1])
	if err != nil || len(found) != len(want) || len(want) != 6*planted {
		t.Fatalf("%d of %d differences: %v", len(found), len(want), err)
	}
	for _, d := range found {
		if d.Kind != want[d.Here.Movement.ID] {
			t.Fatalf("%+v, want %s", d, want[d.Here.Movement.ID])
		}
	}
}

// TestPlantedDifferences: each planted difference is found and rightly named, and nothing else. Days that agree
// cost one small answer.
func TestPlantedDifferences(t *testing.T) {
	t.Parallel()
	compareMovements(t, 50_000)
}

// compareMovements compares a day of n movements with itself, and with a copy that has differences.
func compareMovements(t *testing.T, n int) {
	t.Helper()
	traffic := 0
	sides, want := plantDifferences(t, n, &traffic)
	if found, err := reconcile.Compare(t.Context(), day, sides[1], sides[1]); err != nil || found != nil ||
		traffic > 2000 {
		t.Errorf("equal days: %d differences, %d bytes, %v", len(found), traffic, err)
	}
	checkFound(t, sides, want)
}

func BenchmarkTenMillion(b *testing.B) {
	traffic := 0
	sides, want := plantDifferences(b, 10_000_000, &traffic)
	for b.Loop() {
		checkFound(b, sides, want)
	}
	b.ReportMetric(float64(traffic/b.N), "peer-B/op")
}

// TestCompareAllFindsHiddenDifferences: a difference whose hashes cancel out is found by reading every movement.
func TestCompareAllFindsHiddenDifferences(t *testing.T) {
	t.Parallel()
	var views [2]ledger.View
	for side := range views {
		s := &store{values: map[string][]byte{}}
		views[side] = writeMovements(t, s, 500, func(i int) ledger.PairMovement {
			m := newMovement(i)
			if i == 7 {
				m.Amount += money.Amount(side)
			}
			return m
		})
		s.mergeRows(nil)
	}
	here := func(_ context.Context, ask *ledger.DayAsk) (*ledger.DayTell, error) {
		return reconcile.Describe(views[0], hash, origin, ask)
	}
	there := func(ctx context.Context, ask *ledger.DayAsk) (*ledger.DayTell, error) {
		if len(ask.Split) > 0 {
			return here(ctx, ask)
		}
		return reconcile.Describe(views[1], hash, origin, ask)
	}
	if found, err := reconcile.Compare(t.Context(), day, here, there); err != nil || len(found) != 0 {
		t.Fatalf("the sums do not hide it: %+v, %v", found, err)
	}
	found, err := reconcile.CompareAll(t.Context(), day, here, there)
	if err != nil || len(found) != 1 || found[0].Here.Movement != newMovement(7) {
		t.Errorf("%+v, %v", found, err)
	}
}
