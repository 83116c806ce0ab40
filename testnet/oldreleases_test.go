//go:build integration && unix && oldreleases

package main_test

// This file runs the programs of the releases before 0.4.0. CI does not build them, but "make release-check" does.

import (
	"testing"

	"gongji/testnet/bench"
)

// TestTwoVersionsOfOldReleases is TestTwoVersions for the releases before 0.4.0. Before the last region leaves
// release 0.2.0, the other two change over to inboxes.
func TestTwoVersionsOfOldReleases(t *testing.T) {
	t.Run("0.1.0", func(t *testing.T) { upgradeRelease(t, "66d7219", 1) })
	t.Run("0.2.0", func(t *testing.T) { upgradeRelease(t, "a184ac6", 4) })
	t.Run("0.3.0", func(t *testing.T) { upgradeRelease(t, "3f32f0cd", 9) })
}

// TestBenchOfOldestRelease is TestBench for release 0.2.0, the earliest that the benchmark supports.
func TestBenchOfOldestRelease(t *testing.T) { compareWithRelease(t, bench.Release) }
