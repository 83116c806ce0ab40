package code_test

import (
	"strings"
	"testing"

	"gongji/gateway/internal/domain/code"
)

// TestTitlesOfUncertainOutcomesDoNotSuggestANewID covers the errors that can follow a request that has already taken
// money. A platform that then sent the bill with a new request ID would pay it twice.
func TestTitlesOfUncertainOutcomesDoNotSuggestANewID(t *testing.T) {
	t.Parallel()
	for _, c := range code.All() {
		if !c.Retryable() && c != code.Conflict && c != code.PossibleDuplicate {
			continue
		}
		if strings.Contains(strings.ToLower(c.Message()), "new ") || strings.Contains(c.MessageZH(), "新编号") {
			t.Errorf("%s suggests a new request: %s %s", c, c.Message(), c.MessageZH())
		}
	}
}
