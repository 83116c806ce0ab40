package membus

// This file has the faults that a test switches on for lanes in memory: what Kafka and a hostile
// bus may do.

import "gongji/federation"

// SetFaults sets the faults of every lane that has none of its own. Zero: none.
func (b *Bus) SetFaults(f Faults) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.faults = f
}

// SetLaneFaults gives one lane faults of its own.
func (b *Bus) SetLaneFaults(l federation.Lane, f Faults) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.laneState(l).faults = &f
}

// Cut disconnects a lane, so that its sender's writes fail. For an Inbox, all reads and writes fail.
func (b *Bus) Cut(l federation.Lane) { b.changeLane(l, func(s *lane) { s.cut = true }) }

// Mend ends a Cut.
func (b *Bus) Mend(l federation.Lane) { b.changeLane(l, func(s *lane) { s.cut = false }) }

// changeLane changes a lane under the mutex, and wakes its readers.
func (b *Bus) changeLane(l federation.Lane, change func(*lane)) {
	b.mu.Lock()
	defer b.mu.Unlock()
	s := b.laneState(l)
	change(s)
	s.notifyReaders()
}

// LoseTail takes the last n records of an inbox away, acknowledged as they were. New ones get their offsets.
func (b *Bus) LoseTail(l federation.Lane, n int) {
	b.changeLane(federation.Inbox(l.To), func(s *lane) { s.records = s.records[:max(0, len(s.records)-n)] })
}

// Trim takes the first n records of an inbox away, as retention does.
func (b *Bus) Trim(l federation.Lane, n int) {
	b.changeLane(federation.Inbox(l.To), func(s *lane) { s.trimRecords(min(n, len(s.records))) })
}

// Forget empties every lane; offsets begin again at 0. Records that are delayed still come.
func (b *Bus) Forget() {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, s := range b.lanes {
		s.records, s.board, s.first = nil, nil, 0
		s.notifyReaders()
	}
}

// Inject puts a record on the lane as it is, past all faults: what a hostile bus may do.
func (b *Bus) Inject(l federation.Lane, value []byte) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.topicState(l).appendRecord(append([]byte{}, value...))
}

// Records returns copies of the records in an inbox. If the lane has a sender, they are only those that name it.
func (b *Bus) Records(l federation.Lane) []federation.Record {
	b.mu.Lock()
	defer b.mu.Unlock()
	s := b.topicState(l)
	var out []federation.Record
	for i, v := range s.records {
		if l.From == "" || b.pathOf(federation.Inbox(l.To), v) == b.laneState(l) {
			out = append(out, federation.Record{Offset: s.first + int64(i), Value: append([]byte{}, v...)})
		}
	}
	return out
}
