package ledger

// DeliverWithoutHolds is a Deliver whose requests for new holds are declined, since no node has room on its disk. The
// leader's finding travels with each command and is not stored: nothing has to be taken back when there is room again.
type DeliverWithoutHolds struct {
	Deliver Deliver
}
