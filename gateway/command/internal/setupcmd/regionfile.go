package setupcmd

// This file reads and checks region.yaml, the one file that describes a new region.

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"

	"gongji/crypto/sm/emm"
	"gongji/federation"
	"gongji/federation/root"
	"gongji/gateway/client/admin"
	"gongji/gateway/command/internal/accesscmd"
	"gongji/gateway/command/internal/accounts"
	"gongji/gateway/command/internal/cli"
	"gongji/gateway/command/internal/mail"
	"gongji/gateway/config"
	"gongji/gateway/internal/cluster/kit"
	"gongji/gateway/internal/cluster/setup"
	"gongji/gateway/internal/domain/operator"
	"gongji/gateway/internal/formats/papers"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/serving/api"
	"gongji/gateway/internal/support/lists"
	"gongji/gateway/internal/support/textfile"
	"gongji/gateway/trust"
	"gongji/internal/bilingual"
)

// regionFile is region.yaml. Its paths are relative to its folder.
type regionFile struct {
	Invitation string `yaml:"invitation"`
	nodeList   `yaml:",inline"`

	SafePassphraseFile string `yaml:"safe_passphrase_file"`

	Safe         string `yaml:"safe"`
	Core         string `yaml:"core"`
	CoreOwner    string `yaml:"core_owner"`
	People       string `yaml:"people"`
	Rules        string `yaml:"rules"`
	Institutions string `yaml:"institutions"`
	Backup       struct {
		Target string `yaml:"target"`
		S3File string `yaml:"s3_file"`
	} `yaml:"backup"`
	Bank struct {
		Account string `yaml:"account"`
		Holder  string `yaml:"holder"`
		Name    string `yaml:"name"`
	} `yaml:"bank"`
	Officers  []string        `yaml:"officers"`
	Staff     []staffEntry    `yaml:"staff"`
	Platforms []platformEntry `yaml:"platforms"`

	CoreSample struct {
		IDNumber string `yaml:"id_number"`
		Name     string `yaml:"name"`
		Balance  string `yaml:"balance"`
	} `yaml:"core_sample"`
}

type staffEntry struct {
	Card string        `yaml:"card"`
	Role operator.Role `yaml:"role"`
}

type platformEntry struct {
	Request      string   `yaml:"request"`
	Roles        []string `yaml:"roles"`
	Institutions []string `yaml:"institutions"`
}

// nodeList says where the nodes run, in region.yaml and on the command line of a restore.
type nodeList struct {
	Nodes []string `required:"" placeholder:"ID[=HOST]" yaml:"nodes" help:"Nodes, this one first."`
	Sites []string `placeholder:"SITE" yaml:"sites" help:"Data center of each node, in the order of --nodes."`
	Names []string `placeholder:"HOST" yaml:"names" help:"Further host names for every node's certificate."`
	Port  int      `default:"18000" yaml:"port" help:"API port. Admin and peer ports follow."`
}

const (
	defaultPort = 18000
	portMax     = 65000
	namesMax    = 16
)

// newPlan returns a plan with the nodes.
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
	nodes, err := (&regionInit{Nodes: l.Nodes, Port: l.Port}).planNodes()
	if err == nil {
		err = assignSites(nodes, l.Sites)
	}
	for _, n := range nodes {
		node := setup.NodeAt(n.ID, n.Reach.Peer)
		node.Site = n.Site
		plan.Nodes = append(plan.Nodes, node)
	}
	return plan, err
}

func readRegionFile(path string) (*regionFile, error) {
	f := &regionFile{nodeList: nodeList{Port: defaultPort}}
	text, err := textfile.Read(path, config.FileMax)
	if err == nil {
		text, err = textfile.DecodeText(text)
	}
	if err != nil {
		return nil, err
	}
	d := yaml.NewDecoder(bytes.NewReader(text))
	d.KnownFields(true)
	if err = d.Decode(f); err == nil && !errors.Is(d.Decode(new(yaml.Node)), io.EOF) {
		err = cli.Errorf("the file has more than one YAML document")
	}
	if err != nil && !errors.Is(err, io.EOF) {
		fix := bilingual.Errorf("Compare the file with docs/operations/setup.md.", "请对照该页更正。")
		return nil, cli.RefusedErrorf("%s: %w\n%w", path, cli.ExplainYAML(err), fix)
	}
	if f.Invitation == "" || f.Safe == "" || f.Backup.Target == "" {
		return nil, cli.RefuseWith("%s must set invitation, safe and backup.target: see docs/operations/setup.md",
			"%s 须填写 invitation、safe 和 backup.target：见 docs/operations/setup.md", path)
	}
	dir, err := filepath.Abs(filepath.Dir(path))
	f.resolvePaths(dir)
	return f, err
}

