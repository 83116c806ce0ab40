package setupcmd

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
	"strconv"
	"strings"
	"text/template"
	"time"

	"gongji/crypto/cert"
	"gongji/crypto/keyfile"
	"gongji/crypto/sm/emm"
	"gongji/federation"
	"gongji/gateway/command/internal/accesscmd"
	"gongji/gateway/command/internal/accounts"
	"gongji/gateway/command/internal/authority"
	"gongji/gateway/command/internal/cli"
	"gongji/gateway/command/internal/kafkacmd"
	"gongji/gateway/command/internal/keycmd"
	"gongji/gateway/command/internal/mail"
	"gongji/gateway/command/internal/nodecmd"
	"gongji/gateway/command/internal/operate"
	"gongji/gateway/config"
	"gongji/gateway/internal/cluster/setup"
	"gongji/gateway/internal/formats/peoplefile"
	"gongji/gateway/internal/formats/rulebook"
	"gongji/gateway/internal/formats/spreadsheet"
	"gongji/gateway/internal/ops/platformcheck"
	"gongji/gateway/internal/support/textfile"
	"gongji/internal/bilingual"
)

//go:embed region.yaml.tmpl
var configTemplate string

const portsPerNode = 10 // between nodes on one host

type regionInit struct {
	Code  string   `arg:"" help:"Region code, such as 110000."`
	Name  string   `required:"" help:"Region name."`
	Nodes []string `required:"" placeholder:"ID[=HOST]" help:"Nodes. The host defaults to the ID."`
	Sites []string `placeholder:"SITE" help:"Data center of each node, in the order of --nodes."`
	Host  string   `help:"One host for all nodes, such as 127.0.0.1 for a trial."`
	Port  int      `default:"18000" help:"API port. Admin and peer ports follow. Each further node on a host adds 10."`
	kafkacmd.Flags

	Out      string   `placeholder:"DIR" help:"Folder to create. Default: the region code."`
	DataDir  string   `placeholder:"DIR" help:"Store each node's data in DIR/ID. Default: the node's folder."`
	Shared   string   `placeholder:"DIR" help:"For gateway host: folder of the shared CA, created if missing."`
	Rules    string   `placeholder:"FILE" help:"Initial rules. Default: invented sample rules for a pilot region."`
	People   string   `placeholder:"FILE" help:"List of insured persons for the embedded account store."`
	Platform []string `placeholder:"FILE" help:"Public key of an initial platform. The file name is its key ID."`

	accounts.FileChoice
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

func isHost(host string) bool {
	if ip := net.ParseIP(host); ip != nil {
		return !ip.IsUnspecified()
	}
	return cli.PlainName.MatchString(host)
}

func (c *regionInit) planNodes() ([]nodePlan, error) {
	var nodes []nodePlan
	taken, onHost := map[string]bool{authorityFolder: true, mail.RequestName: true}, map[string]int{}
	for _, word := range c.Nodes {
		id, host, _ := strings.Cut(word, "=")
		host = cmp.Or(host, c.Host, id)
		if !cli.PlainName.MatchString(id) || !isHost(host) || taken[id] {
			return nil, cli.RefuseWith("invalid node %q at %q: use ID or ID=HOST with unique IDs, and set the port with --port",
				"节点 %q（主机 %q）：应写作 ID 或 ID=主机，ID 不得重复；端口请用 --port", id, host)
		}
		host, err := c.prefixHost(host)
		if err != nil {
			return nil, err
		}
		at := setup.Node{Host: host, Port: c.Port + portsPerNode*onHost[host]}
		n := nodePlan{ID: id, Host: host, Listen: at.Listen(), Reach: at.Reach()}
		n.Local = host == "localhost" || net.ParseIP(host).IsLoopback()
		if nodes = append(nodes, n); n.Local != nodes[0].Local {
			return nil, cli.RefuseWith("other machines cannot reach a node on a loopback address: specify its host",
				"其他机器无法访问回环地址上的节点：请指定其主机")
		}
		taken[id] = true
		onHost[host]++
	}
	return nodes, nil
}

// assignSites gives new nodes the sites of --sites. The validation of their configuration checks the names.
func assignSites(nodes []nodePlan, sites []string) error {
	if len(sites) > 0 && len(sites) != len(nodes) {
		return cli.RefuseWith("--sites must name one site for each of the %d nodes", "--sites 须为 %d 个节点各指定一个机房", len(nodes))
	}
	for i, site := range sites {
		nodes[i].Site = site
	}
	return nil
}

// prefixHost returns the name under which the region is reached on a machine.
func (c *regionInit) prefixHost(host string) (string, error) {
	if c.Shared == "" {
		return host, nil
	}
	if net.ParseIP(host) != nil {
		return "", cli.RefuseWith("%s: shared listeners identify regions by host name, so specify the machine's DNS name",
			"%s：共用端口按域名区分统筹区，请填写主机的域名", host)
	}
	return c.Code + "." + host, nil
}

// openNodesAuthority returns the certificate of the nodes' authority, which it makes unless a shared one exists.
func (c *regionInit) openNodesAuthority(now time.Time) ([]byte, error) {
	switch {
	case c.Shared == "":
		return makeAuthority(c.Out, cli.NodesCA, c.Code, now)
	case cli.IsMissing(filepath.Join(c.Shared, authorityFolder)):
		return makeAuthority(c.Shared, cli.NodesCA, "shared", now)
	case !cli.IsMissing(filepath.Join(c.Shared, authorityFolder, platformsCA+".crt")):
		// Its nodes take every certificate of their authority for one of their own.
		return nil, cli.RefuseWith("%s belongs to a single region: choose another folder for --shared",
			"%s 是某一统筹区的专用目录：请为 --shared 另选目录", c.Shared)
	}
	return textfile.Read(filepath.Join(c.Shared, authorityFolder, cli.NodesCA+".crt"), keycmd.PEMFileMax)
}

// Run makes the region's folder, whole or not at all.
func (c *regionInit) Run(ctx context.Context, p *cli.Program) error {
	if !federation.Region(c.Code).Valid() || c.Name == "" || len(c.Nodes) == 0 || len(c.Brokers) == 0 || c.Port < 1 {
		return cli.UsageErrorf("specify a six-digit region code, --name, --nodes, --brokers and a --port above 0 " +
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
	var request mail.AdmissionRequest
	err = cli.FillNewFolder(c.Out, func() error {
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
		err = errors.Join(err, p.Print("%s: api %s, admin %s\n", filepath.Join(c.Out, n.ID), n.URL(n.Reach.API),
			n.URL(n.Reach.Admin)))
	}
	return errors.Join(err,
		p.Print("%s: this folder is secret, so do not copy it to the nodes / 机密，请勿放在节点上\n",
			filepath.Join(c.Out, authorityFolder)),
		mail.PrintFingerprint(p, filepath.Join(c.Out, mail.RequestName), request.Identity()),
		p.Print("Send this request to the federation authority. After it replies, run "+
			"/ 请将此申请交给联盟办公室，之后: gateway region join %s\n", c.Out))
}

// readInputs returns the user's files of which every node gets a copy.
func (c *regionInit) readInputs(ctx context.Context, p *cli.Program) (folderContent, error) {
	shared := folderContent{}
	var err error
	for name, from := range map[string]string{
		"kafka-ca.pem": c.BrokerCA, "kafka.crt": c.BrokerCert, "kafka.key": c.BrokerKey, "kafka-password": c.PasswordFile,
		"rules.yaml": c.Rules,
	} {
		if from == "" {
			continue
		}
		if shared[name], err = textfile.Read(from, keycmd.PEMFileMax); err != nil {
			return nil, err
		}
	}
	if err = c.checkRules(p); err == nil && c.People != "" {
		shared["people.json"], err = c.convertPeople(ctx, p)
	}
	return shared, err
}

func (c *regionInit) checkRules(p *cli.Program) error {
	if c.Rules == "" {
		return nil
	}
	r, err := rulebook.ReadFile(c.Rules)
	if err != nil {
		operate.PrintRuleProblems(p, c.Rules, err)
		return operate.ErrInvalidRules
	}
	if r.Region != c.Code {
		return cli.RefuseWith("%s has the rules of region %s: correct its field region", "%s 是统筹区 %s 的规则：请更正其 region 字段",
			c.Rules, r.Region)
	}
	return nil
}

func (c *regionInit) convertPeople(ctx context.Context, p *cli.Program) ([]byte, error) {
	var list config.People
	err := c.CheckFile(ctx, p, bilingual.Format("nothing was created", "未生成任何文件"),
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
func (c *regionInit) makeKeys(p *cli.Program, shared folderContent) (mail.AdmissionRequest, error) {
	r := mail.AdmissionRequest{Protocol: federation.ProtocolInbox, Offer: federation.Member{
		Code: federation.Region(c.Code), Name: c.Name, Aliases: []string{}, State: federation.MemberPilot, Protocol: 1,
	}}
	flags := keycmd.RingFlags{Keys: filepath.Join(c.Out, "keys"), KEK: filepath.Join(c.Out, "kek")}
	fresh := keycmd.KeysInit{KeysFlags: keycmd.KeysFlags{Dir: flags.Keys, KEKFlags: keycmd.KEKFlags{KEK: flags.KEK}}}
	if err := fresh.Run(p.RedirectOutput(io.Discard)); err != nil {
		return r, err
	}
	err := flags.WithRing(func(ring *keyfile.Ring) error {
		key, err := keycmd.FindSigner(ring, "")
		from, to := p.Now().Add(-keycmd.Skew), p.Now().AddDate(0, 0, authority.OfferDays)
		if err = errors.Join(err, keycmd.AddKeys(ring, &r.Offer, from, to)); err != nil {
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

func (c *regionInit) writeNodes(
	p *cli.Program, nodes []nodePlan, shared folderContent, r mail.AdmissionRequest,
) error {
	var err error
	if shared[cli.NodesCA+".crt"], err = c.openNodesAuthority(p.Now()); err != nil {
		return err
	}
	if shared[platformsCA+".crt"], err = makeAuthority(c.Out, platformsCA, c.Code, p.Now()); err != nil {
		return err
	}
	issuer := cmp.Or(c.Shared, c.Out)
	for _, n := range nodes {
		own, failed := (&regionCert{Folder: issuer, Name: n.ID, Host: []string{n.Host}, Days: nodeDays}).issuePair(p)
		if failed != nil {
			return failed
		}
		maps.Copy(own, shared)
		if own[nodecmd.ConfigName], err = c.renderConfig(n, nodes, shared); err != nil {
			return err
		}
		if err = own.writeInto(filepath.Join(c.Out, n.ID)); err != nil {
			return err
		}
		if err = validateBeforeJoin(filepath.Join(c.Out, n.ID, nodecmd.ConfigName), r.Offer.Keys[0].Public); err != nil {
			return err
		}
	}
	text, err := json.MarshalIndent(r, "", "  ")
	if err != nil {
		return err
	}
	return cli.WriteNew(filepath.Join(c.Out, mail.RequestName), append(text, '\n'))
}

// validateBeforeJoin finds wrong flags before the office has certified keys for them. Any key stands in for the root.
func validateBeforeJoin(file string, public []byte) error {
	c, err := config.Read(file)
	if err != nil {
		return err
	}
	c.Directory.File = mail.DirectoryName
	c.Directory.Roots = []config.Root{{ID: "unknown", Public: base64.StdEncoding.EncodeToString(public)}}
	return c.Validate()
}

func (c *regionInit) renderConfig(n nodePlan, nodes []nodePlan, shared folderContent) ([]byte, error) {
	values := struct {
		kafkacmd.Flags

		Code, Data string
		Shared     bool
		Node       nodePlan
		Peers      []nodePlan
		Platforms  []config.Platform
	}{Flags: c.Flags, Code: c.Code, Data: "data", Shared: c.Shared != "", Node: n, Peers: nodes}
	if c.DataDir != "" {
		values.Data = filepath.Join(c.DataDir, n.ID)
		if values.Shared { // ids repeat from region to region
			values.Data = filepath.Join(c.DataDir, c.Code, n.ID)
		}
	}
	for _, file := range c.Platform {
		public, _, err := platformcheck.ReadKey(emm.New(), file)
		if err != nil {
			return nil, cli.Errorf("--platform: %w", err)
		}
		values.Platforms = append(values.Platforms,
			config.Platform{KeyID: accesscmd.KeyIDOf(file), Public: base64.StdEncoding.EncodeToString(public)})
	}
	functions := template.FuncMap{"quote": strconv.Quote, "file": func(name string) string {
		if _, there := shared[name]; there {
			return name
		}
		return `""`
	}}
	form, err := template.New(nodecmd.ConfigName).Funcs(functions).Parse(configTemplate)
	if err != nil {
		return nil, err
	}
	var text bytes.Buffer
	err = form.Execute(&text, values)
	return text.Bytes(), err
}
