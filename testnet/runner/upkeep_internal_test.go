package runner

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

// TestAdminResponsesAreReadable: a confirmation succeeds without a body, and no error quotes JSON.
func TestAdminResponsesAreReadable(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		status     int
		body, want string
	}{
		{http.StatusNoContent, "", "<nil>"},
		{http.StatusConflict, `{"detail": "No leader.", "detail_zh": "没有主节点。"}`, "350100: No leader. / 350100：没有主节点。"},
		{http.StatusBadGateway, `{"other": 1}`, "350100: GET /admin/v1/clearing: Bad Gateway"},
	} {
		response := &http.Response{
			StatusCode: c.status, Status: http.StatusText(c.status), Body: io.NopCloser(strings.NewReader(c.body)),
			Request: httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/admin/v1/clearing", nil),
		}
		if got := fmt.Sprint(decodeAdminResponse("350100", response, new(any))); got != c.want {
			t.Errorf("status %d: got %q, want %q", c.status, got, c.want)
		}
	}
}
