// Package crowd tests concurrent payments. Many platforms pay from the same accounts at the same time, in three regions
// in virtual time. Every limit is checked after every command (I-1, I-2, I-4, I-7).
//
// The package contains only tests. A seed determines each platform's requests, but goroutines run in a different order
// each time. To run more seeds, use go test -tags integration ./gateway/internal/simtest/crowd -seeds 50.
package crowd
