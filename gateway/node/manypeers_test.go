//go:build integration || race

package node_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"

	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/simtest/regiontest"
)

// TestSeriesOfLargeFederation: of 8,000 series, a leader with 399 peers leaves room for the 4,000 that
// TestSeriesOfManyPeers allows for them. Its operators get names and routes, and a search needs a valid region.
func TestSeriesOfLargeFederation(t *testing.T) {
	t.Parallel()
	f := newTestbed(t, beijing)
	c := regiontest.Config{Absent: []federation.Region{beijing}}
	for i := range 399 {
		c.Absent = append(c.Absent, federation.Region(fmt.Sprintf("%d%02d00", 31+i/21, i%21+1)))
	}
	f.keys = must(regiontest.New(c))
	p := f.newNodes(beijing, 1)[0]
	startAll(t, p)
	var links admin.Links
	until(t, "the leader knows its peers", func() bool {
		_, body := p.askAdmin(http.MethodGet, "/admin/v1/links")
		return json.Unmarshal(body, &links) == nil && len(links.Links) == 399
	})
	if l := links.Links[0]; l.Name != "pool 310100" || l.Route != admin.RouteInbox {
		t.Errorf("the first link is %+v", l)
	}
	var text string
	until(t, "the series are limited", func() bool {
		text = string(p.askAPI("/metrics"))
		return !strings.Contains(text, `home="other"`)
	})
	text = regexp.MustCompile(`(?m)^(#|gongji_peer_unreachable).*\n`).ReplaceAllString(text, "") // no peer runs
	if n := strings.Count(text, "\n"); n > 3600 {
		t.Errorf("%d series", n)
	} else {
		t.Logf("%d series", n)
	}
	if ready := p.askAPI("/readyz"); len(ready) > 2000 {
		t.Errorf("/readyz lists the peers: %s", ready)
	}
	for region, status := range map[string]int{"": 200, "110000": 200, "999999": 400, "99": 400, "3": 400} {
		body, w := strings.NewReader(`{"word":"B-1","region":"`+region+`"}`), httptest.NewRecorder()
		q := httptest.NewRequest(http.MethodPost, "/admin/v1/payments/search", body)
		q.Header.Set("Content-Type", "application/json")
		q.Header.Set("Gongji-Reason", "a test")
		p.node.Admin().ServeHTTP(w, q)
		if w.Code != status || strings.Contains(w.Body.String(), "region_needed") != (region == "") {
			t.Errorf("region %q: %d %s", region, w.Code, w.Body)
		}
	}
}
