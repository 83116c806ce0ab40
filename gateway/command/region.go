package command

// This file has the command gateway region init, which makes a folder for each node of a new region.

import (
	"bytes"
	"cmp"
	"context"
	_ "embed"
	"encoding/base64"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"text/template"

	"gongji/crypto/cert"
	"gongji/crypto/keyfile"
	"gongji/crypto/sm/emm"
	"gongji/federation"
	"gongji/gateway/config"
	"gongji/gateway/internal/formats/peoplefile"
	"gongji/gateway/internal/formats/rulebook"
	"gongji/gateway/internal/formats/spreadsheet"
	"gongji/gateway/internal/ops/platformcheck"
	"gongji/gateway/internal/support/bilingual"
	"gongji/gateway/internal/support/textfile"
)

type regionCommands struct {
	Create  regionCreate  `cmd:"" help:"Prepare a new region on its first node, and print tokens for the others."`
	Join    regionJoin    `cmd:"" help:"Generate this node's keys, and join a region with a token."`
	Approve regionApprove `cmd:"" help:"Approve the plan of a new or restored region (two security officers)."`
	Install regionInstall `cmd:"" help:"Install the federation authority's reply on the first node."`
	Restore regionRestore `cmd:"" help:"Prepare the restore of a lost region on its first new node."`
	Upkeep  regionUpkeep  `cmd:"" help:"Let the region maintain its keys and certificates (two security officers)."`

	Init regionInit `cmd:"" advanced:"" help:"Create the nodes' folders, and the request to the federation authority."`
	Cert regionCert `cmd:"" advanced:"" help:"Issue a TLS certificate for a node or a platform."`
}

//go:embed region.yaml.tmpl
var configTemplate string

const (
	configName   = "gateway.yaml"
	portsPerNode = 10 // between nodes on one host
)

