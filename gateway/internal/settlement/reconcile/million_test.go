//go:build integration

package reconcile_test

import "testing"

// TestMillion is TestPlantedDifferences with a million movements.
func TestMillion(t *testing.T) {
	t.Parallel()
	compareMovements(t, 1_000_000)
}
