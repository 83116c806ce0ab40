package ledger

// This file reads statements from an index: account, then the key of each movement, to the grant that it came
// under. The key orders movements by time, and among those of one time by hold and kind, in every region alike; it is
// the cursor too. The amounts stand in the records of holds and returns.

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/hold"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/refund"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/support/lists"
)

// StampDigits is how many hexadecimal digits of microseconds a movement's key begins with.
const StampDigits = 16

// ValidMovementKey reports whether a text has the form of a movement's key.
func ValidMovementKey(key string) bool {
	_, ok := ParseMovementKey(key)
	return ok
}

// MovementRef is what the key of a statement's movement contains.
type MovementRef struct {
	at     time.Time
	HoldID string
	kind   hold.MoveKind
	n      int
}

// ParseMovementKey reads the key of a statement's movement, and reports whether it is well formed.
func ParseMovementKey(key string) (MovementRef, bool) {
	if len(key) < StampDigits+1 || key[StampDigits] != '.' {
		return MovementRef{}, false
	}
	us, err := strconv.ParseInt(key[:StampDigits], 16, 64)
	rest, number, ok := splitAtLastDot(key[StampDigits+1:])
	holdID, kind, ok2 := splitAtLastDot(rest)
	if err != nil || !ok || !ok2 || holdID == "" {
		return MovementRef{}, false
	}
	k, err := strconv.ParseUint(kind, 10, 8)
	if err != nil || hold.MoveKind(k).String() == "" {
		return MovementRef{}, false
	}
	n, err := strconv.Atoi(number)
	return MovementRef{time.UnixMicro(us).UTC(), holdID, hold.MoveKind(k), n}, err == nil && n >= 0
}

func splitAtLastDot(s string) (string, string, bool) {
	i := strings.LastIndexByte(s, '.')
	if i < 0 {
		return "", "", false
	}
	return s[:i], s[i+1:], true
}

// scanMax is how many movements one page looks at: those of an account under other grants are passed over.
const scanMax = 20_000

// StatementQuery says which movements of an account are wanted.
type StatementQuery struct {
	Account  string
	Grants   map[string]bool // only those under these; nil: all
	From, To date.Date       // Beijing days, both inclusive
	After    string          // behind this key; empty: from the beginning
	Limit    int
	Rows     bool // one row for each payment, newest first; After is then the key of a row
}

// StatementLine is one movement.
type StatementLine struct {
	Key    string
	At     time.Time
	Hold   *HoldRecord
	Kind   hold.MoveKind
	Amount money.Amount
}

// Statement lists movements, oldest first, and the key behind which to go on, empty at the end. A page may be short, or
// empty, before the end.
func (v View) Statement(q StatementQuery) ([]StatementLine, string, error) {
	prefix := state.KeyOf(state.KeyStatement, q.Account)
	lo := append(bytes.Clone(prefix), fmt.Sprintf("%0*x", StampDigits, q.From.Start().UnixMicro())...)
	if q.After != "" {
		behind := append(append(bytes.Clone(prefix), q.After...), 0)
		if bytes.Compare(behind, lo) > 0 {
			lo = behind
		}
	}
	hi := append(bytes.Clone(prefix), fmt.Sprintf("%0*x", StampDigits, q.To.AddDays(1).Start().UnixMicro())...)
	var keys []string
	next, last, scanned := "", "", 0
	v.State.Scan(lo, hi, func(key, grant []byte) bool {
		if len(keys) == q.Limit || scanned == scanMax {
			next = last
			return false
		}
		scanned++
		last = string(key[len(prefix):])
		if q.Grants == nil || q.Grants[string(grant)] {
			keys = append(keys, last)
		}
		return true
	})
	lines := make([]StatementLine, 0, len(keys))
	for _, key := range keys {
		line, err := v.readMovement(key)
		if err != nil {
			return nil, "", err
		}
		lines = append(lines, line)
	}
	return lines, next, nil
}

func (v View) readMovement(key string) (StatementLine, error) {
	ref, ok := ParseMovementKey(key)
	if !ok {
		return StatementLine{}, fmt.Errorf("ledger: a movement key has an invalid length (%d bytes)", len(key))
	}
	line := StatementLine{Key: key, At: ref.at, Kind: ref.kind}
	h, err := v.Hold(ref.HoldID)
	if err != nil || h == nil {
		return line, movementError(err, "its hold")
	}
	line.Hold = h
	if ref.kind == hold.MoveRefund {
		r, err := state.Read[ReturnRecord](v.State, state.KeyReturn, ReturnKey(h.ID, refund.ID(h.PaymentID, ref.n)))
		if err != nil || r == nil {
			return line, movementError(err, "its return")
		}
		line.Amount = r.Amount
		return line, nil
	}
	for _, m := range h.Movements() {
		if m.Kind == ref.kind {
			line.Amount = m.Amount
		}
	}
	return line, nil
}

func movementError(err error, what string) error {
	if err != nil {
		return err
	}
	return fmt.Errorf("ledger: a movement is stored without %s", what)
}

// StatementForBeneficiary lists the movements under grants to one beneficiary, for the region that is their home.
// Grants that are not from this region's payers, or to somebody else, are left out without an error, so that nobody can
// find out about them.
func (v View) StatementForBeneficiary(who Tokens, home string, grants []string, q StatementQuery) (
	[]StatementLine, string, error,
) {
	accounts, err := v.AccountsForBeneficiary(who, home, grants)
	if err != nil {
		return nil, "", err
	}
	var all []StatementLine
	next := ""
	for _, account := range lists.Keys(accounts) {
		one := q
		one.Account, one.Grants = account, accounts[account]
		lines, more, err := v.Statement(one)
		if err != nil {
			return nil, "", err
		}
		all = append(all, lines...)
		if more != "" && (next == "" || more < next) {
			next = more
		}
	}
	slices.SortFunc(all, func(a, b StatementLine) int { return strings.Compare(a.Key, b.Key) })
	all, next = cutPage(all, next, q.Limit)
	return all, next, nil
}

// AccountsForBeneficiary groups the grants to one beneficiary by the payer's account, and leaves all others out.
func (v View) AccountsForBeneficiary(who Tokens, home string, grants []string) (map[string]map[string]bool, error) {
	accounts := map[string]map[string]bool{}
	f, err := v.FindPerson(who)
	if err != nil || f.No == "" {
		return accounts, err
	}
	for _, id := range grants {
		g, err := v.Grant(id)
		if err != nil {
			return nil, err
		}
		if g == nil || string(g.Beneficiary) != f.No || g.BeneficiaryRegion != home {
			continue
		}
		if accounts[string(g.Payer)] == nil {
			accounts[string(g.Payer)] = map[string]bool{}
		}
		accounts[string(g.Payer)][id] = true
	}
	return accounts, nil
}

// cutPage keeps the part of the page that is certain to be complete: nothing behind next, where one of the accounts
// stopped, and at most limit lines.
func cutPage(all []StatementLine, next string, limit int) ([]StatementLine, string) {
	if next != "" {
		all = slices.DeleteFunc(all, func(l StatementLine) bool { return l.Key > next })
	}
	if len(all) > limit {
		all = all[:limit]
		next = all[limit-1].Key
	}
	return all, next
}
