package machine

// This file puts the open holds of a region in doubt when the directory revokes all its signing keys.

import (
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/hold"
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/apply/payer"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// doubtPage is how many holds of one origin are checked at a time. A region has millions of them, most long over.
const doubtPage = 512

// doubtPageWait is the time between two pages, so that other commands are applied in between.
const doubtPageWait = time.Millisecond

// canSign reports whether a member has a signing key that is not revoked.
func canSign(d *federation.Directory, r federation.Region) bool {
	m, ok := d.Member(r)
	if !ok {
		return false
	}
	for i := range m.Keys {
		if m.Keys[i].Use == federation.UseSign && !m.Keys[i].Revoked {
			return true
		}
	}
	return false
}

// putHoldsInDoubt begins to put the open holds of members in doubt that had a valid signing key in the old
// directory and have none in the new one: they cannot decide any more.
func putHoldsInDoubt(x *journal.Tx, now time.Time, before, after *federation.Directory) {
	if before == nil {
		return
	}
	for _, m := range before.Members() {
		if m.Code == x.Self || !canSign(before, m.Code) || canSign(after, m.Code) {
			continue
		}
		x.RaiseAlarm(ledger.AlarmMemberRevoked, string(m.Code))
		if old := state.Load[ledger.DoubtRecord](x.State, state.KeyDoubt, string(m.Code)); old != nil {
			x.SetDeadline(state.DueDoubt, string(m.Code), &old.Due, time.Time{})
		}
		d := new(ledger.DoubtRecord)
		x.SetDeadline(state.DueDoubt, string(m.Code), &d.Due, now)
		x.Store(state.KeyDoubt, string(m.Code), d)
	}
}

// expireDoubt checks the next page of holds, and reports whether the deadline was still the record's own.
func expireDoubt(x *journal.Tx, now time.Time, item state.Deadline) bool {
	d := state.Load[ledger.DoubtRecord](x.State, state.KeyDoubt, item.ID)
	if d == nil || !d.Due.Equal(item.At) {
		return false
	}
	x.SetDeadline(state.DueDoubt, item.ID, &d.Due, time.Time{})
	if x.Directory == nil || !canSign(x.Directory, federation.Region(item.ID)) {
		if putHoldPageInDoubt(x, now, item.ID, d) {
			x.SetDeadline(state.DueDoubt, item.ID, &d.Due, now.Add(doubtPageWait))
		}
	}
	x.Store(state.KeyDoubt, item.ID, d)
	return true
}

// putHoldPageInDoubt puts the open holds of one page in doubt, and reports whether there are more pages.
func putHoldPageInDoubt(x *journal.Tx, now time.Time, origin string, d *ledger.DoubtRecord) bool {
	page := state.Keys(x.Txn, state.Key(state.KeyHold, "h-"+origin+"-"), d.After, doubtPage)
	for _, id := range page {
		d.After = id
		h := x.Holds.Get(id)
		if h == nil || h.State != hold.Placed || h.Origin != origin {
			continue
		}
		h.OnOriginRevoked(now)
		payer.RunHoldActions(x, now, h, nil)
		d.Found++
	}
	return len(page) == doubtPage
}
