package ledger

// This file reads the stored alarms, and visits open records so that old ones are noticed.

import (
	"cmp"
	"encoding/binary"
	"strings"

	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/fsm/state"
)

// Alarm is an event that operators have to look at.
type Alarm struct {
	What string // a name from package alarmkind
	ID   string // of the payment or hold
}

// OpenVisitors has one visitor for each kind of open record. A kind with a nil visitor is skipped; a visitor that
// returns false ends the visit.
type OpenVisitors struct {
	Payments func(*PaymentRecord) bool
	Holds    func(*HoldRecord) bool
	Refunds  func(*RefundRecord) bool
	Returns  func(*ReturnRecord) bool
	Covers   func(*Cover) bool
}

// VisitOpen visits everything that has a deadline in the state, the nearest first, until one of the visitors returns
// false: payments and refunds that are not over, holds and returns that wait for somebody.
func (v View) VisitOpen(o OpenVisitors) error {
	var failed error
	err := state.EachDeadline(v.State, false, func(d state.Deadline) bool {
		more := true
		switch d.Kind {
		case state.DuePayment:
			more, failed = visitRecord(o.Payments, v.Payment, d.ID)
		case state.DueHold:
			more, failed = visitRecord(o.Holds, v.Hold, d.ID)
		case state.DueRefund:
			more, failed = visitRecord(o.Refunds, v.Refund, d.ID)
		case state.DueReturn:
			more, failed = visitRecord(o.Returns, v.Return, d.ID)
		case state.DueCover:
			more, failed = visitRecord(o.Covers, v.Cover, d.ID)
		}
		return more && failed == nil
	})
	return cmp.Or(failed, err)
}

// visitRecord reads a record and hands it to its visitor, if there are both.
func visitRecord[T any](visit func(*T) bool, find func(id string) (*T, error), id string) (bool, error) {
	if visit == nil {
		return true, nil
	}
	t, err := find(id)
	return t == nil || visit(t), err
}

// The keys under state.KeyAlarm.
const (
	PartAlarm  = "a" // what, id → AlarmRecord
	alarmsOpen = "o" // time when it was raised, what, id → nothing
)

// AlarmKey is the key of an AlarmRecord under state.KeyAlarm.
func AlarmKey(what, id string) string { return PartAlarm + state.JoinKey(what, id) }

// OpenKey is the key that lists an open alarm by the time at which it was raised.
func (a *AlarmRecord) OpenKey() []byte {
	raised := binary.BigEndian.AppendUint64(nil, uint64(a.Raised.UnixMicro())) //nolint:gosec // stamps are after 1970
	return state.Key(state.KeyAlarm, alarmsOpen+state.JoinKey(string(raised), a.What, a.ID))
}

// Alarm finds a money alarm, open or resolved.
func (v View) Alarm(what, id string) (*AlarmRecord, error) {
	return state.Read[AlarmRecord](v.State, state.KeyAlarm, AlarmKey(what, id))
}

// VisitAlarms visits all money alarms, open or resolved, until visit returns false.
func (v View) VisitAlarms(visit func(*AlarmRecord) bool) error {
	return state.Each(v.State, state.Key(state.KeyAlarm, PartAlarm), visit)
}

// VisitAlarmsOf is VisitAlarms for one kind.
func (v View) VisitAlarmsOf(what string, visit func(*AlarmRecord) bool) error {
	return state.Each(v.State, state.Key(state.KeyAlarm, PartAlarm+state.JoinKey(what)), visit)
}

// VisitOpenAlarms visits the names of the open alarms, oldest first, until visit returns false. It reads no record.
func (v View) VisitOpenAlarms(visit func(Alarm) bool) {
	prefix := state.Key(state.KeyAlarm, alarmsOpen)
	v.State.Scan(prefix, state.PrefixEnd(prefix), func(key, _ []byte) bool {
		parts := state.SplitKey(key[len(prefix):])
		return visit(Alarm{What: parts[1], ID: parts[2]})
	})
}

// FindOpenIrregular returns the first open irregular item of a hold or a payment that match accepts, or nil.
func (v View) FindOpenIrregular(id string, match func(*Irregular) bool) (*Irregular, error) {
	prefix := id
	if strings.HasPrefix(id, "p-") {
		prefix = strings.TrimSuffix(payment.HoldID(id, 0), "0")
	}
	var found *Irregular
	err := state.Each(v.State, state.Key(state.KeyClearing, PartUnsettled+prefix), func(i *Irregular) bool {
		if of, _ := payment.OfHold(i.ID); (i.ID == id || of == id) && match(i) {
			found = i
		}
		return found == nil
	})
	return found, err
}

// OpenAlarms lists at most limit open alarms, oldest first.
func (v View) OpenAlarms(limit int) ([]*AlarmRecord, error) {
	var names []Alarm
	v.VisitOpenAlarms(func(a Alarm) bool {
		names = append(names, a)
		return len(names) < limit
	})
	list := make([]*AlarmRecord, 0, len(names))
	for _, name := range names {
		a, err := v.Alarm(name.What, name.ID)
		if err != nil {
			return nil, err
		}
		if a != nil {
			list = append(list, a)
		}
	}
	return list, nil
}

// ByGateway stands for the operator in an alarm that was resolved automatically.
const ByGateway = "gateway"
