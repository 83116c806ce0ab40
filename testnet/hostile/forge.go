package hostile

// This file has the attacks by parcels that are repeated, changed, or sent in another's name.

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"time"

	"gongji/federation"
)

// oversize is a size that the broker accepts and that no parcel may have, in bytes.
const oversize = 1_000_000

// addParcelAttack adds an attack by one parcel with the member's own tag. The region must refuse it for the reason why.
func (x *FourthMember) addParcelAttack(
	kind Kind, name string, at federation.Region, why federation.Refusal, parcel func() ([]byte, error),
) {
	x.addAttack(Attack{
		Kind: kind, Name: name, At: at, Peer: x.Self, Event: parcelEvent, Reason: string(why), Attr: attrOffset,
		Counter: parcelsRefused, parcel: parcel,
	})
}

// addInboxAttack adds an attack that the inbox of the payer's home region counts without attributing it to anybody.
func (x *FourthMember) addInboxAttack(a Attack) {
	a.At, a.Peer, a.Counter = x.facts.payerHome(), x.facts.visitRegion(), inboxRecords
	x.addAttack(a)
}

// attrOffset is the attribute of an audit line with the record's offset.
const attrOffset = "offset"

// lastRecord returns the last record that one region wrote for another, and the parcel in it. In a running
// federation, every region has written to each peer.
func (x *FourthMember) lastRecord(ctx context.Context, from, to federation.Region) ([]byte, []byte, error) {
	route := federation.Inbox(to)
	records, err := x.Bus.ReadAll(ctx, route)
	if err != nil {
		return nil, nil, err
	}
	for _, r := range slices.Backward(records) {
		if parcel, ok := ParcelFrom(from, r.Value); ok {
			return r.Value, parcel, nil
		}
	}
	return nil, nil, fmt.Errorf("hostile: topic %s has no records of %s", route.Topic(), from)
}

// addReplays adds attacks that repeat, return and change earlier parcels.
func (x *FourthMember) addReplays(ctx context.Context) error {
	f := &x.facts
	home := f.payerHome()
	fresh := func() ([]byte, error) { return x.NewParcel(home) }
	sealed := func() ([]byte, error) {
		return x.NewParcel(home, x.NewMessage(federation.Query, EncodeBody(KindQuote, nil),
			ClearPerson(f.Pair.Beneficiary)))
	}
	bent := func(good func() ([]byte, error), change func(record []byte) []byte) func() ([]byte, error) {
		return func() ([]byte, error) {
			record, err := good()
			if err != nil {
				return nil, err
			}
			return change(record), nil
		}
	}
	_, back, err := x.lastRecord(ctx, home, x.Self)
	if err != nil {
		return err
	}
	x.addParcelAttack(Replay, "modified encrypted content", home, federation.RefusedSeal,
		bent(sealed, func(r []byte) []byte { return FlipBit(r, len(r)-1) }))
	x.addParcelAttack(Replay, "a header modified after signing", home, federation.RefusedSignature,
		bent(fresh, func(r []byte) []byte { return FlipBit(r, FindParts(r).Header+HeaderParcel) }))
	x.addParcelAttack(Replay, "a parcel dated in the future", home, federation.RefusedClockSkew, func() ([]byte, error) {
		return x.Pack(home, federation.Content{Time: time.Now().Add(time.Hour)})
	})
	x.addInboxAttack(Attack{Kind: Replay, Name: "the same parcel twice", Reason: Replayed, parcel: fresh, isTwice: true})
	malformed := func(name string, parcel func() ([]byte, error)) {
		x.addInboxAttack(Attack{Kind: Replay, Name: name, Reason: Malformed, parcel: parcel})
	}
	malformed("a parcel sent back to its sender", constant(back))
	malformed("a parcel of a newer version",
		bent(fresh, func(r []byte) []byte { return FlipBit(r, FindParts(r).Header+HeaderVersion+1) }))
	malformed("a truncated parcel", bent(sealed, func(r []byte) []byte { return r[:len(r)-1] }))
	malformed("a one-megabyte parcel",
		bent(fresh, func(r []byte) []byte { return append(r, make([]byte, oversize-len(r))...) }))
	return nil
}

// addForgeries adds parcels in another region's name. Every member may write to an inbox.
func (x *FourthMember) addForgeries(ctx context.Context) error {
	f := &x.facts
	home := f.payerHome()
	record, genuine, err := x.lastRecord(ctx, f.visitRegion(), f.payerHome())
	if err != nil {
		return err
	}
	_, stray, err := x.lastRecord(ctx, f.visitRegion(), f.beneficiaryHome())
	if err != nil {
		return err
	}
	named := func(from string) func() ([]byte, error) {
		return func() ([]byte, error) { return x.NewParcelAs(federation.Region(from), home) }
	}
	noise := make([]byte, 700)
	_, _ = rand.Read(noise)     // never fails
	noise[4], noise[5] = 0, 1   // else the version would nearly always be unknown
	noise[0], noise[1] = 255, 0 // an impossible length of the header
	withTheirKey := func() ([]byte, error) {
		r, err := x.NewParcelAs(f.visitRegion(), home)
		if err != nil {
			return nil, err
		}
		// key ids of one use have the same length, which is in the byte before
		theirs := FindParts(genuine).Header + HeaderKey
		return ReplaceBytes(r, FindParts(r).Header+HeaderKey, string(genuine[theirs:theirs+int(genuine[theirs-1])])), nil
	}
	none := make([]byte, federation.TagSize)
	theirTag := record[:len(record)-len(genuine)]
	forge := func(name, result string, tag []byte, parcel func() ([]byte, error)) {
		x.addInboxAttack(Attack{Kind: Forge, Name: name, Reason: result, tag: tag, parcel: parcel})
	}
	forge("an unknown sender", Malformed, nil, named("999999"))
	forge("another region's parcel with its own tag", Replayed, nil, constant(genuine))
	forge("another region's name with its own key", Forged, none, named(f.Pair.Visit))
	forge("another region's name and key with its own signature", Forged, none, withTheirKey)
	forge("another region's name, key and tag", Forged, theirTag, withTheirKey)
	forge("a replay of another region's parcel", Replayed, theirTag, constant(genuine))
	forge("another region's parcel for a different recipient", Forged, none, constant(stray))
	forge("garbage in another region's place", Malformed, none, constant(noise))
	return nil
}

func constant(record []byte) func() ([]byte, error) {
	return func() ([]byte, error) { return record, nil }
}
