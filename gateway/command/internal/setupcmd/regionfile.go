package setupcmd

// This file reads and checks region.yaml, the one file that describes a new region.

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"io"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"

	"gongji/crypto/sm/emm"
	"gongji/federation"
	"gongji/federation/root"
	"gongji/gateway/client/admin"
	"gongji/gateway/command/internal/accesscmd"
	"gongji/gateway/command/internal/cli"
	"gongji/gateway/command/internal/mail"
	"gongji/gateway/config"
	"gongji/gateway/corecheck"
	backups "gongji/gateway/internal/cluster/backup"
	"gongji/gateway/internal/cluster/kit"
	"gongji/gateway/internal/cluster/setup"
	"gongji/gateway/internal/domain/operator"
	"gongji/gateway/internal/formats/papers"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/serving/api"
	"gongji/gateway/internal/support/lists"
	"gongji/gateway/trust"
	"gongji/internal/bilingual"
	"gongji/internal/yamltext"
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
		corecheck.Amounts `yaml:",inline"`

		IDNumber string `yaml:"id_number"`
		Name     string `yaml:"name"`
	} `yaml:"core_sample"`

	path string // of the file itself
}

type staffEntry struct {
	Card string        `yaml:"card"`
	Role operator.Role `yaml:"role"`
}

type platformEntry struct {
	Request      string   `yaml:"request"`
	Roles        []string `yaml:"roles"`
	Institutions codeList `yaml:"institutions"`
}

// codeList is a list of codes, or a single word such as all.
type codeList []string

// UnmarshalYAML accepts both forms.
func (l *codeList) UnmarshalYAML(n *yaml.Node) error {
	if n.Kind == yaml.ScalarNode {
		*l = codeList{n.Value}
		return nil
	}
	return n.Decode((*[]string)(l))
}

// sampleRules is the value that selects the sample instead of a rules file.
const sampleRules = "sample"

// quotedValue matches a value in a message of the YAML decoder. It may be a person's.
var quotedValue = regexp.MustCompile(" `[^`]*`")

// readRegionFile leaves Core empty for the embedded account store, and Rules for the sample rules.
func readRegionFile(path string) (*regionFile, error) {
	text, err := mail.ReadMailed(path, config.FileMax)
	if err != nil {
		return nil, err
	}
	f := &regionFile{nodeList: nodeList{Port: defaultPort}}
	d := yaml.NewDecoder(bytes.NewReader(text))
	d.KnownFields(true)
	if err = d.Decode(f); err != nil && !errors.Is(err, io.EOF) {
		err = bilingual.Edit(cli.ExplainYAML(err), func(s string) string { return quotedValue.ReplaceAllString(s, "") })
	} else {
		err = cmp.Or(config.RejectMisleadingTexts(text), f.checkRequired())
	}
	if err = cmp.Or(yamltext.Check(text), err); err != nil {
		fix := bilingual.Errorf("Compare the file with docs/operations/setup.md.", "请对照该页更正。")
		return nil, cli.RefusedErrorf("%s: %w\n%w", path, err, fix)
	}
	if f.Core == config.AdapterEmbedded {
		f.Core = ""
	}
	if f.Rules == sampleRules {
		f.Rules = ""
	}
	if f.path, err = filepath.Abs(path); err == nil {
		f.resolvePaths()
	}
	return f, err
}

func (f *regionFile) checkRequired() error {
	switch {
	case f.Invitation == "" || f.Safe == "" || f.Backup.Target == "":
		return bilingual.Errorf("set invitation, safe and backup.target", "须填写 invitation、safe 和 backup.target")
	case f.Core == "":
		return bilingual.Errorf("set core to the file that connects the core system. Write core: embedded only if the "+
			"gateway itself is to keep the accounts, which cannot be changed later",
			"须在 core 中填写连接核心系统的文件。仅当由网关自己保存账户时才写 core: embedded，此后不能更改")
	case f.Rules == "":
		return bilingual.Errorf("set rules to the file with the region's rules. For a trial, write rules: sample",
			"须在 rules 中填写本统筹区的规则文件。试用时可写 rules: sample")
	}
	return nil
}

// listInputs returns the settings that name a file which only the setup reads.
func (f *regionFile) listInputs() []*string {
	paths := []*string{&f.path, &f.Invitation, &f.Core, &f.People, &f.Rules, &f.Institutions}
	for i := range f.Officers {
		paths = append(paths, &f.Officers[i])
	}
	for i := range f.Staff {
		paths = append(paths, &f.Staff[i].Card)
	}
	for i := range f.Platforms {
		paths = append(paths, &f.Platforms[i].Request)
	}
	return paths
}

