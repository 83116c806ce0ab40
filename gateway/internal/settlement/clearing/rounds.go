package clearing

// This file connects package rounds, and has the names of it that other packages need.

import (
	"context"

	"gongji/gateway/internal/settlement/rounds"
)

// Error says why something is not cleared or confirmed. The values travel between regions.
type Error = rounds.Error

// The errors that callers distinguish. Error.Words explains each.
const (
	ErrVersion     = rounds.ErrVersion
	ErrSilent      = rounds.ErrSilent
	ErrForm        = rounds.ErrForm
	ErrBusy        = rounds.ErrBusy
	ErrSignature   = rounds.ErrSignature
	ErrTransfer    = rounds.ErrTransfer
	ErrReference   = rounds.ErrReference
	ErrMarked      = rounds.ErrMarked
	ErrDoNotPay    = rounds.ErrDoNotPay
	ErrNotStopped  = rounds.ErrNotStopped
	ErrCloseOut    = rounds.ErrCloseOut
	ErrItem        = rounds.ErrItem
	ErrEnd         = rounds.ErrEnd
	ErrUnconfirmed = rounds.ErrUnconfirmed
)

// Absent has the regions that were left out of a run, and why.
type Absent = rounds.Absent

// rounds returns this region as a party to rounds.
func (c *Clearer) rounds() *rounds.Clearer {
	return &rounds.Clearer{
		Self: c.Self, Log: c.Log, Ledger: c.Ledger, Sealer: c.Sealer, Now: c.Now, Audit: c.Audit, Ask: c.askRegion,
		ListSettled: c.listSettled, CompareSettled: c.compareSettled,
	}
}

// CatchUp exchanges rounds, marks and confirmations with all peers. It organizes no round.
func (c *Clearer) CatchUp(ctx context.Context) (Absent, error) { return c.rounds().CatchUp(ctx) }
