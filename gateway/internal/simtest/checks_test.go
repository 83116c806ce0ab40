package simtest_test

import (
	"flag"
	"strings"
	"testing"
)

var checksFlag = flag.Bool("checks", false, "take away the checks of testdata/checks, one at a time")

// TestChecksRemoved shows that each check of a peer's messages has a test that fails without it: every patch of
// testdata/checks removes one check, and names the package and the tests that must fail.
func TestChecksRemoved(t *testing.T) {
	t.Parallel()
	if !*checksFlag {
		return // TestPatches checks in every run that the patches still fit
	}
	shared := sharedOverlay(t)
	for _, m := range mutantsOf(t, "checks") {
		if !strings.Contains(m.name, *mutantFlag) {
			continue
		}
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
