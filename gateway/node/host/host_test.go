package host_test

import (
	"crypto/tls"
	"fmt"
	"net"
	"os"
	"strings"
	"testing"
)

const (
	fuzhou = "350100"
	xiamen = "350200"
	putian = "350300"
)

// TestRefusals: each wrong region is told why, and the host goes on.
func TestRefusals(t *testing.T) {
	t.Parallel()
	p := newFolder(t)
	p.initRegion(fuzhou, 1)
	right := p.read(fuzhou+"/m0/gateway.yaml") + "directory: {file: d, roots: [{id: a, public: BA" +
		strings.Repeat("A", 85) + "=}]}\n"
	p.write("taken/region-"+xiamen, "")
	cases := [][3]string{
		{"node_id:", "node:", "unknown key / 未知配置项: node"},
		{`region: "` + fuzhou, `region: "` + xiamen, "must have that name"},
		{`admin: ":`, `admin: "127.0.0.1:`, "listen.admin: the port is shared"},
		{"api_tls:", "listen_anywhere: true #", "listen.api: the port is shared"},
		{", shared_ca: true", "", "listen.peer: the port is shared"},
		{`addr: "` + fuzhou, `addr: "other`, "correct addr and api"},
		{"https://" + fuzhou, "https://" + xiamen, "correct addr and api"},
		{`data_dir: "data"`, "data_dir: ../../taken", "belongs to region " + xiamen},
	}
	for i, c := range cases {
		code := fmt.Sprint(360100 + i)
		p.write("m0/"+code+"/gateway.yaml", strings.ReplaceAll(strings.Replace(right, c[0], c[1], 1), fuzhou, code))
	}
	p.startHost(0)
	for i, c := range cases {
		p.awaitState(fmt.Sprint(360100+i), "failed", c[2])
	}
	p.check(os.RemoveAll(p.path("m0/360100")))
	p.until("a region to leave", func() (string, bool) { return "", len(p.listRegions(0)) == len(cases)-1 })

	silent, err := net.Dial("tcp", p.socketOf(0, apiPort))
	p.check(err)
	defer func() { p.check(silent.Close()) }()
	for _, name := range []string{"360101.gw.test", "gw.test", "127.0.0.1"} {
		_, err = tls.Dial("tcp", p.socketOf(0, apiPort), &tls.Config{ServerName: name})
		if !strings.Contains(fmt.Sprint(err), "unrecognized name") {
			t.Errorf("%s: %v", name, err)
		}
	}

	const initLine = "region init 350200 --name R --brokers k.test:1 --out @new "
	for line, want := range map[string]string{
		p.hostLine(0):                                          "free the port",
		p.hostLine(1) + " --dir @none":                         "check --dir",
		p.hostLine(1) + " --interval 0s":                       "--interval: must be",
		p.hostLine(1) + " --monitor " + p.socketOf(1, apiPort): "a different port",
		initLine + "--shared @province --nodes a=127.0.0.1":    "DNS name",
		initLine + "--nodes a --shared @" + fuzhou:             "belongs to a single region",
	} {
		if _, err = p.typeLine(t.Context(), line); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: %v", line, err)
		}
	}
}
