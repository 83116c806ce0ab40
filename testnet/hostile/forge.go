package hostile

// This file has the attacks by parcels that are repeated, changed, or sent in another's name.

import (
	"context"
	"crypto/rand"
	"fmt"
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

// lastRecord is the last record on a lane. In a running federation every lane has some.
func (x *FourthMember) lastRecord(ctx context.Context, lane federation.Lane) ([]byte, error) {
	records, err := x.Bus.ReadAll(ctx, lane)
	if err != nil {
		return nil, err
	}
	if len(records) == 0 {
		return nil, fmt.Errorf("hostile: topic %s has no records", lane.Topic())
	}
	return records[len(records)-1].Value, nil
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
	back, err := x.lastRecord(ctx, federation.Lane{From: own.To, To: own.From})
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

// addForgeries adds parcels in another's name, and on lanes of others, which a broker with ACLs would refuse.
func (x *FourthMember) addForgeries(ctx context.Context) error {
	f := &x.facts
	own, others := x.Lane(f.payerHome()), federation.Lane{From: f.visitRegion(), To: f.payerHome()}
	genuine, err := x.lastRecord(ctx, others)
	if err != nil {
		return err
	}
	stray, err := x.lastRecord(ctx, federation.Lane{From: f.visitRegion(), To: f.beneficiaryHome()})
	if err != nil {
		return err
	}
	named := func(from string, change func(r []byte, at int) []byte) func() ([]byte, error) {
		return func() ([]byte, error) {
			r, err := x.NewParcel(own.To)
			if err != nil {
				return nil, err
			}
			at := FindParts(r).Header
			return change(ReplaceBytes(r, at+HeaderFrom, from), at), nil
		}
	}
	as := func(r []byte, _ int) []byte { return r }
	x.addParcelAttack(Forge, "its own parcel on another region's lane", others, federation.RefusedLane,
		func() ([]byte, error) { return x.NewParcel(own.To) })
	x.addParcelAttack(Forge, "another region's name with its own key", others, federation.RefusedKeyUnknown,
		named(f.Pair.Visit, as))
	x.addParcelAttack(Forge, "another region's name and key with its own signature", others, federation.RefusedSignature,
		named(f.Pair.Visit, func(r []byte, at int) []byte {
			// key ids of one use have the same length, which is in the byte before
			theirs := FindParts(genuine).Header + HeaderKey
			return ReplaceBytes(r, at+HeaderKey, string(genuine[theirs:theirs+int(genuine[theirs-1])]))
		}))
	x.addParcelAttack(Forge, "an unknown sender", own, federation.RefusedSenderUnknown, named("999999", as))
	x.addParcelAttack(Forge, "another region's parcel on its own lane", own, federation.RefusedLane,
		func() ([]byte, error) { return genuine, nil })
	x.addParcelAttack(Forge, "a replay of another region's parcel", others, federation.RefusedReplayed,
		func() ([]byte, error) { return genuine, nil })
	x.addParcelAttack(Forge, "another region's parcel for a different recipient", others, federation.RefusedRecipient,
		func() ([]byte, error) { return stray, nil })
	noise := make([]byte, 700)
	_, _ = rand.Read(noise)     // never fails
	noise[4], noise[5] = 0, 1   // else the version would nearly always be unknown
	noise[0], noise[1] = 255, 0 // an impossible length of the header
	x.addParcelAttack(Forge, "garbage on another region's lane", others, federation.RefusedMalformed,
		func() ([]byte, error) { return noise, nil })
	return nil
}
