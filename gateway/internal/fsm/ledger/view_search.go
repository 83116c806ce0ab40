package ledger

// This file finds payments by visit or bill.

import (
	"fmt"
	"strings"
	"time"

	"gongji/gateway/internal/fsm/state"
)

// PaymentsOf finds payments by visit or by bill, oldest first, at most limit. after is the id or the cursor of the
// payment behind which the list begins; empty: from the beginning.
func (v View) PaymentsOf(visit, bill, after string, limit int) ([]*PaymentRecord, error) {
	letter, name := byte(state.KeyByVisit), visit
	if visit == "" {
		letter, name = state.KeyByBill, bill
	}
	var from string
	if after != "" {
		var err error
		if from, err = v.cursorPosition(after); err != nil || from == "" {
			return nil, err
		}
	}
	ids, err := v.listPaymentIDs(letter, name, from, limit)
	if err != nil {
		return nil, err
	}
	out := make([]*PaymentRecord, 0, len(ids))
	for _, id := range ids {
		p, err := v.Payment(id)
		if err != nil {
			return nil, err
		}
		if p != nil {
			out = append(out, p)
		}
	}
	return out, nil
}

// cursorFormat is the form of a cursor in a list of payments: the creation time of one, which no other has, and the
// length of its id. No id has this form.
const cursorFormat = "at-%d-%d"

// ListCursor is a payment's cursor in the lists of PaymentsOf, for callers who may not know its id.
func (p *PaymentRecord) ListCursor() string {
	return fmt.Sprintf(cursorFormat, p.Created.UnixMicro(), len(p.ID))
}

// cursorPosition is where a list goes on behind a payment's id or cursor; empty for what is neither.
func (v View) cursorPosition(after string) (string, error) {
	if strings.HasPrefix(after, "at-") {
		var micros int64
		var length int
		if n, err := fmt.Sscanf(after, cursorFormat, &micros, &length); err != nil || n != 2 || length < 0 || length > IDMax {
			return "", nil //nolint:nilerr // a cursor that nobody was given finds nothing, as an unknown id does
		}
		return state.JoinKey(IDWithTime(time.UnixMicro(micros+1), strings.Repeat("\x00", length))), nil
	}
	last, err := v.Payment(after)
	if err != nil || last == nil {
		return "", err
	}
	return state.JoinKey(IDWithTime(last.Created, after)) + "\x00", nil
}
