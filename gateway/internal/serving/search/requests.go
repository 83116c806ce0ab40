package search

// This file finds the requests of platforms for operators.

import (
	"cmp"

	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// FoundRequest is the record of a request with its name.
type FoundRequest struct {
	*ledger.RequestRecord

	Platform, RequestID string
}

// RequestsWithID returns the request with an ID of each platform that has one.
func RequestsWithID(v ledger.View, id string) ([]FoundRequest, error) {
	var found []FoundRequest
	for after := ""; ; {
		keys := state.Keys(v.State, []byte{state.KeyRequest}, after, 1)
		if len(keys) == 0 {
			return found, nil
		}
		platform := state.SplitKey([]byte(keys[0]))[0]
		r, err := v.Request(platform, id)
		if err != nil {
			return nil, err
		}
		if r != nil {
			found = append(found, FoundRequest{r, platform, id})
		}
		after = state.JoinKey(platform) + "\xff" // the length of an ID follows the name
	}
}

// ClosedRequestsOfBill returns at most limit requests for a bill that were closed without a payment.
func ClosedRequestsOfBill(v ledger.View, bill string, limit int) ([]FoundRequest, error) {
	var found []FoundRequest
	var failed error
	for _, key := range state.Keys(v.State, state.ClosedByBillKey(bill, ""), "", limit) {
		name := state.SplitKey([]byte(key))[1:]
		r, err := v.Request(name[0], name[1])
		if failed = cmp.Or(failed, err); r != nil {
			found = append(found, FoundRequest{r, name[0], name[1]})
		}
	}
	return found, failed
}
