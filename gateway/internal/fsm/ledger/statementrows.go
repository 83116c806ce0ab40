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

func rowKey(at time.Time, id string) string {
	return fmt.Sprintf("%0*x.%s", stampDigits, at.UnixMicro(), id)
}

// ParseRowKey returns the time of a row, and reports whether the text has the form of a row's key.
func ParseRowKey(key string) (time.Time, bool) {
	if len(key) <= stampDigits+1 || len(key) > stampDigits+1+2*idMax || key[stampDigits] != '.' {
		return time.Time{}, false
	}
	us, err := strconv.ParseInt(key[:stampDigits], 16, 64)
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
	if r.InSuspense() {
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
	for _, account := range slices.Sorted(maps.Keys(grants)) {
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
	return fmt.Appendf(slices.Clip(prefix), "%0*x", stampDigits, max(day.Start().UnixMicro(), 0))
}

// addPayments adds the holds that were placed on the days of the query, and the captures that never had a hold.
func (s *rowScan) addPayments(account string, grants map[string]bool) error {
	prefix := state.Key(state.KeyStatement, state.JoinKey(account))
	placed := map[string]bool{}
	var others []movementRef
	s.State.Scan(dayBound(prefix, s.q.From), dayBound(prefix, s.q.To.AddDays(1)), func(key, grant []byte) bool {
		switch ref, ok := parseMovementKey(string(key[len(prefix):])); {
		case !ok || grants != nil && !grants[string(grant)]:
		case ref.kind == hold.MoveHold:
			placed[ref.holdID] = true
			s.addHold(ref)
		case ref.kind == hold.MoveCapture && !placed[ref.holdID]:
			others = append(others, ref)
		}
		s.scanned++
		return s.scanned <= rowScanMax
	})
	for _, ref := range others {
		h, err := s.Hold(ref.holdID)
		if err != nil || h == nil {
			return movementError(err, "its hold")
		}
		if h.Movements()[0].Kind == hold.MoveCapture {
			s.addHold(ref)
		}
	}
	return nil
}

func (s *rowScan) addHold(ref movementRef) {
	id := paymentOfHold(ref.holdID)
	at := idTime(id)
	if age := ref.at.Sub(at); age > rowLateMax || age < -rowEarlyMax {
		at = ref.at
	}
	key := rowKey(at, cmp.Or(id, ref.holdID))
	if s.rows[key] == nil {
		s.rows[key] = &StatementRow{Key: key}
	}
	s.rows[key].Holds = append(s.rows[key].Holds, ref.holdID)
}

func (s *rowScan) addWallets(account string, grants map[string]bool) error {
	prefix := state.Key(state.KeyFeed, partWalletRow+state.JoinKey(account))
	return state.EachBetween(s.State, dayBound(prefix, s.q.From), dayBound(prefix, s.q.To.AddDays(1)),
		func(e *FeedEntry) bool {
			if key := rowKey(e.At, e.Part); grants == nil || grants[e.ID] {
				s.rows[key] = &StatementRow{Key: key, Wallet: e}
			}
			s.scanned++
			return s.scanned <= rowScanMax
		})
}

// institutionName is the name that this region gives the payers' homes. It is empty for an unknown institution.
func (x *tx) institutionName(institution string) string {
	if x.Format < FormatWallet {
		return ""
	}
	rules, _ := x.Rules.At(date.Of(x.Now)) // without rules, only the table is read
	found, err := x.view().Institution(rules, institution)
	if x.Fail(err); found == nil {
		return ""
	}
	return found.Name
}

// acceptName returns a name that a peer has sent, or nothing if it cannot be stored or shown.
func (x *tx) acceptName(name string) string {
	if x.Format < FormatWallet || len(name) > textMax || slices.ContainsFunc([]rune(name), isUnprintable) {
		return ""
	}
	return name
}

// isUnprintable uses fixed ranges, because the Unicode tables differ between Go releases.
func isUnprintable(r rune) bool { return r < ' ' || r >= 0x7f && r < 0xa0 }
