//go:build integration

package machine_test

import "testing"

// TestManyHistories is TestHistories with 60 histories.
//
//nolint:paralleltest // it sets a flag of rapid
func TestManyHistories(t *testing.T) { compareHistories(t, 60) }
