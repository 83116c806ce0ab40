// Package releases tests that the data of every release since 0.3.0 opens whole. It restores the
// continuous backups that the releases wrote, and starts the folders of their killed nodes.
//
// The package contains only tests. .ci/releases/record-crash writes each file in testdata with the release's own
// program. The tests set the nodes' clocks to the time of the recording, so they do not depend on today's date.
package releases
