package setupcmd

// This file turns the list of a new or restored region's nodes into their addresses.

import (
	"cmp"
	"net"
	"slices"
	"strings"

	"gongji/gateway/command/internal/cli"
	"gongji/gateway/config"
	"gongji/gateway/internal/cluster/setup"
)

// nodeList says where the nodes run, in region.yaml and on the command line of a restore.
type nodeList struct {
	Nodes []string `required:"" placeholder:"ID[=HOST]" yaml:"nodes" help:"Nodes, this one first."`
	Sites []string `placeholder:"SITE" yaml:"sites" help:"Data center of each node, in the order of --nodes."`
	Names []string `placeholder:"HOST" yaml:"names" help:"Further host names for every node's certificate."`
	Port  int      `default:"18000" yaml:"port" help:"API port. Admin and peer ports follow."`
}

const (
	defaultPort  = 18000
	portMax      = 65000
	portsPerNode = 10 // between nodes on one host
	namesMax     = 16
)

// newPlan returns a plan with the nodes. The validation of their configuration checks the names of the sites.
func (l nodeList) newPlan(region string) (setup.Plan, error) {
	plan := setup.Plan{Region: region, Names: l.Names}
	if len(l.Nodes) == 0 || len(l.Nodes) > config.MembersMax || l.Port < 1 || l.Port > portMax {
		return plan, cli.RefuseWith("list 1 to %d nodes, and choose a port from 1 to %d", "请列出 1 至 %d 个节点，端口应在 1 至 %d 之间",
			config.MembersMax, portMax)
	}
	if len(l.Names) > namesMax || slices.ContainsFunc(l.Names, func(name string) bool { return !isHost(name) }) {
		return plan, cli.RefuseWith("names: list at most %d host names or addresses, without ports",
			"names：最多列出 %d 个不带端口的主机名或地址", namesMax)
	}
	if len(l.Sites) > 0 && len(l.Sites) != len(l.Nodes) {
		return plan, cli.RefuseWith("sites: name one site for each of the %d nodes", "sites：须为 %d 个节点各指定一个机房", len(l.Nodes))
	}
	var err error
	plan.Nodes, err = l.placeNodes()
	return plan, err
}

func (l nodeList) placeNodes() ([]setup.Node, error) {
	var nodes []setup.Node
	taken, onHost := map[string]bool{}, map[string]int{}
	for i, word := range l.Nodes {
		id, host, _ := strings.Cut(word, "=")
		host = cmp.Or(host, id)
		if !cli.PlainName.MatchString(id) || !isHost(host) || taken[id] {
			return nil, cli.RefuseWith("invalid node %q at %q: use ID or ID=HOST with unique IDs, and set the port separately",
				"节点 %q（主机 %q）：应写作 ID 或 ID=主机，ID 不得重复；端口请另行设置", id, host)
		}
		n := setup.Node{ID: id, Host: host, Port: l.Port + portsPerNode*onHost[host]}
		if len(l.Sites) > 0 {
			n.Site = l.Sites[i]
		}
		if nodes = append(nodes, n); isLoopback(host) != isLoopback(nodes[0].Host) {
			return nil, cli.RefuseWith("other machines cannot reach a node on a loopback address: specify its host",
				"其他机器无法访问回环地址上的节点：请指定其主机")
		}
		taken[id] = true
		onHost[host]++
	}
	return nodes, nil
}

func isLoopback(host string) bool { return host == "localhost" || net.ParseIP(host).IsLoopback() }

func isHost(host string) bool {
	if ip := net.ParseIP(host); ip != nil {
		return !ip.IsUnspecified()
	}
	return cli.PlainName.MatchString(host)
}
