package machine

// This file joins the packages that write into one transaction.

import (
	"time"

	"gongji/consensus"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/apply/aging"
	"gongji/gateway/internal/fsm/apply/closing"
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/apply/payer"
	"gongji/gateway/internal/fsm/apply/people"
	"gongji/gateway/internal/fsm/apply/rebuild"
	"gongji/gateway/internal/fsm/apply/visit"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// Each package calls its transaction Tx. These names let one struct embed them all.
type (
	payerTx   = payer.Tx
	peopleTx  = people.Tx
	visitTx   = visit.Tx
	closingTx = closing.Tx
	agingTx   = aging.Tx
	rebuildTx = rebuild.Tx
)

// tx is the ledger with the command that is being applied to it. All of its parts share one journal.Tx.
type tx struct {
	*payerTx
	*peopleTx
	*visitTx
	*closingTx
	*agingTx
	*rebuildTx
}

func newTx(cfg ledger.Config) *tx {
	x := new(tx)
	x.payerTx = &payer.Tx{Tx: journal.New(cfg, x.applyCommand)}
	x.peopleTx = &people.Tx{Tx: x.payerTx}
	x.visitTx = &visit.Tx{Tx: x.payerTx}
	x.closingTx = &closing.Tx{Tx: x.visitTx}
	x.agingTx = &aging.Tx{Tx: x.visitTx}
	x.rebuildTx = &rebuild.Tx{Tx: x.visitTx}

	// These are the only calls from a package to one that it does not build on.
	x.DeliverLocal = x.deliverLocal
	x.payerTx.RegisterLostPremiums = x.rebuildTx.RegisterLostPremiums
	x.peopleTx.MergePremiums = x.visitTx.MergePremiums
	return x
}

// reset reads what is kept in memory from another state.
func (x *tx) reset(r consensus.Reader) error {
	format, err := ledger.ReadFormat(r)
	if err != nil {
		return err
	}
	x.Format, x.PacesEnds = format.Format, format.Format >= ledger.FormatCorrections
	if err = x.Reset(r); err != nil {
		return err
	}
	if x.Rules, err = people.ReadRules(r); err != nil {
		return err
	}
	if x.Directory, err = readDirectory(r, x.Config.Hash); err != nil {
		return err
	}
	if x.Keys, err = state.Value[ledger.KeysRecord](r, state.KeyKeysRecord, ""); err != nil {
		return err
	}
	if x.Layout, err = ledger.ReadLayout(r); err != nil {
		return err
	}
	if x.Pauses, err = (ledger.View{View: access.View{State: r}}).Pauses(); err != nil {
		return err
	}
	if x.History, err = state.Value[ledger.History](r, state.KeyMeta, ledger.MetaHistory); err != nil {
		return err
	}
	if x.ArchivedBefore, err = x.Config.View(r).ArchivedBefore(); err != nil {
		return err
	}
	x.Destructions, err = state.ReadAll[ledger.KeyDestruction](r, state.KeyDestruction)
	x.Effects, x.Local = ledger.Effects{}, nil
	return err
}

func (x *tx) applyCommand(now time.Time, c state.Command) state.Outcome {
	if x.HasStaleKeys(c) {
		return state.Refuse(ledger.CodeStaleKeys)
	}
	if x.isHeldBack(c) {
		return state.Refuse(code.RegionRecovering)
	}
	return handlers.Apply(x, now, c)
}

// tick deletes a few old requests; the deadlines that have passed were handled before it.
func (x *tx) tick(now time.Time, _ *ledger.Tick) state.Outcome {
	x.ForgetOldRequests(now)
	return state.Outcome{}
}

// recordLeader records who leads, and deletes the oldest such record beyond LeadersMax.
func (x *tx) recordLeader(now time.Time, c *ledger.LeaderNote) state.Outcome {
	if c.Node == "" || len(c.Node) > ledger.TextMax {
		return state.Refuse(code.InvalidRequest)
	}
	if known := state.Keys(x.Txn, []byte{state.KeyArchive, 'l'}, "", ledger.LeadersMax); len(known) == ledger.LeadersMax {
		x.Delete(state.Key(state.KeyArchive, known[0]))
	}
	x.Set(ledger.LeaderKey(now), []byte(c.Node))
	return state.Outcome{}
}
