package regiontest

// This file reads and writes the parcels of a region that the test plays or watches.

import (
	"context"
	"errors"
	"slices"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/fsm/leader"
)

// RemoveInboxes changes a directory into one of an earlier release, whose members use pair topics. It needs
// Config.ListsPairs.
func RemoveInboxes(d *federation.DirectoryData) {
	for i := range d.Members {
		d.Members[i].Protocol = 1
	}
}

// UnpackLane opens one sender's parcels in a region's inbox, with that region's keys, from an index on. It leaves out
// the greetings. A parcel that cannot be opened is an error.
func (f *Federation) UnpackLane(lane federation.Lane, from int) ([]*federation.Opened, error) {
	var out []*federation.Opened
	records := f.Bus.Records(lane)
	for i := from; i < len(records); i++ {
		o, err := f.unpackRecord(lane, records[i].Value)
		if err != nil {
			return nil, err
		}
		o.Messages = slices.DeleteFunc(o.Messages, func(m federation.Message) bool { return readSecret(&m) != nil })
		out = append(out, o)
	}
	return out, nil
}

func (f *Federation) unpackRecord(lane federation.Lane, record []byte) (*federation.Opened, error) {
	return federation.Unpack(f.Directory, f.Regions[lane.To].Sealer, lane, f.config.Clock(), record[federation.TagSize:])
}

func readSecret(m *federation.Message) []byte {
	if secret, ok := federation.ReadGreeting(m.Body); ok && m.Class != federation.Numbered {
		return secret
	}
	return nil
}

// PackParcel makes a parcel in the name of a region that the test plays.
func (f *Federation) PackParcel(from federation.Region, c federation.Content) ([]byte, error) {
	if c.ParcelID == ([federation.IDSize]byte{}) {
		fillRandom(c.ParcelID[:])
	}
	if c.Time.IsZero() {
		c.Time = f.config.Clock()
	}
	if c.Protocol == 0 {
		c.Protocol = federation.ProtocolInbox
	}
	return federation.Pack(f.Directory, f.Regions[from].Sealer, from, c)
}

// PublishParcel writes a parcel to an inbox, with the tag of the lane's sender.
func (f *Federation) PublishParcel(ctx context.Context, lane federation.Lane, parcel []byte) error {
	secret, err := f.awaitSecret(ctx, lane)
	if err != nil {
		return err
	}
	return f.bus.Publish(ctx, federation.Inbox(lane.To), federation.TagRecord(f.Root.MAC, secret, parcel))
}

// awaitSecret reads the sender's inbox until it finds the receiver's first greeting.
func (f *Federation) awaitSecret(ctx context.Context, lane federation.Lane) ([]byte, error) {
	if secret, ok := f.secrets.Load(lane); ok {
		return secret.([]byte), nil //nolint:forcetypeassert // Nothing else is stored.
	}
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	for offset := int64(0); ctx.Err() == nil; {
		records, next, err := f.bus.Fetch(ctx, federation.Inbox(lane.From), offset)
		if offset = next; err != nil {
			leader.Pause(ctx, time.Second)
		}
		for _, r := range records {
			o, err := f.unpackRecord(federation.Lane{From: lane.To, To: lane.From}, r.Value)
			if err == nil && len(o.Messages) > 0 && readSecret(&o.Messages[0]) != nil {
				f.secrets.Store(lane, readSecret(&o.Messages[0]))
				return readSecret(&o.Messages[0]), nil
			}
		}
	}
	return nil, errors.New("regiontest: the receiver has sent no greeting")
}
