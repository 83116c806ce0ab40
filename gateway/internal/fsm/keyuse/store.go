package keyuse

// This file tells the store how the state's keys are used. It changes what the store costs, never what it answers.

import (
	"gongji/federation"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// The Book's letters for its holds and accounts.
const bookHold, bookAccounts = "h", "a"

// NewKeys are the prefixes of the keys that each payment asks for, or deletes, and that the store mostly does not have.
// The kinds with the fewest keys come first, since the store's filter may not have room for all.
func NewKeys() []string {
	return []string{
		string(state.KeyKeysRecord), string(state.KeyDeadline), string(state.KeyOrder), string(state.KeyCover),
		string(state.KeyLink), string(state.KeySubscription), string(state.KeyInstitution) + ledger.PartInstitution,
		string(state.KeyLife) + ledger.PartDeparture, string(state.KeyPairDay) + ledger.PartSum,
		string(state.KeyToken), string(state.KeyTokens),
		string(state.KeyPairMovement), string(state.KeyLimitUse), string(state.KeyBill), string(state.KeyRequest),
		string(state.KeyPairDay) + ledger.PartMovement,
	}
}

// OrderedKeys are like NewKeys, but their ids begin with a region and a time.
func OrderedKeys() []string {
	return []string{string(state.KeyPayment), string(state.KeyHold), string(state.KeyBook) + bookHold}
}

// StandingKeys are the letters of the records that each payment reads and none writes.
const StandingKeys = string(state.KeyToken) + string(state.KeyTokens) + string(state.KeyPerson) +
	string(state.KeyGrant) + string(state.KeyIndex)

// ResidentKeys are the prefixes of the records that each payment reads: those of the region, and those of its family.
// The smallest come first, since they save the most reads for their memory.
func ResidentKeys() []string {
	useOf := func(kind string) string { return string(state.KeyLimitUse) + state.JoinKey(kind) }
	return []string{
		string(state.KeyKeysRecord), string(state.KeySubscription), string(state.KeyInstitution) + ledger.PartInstitution,
		useOf(ledger.UseOpen), useOf(ledger.UseYear), useOf(ledger.UseGrant),
		string(state.KeyToken), string(state.KeyTokens),
		string(state.KeyBook) + bookAccounts, string(state.KeyPerson), string(state.KeyGrant),
	}
}

// seriesPeersMax is the number of peers up to which each peer's records form a series of their own. With more peers,
// the files would be too many and too small.
const seriesPeersMax = 8

// SeriesEnd returns the first key behind the records of one kind, or of one kind and region where those grow by number
// or time. Safe for concurrent use.
func SeriesEnd(l *ledger.Ledger, key []byte) []byte {
	kind, length := 1, 0
	switch key[0] {
	case state.KeyDayList, state.KeyNotice, state.KeyPairDay, state.KeyFeed:
		kind = min(2, len(key))
	case state.KeyBook:
		if kind = min(2, len(key)); string(key[1:kind]) == bookHold {
			length = kind + 1 + len("h-110000")
		}
	case state.KeyOut, state.KeyEvidence:
		length = kind + len("110000")
	case state.KeyHold, state.KeyPairMovement:
		length = kind + len("h-110000")
	case state.KeySubject:
		length = kind + 2 + len("p-110000")
	}
	in := l.InForce()
	if length == 0 || len(key) < length || in.Directory == nil {
		return state.PrefixEnd(key[:kind])
	}
	// Peers choose ids, so only the codes of those that there are begin a series.
	region := federation.Region(key[length-len(in.Self) : length])
	if len(in.Directory.Members()) <= seriesPeersMax+1 && (region == in.Self || in.IsPeer(region)) {
		return state.PrefixEnd(key[:length])
	}
	return state.PrefixEnd(key[:kind])
}
