package node_test

import (
	"net/http"
	"slices"
	"strings"
	"testing"
)

// TestOverviewWarnsOfCriticalSite: each node reports its own site, so the console warns even where the
// configuration of the node that is asked does not name the others' sites.
func TestOverviewWarnsOfCriticalSite(t *testing.T) {
	t.Parallel()
	nodes := newTestbed(t, beijing).newNodes(beijing, 3)
	for i, site := range []string{"west", "east", "east"} {
		nodes[i].cfg.Peers = slices.Clone(nodes[i].cfg.Peers)
		nodes[i].cfg.Peers[i].Site = site
	}
	startAll(t, nodes...)
	until(t, "the overview names the site", func() bool {
		_, answer := nodes[0].askAdmin(http.MethodGet, "/admin/v1/overview")
		text := string(answer)
		return strings.Contains(text, "Losing site east would stop the region") && strings.Contains(text, `"site":"west"`) &&
			!strings.Contains(text, "site_unknown")
	})
}
