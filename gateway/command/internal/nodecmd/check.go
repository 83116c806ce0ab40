package nodecmd

// This file has the command gateway check, and its steps about the region and the federation. Those about the node's
// machine are in checkmachine.go.

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"gongji/adapters"
	"gongji/crypto"
	"gongji/crypto/hsm"
	"gongji/crypto/keyfile"
	"gongji/crypto/sm/emm"
	"gongji/federation"
	"gongji/federation/kafkabus"
	wire "gongji/gateway/client/admin"
	"gongji/gateway/command/internal/cli"
	"gongji/gateway/command/internal/kafkacmd"
	"gongji/gateway/command/internal/keycmd"
	"gongji/gateway/config"
	"gongji/gateway/core"
	"gongji/gateway/internal/cluster/fitness"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/formats/rulebook"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/ops/admin"
	"gongji/gateway/internal/support/finding"
	"gongji/gateway/internal/support/lists"
	"gongji/gateway/trust"
	"gongji/internal/bilingual"
)

// Check is the command gateway check.
type Check struct {
	Config string `default:"gateway.yaml" placeholder:"FILE" help:"Configuration of a node of this machine."`
}

// Checker is one run of gateway check. The setup of a region runs some of its steps.
type Checker struct {
	findingPrinter

	conf      config.Config
	directory *federation.Directory // nil if there is none that the node would take
	newest    *federation.Directory // correctly signed, but possibly rejected; may be nil
	state     *ledger.InForce       // nil unless the state has been read
	payers    map[string][]byte     // encrypted identities by person number, only before the upgrade
}

// NewChecker returns a checker for a configuration. The directory in force may be nil.
func NewChecker(p *cli.Program, conf config.Config, inForce *federation.Directory) *Checker {
	return &Checker{findingPrinter: findingPrinter{p: p}, conf: conf, directory: inForce}
}

// Run continues after a failure, so that it reports them all. It changes no data, on the disk or at the brokers.
func (k *Check) Run(ctx context.Context, p *cli.Program) error {
	conf, err := config.Load(k.Config)
	c := NewChecker(p, conf, nil)
	if err != nil {
		cause := bilingual.Edit(err, func(s string) string { return strings.TrimPrefix(s, config.ErrInvalid.Error()+": ") })
		f := finding.Fail("the configuration is invalid", "配置不可用").
			Show(cause).
			Fix("Check --config, and see docs/gateway.example.yaml.", "请核对 --config，并对照 docs/gateway.example.yaml 更正。")
		c.Report("config", f)
		return c.Outcome()
	}
	for _, m := range conf.ListMisleading() {
		c.Report("config", finding.Fail("a value does not mean what it appears to mean", "取值的实际含义与字面不符").
			Show(p.Out.Sprintf("line %d: %s", m.Line, m.Key)).Fix(m.EN, m.ZH))
	}
	for _, r := range conf.ListRetired() {
		c.Report("config", finding.Warn("a retired key is ignored", "已停用的配置项被忽略").Show(r.Key).Fix(r.Step.EN, r.Step.ZH))
	}
	for _, f := range judgeUpgrade(conf) {
		c.Report("config", f)
	}
	if f := c.CheckSettings(); c.failed == 0 || f.Verdict == finding.Failed {
		c.Report("config", f)
	}
	machine := fitness.Machine{Config: conf, Now: p.Now(), Report: c.Report}
	machine.CheckFiles(k.Config)
	c.checkLeftovers(k.Config)
	machine.CheckTLS()
	c.checkAddresses(ctx)
	c.checkSites()
	c.checkDirectory(ctx)
	c.Report("keys", c.checkKeys())
	machine.CheckKeyStorage()
	c.Report("officers", c.checkOfficers())
	c.CheckKafka(ctx)
	c.checkRegion(ctx)
	c.Report("core", c.CheckCore(ctx))
	c.CheckBackup(ctx, conf.Backup.Target, conf.Backup.S3File)
	c.CheckBackup(ctx, conf.Backup.SecondTarget, conf.Backup.SecondS3File)
	c.Report("clock", c.checkClock())
	for _, dir := range fitness.ListFolders(conf) {
		c.Report("disk", c.checkDisk(dir))
	}
	return c.Outcome()
}

// nodesLeast is the smallest region that survives the loss of a node.
const nodesLeast = 3