func (f *regionFile) resolvePaths(dir string) {
	paths := []*string{
		&f.Invitation, &f.Safe, &f.Core, &f.CoreOwner, &f.People, &f.Rules, &f.Institutions,
		&f.Backup.S3File,
	}
	if !strings.Contains(f.Backup.Target, "://") {
		paths = append(paths, &f.Backup.Target)
	}
	if f.SafePassphraseFile != promptWord {
		paths = append(paths, &f.SafePassphraseFile)
	}
	for i := range f.Officers {
		paths = append(paths, &f.Officers[i])
	}
	for i := range f.Staff {
		paths = append(paths, &f.Staff[i].Card)
	}
	for i := range f.Platforms {
		paths = append(paths, &f.Platforms[i].Request)
	}
	for _, p := range paths {
		if *p != "" && !filepath.IsAbs(*p) {
			*p = filepath.Join(dir, *p)
		}
	}
}

// readBank returns the bank account, if the directory can list it.
func (f *regionFile) readBank(code federation.Region) (federation.BankAccount, error) {
	a := federation.BankAccount{Number: f.Bank.Account, Holder: f.Bank.Holder, Bank: f.Bank.Name}
	if a == (federation.BankAccount{}) {
		return a, nil
	}
	return a, root.SetBankAccount(&federation.DirectoryData{Members: []federation.Member{{Code: code}}}, code, a)
}

// readStaff adds the officers and the other operators to the plan and to its content.
func (f *regionFile) readStaff(plan *setup.Plan, content *setup.Content, c config.Operators, now time.Time) error {
	tokens, unread := trust.OpenOperators(c, emm.New(), nil)
	if unread != nil {
		return unread
	}
	var entries []staffEntry
	for _, card := range f.Officers {
		entries = append(entries, staffEntry{card, operator.RoleSecurity})
	}
	if len(entries) < cli.TwoPersons || len(entries) >= kit.HoldersMax || len(entries)+len(f.Staff) > access.OperatorsMax {
		return cli.RefuseWith("list 2 to %d officers, and at most %d people in total", "请列出 2 至 %d 名安全管理员，总人数不超过 %d",
			kit.HoldersMax-1, access.OperatorsMax)
	}
	for i, e := range append(entries, f.Staff...) {
		if !e.Role.Valid() || i >= len(entries) && e.Role == operator.RoleSecurity {
			return cli.RefuseWith("%s: the role must be operator, auditor or observer", "%s：角色应为 operator、auditor 或 observer",
				e.Card)
		}
		card, err := readStaffCard(e, tokens, now)
		if err != nil {
			return err
		}
		if slices.ContainsFunc(plan.People, func(p setup.Person) bool {
			return p.Name == card.Name || bytes.Equal(p.Public, card.Public)
		}) {
			return cli.RefuseWith("%s has the name or the key of another card: list each person once",
				"%s 的姓名或密钥与另一份登记文件相同：每人只能列出一次", e.Card)
		}
		who := setup.Person{Name: card.Name, Role: e.Role, Public: card.Public}
		if e.Role == operator.RoleSecurity {
			who.Recovery = card.Recovery.Public
			content.Recovery = append(content.Recovery, access.RecoveryKey{Holder: who.Name, Public: who.Recovery})
		}
		plan.People = append(plan.People, who)
		content.Staff = append(content.Staff, admin.Enrollment{Registration: card.Registration, Role: e.Role})
	}
	return nil
}

func readStaffCard(e staffEntry, tokens *trust.Operators, now time.Time) (operator.Card, error) {
	card, err := cli.ParseFile(e.Card, config.FileMax, mail.ParseMailed[operator.Card])
	switch {
	case err != nil || card.Check(emm.New()) != nil:
		return card, errors.Join(err, cli.RefuseWith(
			"%s is not a valid registration: create one with gateway operators enroll",
			"%s 不是有效的登记文件：请用 gateway operators enroll 生成", e.Card))
	case e.Role == operator.RoleSecurity &&
		(card.Recovery == nil || card.Recovery.Check(emm.New(), &card.Registration) != nil):
		return card, cli.RefuseWith("%s has no valid recovery key: repeat gateway operators enroll with --officer",
			"%s 没有有效的恢复密钥：请加 --officer 重新执行 gateway operators enroll", e.Card)
	}
	if why := tokens.Check(&card.Registration, card.Certificate, now); why != nil {
		return card, cli.RefuseWith("%s: %s", "%s：%s", e.Card, bilingual.Text{EN: why.EN, ZH: why.ZH})
	}
	return card, nil
}

