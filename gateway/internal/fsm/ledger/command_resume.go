package ledger

// ResumePayments is a new leader's first command: see payment.Payment.Resume. It is the only command before which no
// deadline passes; it decides nothing, and the next one makes up for it.
type ResumePayments struct{}
