package directorywatch

// RefusalCount is how many refused contents are remembered, and how many may be.
func (w *Watch) RefusalCount() (int, int) {
	w.refusals.mu.Lock()
	defer w.refusals.mu.Unlock()
	return len(w.refusals.order) + len(w.refusals.reasons) - len(w.refusals.order), refusalsMax
}