// CheckSettings checks a valid configuration for unsafe settings.
func (c *Checker) CheckSettings() finding.Finding {
	switch slow := emm.CheckPlatform(); {
	case slow != nil && !c.conf.Crypto.VariableTime:
		return finding.Fail("timing on this processor may leak keys", "此处理器的运算时间可能泄露密钥").Show(slow).
			Fix("Use a processor with AES instructions, or set crypto.variable_time.",
				"请换用有 AES 指令的机器，或设置 crypto.variable_time。")
	case c.conf.Unsigned:
		return finding.Warn("unsigned requests are accepted", "接受未签名的请求").
			Fix("Remove the setting unsigned in production.", "生产环境请删除 unsigned。")
	case len(c.conf.Peers) < nodesLeast:
		return finding.Warn("losing one node would stop the region", "任一节点故障即停止服务").
			Fix("Run three nodes.", "请部署三个节点。")
	}
	return finding.Pass("valid", "配置有效").Show(c.conf.Region + " " + c.conf.NodeID)
}

func (c *Checker) checkDirectory(ctx context.Context) {
	found := kafkacmd.FindDirectory(ctx, c.p, c.conf) // CheckKafka reports a topic that cannot be read
	c.Report("roots", kafkacmd.JudgeRoots(c.p.Out, c.conf, found.InForce))
	c.directory, c.newest = found.InForce, found.Newest
	const (
		zh = "请向联盟办公室索取最新的 directory.json，并按其 roots.yaml 核对 directory.roots。"
		en = "Get the newest directory.json from the federation authority, and compare directory.roots with its roots.yaml."
	)
	if c.directory == nil {
		c.Report("directory", finding.Fail("the directory is rejected", "成员目录不可用").Show(found.Rejected).Fix(en, zh))
		return
	}
	if found.Rejected != nil {
		c.Report("directory", finding.Warn("the node rejects another directory", "节点不会接受另一份目录").
			Show(found.Rejected).Fix(en, zh))
	}
	c.reportDirectoryEnd(c.directory.Version(), c.directory.Expires())
	self, open := federation.Region(c.conf.Region), false
	for _, peer := range c.directory.Peers(self) {
		open = open || c.directory.PairOpen(self, peer, c.p.Now())
	}
	if m, member := c.directory.Member(self); !member {
		c.Report("directory", finding.Fail("this region is not a member", "本统筹区不是成员").Show(self).
			Fix("Ask the federation authority to run gateway office admit.", "请联盟办公室执行 gateway office admit。"))
	} else if !open || m.State == federation.MemberPaused || m.State == federation.MemberClosed {
		c.Report("directory", finding.Warn("no pair with a peer region is open today", "今日未与任何统筹区互通").
			Fix("Ask the federation authority to run gateway directory open-pair or resume.",
				"请联盟办公室执行 gateway directory open-pair 或 resume。"))
	}
}

// WithKeys opens the node's keys, in a folder or in a module.
func (c *Checker) withKeys(work func(crypto.KeyKeeper) error) error {
	k := c.conf.Keys
	if k.Module == "" {
		flags := keycmd.KeysFlags{Dir: k.Dir, KEKFlags: keycmd.KEKFlags{KEK: k.KEKFile, Passphrase: k.PassphraseFile}}
		return flags.WithRing(c.p, keycmd.OrderFor("check"), func(ring *keyfile.Ring) error { return work(ring) })
	}
	pin, err := keyfile.ReadPassphrase(k.PINFile)
	if err != nil {
		return err
	}
	module, err := hsm.Open(hsm.Options{Socket: k.Socket(), PIN: pin, Suite: emm.New()})
	if err != nil {
		return err
	}
	return errors.Join(work(module), module.Close())
}

func (c *Checker) checkKeys() finding.Finding {
	f := finding.Pass("the keys can be unlocked", "密钥可以打开")
	err := c.withKeys(func(ring crypto.KeyKeeper) error {
		for _, use := range []crypto.Use{crypto.UseSign, crypto.UseDecrypt, crypto.UseToken, crypto.UseEvidence} {
			if _, err := ring.Current(use); err != nil {
				return cli.Errorf("%s: %w", use, err)
			}
		}
		if c.directory != nil {
			f = c.compareKeys(ring)
		}
		return nil
	})
	if err != nil {
		return finding.Fail("the keys cannot be used", "密钥不可用").Show(err).Fix(
			"Copy keys and kek from another node of the region (cp -a), or start the key module. Do not generate new keys.",
			"请从本区其他节点复制 keys 和 kek（cp -a），或启动密钥模块；切勿重新生成。")
	}
	return f
}

