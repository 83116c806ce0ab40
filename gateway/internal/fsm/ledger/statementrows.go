package ledger

// This file reads statements with one row for each payment, top-up and wallet return, newest first. The key of a
// payment's row comes from the payment's ID, so the homes of all its payers give it the same place.

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/hold"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/support/lists"
)

// Bounds of a statement in rows.
const (
	// rowScanMax is how many index keys one page may read. The store reads only forward, so each page reads the keys of
	// all requested days. A family has a few hundred in a year.
	rowScanMax = 100_000
	// rowLateMax and rowEarlyMax bound how far a hold may be from the time in its payment's ID. An emergency payment is
	// completed days later, and clocks differ. An ID outside these bounds has no usable time.
	rowLateMax  = 92 * 24 * time.Hour
	rowEarlyMax = time.Hour
)

// ErrTooManyRows means that the requested days have more movements than one page may read.
var ErrTooManyRows = errors.New("ledger: the statement has too many movements")

// RowKey orders the rows of a statement by time, and then by ID.
func RowKey(at time.Time, id string) string {
	return fmt.Sprintf("%0*x.%s", StampDigits, at.UnixMicro(), id)
}

// ParseRowKey returns the time of a row, and reports whether the text has the form of a row's key.
func ParseRowKey(key string) (time.Time, bool) {
	if len(key) <= StampDigits+1 || len(key) > StampDigits+1+2*IDMax || key[StampDigits] != '.' {
		return time.Time{}, false
	}
	us, err := strconv.ParseInt(key[:StampDigits], 16, 64)
	return time.UnixMicro(us).UTC(), err == nil && us >= 0
}

// StatementRow is what this region's payers have of one row. It has either Holds or Wallet.
type StatementRow struct {
	Key    string
	Holds  []string // the IDs of the holds of one payment
	Wallet *FeedEntry
}

// Progress is the status of a refund as the payer sees it.
func (r *ReturnRecord) Progress() string {
	if r.InSuspense() && !r.Credited {
		return StatusSuspense
	}
	return r.State.ReportedState().String()
}

// rowScan collects the rows of one page.
type rowScan struct {
	View

	q       StatementQuery
	rows    map[string]*StatementRow
	scanned int
}

// StatementRows lists the newest rows that are older than q.After, and reports whether there are more. For each
// account, grants names the grants whose rows are wanted, or is nil for all. It returns ErrTooManyRows if the days of
// the query must be narrowed.
func (v View) StatementRows(grants map[string]map[string]bool, q StatementQuery) ([]*StatementRow, bool, error) {
	s := &rowScan{View: v, q: q, rows: map[string]*StatementRow{}}
	for _, account := range lists.Keys(grants) {
		if err := cmp.Or(s.addPayments(account, grants[account]), s.addWallets(account, grants[account])); err != nil {
			return nil, false, err
		}
	}
	if s.scanned > rowScanMax {
		return nil, false, ErrTooManyRows
	}
	rows := slices.SortedFunc(maps.Values(s.rows), func(a, b *StatementRow) int { return cmp.Compare(b.Key, a.Key) })
	if q.After != "" {
		rows = slices.DeleteFunc(rows, func(r *StatementRow) bool { return r.Key >= q.After })
	}
	return rows[:min(len(rows), q.Limit)], len(rows) > q.Limit, nil
}

func dayBound(prefix []byte, day date.Date) []byte {
	return fmt.Appendf(slices.Clip(prefix), "%0*x", StampDigits, max(day.Start().UnixMicro(), 0))
}

// addPayments adds the holds that were placed on the days of the query, and the captures that never had a hold.
func (s *rowScan) addPayments(account string, grants map[string]bool) error {
	prefix := state.KeyOf(state.KeyStatement, account)
	placed := map[string]bool{}
	var others []MovementRef
	s.State.Scan(dayBound(prefix, s.q.From), dayBound(prefix, s.q.To.AddDays(1)), func(key, grant []byte) bool {
		switch ref, ok := ParseMovementKey(string(key[len(prefix):])); {
		case !ok || grants != nil && !grants[string(grant)]:
		case ref.kind == hold.MoveHold:
			placed[ref.HoldID] = true
			s.addHold(ref)
		case ref.kind == hold.MoveCapture && !placed[ref.HoldID]:
			others = append(others, ref)
		}
		s.scanned++
		return s.scanned <= rowScanMax
	})
	for _, ref := range others {
		h, err := s.Hold(ref.HoldID)
		if err != nil || h == nil {
			return movementError(err, "its hold")
		}
		if h.Movements()[0].Kind == hold.MoveCapture {
			s.addHold(ref)
		}
	}
	return nil
}

func (s *rowScan) addHold(ref MovementRef) {
	id := PaymentOfHold(ref.HoldID)
	at := IDTime(id)
	if age := ref.at.Sub(at); age > rowLateMax || age < -rowEarlyMax {
		at = ref.at
	}
	key := RowKey(at, cmp.Or(id, ref.HoldID))
	if s.rows[key] == nil {
		s.rows[key] = &StatementRow{Key: key}
	}
	s.rows[key].Holds = append(s.rows[key].Holds, ref.HoldID)
}

func (s *rowScan) addWallets(account string, grants map[string]bool) error {
	prefix := state.Key(state.KeyFeed, PartWalletRow+state.JoinKey(account))
	return state.EachBetween(s.State, dayBound(prefix, s.q.From), dayBound(prefix, s.q.To.AddDays(1)),
		func(e *FeedEntry) bool {
			if key := RowKey(e.At, e.Part); grants == nil || grants[e.ID] {
				s.rows[key] = &StatementRow{Key: key, Wallet: e}
			}
			s.scanned++
			return s.scanned <= rowScanMax
		})
}
