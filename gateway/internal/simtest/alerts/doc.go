// Package alerts tests the alert rules in deploy/monitoring. It injects faults into real nodes in virtual time, and
// scrapes their metrics once a minute. promtool then determines which alerts fire for those series. The tests require
// the build tag integration. Run them with .ci/monitoring.
package alerts
