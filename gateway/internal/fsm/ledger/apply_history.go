package ledger

// This file keeps the id and the generation of a region's history.

import (
	"time"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/state"
)

const metaHistory = "history"

// InRecovery reports whether the region was restored and its recovery is not finished.
func (h History) InRecovery() bool { return h.Stage != StageOpen }

// EarliestLoss returns the time on a platform's clock from which its changes may be lost, or zero without a restore.
//
// LostFrom is a log time, which may have been ahead. Nothing in a backup says by how much. However, a signed request is
// accepted only if its time is within access.NonceWindow of the log's.
func (h History) EarliestLoss(format int) time.Time {
	if h.LostFrom.IsZero() || format < FormatRoutine {
		return h.LostFrom
	}
	return h.LostFrom.Add(-access.NonceWindow)
}

// History returns which cluster of the region this state belongs to.
func (v View) History() (History, error) {
	return state.Value[History](v.State, state.KeyMeta, metaHistory)
}

func (x *tx) storeHistory() {
	x.Store(state.KeyMeta, metaHistory, &x.History)
	x.inForceChanged = true
}

func (x *tx) nameHistory(now time.Time, c *NameHistory) state.Outcome {
	if x.History.ID != "" {
		return state.Outcome{Replay: true, ID: x.History.ID}
	}
	if c.ID == "" || len(c.ID) > idMax {
		return state.Refuse(code.InvalidRequest)
	}
	x.History.ID, x.History.Generation = c.ID, max(x.History.Generation, c.Generation)
	if c.Generation > 0 { // announcements of the history before a fresh start must not stop it
		x.History.Epoch = uint64(max(now.UnixMicro(), 0))
	}
	x.storeHistory()
	return state.Outcome{ID: c.ID}
}

func (x *tx) markRestored(now time.Time, c *Restored) state.Outcome {
	h := &x.History
	if !h.InRecovery() && len(h.Unsettled) == 0 {
		h.LostFrom, h.Untagged = now, h.ID == ""
	}
	h.Stage, h.Practice, h.Superseded = StageRestored, c.Practice, nil
	x.storeHistory()
	return state.Outcome{}
}

func (x *tx) supersede(_ time.Time, c *Supersede) state.Outcome {
	if x.History.Superseded != nil {
		return state.Outcome{Replay: true}
	}
	if c.Epoch != 0 && c.Epoch <= x.History.Epoch { // the proposer's state was behind
		return state.Refuse(code.WrongState)
	}
	x.History.Superseded = c
	x.storeHistory()
	return state.Outcome{}
}
