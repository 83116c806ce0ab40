package ledger

// This file says which alarms stand for owed money. One operator cannot resolve those.

import (
	"cmp"

	"gongji/federation"
	"gongji/gateway/internal/domain/date"
)

// DebtAlarms are the kinds of alarms that are the only record of their debt. Other debts have an irregular item.
var DebtAlarms = []string{AlarmRefundFailed, AlarmPremiumOwed, AlarmPaidTwice, AlarmPremiumTwice}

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
