package kafkabus

// AvoidBrokers marks every known broker as one that has just failed.
func (b *Bus) AvoidBrokers() {
	for _, address := range b.transport.roster.nextOrder() {
		b.transport.roster.noteResult(address, errNoAnswer)
	}
}

// CountAvoided returns how many brokers are asked last.
func (b *Bus) CountAvoided() int {
	b.transport.roster.mu.Lock()
	defer b.transport.roster.mu.Unlock()
	return len(b.transport.roster.failed)
}
