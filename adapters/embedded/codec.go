package embedded

// This file encodes and decodes the records of a Book.

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"time"

	"gongji/adapters"
)

// ErrCorrupt: a record cannot be decoded or contradicts another. The node that meets it must stop.
var ErrCorrupt = errors.New("embedded: corrupted record")

// version is the first byte of every record; a record of another version is corrupt to this code.
const version = 1

// Kinds of keys. A key is prefix, kind, then a name behind its length, then what the kind needs;
// names are length-prefixed so that no name is the beginning of another's key.
const (
	keyAccount  = 'a' // name → account
	keyHold     = 'h' // reference → hold
	keyRefund   = 'f' // reference → refund
	keyMovement = 'm' // name, sequence number (8 bytes) → movement
	keyOrder    = 's' // number of opening (8 bytes) → name
	keyCount    = 'n' // → number of accounts (8 bytes)
	keyPosting  = 'p' // reference → posting
)

// Sizes of records without their name at the end.
const (
	accountSize  = 1 + 1 + 2 + 1 + 2 + 5*8
	holdSize     = 1 + 1 + 1 + 5*8 + 1
	refundSize   = 1 + 1 + 8 + 1
	movementSize = 1 + 1 + 4*8 + 1
	postingSize  = 1 + 1 + 2 + 3*8 + 1 + 1
	recordMax    = postingSize + 2*adapters.RefMax
	keyMax       = 3 + adapters.RefMax + 8
)

// reasons is the table of stored reason numbers. Append only: the numbers are in every record.
var reasons = [...]adapters.Reason{
	"",
	adapters.ReasonUnknownPerson,
	adapters.ReasonBalance,
	adapters.ReasonStatus,
	adapters.ReasonScheme,
	adapters.ReasonClosed,
	adapters.ReasonReleased,
	adapters.ReasonNotHeld,
	adapters.ReasonAbove,
}

// kinds is the table of stored movement kinds. Append only.
var kinds = [...]adapters.Kind{
	"",
	adapters.KindHold,
	adapters.KindCapture,
	adapters.KindRelease,
	adapters.KindRefund,
	adapters.KindCredit,
	adapters.KindSpend,
	adapters.KindCorrectUp,
	adapters.KindCorrectDown,
	adapters.KindPayout,
}

// numberIn returns the stored number of a reason or kind, which its table has.
func numberIn[T comparable](table []T, v T) uint8 {
	return uint8(max(slices.Index(table, v), 0)) //nolint:gosec // the tables are short
}

// account is the stored form of an account.
type account struct {
	adapters.Account
	movements uint64 // written so far; the last one's sequence number
}

// hold is the stored form of a hold. Of a dead reference that never held anything all amounts are
// zero and the account is empty.
type hold struct {
	adapters.Hold

	asked   int64
	floor   int64
	account []byte // points into the value or into a scratch buffer
}

// refund is the stored form of a refund; it has no reason when it was done.
type refund struct {
	reason adapters.Reason
	amount int64
	hold   []byte
}

func corruptError(record, what string) error {
	return fmt.Errorf("%w: %s: %s", ErrCorrupt, record, what)
}

func isMoney(v int64) bool { return v >= 0 && v <= adapters.AmountMax }

func appendInt(dst []byte, v int64) []byte {
	return binary.BigEndian.AppendUint64(dst, uint64(v)) //nolint:gosec // two's complement both ways
}

func readInt(src []byte) int64 {
	return int64(binary.BigEndian.Uint64(src)) //nolint:gosec // two's complement both ways
}

func appendAccount(dst []byte, a *account) []byte {
	provisional := uint8(0)
	if a.Provisional {
		provisional = 1
	}
	dst = append(dst, version, provisional)
	dst = binary.BigEndian.AppendUint16(dst, uint16(a.Scheme)) //nolint:gosec // checked by Open
	dst = append(dst, uint8(a.Status))                         //nolint:gosec // checked by Open
	dst = binary.BigEndian.AppendUint16(dst, uint16(a.Year))   //nolint:gosec // a stamp's year
	dst = appendInt(dst, a.Balance)
	dst = appendInt(dst, a.Held)
	dst = appendInt(dst, a.Opening)
	dst = binary.BigEndian.AppendUint64(dst, a.movements)
	return appendInt(dst, a.Credited)
}

func decodeAccount(v []byte) (account, error) {
	if len(v) != accountSize || v[0] != version || v[1] > 1 {
		return account{}, corruptError("account", "form")
	}
	var a account
	a.Provisional = v[1] == 1
	a.Scheme = int(binary.BigEndian.Uint16(v[2:]))
	a.Status = int(v[4])
	a.Year = int(binary.BigEndian.Uint16(v[5:]))
	a.Balance = readInt(v[7:])
	a.Held = readInt(v[15:])
	a.Opening = readInt(v[23:])
	a.movements = binary.BigEndian.Uint64(v[31:])
	a.Credited = readInt(v[39:])
	if !isMoney(a.Credited) || !isMoney(a.Balance) || !isMoney(a.Opening) || a.Held < 0 || a.Held > a.Balance {
		return account{}, corruptError("account", "amounts")
	}
	return a, nil
}

