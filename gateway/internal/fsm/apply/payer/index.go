package payer

// This file rebuilds the index of grants at a beneficiary's home, after a restore or when a notice may be missing. Each
// payer's home sends its grants to persons of the asking region again, page by page in the order of their ids. A notice
// counts by its revision, so what is known already changes nothing.

import (
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// rebuildTimeout is how long an unfinished rebuild prevents another one from the same peer: a page of one would be
// taken for a page of the other.
const rebuildTimeout = time.Hour

// RebuildIndex requests the grants of a payer's home again, or sends one page of this region's own.
func RebuildIndex(x *journal.Tx, now time.Time, c *ledger.RebuildIndex) state.Outcome {
	if c.Peer == x.Self {
		return state.Outcome{ID: rebuildOwnPage(x, now, c.After)}
	}
	if x.Directory == nil {
		return state.Refuse(code.InvalidRegion)
	}
	if _, ok := x.Directory.Member(c.Peer); !ok {
		return state.Refuse(code.InvalidRegion)
	}
	r := rebuildRecord(x, c.Peer)
	if r != nil && r.Ended.IsZero() && now.Sub(r.Began) < rebuildTimeout {
		return state.Refuse(code.WrongState)
	}
	RequestIndexPage(x, &ledger.RebuildRecord{Peer: c.Peer, Began: now})
	return state.Outcome{}
}

// rebuildOwnPage returns where the next page begins. A first page continues a rebuild that has stopped recently.
func rebuildOwnPage(x *journal.Tx, now time.Time, after string) string {
	last := state.Load[ledger.RebuildRecord](x.State, state.KeyMeta, ledger.MetaOwnIndex)
	if after == "" && last != nil && now.Sub(last.Began) < rebuildTimeout {
		after = last.After
	}
	next, _ := sendGrantPage(x, x.Self, after)
	if !x.ReplaysBefore(ledger.FormatCorrections) {
		x.Store(state.KeyMeta, ledger.MetaOwnIndex, &ledger.RebuildRecord{Peer: x.Self, Began: now, After: next})
	}
	return next
}

func rebuildRecord(x *journal.Tx, peer federation.Region) *ledger.RebuildRecord {
	return state.Load[ledger.RebuildRecord](x.State, state.KeyMeta, ledger.MetaIndex+string(peer))
}

// RequestIndexPage asks for the page behind the last grant received.
func RequestIndexPage(x *journal.Tx, r *ledger.RebuildRecord) {
	x.Store(state.KeyMeta, ledger.MetaIndex+string(r.Peer), r)
	x.SendTo(r.Peer, &wirepb.Body{Kind: &wirepb.Body_IndexWanted{
		IndexWanted: &wirepb.IndexWanted{After: r.After},
	}}, nil, nil)
}

// HandleIndexWanted sends a beneficiary's home one page of the grants to its own persons.
func HandleIndexWanted(x *journal.Tx, peer federation.Region, m *wirepb.IndexWanted) {
	next, n := sendGrantPage(x, peer, m.GetAfter())
	x.SendTo(peer, &wirepb.Body{Kind: &wirepb.Body_IndexPage{
		IndexPage: &wirepb.IndexPage{Next: next, Count: n},
	}}, nil, nil)
}

// sendGrantPage sends the notices of a page. It returns where the next page begins ("" at the end) and how many notices
// there were.
func sendGrantPage(x *journal.Tx, home federation.Region, after string) (string, uint32) {
	prefix := state.KeyOf(state.KeyByHome, string(home))
	next, n := "", uint32(0)
	for i, key := range state.Keys(x.Txn, prefix, state.JoinKey(string(home), after), ledger.PageMax+1) {
		if i == ledger.PageMax {
			return next, n
		}
		next = state.SplitKey([]byte(key))[1]
		if g := x.Grants.Get(next); g != nil {
			sendGrantNotice(x, g, nil)
			n++
		}
	}
	return "", n
}

// HandleIndexPage records the end of a page and asks for the next one. Pages that nobody asked for, or that lead back,
// are ignored.
func HandleIndexPage(x *journal.Tx, now time.Time, peer federation.Region, m *wirepb.IndexPage) {
	r := rebuildRecord(x, peer)
	if r == nil || !r.Ended.IsZero() {
		return
	}
	next := m.GetNext()
	if next != "" && (next <= r.After || !ledger.IsIDOf("g", next, peer)) {
		return
	}
	r.Count += uint64(m.GetCount())
	if next == "" {
		r.Ended = now
		x.Store(state.KeyMeta, ledger.MetaIndex+string(r.Peer), r)
		return
	}
	r.After = next
	RequestIndexPage(x, r)
}
