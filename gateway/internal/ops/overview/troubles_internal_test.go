package overview

import (
	"net/http"
	"net/http/httptest"
	"path"
	"strings"
	"testing"

	"gongji/docs"
	"gongji/gateway/internal/ops/console"
)

// TestEveryProblemHasRunbookInBothLanguages: the console opens each problem's runbook in Chinese and English.
func TestEveryProblemHasRunbookInBothLanguages(t *testing.T) {
	t.Parallel()
	manual := console.NewManual(docs.Files)
	for _, problem := range troubles {
		page, anchor, _ := strings.Cut(problem.Manual, "#")
		for _, language := range []string{"en", "zh"} {
			w := httptest.NewRecorder()
			address := console.ManualPath + path.Join(language, "operations", page)
			manual(w, httptest.NewRequest(http.MethodGet, address, nil))
			got := w.Body.String()
			if !strings.Contains(got, `"language":"`+language+`"`) || !strings.Contains(got, `"anchors":["`+anchor) {
				t.Errorf("%s: %s does not open in %s: %.100s", problem.Code, problem.Manual, language, got)
			}
		}
	}
}
