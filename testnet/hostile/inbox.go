package hostile

// This file reads and writes the tagged records of inboxes.

import (
	"context"
	"fmt"
	"time"

	"gongji/federation"
)

// Results for which a region counts a record of its inbox without attributing it to a peer.
const (
	Forged    = "forged"
	Malformed = "malformed"
	Replayed  = "replayed"
)

// ParcelFrom returns the parcel in a record of an inbox, and whether it names that sender. The result shares memory
// with record.
func ParcelFrom(from federation.Region, record []byte) ([]byte, bool) {
	r, err := federation.ReadInboxRecord(record)
	return r.Parcel, err == nil && r.Header.From == from
}

// OpenRecords verifies and decrypts one sender's parcels among the records that the member has received. It skips
// parcels whose key has since been revoked or replaced, and returns an error for any other invalid parcel.
func (m *Member) OpenRecords(from federation.Region, records []federation.Record) ([]*federation.Opened, error) {
	var out []*federation.Opened
	for _, r := range records {
		parcel, ok := ParcelFrom(from, r.Value)
		if !ok {
			continue
		}
		o, err := federation.Unpack(m.Directory, m, federation.Lane{From: from, To: m.Self}, time.Now(), parcel)
		if isOldKey(err) {
			continue
		}
		if err != nil {
			return out, fmt.Errorf("hostile: record %d of %s: %w", r.Offset, federation.Inbox(m.Self).Topic(), err)
		}
		out = append(out, o)
	}
	return out, nil
}

// ReadSecret reads the insider's inbox until it knows the secret for a peer's inbox. The peer's greeting must be signed
// with a key that is still valid.
func (x *Insider) ReadSecret(ctx context.Context, of federation.Region) error {
	if x.Secrets[of] != nil {
		return nil
	}
	return x.awaitMessage(ctx, of, "a greeting", func(MessageWithProof) bool { return x.Secrets[of] != nil })
}

// Wrap returns the record for a parcel to a region, with the insider's own tag.
func (x *Insider) Wrap(to federation.Region, parcel []byte) []byte {
	return federation.TagRecord(x.MAC, x.Secrets[to], parcel)
}

// NewParcelAs makes an empty parcel that names another sender. Its signature is not valid for that sender.
func (x *Insider) NewParcelAs(from, to federation.Region) ([]byte, error) {
	parcel, err := x.Pack(to, federation.Content{Protocol: federation.ProtocolInbox})
	if err != nil {
		return nil, err
	}
	return ReplaceBytes(parcel, FindParts(parcel).Header+HeaderFrom, string(from)), nil
}
