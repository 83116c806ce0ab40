package journal

// This file has the state that one command works on: the tables in memory.

import (
	"bytes"
	"math"
	"time"

	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// Tx is the ledger with the command that is being applied to it.
type Tx struct {
	*access.Office

	State          *state.Tx // the one that Office embeds, for the functions of package state
	Config         ledger.Config
	Payments       *state.Table[ledger.PaymentRecord]
	Bills          *state.Table[ledger.BillRecord]
	Requests       *state.Table[ledger.RequestRecord]
	Holds          *state.Table[ledger.HoldRecord]
	Refunds        *state.Table[ledger.RefundRecord]
	Returns        *state.Table[ledger.ReturnRecord]
	Uses           *state.Table[ledger.UseRecord]
	Persons        *state.Table[ledger.PersonRecord]
	Tokens         *state.Table[ledger.TokenRecord] // of generation 0
	LaterTokens    *state.Table[ledger.TokenRecord] // of every other generation
	Grants         *state.Table[ledger.GrantRecord]
	Covers         CoverTable
	Pairs          *state.Table[ledger.PairRecord]
	Index          *state.Table[ledger.IndexRecord] // of grants that are not over
	EndedIndex     *state.Table[ledger.IndexRecord] // of grants that are
	Links          *state.Table[ledger.LinkRecord]
	Mandates       *state.Table[ledger.MandatesRecord]
	MandateNotices *state.Table[ledger.MandateNoticeRecord]
	PairDays       *state.Table[ledger.PairDay]
	DaySums        *state.Table[ledger.DaySum]
	Premiums       *state.Table[ledger.PremiumRecord]
	Seasons        *state.Table[ledger.SeasonRecord]
	Feeds          *state.Table[ledger.NoticeFeed]
	FeedHeads      *state.Table[ledger.FeedHead]

	ledger.InForce
	InForceChanged bool // since it was published

	Local   []localMessage // messages of this region to itself
	Effects ledger.Effects
	NoRoom  bool // inside a DeliverWithoutHolds

	// These are the only calls from a package to one that it does not build on. Package machine sets them.
	DeliverLocal         func(now time.Time)           // applies the messages in Local
	RegisterLostPremiums func(rec *ledger.IndexRecord) // calls rebuild.RegisterLostPremiums
	MergePremiums        func(from, to string)         // calls visit.MergePremiums
}

// CoverTable notes the last accepted loss in a cover before any command can change its holds.
type CoverTable struct {
	*state.Table[ledger.Cover]

	x *Tx
}

// Get returns a cover, or nil.
func (t CoverTable) Get(grantID string) *ledger.Cover {
	c := t.Table.Get(grantID)
	if c != nil && !t.x.ReplaysBefore(ledger.FormatResults) {
		c.NoteAcceptance(t.x.CoreLoss.Accepted)
	}
	return c
}

// New makes the transaction of a region. apply carries out any command, and is used for those that an operator's
// command contains.
func New(cfg ledger.Config, apply func(now time.Time, c state.Command) state.Outcome) *Tx {
	x := new(state.Tx)
	t := &Tx{
		State: x, Config: cfg, InForce: ledger.InForce{Self: cfg.Self},
		Payments:       state.NewTable[ledger.PaymentRecord](x, state.KeyPayment),
		Bills:          state.NewTable[ledger.BillRecord](x, state.KeyBill),
		Requests:       state.NewTable[ledger.RequestRecord](x, state.KeyRequest),
		Holds:          state.NewTable[ledger.HoldRecord](x, state.KeyHold),
		Refunds:        state.NewTable[ledger.RefundRecord](x, state.KeyRefund),
		Returns:        state.NewTable[ledger.ReturnRecord](x, state.KeyReturn),
		Uses:           state.NewTable[ledger.UseRecord](x, state.KeyLimitUse),
		Persons:        state.NewTable[ledger.PersonRecord](x, state.KeyPerson),
		Tokens:         state.NewTable[ledger.TokenRecord](x, state.KeyToken),
		LaterTokens:    state.NewTable[ledger.TokenRecord](x, state.KeyTokens),
		Grants:         state.NewTable[ledger.GrantRecord](x, state.KeyGrant),
		Pairs:          state.NewTable[ledger.PairRecord](x, state.KeyGrantPair),
		Index:          state.NewTable[ledger.IndexRecord](x, state.KeyIndex),
		EndedIndex:     state.NewTable[ledger.IndexRecord](x, state.KeyEndedIndex),
		Links:          state.NewTable[ledger.LinkRecord](x, state.KeyLink),
		Mandates:       state.NewTable[ledger.MandatesRecord](x, state.KeyMandate),
		MandateNotices: state.NewTable[ledger.MandateNoticeRecord](x, state.KeyMandateNotice),
		PairDays:       state.NewTable[ledger.PairDay](x, state.KeyPairDay),
		DaySums:        state.NewTable[ledger.DaySum](x, state.KeyPairDay),
		Premiums:       state.NewTable[ledger.PremiumRecord](x, state.KeyPremium),
		Seasons:        state.NewTable[ledger.SeasonRecord](x, state.KeyPremium),
		Feeds:          state.NewTable[ledger.NoticeFeed](x, state.KeyNotice),
		FeedHeads:      state.NewTable[ledger.FeedHead](x, state.KeyFeed),
	}
	t.Covers = CoverTable{state.NewTable[ledger.Cover](x, state.KeyCover), t}
	t.Office = access.New(x, string(cfg.Self), cfg.Hash, ledger.DecodeCommand, apply)
	return t
}

// View reads the state inside a command. It does not see what the command has changed in tables.
func (x *Tx) View() ledger.View { return x.Config.View(x.Txn) }

// Deletion returns the newest order to delete archives, and its progress.
func (x *Tx) Deletion() ledger.Deletion {
	d, err := x.View().Deletion()
	x.Fail(err)
	return d
}

// MaskNewFlag ignores a field in the replay of the first format, whose release did not see it.
func (x *Tx) MaskNewFlag(set bool) bool { return set && !x.ReplaysBefore(ledger.FormatNotices) }

// Today returns the day of the command's stamp.
func (x *Tx) Today() date.Date { return date.Of(x.Now) }

// HasKey reports whether a stored key begins with a prefix. It does not see the changes in tables.
func (x *Tx) HasKey(prefix []byte) bool { return len(x.ListKeys(prefix, 1)) > 0 }

// MoveRows gives the rows under one prefix another, and returns the rest of their keys. They belong to no table.
func (x *Tx) MoveRows(from, to []byte) []string {
	keys := x.ListKeys(from, math.MaxInt)
	for i, key := range keys {
		old := state.Key(from[0], key)
		value, _ := x.Get(old)
		keys[i] = key[len(from)-1:]
		x.Set(append(bytes.Clone(to), keys[i]...), bytes.Clone(value))
		x.Delete(old)
	}
	return keys
}
