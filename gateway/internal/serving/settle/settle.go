// Package settle holds the type of the field Settle of gateway/node's Deps. Programs that were written against release
// 0.1.0 know it under this path, so it stays here; the work itself is in package exchange.
package settle

import "time"

// Timing has the waits of the leader's work. The deadlines of payments and holds are in packages payment and hold.
type Timing struct {
	Resend      time.Duration // after so long without a new ack, unacked messages are sent again
	Heartbeat   time.Duration // to a peer to which nothing else was sent
	Unreachable time.Duration // a peer not heard of for so long is unreachable
	Query       time.Duration // a query without an answer is given up
	QueryAgain  time.Duration // a query without an answer is asked again
	AckDelay    time.Duration // an ack waits so long for a parcel that carries it
	AckLinger   time.Duration // a received ack that no message brought is written to the log after so long
	CoreCall    time.Duration // one call to a core system outside
	SweepFrom   time.Duration // the daily sweep of grants begins so long after midnight in Beijing
	SweepRate   int           // grants that the sweep looks at in a second
}
