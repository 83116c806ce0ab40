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

// addParcelAttack adds an attack by one record, on the member's own lane or on another's. The region must refuse it
// for the reason why.
func (x *FourthMember) addParcelAttack(
	kind Kind, name string, lane federation.Lane, why federation.Refusal, record func() ([]byte, error),
) {
	x.addAttack(Attack{
		Kind: kind, Name: name, At: lane.To, Peer: lane.From, Event: parcelEvent, Reason: string(why), Attr: attrOffset,
		Counter: parcelsRefused, lane: lane, records: func() ([][]byte, error) {
			r, err := record()
			return [][]byte{r}, err
		},
	})
}

// attrOffset is the attribute of an audit line with the record's offset.
const attrOffset = "offset"

// lastRecord returns the last record that one region wrote for another, and the parcel in it. In a running
// federation, every region has written to each peer.
func (x *FourthMember) lastRecord(ctx context.Context, from, to federation.Region) ([]byte, []byte, error) {
	route := x.Route(from, to)
	records, err := x.Bus.ReadAll(ctx, route)
	if err != nil {
		return nil, nil, err
	}
	for _, r := range slices.Backward(records) {
		if parcel, ok := ParcelFrom(route, from, r.Value); ok {
			return r.Value, parcel, nil
		}
	}
	return nil, nil, fmt.Errorf("hostile: topic %s has no records of %s", route.Topic(), from)
}

// addReplays adds attacks that repeat, return and change earlier parcels.
func (x *FourthMember) addReplays(ctx context.Context) error {
	f := &x.facts
	own := x.Lane(f.payerHome())
	fresh := func() ([]byte, error) { return x.NewParcel(own.To) }
	sealed := func() ([]byte, error) {
		return x.NewParcel(own.To, x.NewMessage(federation.Query, EncodeBody(KindQuote, nil),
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
	_, back, err := x.lastRecord(ctx, own.To, own.From)
	if err != nil {
		return err
	}
	x.addAttack(Attack{
		Kind: Replay, Name: "the same parcel twice", At: own.To, Peer: x.Self, Event: parcelEvent,
		Reason: string(federation.RefusedReplayed), Attr: attrOffset, Counter: parcelsRefused, lane: own,
		records: func() ([][]byte, error) {
			record, err := fresh()
			return [][]byte{record, record}, err
		},
	})
	x.addParcelAttack(Replay, "a parcel sent back to its sender", own, federation.RefusedReflected,
		func() ([]byte, error) { return back, nil })
	x.addParcelAttack(Replay, "modified encrypted content", own, federation.RefusedSeal,
		bent(sealed, func(r []byte) []byte { return FlipBit(r, len(r)-1) }))
	x.addParcelAttack(Replay, "a header modified after signing", own, federation.RefusedSignature,
		bent(fresh, func(r []byte) []byte { return FlipBit(r, FindParts(r).Header+HeaderParcel) }))
	x.addParcelAttack(Replay, "a parcel dated in the future", own, federation.RefusedClockSkew, func() ([]byte, error) {
		return x.Pack(own.To, federation.Content{Time: time.Now().Add(time.Hour)})
	})
	x.addParcelAttack(Replay, "a parcel of a newer version", own, federation.RefusedVersion,
		bent(fresh, func(r []byte) []byte { return FlipBit(r, FindParts(r).Header+HeaderVersion+1) }))
	x.addParcelAttack(Replay, "a truncated parcel", own, federation.RefusedMalformed,
		bent(sealed, func(r []byte) []byte { return r[:len(r)-1] }))
	x.addParcelAttack(Replay, "a one-megabyte parcel", own, federation.RefusedMalformed,
		bent(fresh, func(r []byte) []byte { return append(r, make([]byte, oversize-len(r))...) }))
	return nil
}

// addForgeries adds parcels in another region's name. The member writes them to its own lane, and to the topic that
// the other region writes to.
func (x *FourthMember) addForgeries(ctx context.Context) error {
	f := &x.facts
	own := x.Lane(f.payerHome())
	record, genuine, err := x.lastRecord(ctx, f.visitRegion(), f.payerHome())
	if err != nil {
		return err
	}
	_, stray, err := x.lastRecord(ctx, f.visitRegion(), f.beneficiaryHome())
	if err != nil {
		return err
	}
	named := func(from string) func() ([]byte, error) {
		return func() ([]byte, error) { return x.NewParcelAs(federation.Region(from), own.To) }
	}
	x.addParcelAttack(Forge, "an unknown sender", own, federation.RefusedSenderUnknown, named("999999"))
	x.addParcelAttack(Forge, "another region's parcel on its own lane", own, federation.RefusedLane, constant(genuine))

	noise := make([]byte, 700)
	_, _ = rand.Read(noise)     // never fails
	noise[4], noise[5] = 0, 1   // else the version would nearly always be unknown
	noise[0], noise[1] = 255, 0 // an impossible length of the header
	withTheirKey := func() ([]byte, error) {
		r, err := x.NewParcelAs(f.visitRegion(), own.To)
		if err != nil {
			return nil, err
		}
		// key ids of one use have the same length, which is in the byte before
		theirs := FindParts(genuine).Header + HeaderKey
		return ReplaceBytes(r, FindParts(r).Header+HeaderKey, string(genuine[theirs:theirs+int(genuine[theirs-1])])), nil
	}
	none := make([]byte, federation.TagSize)
	theirTag := record[:len(record)-len(genuine)]
	for _, a := range []impersonation{
		{"another region's name with its own key", federation.RefusedKeyUnknown, Forged, none, named(f.Pair.Visit)},
		{"another region's name and key with its own signature", federation.RefusedSignature, Forged, none, withTheirKey},
		{"another region's name, key and tag", federation.RefusedSignature, Forged, theirTag, withTheirKey},
		{"a replay of another region's parcel", federation.RefusedReplayed, Replayed, theirTag, constant(genuine)},
		{"another region's parcel for a different recipient", federation.RefusedRecipient, Forged, none, constant(stray)},
		{"garbage in another region's place", federation.RefusedMalformed, Malformed, none, constant(noise)},
	} {
		x.addImpersonation(a)
	}
	return nil
}

func constant(record []byte) func() ([]byte, error) {
	return func() ([]byte, error) { return record, nil }
}

// impersonation is a record that pretends to come from the visit region.
type impersonation struct {
	name   string
	why    federation.Refusal // the reason on a pair topic
	result string             // the result in an inbox
	tag    []byte             // precedes the parcel in an inbox
	parcel func() ([]byte, error)
}

// addImpersonation adds an attack on the inbox of the payer's home region, which every member may write to. Without
// inboxes, the attack uses the visit region's lane, which a broker with ACLs would not allow.
func (x *FourthMember) addImpersonation(a impersonation) {
	route := x.Route(x.facts.visitRegion(), x.facts.payerHome())
	if !route.IsInbox() {
		x.addParcelAttack(Forge, a.name, route, a.why, a.parcel)
		return
	}
	x.addAttack(Attack{
		Kind: Forge, Name: a.name, At: route.To, Peer: x.facts.visitRegion(), Reason: a.result, Counter: inboxRecords,
		lane: route, records: func() ([][]byte, error) {
			parcel, err := a.parcel()
			return [][]byte{slices.Concat(a.tag, parcel)}, err
		},
	})
}
