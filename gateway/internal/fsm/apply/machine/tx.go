package machine

// This file creates the transaction, loads what it keeps in memory, and passes each command to its handler.

import (
	"time"

	"gongji/consensus"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/apply/people"
	"gongji/gateway/internal/fsm/apply/rebuild"
	"gongji/gateway/internal/fsm/apply/visit"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// newTx creates the transaction that all commands of a region use, one after another.
func newTx(cfg ledger.Config) *journal.Tx {
	var x *journal.Tx
	x = journal.New(cfg, func(now time.Time, c state.Command) state.Outcome { return applyCommand(x, now, c) })
	x.DeliverLocal = func(now time.Time) { deliverLocal(x, now) }
	x.RegisterLostPremiums = func(rec *ledger.IndexRecord) { rebuild.RegisterLostPremiums(x, rec) }
	x.MergePremiums = func(from, to string) { visit.MergePremiums(x, from, to) }
	return x
}

// reset reads what is kept in memory from another state.
func reset(x *journal.Tx, r consensus.Reader) error {
	format, err := ledger.ReadFormat(r)
	if err != nil {
		return err
	}
	x.Format = format.Format
	x.PacesEnds = !x.ReplaysBefore(ledger.FormatCorrections)
	if err = x.Reset(r); err != nil {
		return err
	}
	x.Rules, err = people.ReadRules(r)
	if err != nil {
		return err
	}
	x.Directory, err = readDirectory(r, x.Config.Hash)
	if err != nil {
		return err
	}
	x.Keys, err = state.Value[ledger.KeysRecord](r, state.KeyKeysRecord, "")
	if err != nil {
		return err
	}
	x.Layout, err = ledger.ReadLayout(r)
	if err != nil {
		return err
	}
	x.Pauses, err = (ledger.View{View: access.View{State: r}}).Pauses()
	if err != nil {
		return err
	}
	x.History, err = state.Value[ledger.History](r, state.KeyMeta, ledger.MetaHistory)
	if err != nil {
		return err
	}
	x.CoreLoss, err = state.Value[ledger.CoreLoss](r, state.KeyMeta, ledger.MetaCoreLoss)
	if err != nil {
		return err
	}
	x.ArchivedBefore, err = x.Config.View(r).ArchivedBefore()
	if err != nil {
		return err
	}
	x.Destructions, err = state.ReadAll[ledger.KeyDestruction](r, state.KeyDestruction)
	x.Effects, x.Local = ledger.Effects{}, nil
	return err
}

func applyCommand(x *journal.Tx, now time.Time, c state.Command) state.Outcome {
	if x.HasStaleKeys(c) {
		return state.Refuse(ledger.CodeStaleKeys)
	}
	if isHeldBack(x, c) {
		return state.Refuse(code.RegionRecovering)
	}
	return handlers.Apply(x, now, c)
}

// tick deletes a few old requests; the deadlines that have passed were handled before it.
func tick(x *journal.Tx, now time.Time, _ *ledger.Tick) state.Outcome {
	people.ForgetOldRequests(x, now)
	return state.Outcome{}
}

// recordLeader records who leads, and deletes the oldest such record beyond LeadersMax.
func recordLeader(x *journal.Tx, now time.Time, c *ledger.LeaderNote) state.Outcome {
	if c.Node == "" || len(c.Node) > ledger.TextMax {
		return state.Refuse(code.InvalidRequest)
	}
	if known := state.Keys(x.Txn, []byte{state.KeyArchive, 'l'}, "", ledger.LeadersMax); len(known) == ledger.LeadersMax {
		x.Remove(state.KeyArchive, known[0])
	}
	x.Set(ledger.LeaderKey(now), []byte(c.Node))
	return state.Outcome{}
}
