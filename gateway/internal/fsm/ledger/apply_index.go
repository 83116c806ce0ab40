package ledger

// This file rebuilds the index of grants at a beneficiary's home, after a restore or when a notice may be missing. Each
// payer's home sends its grants to persons of the asking region again, page by page in the order of their ids. A notice
// counts by its revision, so what is known already changes nothing.

import (
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/state"
)

// rebuildTimeout is how long an unfinished rebuild prevents another one from the same peer: a page of one would be
// taken for a page of the other.
const rebuildTimeout = time.Hour

// metaIndex and a region are the name of a rebuild's record under state.KeyMeta.
const metaIndex = "index/"

func (x *tx) rebuildIndex(now time.Time, c *RebuildIndex) state.Outcome {
	if c.Peer == x.Self {
		next, _ := x.sendGrantPage(c.Peer, c.After)
		return state.Outcome{ID: next}
	}
	if x.Directory == nil {
		return state.Refuse(code.InvalidRegion)
	}
	if _, ok := x.Directory.Member(c.Peer); !ok {
		return state.Refuse(code.InvalidRegion)
	}
	r := x.rebuildRecord(c.Peer)
	if r != nil && r.Ended.IsZero() && now.Sub(r.Began) < rebuildTimeout {
		return state.Refuse(code.WrongState)
	}
	x.requestIndexPage(&RebuildRecord{Peer: c.Peer, Began: now})
	return state.Outcome{}
}

func (x *tx) rebuildRecord(peer federation.Region) *RebuildRecord {
	return state.Load[RebuildRecord](x.Tx, state.KeyMeta, metaIndex+string(peer))
}

// requestIndexPage asks for the page behind the last grant received.
func (x *tx) requestIndexPage(r *RebuildRecord) {
	x.Store(state.KeyMeta, metaIndex+string(r.Peer), r)
	x.sendTo(r.Peer, &wirepb.Body{Kind: &wirepb.Body_IndexWanted{
		IndexWanted: &wirepb.IndexWanted{After: r.After},
	}}, nil, nil)
}

// handleIndexWanted sends a beneficiary's home one page of the grants to its own persons.
func (x *tx) handleIndexWanted(peer federation.Region, m *wirepb.IndexWanted) {
	next, n := x.sendGrantPage(peer, m.GetAfter())
	x.sendTo(peer, &wirepb.Body{Kind: &wirepb.Body_IndexPage{
		IndexPage: &wirepb.IndexPage{Next: next, Count: n},
	}}, nil, nil)
}

// sendGrantPage sends the notices of a page. It returns where the next page begins ("" at the end) and how many notices
// there were.
func (x *tx) sendGrantPage(home federation.Region, after string) (string, uint32) {
	prefix := state.Key(state.KeyByHome, state.JoinKey(string(home)))
	next, n := "", uint32(0)
	for i, key := range state.Keys(x.Txn, prefix, state.JoinKey(string(home), after), PageMax+1) {
		if i == PageMax {
			return next, n
		}
		next = state.SplitKey([]byte(key))[1]
		if g := x.grants.Get(next); g != nil {
			x.sendGrantNotice(g, nil)
			n++
		}
	}
	return "", n
}

// handleIndexPage records the end of a page and asks for the next one. Pages that nobody asked for, or that lead back,
// are ignored.
func (x *tx) handleIndexPage(now time.Time, peer federation.Region, m *wirepb.IndexPage) {
	r := x.rebuildRecord(peer)
	if r == nil || !r.Ended.IsZero() {
		return
	}
	next := m.GetNext()
	if next != "" && (next <= r.After || !isIDOf("g", next, peer)) {
		return
	}
	r.Count += uint64(m.GetCount())
	if next == "" {
		r.Ended = now
		x.Store(state.KeyMeta, metaIndex+string(r.Peer), r)
		return
	}
	r.After = next
	x.requestIndexPage(r)
}

// Rebuilds are the rebuilds of the index, by region, those that have ended included.
func (v View) Rebuilds() ([]RebuildRecord, error) {
	var out []RebuildRecord
	err := state.Each(v.State, state.Key(state.KeyMeta, metaIndex), func(r *RebuildRecord) bool {
		out = append(out, *r)
		return true
	})
	return out, err
}
