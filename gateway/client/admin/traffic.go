package admin

// This file has the types of GET /admin/v1/traffic. Amounts are in yuan.

import "time"

// The periods that a traffic chart can cover.
const (
	SpanHour = "hour"
	SpanDay  = "day"
	SpanWeek = "week"
)

// The outcomes of a payment request that did not succeed.
const (
	OutcomeDeclined = "declined" // a payment was created, and the rules or the balances did not allow it
	OutcomeRejected = "rejected" // no payment was created, because the request was invalid or not allowed
	OutcomeFailed   = "failed"   // a region, a core system or the leader was unavailable
)

// Today has the totals of the current business day for the payments that this region has taken as the visit region.
type Today struct {
	Day string `json:"day"`
	// Payments, Paid, Refunds and Refunded are the rows and totals of the daily bills of all platforms.
	Payments int      `json:"payments"`
	Paid     string   `json:"paid"`
	Refunds  int      `json:"refunds"`
	Refunded string   `json:"refunded"`
	Requests Outcomes `json:"requests"`
	// Counting is true while the node has not read the whole day. All figures are then too low.
	Counting bool `json:"counting"`
	// Incomplete is true if a restore or an upgrade may have left payments of this day out of the state.
	Incomplete bool `json:"incomplete"`
	// MissingNodes lists the nodes that did not report the requests that they rejected.
	MissingNodes []string `json:"missing_nodes,omitempty"`
}

// Outcomes counts payment requests by their first result.
type Outcomes struct {
	Approved int `json:"approved"`
	Declined int `json:"declined"`
	Rejected int `json:"rejected"`
	Failed   int `json:"failed"`
}

// TrafficReport describes today's payments, and the requests of one period. It names no insured person.
type TrafficReport struct {
	At      time.Time `json:"at"`
	StateAt time.Time `json:"state_at,omitzero"` // of the last log entry that is included
	Today   Today     `json:"today"`
	Latency Latency   `json:"latency"` // of today
	// Reasons lists why today's requests did not succeed, most frequent first.
	Reasons []TrafficReason `json:"reasons"`
	// Here is what the accounts of all peers have paid in this region today. Elsewhere is what this region's accounts
	// have paid in all peer regions.
	Here         PeerTotals           `json:"here"`
	Elsewhere    PeerTotals           `json:"elsewhere"`
	Peers        []PeerTraffic        `json:"peers"`        // the busiest ten
	Institutions []InstitutionTraffic `json:"institutions"` // the busiest ten
	Chart        TrafficChart         `json:"chart"`
}

// Latency has percentiles of the time from the creation of a payment to its first result. Each is rounded up by at most
// 19%, or to the next millisecond. All are 0 if there was no payment.
type Latency struct {
	P50MS int64 `json:"p50_ms"`
	P90MS int64 `json:"p90_ms"`
	P99MS int64 `json:"p99_ms"`
}

// TrafficReason counts the requests that had one outcome for one reason.
type TrafficReason struct {
	Outcome string `json:"outcome"` // OutcomeDeclined, OutcomeRejected or OutcomeFailed
	Code    string `json:"code"`
	Words   Words  `json:"words"`
	Count   int    `json:"count"`
}

// PeerTotals has the figures that reconciliation compares, for one direction.
type PeerTotals struct {
	Movements int    `json:"movements"` // captures and refunds, including corrections of earlier days
	Paid      string `json:"paid"`
	Refunded  string `json:"refunded"`
	// EarlierDays is today's captures less today's refunds that belong to the payments of earlier days.
	EarlierDays string `json:"earlier_days"`
}

// PeerTraffic is today's traffic with one peer.
type PeerTraffic struct {
	Region    string     `json:"region"`
	Here      PeerTotals `json:"here"`
	Elsewhere PeerTotals `json:"elsewhere"`
}

// InstitutionTraffic has the rows of today's bills for one institution.
type InstitutionTraffic struct {
	Code     string `json:"code"`
	Name     string `json:"name,omitempty"`
	Payments int    `json:"payments"`
	Paid     string `json:"paid"`
	Refunded string `json:"refunded"`
}

// TrafficChart covers the last hour, day or week.
// The charts of an hour, a day and a week have a point every 1, 5 and 30 minutes.
type TrafficChart struct {
	Span        string         `json:"span"`
	StepMinutes int            `json:"step_minutes"`
	Counting    bool           `json:"counting"` // the oldest points are left out, because they were not read yet
	Points      []TrafficPoint `json:"points"`   // oldest first
	Outages     []Outage       `json:"outages"`  // the newest 20, newest first
}

// TrafficPoint covers one step of a chart. It keeps the extremes of its minutes, so a short outage stays visible.
type TrafficPoint struct {
	At       time.Time `json:"at"`
	Minutes  int       `json:"minutes"` // that have begun
	Requests Outcomes  `json:"requests"`
	Latency  Latency   `json:"latency"`
	// LowestApproved is the lowest number of approvals in a minute that has ended, or nil if none has.
	LowestApproved *int `json:"lowest_approved"`
	// WorstFailedPercent is the highest share of failed requests in a minute, rounded up.
	WorstFailedPercent int   `json:"worst_failed_percent"`
	WorstP99MS         int64 `json:"worst_p99_ms"`
}

// Outage is a series of consecutive minutes in each of which a request failed.
type Outage struct {
	From     time.Time `json:"from"`
	Minutes  int       `json:"minutes"`
	Requests Outcomes  `json:"requests"`
}
