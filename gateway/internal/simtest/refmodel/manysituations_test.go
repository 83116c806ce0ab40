//go:build integration

package refmodel_test

import "testing"

// TestManySituations is TestSituations with 100,000 situations.
//
//nolint:paralleltest // it sets a flag of rapid
func TestManySituations(t *testing.T) { compareSituations(t, 100_000) }
