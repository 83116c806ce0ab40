// Package topology describes the testnet's federation and creates its data directory. There are three regions of three
// nodes each, with ports, keys, certificates, the signed directory, synthetic people, institutions and rules.
//
// The people are the same at every start. Keys and certificates are generated for each data directory. Package runner
// starts the federation.
package topology

import (
	"fmt"
	"net"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"gongji/federation"
)

// Beijing is the time zone of all regions.
func Beijing() *time.Location { return time.FixedZone("CST", 8*60*60) }

// Sizes of the federation.
const (
	NodesPerRegion = 3
	BasePort       = 18000 // default
	portSpan       = 400   // ports used at most, from the base port on
)

// Purposes of R-14, in the canonical order.
var purposes = []string{
	"outpatient", "inpatient", "emergency", "chronic", "drug", "device", "consumable",
	"resident_premium", "ltc_premium", "checkup", "vaccine", "supplementary_insurance",
}

var relations = []string{
	"spouse", "parent", "child", "sibling",
	"paternal_grandparent", "maternal_grandparent", "paternal_grandchild", "maternal_grandchild",
}

// Region is one region of the testnet.
type Region struct {
	Code     string
	Name     string // English
	NameZH   string
	Rules    Rules
	prefixes []string // first six digits of its people's identity numbers
}

// Rules are the public rules of a region, as session.json has them.
type Rules struct {
	AnnualShare            string            `json:"annual_share"`
	RetainedFloor          string            `json:"retained_floor"`
	VisitLimits            map[string]string `json:"visit_limits"`
	DecideWithinSecondsMax int               `json:"decide_within_seconds_max"`
	Purposes               []string          `json:"purposes"`
	Relations              []string          `json:"relations"`
	Hotline                string            `json:"hotline"`
}

// Institution is a designated institution.
type Institution struct {
	Code     string   `json:"code"`
	Name     string   `json:"name"`
	Kind     string   `json:"kind"`
	Region   string   `json:"region"`
	Purposes []string `json:"purposes"`
}

// Regions returns the three regions, in the order of their codes.
func Regions() []Region {
	fuzhou := make([]string, 0, len(purposes))
	for _, p := range purposes {
		if p != "checkup" && p != "supplementary_insurance" {
			fuzhou = append(fuzhou, p)
		}
	}
	return []Region{
		{
			Code: "110000", Name: "Beijing", NameZH: "北京",
			Rules:    newRules("0.60", "0.00", map[string]string{}, purposes, "010-12393"),
			prefixes: []string{"110101", "110102", "110105", "110106", "110108"},
		},
		{
			Code: "310000", Name: "Shanghai", NameZH: "上海",
			Rules:    newRules("0.70", "0.00", map[string]string{"outpatient": "500.00"}, purposes, "021-12393"),
			prefixes: []string{"310101", "310104", "310105", "310106", "310115"},
		},
		{
			Code: "350100", Name: "Fuzhou", NameZH: "福州",
			Rules:    newRules("0.70", "2000.00", map[string]string{}, fuzhou, "0591-12393"),
			prefixes: []string{"350102", "350103", "350104", "350105", "350111"},
		},
	}
}

func newRules(share, floor string, visit map[string]string, open []string, hotline string) Rules {
	return Rules{
		AnnualShare: share, RetainedFloor: floor, VisitLimits: visit, DecideWithinSecondsMax: 900,
		Purposes: open, Relations: relations, Hotline: hotline,
	}
}

// Institutions returns the designated institutions of a region: two hospitals, a pharmacy, a tax office, an insurer.
// Each is listed for all purposes that it serves, also those that the region's own money may not pay for, since
// another region's money may.
func (r Region) Institutions() []Institution {
	hospital := []string{"outpatient", "inpatient", "emergency", "chronic", "checkup", "vaccine"}
	return []Institution{
		{"H" + r.Code + "00001", r.NameZH + "示例第一医院", "hospital", r.Code, hospital},
		{"H" + r.Code + "00002", r.NameZH + "示例第二医院", "hospital", r.Code, hospital[:4]},
		{"I" + r.Code + "00001", r.NameZH + "示例保险公司", "insurer", r.Code, []string{"supplementary_insurance"}},
		{"P" + r.Code + "00001", r.NameZH + "示例药店", "pharmacy", r.Code, []string{"drug", "device", "consumable"}},
		{"T" + r.Code + "00001", r.NameZH + "示例税务局", "tax", r.Code, []string{"resident_premium", "ltc_premium"}},
	}
}

