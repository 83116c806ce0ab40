package raftlog

import (
	"bufio"
	"net"
	"slices"
	"sync"
)

// frameWriter writes the frames of calls and answers to a stream from one goroutine, so that no
// sender waits for a slow network. The number of queued frames is bounded by the number of
// calls (consensus.WaitingMax, callsMax), their bytes by outBytesMax.
type frameWriter struct {
	conn net.Conn

	mu     sync.Mutex
	queue  []*outFrame
	bytes  int           // in queue
	wake   chan struct{} // buffered 1
	closed bool
}

// outFrame is a frame that may be taken back until its writing begins.
type outFrame struct {
	data    []byte
	writing bool
	dropped bool
}

const (
	streamBuffer = 64 << 10
	outBytesMax  = 64 << 20 // queued; above it the other side is not reading, and the stream is closed
)

func newFrameWriter(conn net.Conn) *frameWriter {
	return &frameWriter{conn: conn, wake: make(chan struct{}, 1)}
}

// queueFrame queues a frame; false if the stream has ended.
func (o *frameWriter) queueFrame(f *outFrame) bool {
	o.mu.Lock()
	if o.closed {
		o.mu.Unlock()
		return false
	}
	if o.bytes += len(f.data); o.bytes > outBytesMax {
		o.mu.Unlock()
		o.close()
		return false
	}
	o.queue = append(o.queue, f)
	o.mu.Unlock()
	notify(o.wake)
	return true
}

// cancelFrame stops f from being written. False if writing it has begun.
func (o *frameWriter) cancelFrame(f *outFrame) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	f.dropped = true
	return !f.writing
}

// run writes frames until the stream fails or close is called, and closes the stream.
func (o *frameWriter) run() {
	defer o.close()
	w := bufio.NewWriterSize(o.conn, streamBuffer)
	for {
		o.mu.Lock()
		if o.closed {
			o.mu.Unlock()
			return
		}
		batch := slices.DeleteFunc(o.queue, func(f *outFrame) bool { return f.dropped })
		for _, f := range batch {
			f.writing = true
		}
		o.queue, o.bytes = nil, 0
		o.mu.Unlock()
		for _, f := range batch {
			if _, err := w.Write(f.data); err != nil {
				return
			}
		}
		if len(batch) == 0 {
			<-o.wake
		} else if w.Flush() != nil {
			return
		}
	}
}

// close ends the stream and run.
func (o *frameWriter) close() {
	o.mu.Lock()
	closed := o.closed
	o.closed = true
	o.mu.Unlock()
	if closed {
		return
	}
	o.conn.Close()
	notify(o.wake)
}