// plainName is what may be a node's id, the name of its folder, and a host.
var plainName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._-]{0,252}$`)

type regionInit struct {
	Code  string   `arg:"" help:"Region code, such as 110000."`
	Name  string   `required:"" help:"Region name."`
	Nodes []string `required:"" placeholder:"ID[=HOST]" help:"Nodes. The host defaults to the ID."`
	Sites []string `placeholder:"SITE" help:"Data center of each node, in the order of --nodes."`
	Host  string   `help:"One host for all nodes, such as 127.0.0.1 for a trial."`
	Port  int      `default:"18000" help:"API port. Admin and peer ports follow. Each further node on a host adds 10."`
	kafkaFlags

	Out      string   `placeholder:"DIR" help:"Folder to create. Default: the region code."`
	DataDir  string   `placeholder:"DIR" help:"Store each node's data in DIR/ID. Default: the node's folder."`
	Shared   string   `placeholder:"DIR" help:"For gateway host: folder of the shared CA, created if missing."`
	Rules    string   `placeholder:"FILE" help:"Initial rules. Default: invented sample rules for a pilot region."`
	People   string   `placeholder:"FILE" help:"List of insured persons for the embedded account store."`
	Platform []string `placeholder:"FILE" help:"Public key of an initial platform. The file name is its key ID."`

	fileChoice
}

// nodePlan is where a new node will run.
type nodePlan struct {
	ID, Host      string
	Site          string
	Local         bool // on loopback, where the API and the operators' listener need no TLS
	Listen, Reach config.Listen
}

// URL returns the base address of one of the node's HTTP listeners.
func (n nodePlan) URL(addr string) string {
	if n.Local {
		return "http://" + addr
	}
	return "https://" + addr
}

func listenersAt(host string, port int) config.Listen {
	at := func(offset int) string { return net.JoinHostPort(host, strconv.Itoa(port+offset)) }
	return config.Listen{API: at(0), Admin: at(1), Peer: at(2)}
}

func isHost(host string) bool {
	if ip := net.ParseIP(host); ip != nil {
		return !ip.IsUnspecified()
	}
	return plainName.MatchString(host)
}

func (c *regionInit) planNodes() ([]nodePlan, error) {
	var nodes []nodePlan
	taken, onHost := map[string]bool{authorityFolder: true, requestName: true}, map[string]int{}
	for _, word := range c.Nodes {
		id, host, _ := strings.Cut(word, "=")
		host = cmp.Or(host, c.Host, id)
		if !plainName.MatchString(id) || !isHost(host) || taken[id] {
			return nil, refuseWith("invalid node %q at %q: use ID or ID=HOST with unique IDs, and set the port with --port",
				"节点 %q（主机 %q）：应写作 ID 或 ID=主机，ID 不得重复；端口请用 --port", id, host)
		}
		host, err := c.prefixHost(host)
		if err != nil {
			return nil, err
		}
		port := c.Port + portsPerNode*onHost[host]
		n := nodePlan{ID: id, Host: host, Listen: listenersAt(host, port), Reach: listenersAt(host, port)}
		if n.Local = host == "localhost" || net.ParseIP(host).IsLoopback(); !n.Local && net.ParseIP(host) == nil {
			n.Listen = listenersAt("", port) // many systems resolve their own name to loopback
		}
		if nodes = append(nodes, n); n.Local != nodes[0].Local {
			return nil, refuseWith("other machines cannot reach a node on a loopback address: specify its host",
				"其他机器无法访问回环地址上的节点：请指定其主机")
		}
		taken[id] = true
		onHost[host]++
	}
	return nodes, nil
}

// Run makes the region's folder, whole or not at all.
func (c *regionInit) Run(ctx context.Context, p *Program) error {
	if !federation.Region(c.Code).Valid() || c.Name == "" || len(c.Nodes) == 0 || len(c.Brokers) == 0 || c.Port < 1 {
		return usageErrorf("specify a six-digit region code, --name, --nodes, --brokers and a --port above 0 " +
			"/ 须提供六位代码、--name、--nodes 和 --brokers，且 --port 大于 0")
	}
	c.Out = cmp.Or(c.Out, c.Code)
	nodes, err := c.planNodes()
	if err == nil {
		err = assignSites(nodes, c.Sites)
	}
	if err != nil {
		return err
	}
	shared, err := c.readInputs(ctx, p)
	if err != nil {
		return err
	}
	var request admissionRequest
	err = fillNewFolder(c.Out, func() error {
		var failed error
		if request, failed = c.makeKeys(p, shared); failed != nil {
			return failed
		}
		return c.writeNodes(p, nodes, shared, request)
	})
	if err != nil {
		return err
	}
	for _, n := range nodes {
		err = errors.Join(err, p.print("%s: api %s, admin %s\n", filepath.Join(c.Out, n.ID), n.URL(n.Reach.API),
			n.URL(n.Reach.Admin)))
	}
	return errors.Join(err,
		p.print("%s: this folder is secret, so do not copy it to the nodes / 机密，请勿放在节点上\n",
			filepath.Join(c.Out, authorityFolder)),
		p.printFingerprint(filepath.Join(c.Out, requestName), request.identity()),
		p.print("Send this request to the federation authority. After it replies, run "+
			"/ 请将此申请交给联盟办公室，之后: gateway region join %s\n", c.Out))
}

// readInputs returns the user's files of which every node gets a copy.
func (c *regionInit) readInputs(ctx context.Context, p *Program) (folderContent, error) {
	shared := folderContent{}
	var err error
	for name, from := range map[string]string{
		"kafka-ca.pem": c.BrokerCA, "kafka.crt": c.BrokerCert, "kafka.key": c.BrokerKey, "kafka-password": c.PasswordFile,
		"rules.yaml": c.Rules,
	} {
		if from == "" {
			continue
		}
		if shared[name], err = textfile.Read(from, pemFileMax); err != nil {
			return nil, err
		}
	}
	if err = c.checkRules(p); err == nil && c.People != "" {
		shared["people.json"], err = c.convertPeople(ctx, p)
	}
	return shared, err
}

func (c *regionInit) checkRules(p *Program) error {
	if c.Rules == "" {
		return nil
	}
	r, err := rulebook.ReadFile(c.Rules)
	if err != nil {
		p.printProblems(c.Rules, err)
		return errInvalidRules
	}
	if r.Region != c.Code {
		return refuseWith("%s has the rules of region %s: correct its field region", "%s 是统筹区 %s 的规则：请更正其 region 字段",
			c.Rules, r.Region)
	}
	return nil
}

func (c *regionInit) convertPeople(ctx context.Context, p *Program) ([]byte, error) {
	var list config.People
	err := c.checkFile(ctx, p, bilingual.Text{EN: "nothing was created", ZH: "未生成任何文件"},
		func(choice spreadsheet.Choice, refusals *spreadsheet.Refusals) (spreadsheet.About, error) {
			list.People = nil
			sum, err := peoplefile.File{Path: c.People, Choice: choice}.Each(refusals, func(_ int, who config.Person) error {
				list.People = append(list.People, who)
				return nil
			})
			return sum.About, err
		})
	if err != nil {
		return nil, err
	}
	return json.Marshal(list)
}

// makeKeys adds a new key ring to the files that all nodes get, and returns the request for its certificates.
func (c *regionInit) makeKeys(p *Program, shared folderContent) (admissionRequest, error) {
	r := admissionRequest{Protocol: federation.ProtocolInbox, Offer: federation.Member{
		Code: federation.Region(c.Code), Name: c.Name, Aliases: []string{}, State: federation.MemberPilot, Protocol: 1,
	}}
	flags := ringFlags{Keys: filepath.Join(c.Out, "keys"), KEK: filepath.Join(c.Out, "kek")}
	fresh := keysInit{keysFlags: keysFlags{Dir: flags.Keys, kekFlags: kekFlags{KEK: flags.KEK}}}
	if err := fresh.Run(p.redirectOutput(io.Discard)); err != nil {
		return r, err
	}
	err := flags.withRing(func(ring *keyfile.Ring) error {
		key, err := findSigner(ring, "")
		if err = errors.Join(err, addKeys(ring, &r.Offer, p.now().Add(-skew), p.now().AddDate(0, 0, offerDays))); err != nil {
			return err
		}
		subject := cert.Name{Country: "CN", Organization: c.Name, Common: c.Code}
		r.CSR, err = cert.NewRequest(key, subject, r.Offer.Keys[1].Public)
		return err
	})
	if err != nil {
		return r, err
	}
	entries, err := os.ReadDir(flags.Keys)
	names := []string{"kek"}
	for _, e := range entries {
		names = append(names, filepath.Join("keys", e.Name()))
	}
	for i := 0; i < len(names) && err == nil; i++ {
		shared[names[i]], err = textfile.Read(filepath.Join(c.Out, names[i]), textfile.SmallMax)
	}
	return r, errors.Join(err, os.RemoveAll(flags.Keys), os.Remove(flags.KEK))
}

func (c *regionInit) writeNodes(p *Program, nodes []nodePlan, shared folderContent, r admissionRequest) error {
	var err error
	if shared[nodesCA+".crt"], err = c.openNodesAuthority(p.now()); err != nil {
		return err
	}
	if shared[platformsCA+".crt"], err = makeAuthority(c.Out, platformsCA, c.Code, p.now()); err != nil {
		return err
	}
	issuer := cmp.Or(c.Shared, c.Out)
	for _, n := range nodes {
		own, failed := (&regionCert{Folder: issuer, Name: n.ID, Host: []string{n.Host}, Days: nodeDays}).issuePair(p)
		if failed != nil {
			return failed
		}
		maps.Copy(own, shared)
		if own[configName], err = c.renderConfig(n, nodes, shared); err != nil {
			return err
		}
		if err = own.writeInto(filepath.Join(c.Out, n.ID)); err != nil {
			return err
		}
		if err = validateBeforeJoin(filepath.Join(c.Out, n.ID, configName), r.Offer.Keys[0].Public); err != nil {
			return err
		}
	}
	text, err := json.MarshalIndent(r, "", "  ")
	if err != nil {
		return err
	}
	return writeNew(filepath.Join(c.Out, requestName), append(text, '\n'))
}

// validateBeforeJoin finds wrong flags before the office has certified keys for them. Any key stands in for the root.
func validateBeforeJoin(file string, public []byte) error {
	c, err := config.Read(file)
	if err != nil {
		return err
	}
	c.Directory.File = directoryName
	c.Directory.Roots = []config.Root{{ID: "unknown", Public: base64.StdEncoding.EncodeToString(public)}}
	return c.Validate()
}

func (c *regionInit) renderConfig(n nodePlan, nodes []nodePlan, shared folderContent) ([]byte, error) {
	values := struct {
		kafkaFlags

		Code, Data string
		Shared     bool
		Node       nodePlan
		Peers      []nodePlan
		Platforms  []config.Platform
	}{kafkaFlags: c.kafkaFlags, Code: c.Code, Data: "data", Shared: c.Shared != "", Node: n, Peers: nodes}
	if c.DataDir != "" {
		values.Data = filepath.Join(c.DataDir, n.ID)
		if values.Shared { // ids repeat from region to region
			values.Data = filepath.Join(c.DataDir, c.Code, n.ID)
		}
	}
	for _, file := range c.Platform {
		public, _, err := platformcheck.ReadKey(emm.New(), file)
		if err != nil {
			return nil, errorf("--platform: %w", err)
		}
		values.Platforms = append(values.Platforms,
			config.Platform{KeyID: keyIDOf(file), Public: base64.StdEncoding.EncodeToString(public)})
	}
	form, err := template.New(configName).Funcs(template.FuncMap{"quote": strconv.Quote, "file": func(name string) string {
		if _, there := shared[name]; there {
			return name
		}
		return `""`
	}}).Parse(configTemplate)
	if err != nil {
		return nil, err
	}
	var text bytes.Buffer
	err = form.Execute(&text, values)
	return text.Bytes(), err
}