func (c *Checker) compareKeys(ring crypto.KeyKeeper) finding.Finding {
	sign, _ := c.directory.SignKey(federation.Region(c.conf.Region), c.p.Now())
	seal, _ := c.directory.SealKey(federation.Region(c.conf.Region), c.p.Now())
	first := sign
	for _, k := range []federation.Key{sign, seal} {
		if public, err := ring.Public(k.ID); err != nil || !bytes.Equal(public, k.Public) {
			return finding.Fail("the keys do not match the valid keys in the directory", "密钥与目录中的有效密钥不符").Show(k.ID).Fix(
				"Copy the keys from another node, or ask the federation authority to list these keys.",
				"请从本区其他节点复制 keys，或请联盟办公室列入本区密钥。")
		}
		if k.NotAfter.Before(first.NotAfter) {
			first = k
		}
	}
	return c.judgeEnd(first.ID, first.NotAfter, renewKeyEN, renewKeyZH)
}

// What to do about a key or a certificate of the federation that ends.
const (
	renewKeyZH = "请其持有方按 docs/operations/keys.md 更新。"
	renewKeyEN = "Its owner must renew it. See docs/operations/keys.md."
)

func (c *Checker) checkOfficers() finding.Finding {
	if c.conf.Operators.None {
		return finding.Warn("the admin API requires no login", "运维接口无需登录").
			Fix("In production, set operators.file instead.", "生产环境请改用 operators.file。")
	}
	officers, err := admin.ReadOfficers(c.conf, emm.New())
	if errors.Is(err, admin.ErrTextAfterOfficers) {
		c.Report("officers", finding.Warn("the text after the closing brace is ignored", "右花括号之后的内容被忽略").
			Show(c.conf.Operators.File).Fix("Move each card into the list of officers.", "请将每份登记文件放入 officers 列表。"))
		err = nil
	}
	if err == nil {
		err = RequireTwoOfficers(officers)
	}
	if err != nil {
		return finding.Fail("the file of security officers is invalid", "安全管理员文件不可用").Show(err).Fix(
			"List at least two unchanged cards from gateway operators enroll in operators.file.",
			"请在 operators.file 中列出至少两份由 gateway operators enroll 生成且未经改动的登记文件。")
	}
	tokens, err := trust.OpenOperators(c.conf.Operators, emm.New(), nil)
	if err != nil {
		return finding.Fail("the file of the operators' CAs is invalid", "操作员 CA 文件不可用").Show(err).Fix(
			"List the root and each intermediate CA in operators.ca_file.", "请在 operators.ca_file 中列出根 CA 和各中间 CA。")
	}
	for _, f := range tokens.Findings(c.p.Now()) { // None of them stops the node.
		c.Report(f.Step, finding.Warn(f.What.EN, f.What.ZH).Show(f.Seen).Fix(f.Fix.EN, f.Fix.ZH))
	}
	names := lists.Map(officers, func(o wire.Enrollment) string { return o.Registration.Name })
	return finding.Pass("initial security officers", "首批安全管理员").Show(strings.Join(names, ", "))
}

// RequireTwoOfficers returns an error unless there are at least two officers, all with different names and keys.
func RequireTwoOfficers(officers []wire.Enrollment) error {
	names, publics := map[string]bool{}, map[string]bool{}
	for _, o := range officers {
		names[o.Registration.Name], publics[string(o.Registration.Public)] = true, true
	}
	if min(len(names), len(publics)) < max(cli.TwoPersons, len(officers)) {
		return cli.RefuseWith("specify at least two security officers with different names and keys",
			"请指定至少两名安全管理员，姓名和密钥各不相同")
	}
	return nil
}

// CheckKafka reports whether the node can use its topics.
func (c *Checker) CheckKafka(ctx context.Context) {
	self := federation.Region(c.conf.Region)
	lanes := []federation.Lane{{}} // the topic of directories
	if c.directory != nil {
		lanes = append(lanes, c.directory.Routes(self)...)
		if lacking := c.directory.ListWithoutInbox(self); len(lacking) > 0 {
			c.Report("kafka", fitness.JudgeInboxes(lacking))
		}
	}
	var troubles kafkabus.Troubles
	bus, err := kafkacmd.OpenNodeBus(c.conf)
	if err == nil {
		if troubles, err = bus.Look(ctx, lanes); err == nil {
			attempts := bus.TryLiveBrokers(ctx)
			c.checkBrokerEnds(attempts)
			troubles = append(troubles, kafkabus.ListTroubles(attempts)...)
		}
		err = errors.Join(err, bus.Close())
	}
	if err != nil {
		c.Report("kafka", finding.Fail("cannot connect to Kafka", "无法访问 Kafka").Show(err).
			Fix("Check the kafka section and its files. See docs/kafka.md.", "请按 docs/kafka.md 核对 kafka 配置及其文件。"))
	} else if len(troubles) == 0 {
		c.Report("kafka", finding.Pass("login and ACLs work, number of topics", "登录、ACL 正常，主题数").Show(len(lanes)))
	}
	for _, t := range troubles {
		c.Report("kafka", fitness.JudgeKafka(string(t.Kind), t, t.Kind == kafkabus.TroubleQuota || t.IsAboutPeers(self) ||
			t.Kind == kafkabus.TroubleTopic && c.conf.Kafka.CreateTopics))
	}
}

