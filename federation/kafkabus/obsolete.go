package kafkabus

// This file finds the pair topics that a region no longer needs after it has changed to inboxes.

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/segmentio/kafka-go/protocol/metadata"

	"gongji/federation"
)

// oldLaneLife is how long regions keep reading a pair topic after they have changed to inboxes.
const oldLaneLife = 24 * time.Hour

// Leftovers are existing pair topics between a region and the peers that it reaches through inboxes.
type Leftovers struct {
	Obsolete []string // can be deleted
	Draining []string // may still be read, because the pair has an entry in a directory that is less than a day old
}

// FindLeftovers asks a broker which of the region's former pair topics still exist. The region is Options.Self. It
// keeps the topics with the peers in pairTopics. Errors: ErrBus, ErrClosed, the context's.
func (b *Bus) FindLeftovers(
	ctx context.Context, d *federation.Directory, pairTopics []string, now time.Time,
) (Leftovers, error) {
	inner, cancel, err := b.callContext(ctx)
	if err != nil {
		return Leftovers{}, err
	}
	defer cancel()
	self, request := b.o.Self, &metadata.Request{}
	draining, recent := map[string]bool{}, now.Sub(d.Data().Issued) < oldLaneLife
	for _, peer := range d.Peers(self) {
		if !d.ByInbox(self, peer) || slices.Contains(pairTopics, string(peer)) {
			continue
		}
		for _, l := range []federation.Lane{{From: self, To: peer}, {From: peer, To: self}} {
			request.TopicNames = append(request.TopicNames, l.Topic())
			draining[l.Topic()] = recent && d.HasPair(self, peer)
		}
	}
	response, err := b.layout.fetch(inner, request)
	if err != nil {
		return Leftovers{}, b.callError(ctx, b.troubleOf("", err))
	}
	var found Leftovers
	for _, t := range response.Topics {
		switch {
		case t.ErrorCode != 0: // deleted, or never created
		case draining[t.Name]:
			found.Draining = append(found.Draining, t.Name)
		default:
			found.Obsolete = append(found.Obsolete, t.Name)
		}
	}
	slices.Sort(found.Obsolete)
	slices.Sort(found.Draining)
	return found, nil
}

// Script returns the calls of Kafka's own tools that delete the obsolete topics and all ACLs on them.
func (l Leftovers) Script(brokers []string) string {
	var out strings.Builder
	for _, topic := range l.Draining {
		fmt.Fprintf(&out, "# Keep %s until the directory is one day old. / 目录发布满一天之前请保留该主题。\n", topic)
	}
	if len(l.Obsolete) == 0 {
		return out.String() + "# No pair topics can be deleted. / 没有可删除的专用主题。\n"
	}
	// The tool takes a regular expression.
	pattern := strings.ReplaceAll(strings.Join(l.Obsolete, "|"), ".", `\.`)
	fmt.Fprintf(&out, "kafka-topics.sh %s --delete --if-exists --topic %s\n", serverFlags(brokers), shellQuote(pattern))
	fmt.Fprintf(&out, "kafka-acls.sh %s --remove --force --topic %s\n", serverFlags(brokers),
		strings.Join(l.Obsolete, " --topic "))
	return out.String()
}