func (f *regionFile) resolvePaths() {
	paths := append(f.listInputs(), &f.Safe, &f.CoreOwner, &f.Backup.S3File)
	if !strings.Contains(f.Backup.Target, "://") {
		paths = append(paths, &f.Backup.Target)
	}
	if f.SafePassphraseFile != promptWord {
		paths = append(paths, &f.SafePassphraseFile)
	}
	for _, p := range paths {
		if *p != "" && !filepath.IsAbs(*p) {
			*p = filepath.Join(filepath.Dir(f.path), *p)
		}
	}
}

// checkPlaces rejects a safe or a backup that would end up on the node's own disk, or in another region's.
func (f *regionFile) checkPlaces(node, region string) error {
	isFolder := !strings.Contains(f.Backup.Target, "://")
	switch parent := filepath.Dir(filepath.Clean(f.Safe)); {
	case backups.IsInside(f.Safe, node) || isFolder && backups.IsInside(f.Safe, f.Backup.Target):
		return cli.RefuseWith("safe must be outside the node's folder and the backup: choose a removable disk, and lock "+
			"it away afterward", "safe 不能位于节点目录或备份位置内：请使用可移动磁盘，并在事后存入保险柜")
	case cli.IsMissing(parent):
		return cli.RefuseWith("%s does not exist: mount the removable disk, or correct safe",
			"%s 不存在：请挂载可移动磁盘，或更正 safe", parent)
	case filepath.IsAbs(f.SafePassphraseFile) && backups.IsInside(f.SafePassphraseFile, node):
		return cli.RefuseWith("%s would stay on the node: keep the passphrase elsewhere, or omit safe_passphrase_file",
			"%s 会留在节点上：请将口令另行保管，或删去 safe_passphrase_file", f.SafePassphraseFile)
	case isFolder && backups.IsInside(f.Backup.Target, node):
		return cli.RefuseWith("backup.target must be outside the node's folder: choose shared storage at another site",
			"backup.target 不能位于节点目录内：请使用异地的共享存储")
	case isFolder && cli.IsMissing(f.Backup.Target):
		return refuseMissingTarget(f.Backup.Target)
	}
	return checkOwnSafe(f.Safe, region)
}

// readCore returns the settings of the core's file. That file must choose the adapter, because the choice is permanent.
func (f *regionFile) readCore() (config.Config, error) {
	if f.Core == "" {
		return config.Default(), nil
	}
	c, err := config.LoadAdapter(f.Core)
	text, unread := mail.ReadMailed(f.Core, config.FileMax)
	if err = cmp.Or(err, unread); err != nil {
		return c, err
	}
	var chosen struct{ Adapter struct{ Kind string } }
	if err = c.RejectMisleading(); err == nil && (yaml.Unmarshal(text, &chosen) != nil || chosen.Adapter.Kind == "") {
		err = bilingual.Errorf("set adapter.kind to postgres, mysql, rest or embedded",
			"请将 adapter.kind 设为 postgres、mysql、rest 或 embedded")
	}
	if err != nil {
		return c, cli.RefusedErrorf("%s: %w", f.Core, err)
	}
	return c, nil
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
		who := setup.Person{Name: card.Name, Role: e.Role, Public: card.Public, Card: card.Digest(emm.New().Sum)}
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
		if e.Institutions, err = api.ParseInstitutions(e.Institutions, e.Roles); err == nil {
			err = api.CheckKeyReach(e.Roles, e.Roles, e.Institutions)
		}
		if err != nil {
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
	c, err := f.readCore()
	if err != nil {
		return c, err
	}
	own := plan.Nodes[0]
	c.Region, c.NodeID, c.Listen, c.Peers, c.DataDir = plan.Region, own.ID, own.Listen(), plan.Peers(), kit.DataFolder
	c.TLS = config.TLS{CertFile: kit.CertificateFile, KeyFile: kit.KeyFile, CAFile: cli.NodesCA + ".crt"}
	c.AdminTLS = config.APITLS{CertFile: kit.CertificateFile, KeyFile: kit.KeyFile}
	c.APITLS = config.APITLS{CertFile: kit.CertificateFile, KeyFile: kit.KeyFile, ClientCAFile: platformsCA + ".crt"}
	c.Keys = config.Keys{Dir: kit.KeysFolder, KEKFile: kit.KEKFile}
	c.Operators.None, c.Operators.File = false, operatorsName
	c.SetupFile, c.RulesFile = setupName, f.Rules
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
	err = f.readPlatforms(plan, &c)
	return c, cmp.Or(err, c.Validate())
}
