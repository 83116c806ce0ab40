package aging

// This file moves evidence from the state to archives. A cut fixes what belongs to the next archive, every node writes
// that to a file, and the leader signs the file's digest into the log. Later the state deletes what the archive has.
// What was cut never changes, so the file can be written at any time until then.

import (
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// CutArchive cuts archive No, only if the one before is sealed, so that at most one is being written.
func CutArchive(x *journal.Tx, now time.Time, c *ledger.CutArchive) state.Outcome {
	last := state.Load[ledger.CutRecord](x.State, state.KeyArchive, ledger.ArchiveCutKey)
	if last == nil {
		last = new(ledger.CutRecord)
	}
	if x.Err != nil || c.No != last.No+1 {
		return state.Refuse(code.WrongState)
	}
	if last.No > 0 {
		if before := state.Load[ledger.ArchiveRecord](x.State, state.KeyArchive, ledger.ArchiveKey(last.No)); before == nil ||
			!before.IsSealed() {
			return state.Refuse(code.WrongState)
		}
	}
	spans, next := nextSpans(x, last.Spans)
	if x.Err != nil || len(spans) == 0 {
		return state.Refuse(code.WrongState)
	}
	a := &ledger.ArchiveRecord{No: c.No, Since: last.Cut, Cut: now, Spans: spans}
	x.Store(state.KeyArchive, ledger.ArchiveKey(a.No), a)
	if !x.ReplaysBefore(ledger.FormatHistory) && last.GroupedFrom == 0 {
		last.GroupedFrom = now.UnixMicro()
	}
	x.Store(state.KeyArchive, ledger.ArchiveCutKey, &ledger.CutRecord{
		No: c.No, Cut: now, Spans: next, GroupedFrom: last.GroupedFrom,
	})
	return state.Outcome{}
}

// nextSpans returns what every link has carried since the last cut, received before sent, peers in the order of their
// codes; and where the next cut begins.
func nextSpans(x *journal.Tx, last []ledger.Span) ([]ledger.Span, []ledger.Span) {
	begin := map[string]ledger.Span{}
	for _, s := range last {
		begin[ledger.SpanName(&s)] = s
	}
	var out, next []ledger.Span
	add := func(to ledger.Span) {
		before := begin[ledger.SpanName(&to)]
		to.FromEpoch, to.FromLast = before.ToEpoch, before.ToLast
		next = append(next, to)
		if !to.Empty() {
			out = append(out, to)
		}
	}
	lo := []byte{state.KeyLink}
	x.Scan(lo, state.PrefixEnd(lo), func(key, _ []byte) bool {
		peer := federation.Region(key[1:])
		link := x.Links.Get(string(peer))
		if x.Err != nil || link == nil {
			return x.Err == nil
		}
		for _, to := range []ledger.Span{
			{Peer: peer, ToEpoch: link.In.Epoch, ToLast: link.In.Applied},
			{Peer: peer, Sent: true, ToEpoch: link.Out.Epoch, ToLast: link.Out.Acked},
		} {
			add(to)
		}
		return true
	})
	asked, err := ledger.LastSignedRequest(x.Txn)
	if err != nil {
		x.Fail(err)
	}
	if asked > 0 {
		add(ledger.SignedRequestSpan(x.Self, asked))
	}
	return out, next
}

// SealArchive stores the digest of an archive that the leader has signed, once.
func SealArchive(x *journal.Tx, _ time.Time, c *ledger.SealArchive) state.Outcome {
	a := state.Load[ledger.ArchiveRecord](x.State, state.KeyArchive, ledger.ArchiveKey(c.No))
	if x.Err != nil || a == nil || a.IsSealed() || c.KeyID == "" {
		return state.Refuse(code.WrongState)
	}
	a.Entries, a.Digest, a.Time, a.KeyID, a.Signature = c.Entries, c.Digest, c.Time, c.KeyID, c.Signature
	x.Store(state.KeyArchive, ledger.ArchiveKey(a.No), a)
	return state.Outcome{}
}

// ConfirmArchives records up to which archive a node has the files on its disk.
func ConfirmArchives(x *journal.Tx, _ time.Time, c *ledger.ConfirmArchives) state.Outcome {
	return x.ConfirmFiles(state.KeyArchive, c.Node, c.Through)
}
