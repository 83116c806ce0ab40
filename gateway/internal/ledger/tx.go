package ledger

// This file has the state that one command works on: the tables in memory, and the cache of the Book.

import (
	"time"

	"gongji/adapters"
	"gongji/consensus"
	"gongji/federation"
	"gongji/gateway/internal/office"
	"gongji/gateway/internal/policy"
	"gongji/gateway/internal/state"
)

// Bounds of the memory that holds decoded records; each is a number of records.
const (
	paymentsInMemory = 2048
	holdsInMemory    = 2048
	usesInMemory     = 8192
	personsInMemory  = 16384
	grantsInMemory   = 16384
	requestsInMemory = 2048
	mandatesInMemory = 4096
	premiumsInMemory = 4096
	refundsInMemory  = 4096
	bookInMemory     = 8192
	feedsInMemory    = 4096
)

// tx is the ledger with the command that is being applied to it.
type tx struct {
	*office.Office // with the state.Tx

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

	// book remembers raw records of the Book, nil for a key that has none, so that a new hold costs no read.
	book *state.Cache[[]byte]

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
		payments:       state.NewTable[PaymentRecord](x, state.KeyPayment, paymentsInMemory),
		bills:          state.NewTable[billRecord](x, state.KeyBill, paymentsInMemory),
		requests:       state.NewTable[RequestRecord](x, state.KeyRequest, requestsInMemory),
		holds:          state.NewTable[HoldRecord](x, state.KeyHold, holdsInMemory),
		refunds:        state.NewTable[RefundRecord](x, state.KeyRefund, refundsInMemory),
		returns:        state.NewTable[ReturnRecord](x, state.KeyReturn, refundsInMemory),
		uses:           state.NewTable[useRecord](x, state.KeyLimitUse, usesInMemory),
		persons:        state.NewTable[PersonRecord](x, state.KeyPerson, personsInMemory),
		tokens:         state.NewTable[tokenRecord](x, state.KeyToken, personsInMemory),
		laterTokens:    state.NewTable[tokenRecord](x, state.KeyTokens, personsInMemory),
		grants:         state.NewTable[GrantRecord](x, state.KeyGrant, grantsInMemory),
		covers:         state.NewTable[Cover](x, state.KeyCover, holdsInMemory),
		pairs:          state.NewTable[pairRecord](x, state.KeyGrantPair, grantsInMemory),
		index:          state.NewTable[IndexRecord](x, state.KeyIndex, grantsInMemory),
		endedIndex:     state.NewTable[IndexRecord](x, state.KeyEndedIndex, grantsInMemory/4),
		links:          state.NewTable[LinkRecord](x, state.KeyLink, federation.MembersMax*2),
		mandates:       state.NewTable[MandatesRecord](x, state.KeyMandate, mandatesInMemory),
		mandateNotices: state.NewTable[MandateNoticeRecord](x, state.KeyMandateNotice, mandatesInMemory),
		pairDays:       state.NewTable[PairDay](x, state.KeyPairDay, federation.MembersMax*4),
		daySums:        state.NewTable[DaySum](x, state.KeyPairDay, daySumsInMemory),
		premiums:       state.NewTable[PremiumRecord](x, state.KeyPremium, premiumsInMemory),
		seasons:        state.NewTable[SeasonRecord](x, state.KeyPremium, 2*len(policy.PremiumPurposes())),
		feeds:          state.NewTable[NoticeFeed](x, state.KeyNotice, feedsInMemory),
		book:           state.NewCache[[]byte](x, bookInMemory),
	}
	t.payments.KeepUntil(func(p *PaymentRecord) bool { return p.State.Final() })
	t.holds.KeepUntil(func(h *HoldRecord) bool { return h.State.Final() })
	t.requests.KeepUntil(func(*RequestRecord) bool { return true })
	t.Office = office.New(x, string(cfg.Self), cfg.Hash, commands.Decode, t.applyCommand)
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
	if x.Pauses, err = (View{View: office.View{State: r}}).Pauses(); err != nil {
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
	return commands.Apply(x, now, c)
}

// tick deletes a few old requests; the deadlines that have passed were handled before it.
func (x *tx) tick(now time.Time, _ *Tick) state.Outcome {
	x.forgetOldRequests(now)
	return state.Outcome{}
}

var _ adapters.Txn = (*tx)(nil)

// isBookKey reports whether a key belongs to the Book. Its movements are only written, so they never enter the cache.
func isBookKey(key []byte) bool { return len(key) > 1 && key[0] == state.KeyBook }

// Get reads through the cache of the Book.
func (x *tx) Get(key []byte) ([]byte, bool) {
	if !isBookKey(key) {
		return x.Txn.Get(key)
	}
	v, known := x.book.Find(string(key))
	if !known {
		if found, has := x.Txn.Get(key); has {
			v = append(make([]byte, 0, len(found)), found...)
		}
		x.book.Keep(string(key), v)
	}
	return v, v != nil
}

// Set writes a value, also to the cache if that has the key.
func (x *tx) Set(key, value []byte) {
	if x.isCached(key) {
		x.book.Keep(string(key), append(make([]byte, 0, len(value)), value...))
	}
	x.Txn.Set(key, value)
}

// Delete removes a value, also from the cache if that has the key.
func (x *tx) Delete(key []byte) {
	if x.isCached(key) {
		x.book.Keep(string(key), nil)
	}
	x.Txn.Delete(key)
}

func (x *tx) isCached(key []byte) bool {
	if !isBookKey(key) {
		return false
	}
	_, known := x.book.Find(string(key))
	return known
}
