package kafkabus_test

// This file tests queued fetches when the next Fetch does not follow the last one promptly and in order.

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"gongji/federation"
	"gongji/federation/federationtest"
	"gongji/federation/kafkabus"
)

func publishNumbers(t *testing.T, bus *kafkabus.Bus, first, n int) {
	t.Helper()
	for i := range n {
		mustWork(t, bus.Publish(t.Context(), inbox, fmt.Append(nil, first+i)))
	}
}

// openReaderAhead returns a distant reader that has read the offsets below 10, and queues fetches from now on.
func (c *virtualCluster) openReaderAhead(t *testing.T, writer *kafkabus.Bus) *distantBus {
	t.Helper()
	reader := c.openDistantBus(t, roundTrip, back)
	publishNumbers(t, writer, 0, 10)
	_, err := federationtest.Collect(t.Context(), reader, inbox, 0, 10)
	mustWork(t, err)
	return reader
}

// TestSecondReaderSeesNoRewind: the broker has rejected the fetches that were queued behind an empty response. Those
// responses must not reach another reader of the inbox, which already has the next record.
func TestSecondReaderSeesNoRewind(t *testing.T) {
	t.Parallel()
	runCluster(t, func(t *testing.T, c *virtualCluster) {
		writer := c.openBus(t, 3)
		reader := c.openReaderAhead(t, writer)
		_, _, err := reader.Fetch(t.Context(), inbox, 10)
		mustWork(t, err)
		publishNumbers(t, writer, 10, 2)
		if records, _, failed := reader.Fetch(t.Context(), inbox, 11); failed != nil || len(records) != 1 {
			t.Errorf("got %d records, %v", len(records), failed)
		}
	})
}

// TestSlowReaderNoticesLostLog: a reader that is behind takes its time over responses that have arrived long ago. It
// sends no fetch meanwhile, so it must compare its last record before it continues.
func TestSlowReaderNoticesLostLog(t *testing.T) {
	t.Parallel()
	runCluster(t, func(t *testing.T, c *virtualCluster) {
		writer := c.openBus(t, 3)
		reader := c.openReaderAhead(t, writer)
		publishNumbers(t, writer, 10, 50)
		_, offset, err := reader.Fetch(t.Context(), inbox, 10)
		mustWork(t, err)
		mustWork(t, c.DeleteTopic(inbox.Topic()))
		mustWork(t, c.CreateTopic(inbox.Topic(), 1, nil))
		c.moveInbox(t, 0)
		passTime(4 * time.Second)
		for i := 0; offset < 70; i++ {
			if i == 2 {
				publishNumbers(t, writer, 100, 70)
			}
			var next int64
			if _, next, err = reader.Fetch(t.Context(), inbox, offset); errors.Is(err, federation.ErrRewound) {
				return
			} else if err == nil {
				offset = next
			}
			passTime(4 * time.Second)
		}
		t.Error("the reader has continued in the middle of the new log")
	})
}
