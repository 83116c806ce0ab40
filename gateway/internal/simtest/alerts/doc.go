// Package alerts tests deploy/monitoring. Real nodes meet faults in virtual time and are scraped once a minute;
// promtool then says which alerts those series fire. The tests stand behind the tag integration: run .ci/monitoring.
package alerts