// checkBrokerEnds reports the brokers' certificates that expire soon.
func (c *Checker) checkBrokerEnds(attempts []kafkabus.Attempt) {
	for _, a := range attempts {
		f := c.judgeEnd("Kafka "+a.Address, a.Expires, "Ask the Kafka administrator to renew it.", "请 Kafka 管理员更新其证书。")
		if !a.Expires.IsZero() && f.Verdict != finding.Good {
			c.Report("expiry", f)
		}
	}
}

// CheckRules checks the region's initial rules.
func (c *Checker) CheckRules() finding.Finding {
	const (
		zh = "请在 rules_file（region.yaml 中为 rules）中指定本区今日有效的规则（docs/rules.md），并用 gateway rules check 检查。"
		en = "Set rules_file (rules in region.yaml) to the region's current rules (docs/rules.md), and test them with " +
			"gateway rules check."
	)
	switch r, err := c.ReadRules(); {
	case err != nil:
		return finding.Fail("there are no initial rules", "没有可用的规则").Show(err).Fix(en, zh)
	case r.Region != c.conf.Region:
		return finding.Fail("the rules belong to another region", "规则属于其他统筹区").Show(r.Region).Fix(en, zh)
	case r.EffectiveFrom.String() > c.p.ChinaDay(0):
		return finding.Fail("the rules are not in force yet", "规则尚未生效").Show(r.EffectiveFrom).Fix(en, zh)
	case slices.ContainsFunc(r.Premiums, func(p policy.Premium) bool { return p.InsuredYear == 0 }):
		return finding.Fail("the rules state a premium without its year", "规则中的保费未注明年度").Show(c.conf.RulesFile).Fix(
			"Add insured_year to each premium. If the region has already run, also run gateway rules apply.",
			"请为每种保费加上 insured_year。已运行的统筹区还须执行 gateway rules apply。")
	case rulebook.IsSample(r):
		return finding.Warn("the initial rules are a sample: the shares, limits and institutions are invented test data, "+
			"not the region's policy", "初始规则是示例：其比例、限额和定点机构均为虚构的测试数据，并非本区政策").
			Show(cmp.Or(c.conf.RulesFile, c.p.Out.Text("built-in"))).Fix(
			en+" If the region has already run, also run gateway rules apply.",
			zh+"已运行的统筹区还须执行 gateway rules apply。")
	}
	return finding.Pass("the initial rules are valid. After the first start, only gateway rules apply changes the rules",
		"初始规则有效。首次启动后，只能用 gateway rules apply 更改规则")
}

// CheckCore checks the core system, or the people file of a region that has none.
func (c *Checker) CheckCore(ctx context.Context) finding.Finding {
	var state wire.Core
	err := c.WithCore(ctx, func(system adapters.Core) error {
		state = admin.ProbeCore(ctx, c.conf.Adapter, system, nil)
		return nil
	})
	if errors.Is(err, core.ErrNone) {
		return checkPeopleFile(c.conf.Adapter.PeopleFile)
	}
	if err != nil {
		return fitness.JudgeCore(state).Show(err)
	}
	return fitness.JudgeCore(state)
}

func checkPeopleFile(file string) finding.Finding {
	if file == "" {
		return finding.Pass("embedded account store", "内置账本")
	}
	list, err := config.LoadPeople(file)
	if err != nil {
		return finding.Fail("the people file cannot be used", "人员文件不可用").Show(err).
			Fix("Clear adapter.people_file, and use gateway people import.",
				"请清空 adapter.people_file，改用 gateway people import。")
	}
	return finding.Pass("embedded account store, initial number of persons", "内置账本，初始人数").Show(len(list.People))
}
