package exchange

// This file has what a planned change of leader needs of the exchange.

// IsWorking reports whether the leader's work has begun on this node, which is a moment after it leads.
func (s *Exchange) IsWorking() bool { return s.term.Load() != nil }

// CutWaits makes WaitForChange return as if its time were over, for as long as it is on.
func (s *Exchange) CutWaits(on bool) {
	s.waiters.cut.Store(on)
	s.waiters.wakeAll()
}