func appendHold(dst []byte, h *hold) []byte {
	dst = append(dst, version, uint8(h.State), numberIn(reasons[:], h.Reason)) //nolint:gosec // four small states
	dst = appendInt(dst, h.asked)
	dst = appendInt(dst, h.floor)
	dst = appendInt(dst, h.Held)
	dst = appendInt(dst, h.Captured)
	dst = appendInt(dst, h.Refunded)
	return appendName(dst, h.account)
}

func decodeHold(v []byte) (hold, error) {
	if len(v) < holdSize || v[0] != version || int(v[2]) >= len(reasons) {
		return hold{}, corruptError("hold", "form")
	}
	name, ok := readName(v[holdSize-1:], 0)
	if !ok {
		return hold{}, corruptError("hold", "invalid account name")
	}
	h := hold{
		Hold: adapters.Hold{
			State: adapters.HoldState(v[1]), Reason: reasons[v[2]],
			Held: readInt(v[19:]), Captured: readInt(v[27:]), Refunded: readInt(v[35:]),
		},
		asked: readInt(v[3:]), floor: readInt(v[11:]), account: name,
	}
	if !isMoney(h.asked) || !isMoney(h.floor) || h.Held < 0 || h.Held > h.asked ||
		h.Captured < 0 || h.Captured > h.Held || h.Refunded < 0 || h.Refunded > h.Captured {
		return hold{}, corruptError("hold", "amounts")
	}
	if !h.isConsistent() {
		return hold{}, corruptError("hold", "state")
	}
	return h, nil
}

// isConsistent reports whether state, reason and amounts belong together: a dead reference names no
// account, what was held has no reason, what was refused has one, and only a captured hold gave money.
func (h *hold) isConsistent() bool {
	if h.isDead() != (len(h.account) == 0) || h.isDead() && h.floor != 0 {
		return false
	}
	placed := h.Held > 0 && h.Reason == ""
	switch h.State {
	case adapters.HoldOpen:
		return placed && h.Captured == 0
	case adapters.HoldCaptured:
		return placed && h.Captured > 0
	case adapters.HoldReleased:
		return h.Captured == 0 && (placed || h.isDead() && h.Reason == "")
	case adapters.HoldRefused:
		return h.Held == 0 && h.Reason != "" && h.isDead() == (h.Reason == adapters.ReasonNotHeld)
	case adapters.HoldNone:
	}
	return false
}

// isDead reports whether the reference was made dead before any Hold came with it.
func (h *hold) isDead() bool { return h.asked == 0 }

func appendRefund[T ~string | ~[]byte](dst []byte, f *refund, hold T) []byte {
	dst = append(dst, version, numberIn(reasons[:], f.reason))
	dst = appendInt(dst, f.amount)
	return appendName(dst, hold)
}

func decodeRefund(v []byte) (refund, error) {
	if len(v) < refundSize || v[0] != version || int(v[1]) >= len(reasons) {
		return refund{}, corruptError("refund", "form")
	}
	name, ok := readName(v[refundSize-1:], 1)
	f := refund{reason: reasons[v[1]], amount: readInt(v[2:]), hold: name}
	if !ok || !adapters.ValidAmount(f.amount) {
		return refund{}, corruptError("refund", "invalid amount or hold")
	}
	return f, nil
}

// appendMovement writes a movement without its number, which is in the key, as its account is.
func appendMovement(dst []byte, m *adapters.Movement) []byte {
	dst = append(dst, version, numberIn(kinds[:], m.Kind))
	dst = appendInt(dst, m.At.UnixMicro())
	dst = appendInt(dst, m.Amount)
	dst = appendInt(dst, m.Balance)
	dst = appendInt(dst, m.Held)
	return appendName(dst, m.Ref)
}

func decodeMovement(seq uint64, v []byte) (adapters.Movement, error) {
	if len(v) < movementSize || v[0] != version || v[1] == 0 || int(v[1]) >= len(kinds) {
		return adapters.Movement{}, corruptError("movement", "form")
	}
	ref, ok := readName(v[movementSize-1:], 1)
	if !ok {
		return adapters.Movement{}, corruptError("movement", "reference")
	}
	m := adapters.Movement{
		Seq: seq, At: time.UnixMicro(readInt(v[2:])).UTC(), Kind: kinds[v[1]], Ref: string(ref),
		Amount: readInt(v[10:]), Balance: readInt(v[18:]), Held: readInt(v[26:]),
	}
	if !adapters.ValidAmount(m.Amount) || !isMoney(m.Balance) || m.Held < 0 || m.Held > m.Balance {
		return adapters.Movement{}, corruptError("movement", "amounts")
	}
	return m, nil
}

// appendName puts a name behind its length; names have at most RefMax bytes, checked at the border.
func appendName[T ~string | ~[]byte](dst []byte, name T) []byte {
	dst = append(dst, uint8(len(name))) //nolint:gosec // at most RefMax
	return append(dst, name...)
}

// readName reads a name of lowest bytes or more that must fill the rest of the record.
func readName(src []byte, lowest int) ([]byte, bool) {
	size := int(src[0])
	if size < lowest || size > adapters.RefMax || len(src) != 1+size {
		return nil, false
	}
	return src[1:], true
}
