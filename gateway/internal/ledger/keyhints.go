package ledger

// This file tells the store how the state's keys are used. It changes what the store costs, never what it answers.

import "gongji/gateway/internal/state"

// NewKeys are the prefixes of the keys that each payment asks for and that mostly do not exist.
func NewKeys() []string {
	const bookHold = "h" // the Book's letter for its holds
	return []string{
		string(state.KeyRequest), string(state.KeyBill), string(state.KeyPayment), string(state.KeyHold),
		string(state.KeyLimitUse), string(state.KeyOrder), string(state.KeyToken), string(state.KeyTokens),
		string(state.KeyKeysRecord), string(state.KeyBook) + bookHold, string(state.KeyPairMovement),
		string(state.KeyPairDay) + partSum,
	}
}

// seriesLanesMax is up to how many lanes, two for each peer, the records of each peer are series of their own. With
// more the files would be too many and too small.
const seriesLanesMax = 16

// SeriesEnd returns the first key behind the records of one kind, or of one kind and region where those grow by number
// or time. Safe for concurrent use.
func (l *Ledger) SeriesEnd(key []byte) []byte {
	length := 1
	switch key[0] {
	case state.KeyBook, state.KeyDayList, state.KeyNotice, state.KeyPairDay:
		return state.PrefixEnd(key[:min(2, len(key))])
	case state.KeyOut, state.KeyEvidence:
		length += len("110000")
	case state.KeyHold:
		length += len("h-110000")
	case state.KeySubject:
		length += 2 + len("p-110000")
	}
	in := l.InForce()
	if in.Directory == nil || len(key) < length {
		return state.PrefixEnd(key[:1])
	}
	// Peers choose ids, so only the codes of those that there are begin a series.
	if lanes := in.Directory.Lanes(in.Self); length > 1 && len(lanes) <= seriesLanesMax {
		for _, lane := range lanes {
			if string(key[length-len(lane.From):length]) == string(lane.From) {
				return state.PrefixEnd(key[:length])
			}
		}
	}
	return state.PrefixEnd(key[:1])
}
