package core

import (
	"github.com/prometheus/client_golang/prometheus"

	"gongji/adapters/rest"
	"gongji/gateway/internal/support/telemetry"
)

// declareCalls makes the series of the HTTP contract's calls before their first event.
func declareCalls(seconds *prometheus.HistogramVec) {
	outcomes := []string{rest.OutcomeDone, rest.OutcomeRefused, rest.OutcomeUnavailable, rest.OutcomeUnknown}
	for _, call := range []string{
		"capabilities", "person", "hold", "capture", "release", "refund", "void", "status", "entries", "premiums/find",
		"premiums/pay", "take", "give", "transfer", "holds/open", "generation/find", "generation/raise",
	} {
		telemetry.Declare(seconds, outcomes, call)
	}
}
