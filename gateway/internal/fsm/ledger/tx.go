package ledger

// This file has the state that one command works on: the tables in memory.

import (
	"time"

	"gongji/adapters"
	"gongji/consensus"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/state"
)

// tx is the ledger with the command that is being applied to it.
type tx struct {
	*access.Office // with the state.Tx

	cfg            Config
	payments       *state.Table[PaymentRecord]
	bills          *state.Table[billRecord]
	requests       *state.Table[RequestRecord]
	holds          *state.Table[HoldRecord]
	refunds        *state.Table[RefundRecord]
	returns        *state.Table[ReturnRecord]
	uses           *state.Table[useRecord]
	persons        *state.Table[PersonRecord]
	tokens         *state.Table[tokenRecord] // of generation 0
	laterTokens    *state.Table[tokenRecord] // of every other generation
	grants         *state.Table[GrantRecord]
	covers         *state.Table[Cover]
	pairs          *state.Table[pairRecord]
	index          *state.Table[IndexRecord] // of grants that are not over
	endedIndex     *state.Table[IndexRecord] // of grants that are
	links          *state.Table[LinkRecord]
	mandates       *state.Table[MandatesRecord]
	mandateNotices *state.Table[MandateNoticeRecord]
	pairDays       *state.Table[PairDay]
	daySums        *state.Table[DaySum]
	premiums       *state.Table[PremiumRecord]
	seasons        *state.Table[SeasonRecord]
	feeds          *state.Table[NoticeFeed]
	feedHeads      *state.Table[FeedHead]

	InForce
	inForceChanged bool // since it was published

	local   []localMessage // messages of this region to itself
	effects Effects
	noRoom  bool // inside a DeliverWithoutHolds
}

func newTx(cfg Config) *tx {
	x := new(state.Tx)
	t := &tx{
		cfg: cfg, InForce: InForce{Self: cfg.Self},
		payments:       state.NewTable[PaymentRecord](x, state.KeyPayment),
		bills:          state.NewTable[billRecord](x, state.KeyBill),
		requests:       state.NewTable[RequestRecord](x, state.KeyRequest),
		holds:          state.NewTable[HoldRecord](x, state.KeyHold),
		refunds:        state.NewTable[RefundRecord](x, state.KeyRefund),
		returns:        state.NewTable[ReturnRecord](x, state.KeyReturn),
		uses:           state.NewTable[useRecord](x, state.KeyLimitUse),
		persons:        state.NewTable[PersonRecord](x, state.KeyPerson),
		tokens:         state.NewTable[tokenRecord](x, state.KeyToken),
		laterTokens:    state.NewTable[tokenRecord](x, state.KeyTokens),
		grants:         state.NewTable[GrantRecord](x, state.KeyGrant),
		covers:         state.NewTable[Cover](x, state.KeyCover),
		pairs:          state.NewTable[pairRecord](x, state.KeyGrantPair),
		index:          state.NewTable[IndexRecord](x, state.KeyIndex),
		endedIndex:     state.NewTable[IndexRecord](x, state.KeyEndedIndex),
		links:          state.NewTable[LinkRecord](x, state.KeyLink),
		mandates:       state.NewTable[MandatesRecord](x, state.KeyMandate),
		mandateNotices: state.NewTable[MandateNoticeRecord](x, state.KeyMandateNotice),
		pairDays:       state.NewTable[PairDay](x, state.KeyPairDay),
		daySums:        state.NewTable[DaySum](x, state.KeyPairDay),
		premiums:       state.NewTable[PremiumRecord](x, state.KeyPremium),
		seasons:        state.NewTable[SeasonRecord](x, state.KeyPremium),
		feeds:          state.NewTable[NoticeFeed](x, state.KeyNotice),
		feedHeads:      state.NewTable[FeedHead](x, state.KeyFeed),
	}
	t.Office = access.New(x, string(cfg.Self), cfg.Hash, commands.Decode, t.applyCommand)
	return t
}

// reset reads what is kept in memory from another state.
func (x *tx) reset(r consensus.Reader) error {
	err := x.Reset(r)
	if err != nil {
		return err
	}
	if x.Rules, err = readRules(r); err != nil {
		return err
	}
	if x.Directory, err = readDirectory(r, x.cfg.Hash); err != nil {
		return err
	}
	if x.Keys, err = state.Value[KeysRecord](r, state.KeyKeysRecord, ""); err != nil {
		return err
	}
	format, err := readFormat(r)
	if err != nil {
		return err
	}
	x.Format = format.Format
	if x.Layout, err = readLayout(r); err != nil {
		return err
	}
	if x.Pauses, err = (View{View: access.View{State: r}}).Pauses(); err != nil {
		return err
	}
	if x.History, err = state.Value[History](r, state.KeyMeta, metaHistory); err != nil {
		return err
	}
	if x.ArchivedBefore, err = x.viewOf(r).ArchivedBefore(); err != nil {
		return err
	}
	x.Destructions, err = state.ReadAll[KeyDestruction](r, state.KeyDestruction)
	x.effects, x.local = Effects{}, nil
	return err
}

func (x *tx) applyCommand(now time.Time, c state.Command) state.Outcome {
	if x.hasStaleKeys(c) {
		return state.Refuse(CodeStaleKeys)
	}
	if x.isHeldBack(c) {
		return state.Refuse(code.RegionRecovering)
	}
	return commands.Apply(x, now, c)
}

// view reads the state inside a command. It does not see what the command has changed in tables.
func (x *tx) view() View { return x.viewOf(x.Txn) }

func (x *tx) viewOf(r consensus.Reader) View {
	return View{View: access.View{State: r}, book: x.cfg.Book, self: x.cfg.Self, hash: x.cfg.Hash}
}

// tick deletes a few old requests; the deadlines that have passed were handled before it.
func (x *tx) tick(now time.Time, _ *Tick) state.Outcome {
	x.forgetOldRequests(now)
	return state.Outcome{}
}

var _ adapters.Txn = (*tx)(nil)
