package daemon

// This file keeps a reader of standard output that hangs from stopping the program.

import (
	"bytes"
	"io"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// OutputQueueMax is how many bytes may wait for the reader, besides those that are being written.
	OutputQueueMax = 4 << 20
	// outputDrainMax is how long the end of the program waits for the reader.
	outputDrainMax = 2 * time.Second
	// outputHangsAfter is how long the reader may take for the lines that were waiting.
	outputHangsAfter = 5 * time.Second
)

// WithOutput calls run with an Output. Each write must be one log line.
// Lines that do not fit into the queue are dropped, and a line in their place says how many.
//
// If the reader still hangs after run has returned, one goroutine stays behind, because no write can be interrupted.
func WithOutput(to io.Writer, run func(io.Writer) error) error {
	q := &Output{filled: make(chan struct{}, 1)}
	ended, drained := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(drained)
		q.writeUntil(to, ended)
	}()
	defer func() {
		close(ended)
		select {
		case <-drained:
		case <-time.After(outputDrainMax):
		}
	}()
	return run(q)
}

// Output is a writer that never waits. It is safe for concurrent use.
type Output struct {
	filled chan struct{}
	began  atomic.Pointer[time.Time] // of the running flush
	lost   atomic.Int64

	mu      sync.Mutex
	lines   [][]byte
	size    int
	dropped int // since the last line in the queue
}

// Hangs reports whether the reader has stopped, or is too slow.
func (q *Output) Hangs() bool {
	began := q.began.Load()
	return began != nil && time.Since(*began) > outputHangsAfter
}

// CountLost returns how many lines have been dropped, or could not be written.
func (q *Output) CountLost() int64 { return q.lost.Load() }

// Write drops every line after the first dropped one, until the queue is emptied. The report then marks the only gap.
func (q *Output) Write(line []byte) (int, error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.dropped > 0 || q.size+len(line) > OutputQueueMax {
		q.dropped++
		q.lost.Add(1)
	} else {
		q.lines = append(q.lines, bytes.Clone(line))
		q.size += len(line)
	}
	select {
	case q.filled <- struct{}{}:
	default:
	}
	return len(line), nil
}

func (q *Output) writeUntil(to io.Writer, ended <-chan struct{}) {
	for {
		select {
		case <-q.filled:
			q.flush(to)
		case <-ended:
			q.flush(to)
			return
		}
	}
}

// flush writes each line separately, so that it is not mixed with the lines of another program on the same pipe.
func (q *Output) flush(to io.Writer) {
	q.began.Store(new(time.Now()))
	defer q.began.Store(nil)
	q.mu.Lock()
	lines, dropped := q.lines, q.dropped
	q.lines, q.size, q.dropped = nil, 0, 0
	q.mu.Unlock()
	for _, line := range lines {
		if _, err := to.Write(line); err != nil {
			q.lost.Add(1)
		}
	}
	if dropped > 0 {
		slog.New(slog.NewJSONHandler(to, nil)).Error("log lines were dropped; check the reader of standard output",
			slog.Int("lines", dropped))
	}
}
