package rebuild

// This file keeps the id and the generation of a region's history.

import (
	"time"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/apply/visit"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// NameHistory gives the region's history its ID. Only the first ID counts.
func NameHistory(x *journal.Tx, now time.Time, c *ledger.NameHistory) state.Outcome {
	if x.History.ID != "" {
		return state.Outcome{Replay: true, ID: x.History.ID}
	}
	if c.ID == "" || len(c.ID) > ledger.IDMax {
		return state.Refuse(code.InvalidRequest)
	}
	x.History.ID, x.History.Generation = c.ID, max(x.History.Generation, c.Generation)
	if c.Generation > 0 { // announcements of the history before a fresh start must not stop it
		x.History.Epoch = uint64(max(now.UnixMicro(), 0))
	}
	visit.StoreHistory(x)
	return state.Accept(c.ID)
}

// MarkRestored records that the state comes from a backup, and from which time on entries may be lost.
func MarkRestored(x *journal.Tx, now time.Time, c *ledger.Restored) state.Outcome {
	h := &x.History
	if !h.InRecovery() && len(h.Unsettled) == 0 {
		h.LostFrom, h.Untagged = now, h.ID == ""
		h.OnlyInboxes = !x.ReplaysBefore(ledger.FormatResults)
	}
	h.Stage, h.Practice, h.Superseded = ledger.StageRestored, c.Practice, nil
	visit.StoreHistory(x)
	return state.Outcome{}
}

// Supersede records that a newer generation of the region has replaced these nodes.
func Supersede(x *journal.Tx, _ time.Time, c *ledger.Supersede) state.Outcome {
	if x.History.Superseded != nil {
		return state.Outcome{Replay: true}
	}
	if c.Epoch != 0 && c.Epoch <= x.History.Epoch { // the proposer's state was behind
		return state.Refuse(code.WrongState)
	}
	x.History.Superseded = c
	visit.StoreHistory(x)
	return state.Outcome{}
}