// Node is one node of the federation, with its addresses.
type Node struct {
	ID     string
	Region string
	API    string // host:port
	Admin  string // host:port
	Peer   string // host:port
	Site   string // empty in a region of three nodes
}

// APIURL is the base address of the node's API.
func (n Node) APIURL() string { return "http://" + n.API }

// innerPortOffset is counted from the port of a node's API.
const innerPortOffset = 4

// InnerAPI is where the node listens if the sandbox's proxy has its API address.
func (n Node) InnerAPI() string { return addToPort(n.API, innerPortOffset) }

// AdminURL is the base address of the operators' API.
func (n Node) AdminURL() string { return "http://" + n.Admin }

// Nodes returns all nodes, region by region. The node n of region r (both from 1) has its API on
// base + 100 r + 10 n, the operators' listener one above, the peers' two above.
func Nodes(base int) []Node { return Plan{BasePort: base}.Nodes() }

// RemoteSite is the site in the second city, in a region with sites. It has one node, and the other two sites have two.
const RemoteSite = "remote"

// Nodes are the plan's nodes.
func (p Plan) Nodes() []Node {
	var out []Node
	for i, r := range Regions() {
		sites := make([]string, NodesPerRegion)
		if strings.Contains(p.Sites, r.Code) {
			sites = []string{"east", "east", "west", "west", RemoteSite}
		}
		for n, site := range sites {
			port := p.BasePort + 100*(i+1) + 10*(n+1)
			out = append(out, Node{
				ID: fmt.Sprintf("%s-%d", r.Code, n+1), Region: r.Code, Site: site,
				API: loopbackAddress(port), Admin: loopbackAddress(port + 1), Peer: loopbackAddress(port + 2),
			})
		}
	}
	return out
}

// KafkaAddress is the address of the embedded broker.
func KafkaAddress(base int) string { return loopbackAddress(base) }

// demoPort is the demo page's port, counted from the base port.
const demoPort = 80

// DemoAddress is the preferred address of the demo page.
func (p Plan) DemoAddress() string { return loopbackAddress(p.BasePort + demoPort) }

func loopbackAddress(port int) string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(port)) }

// Topics returns the topics of the regions' inboxes.
func Topics() []string {
	var out []string
	for _, r := range Regions() {
		out = append(out, federation.Inbox(federation.Region(r.Code)).Topic())
	}
	return out
}

// Layout names the files of a data folder.
type Layout struct{ Dir string }

// State is the file that marks a folder as a federation's. It has the Plan.
func (l Layout) State() string { return filepath.Join(l.Dir, "testnet.json") }

// Session is the file session.json.
func (l Layout) Session() string { return filepath.Join(l.Dir, "session.json") }

// LoadPairs is the file with the pairs of the load.
func (l Layout) LoadPairs() string { return filepath.Join(l.Dir, "load.json") }

// Journal is the file with the responses that the testnet's platforms have received.
func (l Layout) Journal() string { return filepath.Join(l.Dir, "responses.jsonl") }

// Broker is the embedded broker's folder.
func (l Layout) Broker() string { return filepath.Join(l.Dir, "kafka") }

// Office is the folder of the federation's office, with the root's key ring.
func (l Layout) Office() string { return filepath.Join(l.Dir, "office") }

// Directory is the file with the federation's signed directory.
func (l Layout) Directory() string { return filepath.Join(l.Dir, "directory.json") }

// Region is a region's folder, with keys, people, rules and the certificate of the nodes' authority.
func (l Layout) Region(code string) string { return filepath.Join(l.Dir, "regions", code) }

// fourthMemberFile is the file with the directory's entry for the fourth member.
func (l Layout) fourthMemberFile() string {
	return filepath.Join(l.Region(FourthRegion), "member.json")
}

// Node is a node's folder.
func (l Layout) Node(id string) string { return filepath.Join(l.Dir, "nodes", id) }

// Config is a node's configuration file.
func (l Layout) Config(id string) string { return filepath.Join(l.Node(id), "node.yaml") }

// Log is a node's log file.
func (l Layout) Log(id string) string { return filepath.Join(l.Node(id), "node.log") }
