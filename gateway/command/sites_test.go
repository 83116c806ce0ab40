package command_test

import (
	"fmt"
	"strings"
	"testing"

	"gongji/gateway/internal/cluster/setup"
)

// TestRegionFileNamesSites: sites gives each node its site.
func TestRegionFileNamesSites(t *testing.T) {
	t.Parallel()
	f := newFounding(t)
	f.write("region.yaml", f.read("region.yaml")+"sites: [亦庄, west]\n")
	f.must("region create @region.yaml --dir @n1")
	state, err := setup.Folder(f.path("n1")).ReadState()
	f.check(err)
	if peers := state.Draft.Plan.Peers(); peers[0].Site != "亦庄" || peers[1].Site != "west" {
		t.Errorf("%+v", peers)
	}
}

// TestCheckAndStatusWarnOfCriticalSite: both commands warn when the loss of one site would lose the majority.
func TestCheckAndStatusWarnOfCriticalSite(t *testing.T) {
	t.Parallel()
	r := newTrial(t)
	r.joinRegion()
	r.write("session", "token")
	for sites, want := range map[string]string{
		"a,a,b,b,c": `ok +sites .*: a: 2, b: 2, c: 1`,
		"a,b,c":     `ok +sites .*: a: 1, b: 1, c: 1`,
		"a,a,b,b,b": `warn +sites .*stop the region: b \(a: 2, b: 3\)\n +→`,
		"a,a,b,b":   `warn +sites .*stop the region: a, b `,
		"a,a,a":     `warn +sites .*stop the region: a `,
		"a,,c":      `warn +sites .*have no site: n2`,
		",,":        "",
	} {
		var peers, members []string
		for i, site := range strings.Split(sites, ",") {
			peers = append(peers, fmt.Sprintf(`{id: n%d, addr: "127.0.0.1:%[1]d", api: "http://127.0.0.1:%[1]d", site: %q}`,
				i+1, site))
			members = append(members, fmt.Sprintf(`{"id":"n%d","voter":true,"site":%q}`, i+1, site))
		}
		r.copyChanged("110000/n1/gateway.yaml", "110000/n1/sites.yaml", "peers:\n  - ",
			"peers: ["+strings.Join(peers, ",")+"]\n# ")
		checked, _ := r.want("check --config @110000/n1/sites.yaml", want)
		status, _ := r.want("status --session @session --admin "+serveStatus(t, `{"log":{"id":"n1","state":"leader"},
			"members":[{"id":"joining","site":"a"},`+strings.Join(members, ",")+`]}`), want)
		if want == "" && strings.Contains(checked+status, " sites ") {
			t.Errorf("a region without sites gets a finding:\n%s\n%s", checked, status)
		}
	}
}
