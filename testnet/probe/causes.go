package probe

// This file sorts the samples of a profile by what the work was done for. A stage says whose code has run; a cause says
// what would have to go for that time to be saved.

import (
	"slices"
	"strings"
)

// causes give a sample to the first of them that has a function on its stack.
var causes = []stage{
	{"runtime.gc", "garbage collector"},
	{"runtime.wbBufFlush", "garbage collector"},
	{"runtime.bgs", "garbage collector"},
	{"gongji/gateway/internal/audit/archive", "archives"},
	{"gongji/consensus/raftlog.(*database).commitB", "writes to Pebble"},
	{"gongji/consensus/raftlog.(*fsm)", "Apply"},
	{"net/http", "HTTP and requests"},
	{"gongji/gateway/internal/serving/exchange", "parcels and look-ups"},
	{"gongji/consensus/raftlog.(*logStore)", "log store"},
	{"github.com/hashicorp/raft", "Raft and its transport"},
	{"github.com/cockroachdb/pebble", "Pebble in the background"},
	{"github.com/segmentio/kafka-go", "Kafka and its client"},
	{"github.com/twmb/franz-go", "Kafka and its client"},
}

func findCause(stack []string) string {
	for _, c := range causes {
		if slices.ContainsFunc(stack, func(name string) bool { return strings.HasPrefix(name, c.prefix) }) {
			return c.name
		}
	}
	return stageOther
}
