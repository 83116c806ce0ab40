package ledger

// This file says which alarms stand for owed money. One operator cannot resolve those.

import (
	"cmp"
	"slices"

	"gongji/federation"
	"gongji/gateway/internal/domain/date"
)

// DebtAlarms are the kinds of alarms that are the only record of their debt. Other debts have an irregular item.
var DebtAlarms = []string{AlarmRefundFailed, AlarmPremiumOwed, AlarmPaidTwice, AlarmPremiumTwice}

// PaymentOfDebt returns the payment that the ID of a debt names, directly or through a refund.
func PaymentOfDebt(id string) string { return cmp.Or(PaymentOfRefund(id), id) }

// OpenDebt returns an open alarm of DebtAlarms as an item that two operators can settle, or nil. The item is never
// stored, because it concerns no peer and no clearing.
func (v View) OpenDebt(id string, self federation.Region) (*Irregular, error) {
	for _, what := range DebtAlarms {
		a, err := v.Alarm(what, id)
		if err != nil {
			return nil, err
		}
		if a != nil && a.IsOpen() {
			return &Irregular{ID: id, Kind: what, Peer: cmp.Or(a.Peer, self), Day: date.Of(a.Raised), Amount: a.Amount}, nil
		}
	}
	return nil, nil //nolint:nilnil // like every record that is not found
}

// FindItemOfAlarm returns the open irregular item that an alarm is about, or nil.
func (v View) FindItemOfAlarm(what, id string) (*Irregular, error) {
	var kinds []string
	switch what {
	case AlarmShortfall, AlarmShortfallReversed, AlarmCaptureFailed, AlarmClaim:
		kinds = []string{IrregularShortfall, IrregularClaim}
	case AlarmCoreWon:
		kinds = []string{IrregularCancelled}
	}
	return v.FindOpenIrregular(id, func(i *Irregular) bool { return slices.Contains(kinds, i.Kind) })
}