// readPlatforms adds the platforms to the plan and to the configuration. Each key is bound to its platform's TLS key.
func (f *regionFile) readPlatforms(plan *setup.Plan, c *config.Config) error {
	for _, e := range f.Platforms {
		request, err := accesscmd.ReadPlatformRequest(e.Request)
		if err != nil {
			return err
		}
		roles := lists.Map(e.Roles, func(role string) api.Role { return api.Role(role) })
		if !api.ValidRoles(roles) {
			return cli.RefuseWith("%s: choose roles from all, read, payments, grants, refunds, statements and supervision",
				"%s：roles 请从 all、read、payments、grants、refunds、statements 和 supervision 中选择", e.Request)
		}
		if e.Institutions, err = api.ParseInstitutions(e.Institutions, e.Roles); err != nil {
			return cli.RefusedErrorf("%s: %w", e.Request, err)
		}
		digest := sha256.Sum256(request.TLSPublic)
		c.Platforms = append(c.Platforms, config.Platform{
			KeyID: request.Name, Platform: request.Name, Roles: e.Roles, CertDigest: hex.EncodeToString(digest[:]),
			Public: base64.StdEncoding.EncodeToString(request.Public), Institutions: e.Institutions,
		})
		plan.Platforms = append(plan.Platforms, setup.Platform{
			Name: request.Name, Roles: e.Roles, Fingerprint: request.Fingerprint, TLS: request.TLSPublic,
			Institutions: e.Institutions,
		})
	}
	return nil
}

// newConfig returns the founder's configuration. Only the user's own files have absolute paths.
func (f *regionFile) newConfig(invitation *papers.Invitation, plan *setup.Plan) (config.Config, error) {
	c := config.Default()
	if f.Core != "" {
		var err error
		if c, err = config.LoadAdapter(f.Core); err != nil {
			return c, err
		}
		if err = c.RejectMisleading(); err != nil {
			return c, err
		}
	}
	own := plan.Nodes[0]
	c.Region, c.NodeID, c.Listen, c.Peers, c.DataDir = plan.Region, own.ID, own.Listen(), plan.Peers(), kit.DataFolder
	c.TLS = config.TLS{CertFile: kit.CertificateFile, KeyFile: kit.KeyFile, CAFile: cli.NodesCA + ".crt"}
	c.AdminTLS = config.APITLS{CertFile: kit.CertificateFile, KeyFile: kit.KeyFile}
	c.APITLS = config.APITLS{CertFile: kit.CertificateFile, KeyFile: kit.KeyFile, ClientCAFile: platformsCA + ".crt"}
	c.Keys = config.Keys{Dir: kit.KeysFolder, KEKFile: kit.KEKFile}
	c.Operators.None, c.Operators.File = false, operatorsName
	c.SetupFile, c.RulesFile = setupName, cmp.Or(f.Rules, c.RulesFile)
	c.Backup.Target, c.Backup.S3File = f.Backup.Target, f.Backup.S3File
	c.Directory = config.Directory{
		File: mail.DirectoryName, Threshold: invitation.Roots.Threshold, RequireCertificates: true,
	}
	for _, k := range invitation.Roots.Keys {
		c.Directory.Roots = append(c.Directory.Roots,
			config.Root{ID: k.ID, Public: base64.StdEncoding.EncodeToString(k.Public)})
	}
	c.Kafka.Brokers, c.Kafka.TLS.ServerName = invitation.Kafka.Brokers, invitation.Kafka.ServerName
	if invitation.Kafka.CA != "" {
		c.Kafka.TLS.CAFile = kafkaCAName
	}
	err := f.readPlatforms(plan, &c)
	return c, cmp.Or(err, c.Validate())
}

// warnOfUnlisted finds mistyped codes. It only warns, because the rules can list institutions too.
func (f *regionFile) warnOfUnlisted(p *cli.Program, list []admin.Institution) {
	for _, e := range f.Platforms {
		for _, code := range e.Institutions {
			if !slices.ContainsFunc(list, func(i admin.Institution) bool { return i.Code == code }) {
				p.Warn("warning: %[1]s lacks the institution %[2]s of %[3]s. Check the code, unless the rules list it / "+
					"警告：%[1]s 中没有 %[3]s 的机构 %[2]s。除非规则中已列出，请核对该代码\n", f.Institutions, code, e.Request)
			}
		}
	}
}

// readTables reads the institutions into the content, and the insured people into the files.
func (f *regionFile) readTables(
	ctx context.Context, p *cli.Program, content *setup.Content, files folderContent,
) error {
	if f.Institutions != "" {
		list, err := (&accounts.InstitutionsImport{File: f.Institutions, Action: "put"}).ReadFile(ctx, p)
		if err != nil {
			return errors.Join(err, cli.RefuseWith("correct %s, or omit it and run gateway institutions import after the start",
				"请更正 %s，或先删去该项，启动后再执行 gateway institutions import", f.Institutions))
		}
		content.Institutions = list.Put
		f.warnOfUnlisted(p, list.Put)
	}
	if f.People == "" {
		return nil
	}
	var err error
	files[peopleName], err = (&regionInit{People: f.People}).convertPeople(ctx, p)
	return err
}
