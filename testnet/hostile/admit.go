package hostile

// This file admits the fourth member to a running federation, and expels it.

import (
	"context"
	"errors"
	"fmt"
	"time"

	"gongji/crypto/sm/emm"
	"gongji/federation"
	"gongji/federation/kafkabus"
	"gongji/federation/root"
	"gongji/testnet/broker"
	"gongji/testnet/poll"
	"gongji/testnet/topology"
)

// inForceWait bounds the wait until every node uses a new directory.
const inForceWait = 30 * time.Second

// Admit admits the fourth member to the federation of a data folder: it makes its inbox and a new directory, and
// returns when every node uses it. Error: topology.ErrOther if the member was in this federation before.
func Admit(ctx context.Context, data string, s topology.Session) error {
	topics := []string{federation.Inbox(topology.FourthRegion).Topic()}
	if err := broker.CreateTopics(ctx, s.Kafka[0], topics); err != nil {
		return err
	}
	d, err := topology.Admit(topology.Layout{Dir: data}, hashSM3, time.Now())
	if err != nil {
		return err
	}
	return publishDirectory(ctx, s, d)
}

// Expel revokes the fourth member's keys, and returns when every node knows.
func Expel(ctx context.Context, data string, s topology.Session) error {
	d, err := topology.Expel(topology.Layout{Dir: data}, hashSM3, time.Now())
	if err != nil {
		return err
	}
	return publishDirectory(ctx, s, d)
}

func hashSM3(parts ...[]byte) [federation.HashSize]byte { return emm.New().Sum(parts...) }

// publishDirectory puts a directory on its topic and waits until every node uses it.
func publishDirectory(ctx context.Context, s topology.Session, d *federation.Directory) error {
	bus, err := kafkabus.New(kafkabus.Options{Brokers: s.Kafka, CreateTopics: true})
	if err != nil {
		return err
	}
	if err = errors.Join(root.Post(ctx, bus, d), bus.Close()); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, inForceWait)
	defer cancel()
	w := NewWatch(s)
	for {
		ok := true
		for _, r := range s.Regions {
			counters, err := w.ReadCounters(ctx, federation.Region(r.Code)) // summed over the region's nodes
			ok = ok && err == nil && counters["gongji_directory_version"] >= float64(d.Version())*float64(len(r.Nodes))
		}
		if ok {
			return nil
		}
		if !poll.Pause(ctx, foundPause) {
			return fmt.Errorf("hostile: version %d of the directory is not yet active in every region: %w",
				d.Version(), ctx.Err())
		}
	}
}
