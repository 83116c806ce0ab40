package people

// This file deletes the request ids that platforms may no longer repeat.

import (
	"time"

	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/support/record"
)

// requestScanMax is how many request ids one Tick checks, so that no entry takes long. With a tick a second each id is
// checked often enough, however many there are.
const requestScanMax = 64

// ForgetOldRequests deletes request ids that are older than RequestDays, a few at each tick.
func ForgetOldRequests(x *journal.Tx, now time.Time) {
	cursorKey, from := state.Key(state.KeyMeta, ledger.MetaRequestCursor), []byte{state.KeyRequest}
	at, begun := x.Get(cursorKey)
	had := string(at) // a key with its letter
	if had != "" {
		from = append([]byte(had), 0)
	}
	var last []byte // of a full page
	var indexed [][]byte
	seen := 0
	x.Scan(from, []byte{state.KeyRequest + 1}, func(key, value []byte) bool {
		var r ledger.RequestRecord
		if err := record.Decode(value, &r); err != nil {
			x.Fail(err)
		} else if now.Sub(r.At) > ledger.RequestDays*24*time.Hour {
			x.Requests.Put(string(key[1:]), nil) // written when the command ends
			if r.Result == ledger.RequestResultClosed && r.Closing != nil && !x.ReplaysBefore(ledger.FormatResults) {
				indexed = append(indexed, state.ClosedByBillKey(r.Closing.BillID, string(key[1:])))
			}
		}
		seen++
		if seen == requestScanMax {
			last = append(last, key...)
		}
		return last == nil
	})
	for _, key := range indexed {
		x.Delete(key)
	}
	if !begun || had != string(last) {
		x.Set(cursorKey, last)
	}
}
