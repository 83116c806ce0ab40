package forward_test

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"gongji/gateway/internal/ops/console/forward"
)

// TestForwardsOnlyTheConsole: the node sees only the console's own paths, with no token or cookie added. The
// client certificate serves only the command's session.
func TestForwardsOnlyTheConsole(t *testing.T) {
	t.Parallel()
	node := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		body, _ := io.ReadAll(q.Body)
		w.Header().Set("Set-Cookie", "a=b")
		_, _ = fmt.Fprintf(w, "%s|%s|%s|%s", q.URL.RequestURI(), q.Header.Get("Authorization"), q.Header.Get("Cookie"), body)
	}))
	defer node.Close()
	address, _ := url.Parse(node.URL)
	const host, own, redeem = "127.0.0.1:18880", "/local/310000/sh1", "/admin/v1/console/sessions"
	for _, c := range []struct {
		hasCertificate                    bool
		path, header, value, body, expect string
	}{
		{false, own + "/console/main.js", "Cookie", "a=b", "", "200 /console/main.js|||"},
		{false, own + "/admin/v1/alarms/a%2Fb?x=1", "Origin", "http://" + host, "", "200 /admin/v1/alarms/a%2Fb?x=1|||"},
		{false, own + "/admin/v1/work", "Authorization", "Bearer other", "", "200 /admin/v1/work|Bearer other||"},
		{false, own + "/admin/v1/work", "Origin", "http://127.0.0.1:8080", "", "403"},
		{false, own + "/admin/v1/work", "Origin", "null", "", "403"},
		{false, own + "/console/", "Host", "rebound.example:18880", "", "403"},
		{false, own + "/metrics", "", "", "", "404"},
		{false, own + "/console/../metrics", "", "", "", "404"},
		{false, own + "/console/%2e%2e/metrics", "", "", "", "404"},
		{false, "/local/310000/sh2/console/", "", "", "", "404"},
		{true, own + "/console/", "", "", "", "200 /console/|||"},
		{true, own + "/admin/v1/work", "", "", "", "401"},
		{true, own + "/admin/v1/work", "Authorization", "Bearer other", "", "401"},
		{true, own + "/admin/v1/work", "Authorization", "Bearer token", "", "200 /admin/v1/work|Bearer token||"},
		{true, own + redeem, "", "", `{"code":"other"}`, "401"},
		{true, own + redeem, "", "", `{"code":"code"}`, "200 " + redeem + `|||{"code":"code"}`},
	} {
		f := &forward.Forwarder{
			Host: host, Region: "310000", Nodes: map[string]*url.URL{"sh1": address}, Transport: node.Client().Transport,
			HasCertificate: c.hasCertificate, Token: "token", Code: "code",
		}
		method := map[bool]string{true: http.MethodGet, false: http.MethodPost}[c.body == ""]
		q := httptest.NewRequestWithContext(t.Context(), method, "http://"+host+c.path, strings.NewReader(c.body))
		if c.header == "Host" {
			q.Host = c.value
		} else if c.header != "" {
			q.Header.Set(c.header, c.value)
		}
		w := httptest.NewRecorder()
		f.ServeHTTP(w, q)
		got := fmt.Sprint(w.Code)
		if w.Code == http.StatusOK {
			got += " " + w.Body.String()
		}
		if got != c.expect || w.Header().Get("Set-Cookie") != "" {
			t.Errorf("%+v: %s %v", c, got, w.Header())
		}
	}
}
