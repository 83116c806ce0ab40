package kafkabus_test

import (
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gongji/federation"
	"gongji/federation/kafkabus"
)

func openWriterAndReader(t *testing.T, c *virtualCluster) (*kafkabus.Bus, *kafkabus.Bus) {
	t.Helper()
	options := kafkabus.Options{Brokers: c.ListenAddrs(), Dial: c.network.DialContext, CreateTopics: true}
	return newBus(t, options), newBus(t, options)
}

func throttleOneFetch(c *virtualCluster) {
	c.ControlKey(int16(kmsg.Fetch), func(r kmsg.Request) (kmsg.Response, error, bool) {
		res := r.(*kmsg.FetchRequest).ResponseKind().(*kmsg.FetchResponse)
		res.ThrottleMillis = 100
		return res, nil, true
	})
}

// TestThrottleIsNotTheEndOfALane: the scan after a restore takes an empty result for the end of a pair topic.
func TestThrottleIsNotTheEndOfALane(t *testing.T) {
	runCluster(t, func(t *testing.T, c *virtualCluster) {
		writer, reader := openWriterAndReader(t, c)
		mustWork(t, writer.Publish(t.Context(), lane, []byte("the response to a lost hold")))
		throttleOneFetch(c)
		if records, _, err := reader.Fetch(t.Context(), lane, 0); err == nil && len(records) == 0 {
			t.Error("an empty result, although the lane has a record")
		}
	})
}

// TestThrottleKeepsTheDoubt: a topic is recreated while its reader pauses, and the next fetch is throttled.
func TestThrottleKeepsTheDoubt(t *testing.T) {
	runCluster(t, func(t *testing.T, c *virtualCluster) {
		writer, reader := openWriterAndReader(t, c)
		publish := func(records ...string) {
			for _, record := range records {
				mustWork(t, writer.Publish(t.Context(), inbox, []byte(record)))
			}
		}
		publish("old0", "old1")
		_, offset, err := reader.Fetch(t.Context(), inbox, 0)
		mustWork(t, err)
		mustWork(t, c.DeleteTopic(inbox.Topic()))
		mustWork(t, c.CreateTopic(inbox.Topic(), 1, nil))
		c.moveInbox(t, 0)
		publish("new0", "new1", "new2")
		<-time.After(6 * time.Second)
		throttleOneFetch(c)
		for range 5 {
			records, _, failed := reader.Fetch(t.Context(), inbox, offset)
			if errors.Is(failed, federation.ErrRewound) {
				return
			}
			if len(records) > 0 {
				t.Fatalf("the reader went on at %q", records[0].Value)
			}
		}
		t.Error("no ErrRewound")
	})
}

// TestRecreatedBoardThatIsOneShorter: the new log ends just before the reader's last record, and does not grow.
func TestRecreatedBoardThatIsOneShorter(t *testing.T) {
	runCluster(t, func(t *testing.T, c *virtualCluster) {
		writer, reader := openWriterAndReader(t, c)
		mustWork(t, writer.Post(t.Context(), "1", []byte("v1")))
		mustWork(t, writer.Post(t.Context(), "2", []byte("v2")))
		_, offset, err := reader.Posted(t.Context(), 0)
		if err != nil || offset != 2 {
			t.Fatal(offset, err)
		}
		mustWork(t, c.DeleteTopic(federation.DirectoryTopic))
		_, _, _ = reader.Posted(t.Context(), offset) // finds the topic missing
		mustWork(t, writer.Post(t.Context(), "3", []byte("v3")))
		for range 30 {
			if _, _, err = reader.Posted(t.Context(), offset); errors.Is(err, federation.ErrRewound) {
				return
			}
		}
		t.Error("no ErrRewound, so version 3 is not read")
	})
}

// TestRecreatedInboxIsReadFromItsStart: the new log ends just before the reader's last record when the reader first
// looks for it, and then grows past it.
func TestRecreatedInboxIsReadFromItsStart(t *testing.T) {
	runCluster(t, func(t *testing.T, c *virtualCluster) {
		writer, reader := openWriterAndReader(t, c)
		publish := func(records ...string) {
			for _, record := range records {
				mustWork(t, writer.Publish(t.Context(), inbox, []byte(record)))
			}
		}
		publish("old0", "old1", "old2")
		_, offset, err := reader.Fetch(t.Context(), inbox, 0)
		mustWork(t, err)
		mustWork(t, c.DeleteTopic(inbox.Topic()))
		for _, next := range [][]string{{"new0", "new1"}, {"new2", "new3"}} {
			if records, _, failed := reader.Fetch(t.Context(), inbox, offset); failed != nil || len(records) > 0 {
				t.Fatal(records, failed)
			}
			publish(next...)
		}
		if records, _, failed := reader.Fetch(t.Context(), inbox, offset); !errors.Is(failed, federation.ErrRewound) {
			t.Errorf("got %v, %v; want ErrRewound", records, failed)
		}
	})
}
