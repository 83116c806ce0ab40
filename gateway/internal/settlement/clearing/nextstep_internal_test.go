package clearing

import (
	"os"
	"strings"
	"testing"
)

// TestMoneyPageHasEveryStep: the page would show no next step for a name that it lacks.
func TestMoneyPageHasEveryStep(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../ops/console/web/pages/moneyreview.js")
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range steps {
		if !strings.Contains(string(page), "\n    "+s.name+":") {
			t.Errorf("the page has no words for the step %s", s.name)
		}
	}
}
