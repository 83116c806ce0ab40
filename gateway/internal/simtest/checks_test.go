//go:build soak

package simtest_test

import (
	"strings"
	"testing"
)

// TestChecksRemoved shows that each check of a peer's messages has a test that fails without it: every patch of
// testdata/checks removes one check, and names the package and the tests that must fail.
func TestChecksRemoved(t *testing.T) {
	t.Parallel()
	shared := sharedOverlay(t)
	for _, m := range mutantsOf(t, "checks") {
		t.Run(m.name, func(t *testing.T) {
			t.Parallel()
			pkg, tests, ok := strings.Cut(m.test, " ")
			if !ok {
				t.Fatal("the patch names no test")
			}
			by := m.compile(t, shared, pkg).findFailure(t, []string{"--- FAIL: "}, "-test.failfast", "-test.run=^("+tests+")$")
			if by == "" {
				t.Fatalf("no test of %s fails without the check", m.test)
			}
			t.Log(by)
		})
	}
}
