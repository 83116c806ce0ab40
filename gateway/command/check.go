package command

// This file has the command gateway check, and its steps about the region and the federation. Those about the node's
// machine are in checkmachine.go.

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"gongji/crypto"
	"gongji/crypto/hsm"
	"gongji/crypto/keyfile"
	"gongji/crypto/sm/emm"
	"gongji/federation"
	"gongji/federation/kafkabus"
	"gongji/gateway/config"
	"gongji/gateway/core"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/formats/rulebook"
	"gongji/gateway/internal/ops/admin"
	"gongji/gateway/internal/support/finding"
	"gongji/gateway/internal/support/threshold"
	"gongji/gateway/trust"
)

// findingPrinter prints findings as they come.
type findingPrinter struct {
	p      *Program
	failed int
	found  map[string]bool // the steps that have warned or failed
	err    error
}

func (r *findingPrinter) report(step string, f finding.Finding) {
	if f.Step = step; f.Verdict == finding.Failed {
		r.failed++
	}
	if f.Verdict != finding.Good {
		if r.found == nil {
			r.found = map[string]bool{}
		}
		r.found[step] = true
	}
	p := r.p
	r.err = errors.Join(r.err, p.print("%s\n", r.p.out.formatFinding(f)))
}

// outcome is ErrRefused if a step has failed.
func (r *findingPrinter) outcome() error {
	if r.failed > 0 {
		return errors.Join(r.err, refuseWith("failed checks: %d (see the lines marked FAIL)", "%d 项未通过", r.failed))
	}
	return r.err
}

// judgeEnd judges something that expires; zh and en say how it is renewed.
func (r *findingPrinter) judgeEnd(what string, end time.Time, zh, en string) finding.Finding {
	seen := date.Of(end).String() + ", " + what
	switch left := end.Sub(r.p.now()); {
	case left <= 0:
		return finding.Fail("已到期", "expired").Show(seen).Fix(zh, en)
	case left < threshold.Expiry:
		return finding.Warn("即将到期", "expires soon").Show(seen).Fix(zh, en)
	}
	return finding.Pass("有效期至", "valid until").Show(seen)
}

func (r *findingPrinter) reportDirectoryEnd(version uint64, end time.Time) {
	r.report("directory", r.judgeEnd(r.p.out.Sprintf("version %d", version), end,
		"请联盟办公室续期：gateway office renew。", "Ask the federation authority to run gateway office renew."))
}

type nodeCheck struct {
	Config string `default:"gateway.yaml" placeholder:"FILE" help:"Configuration of a node of this machine."`
}

// nodeChecker is one run of gateway check.
type nodeChecker struct {
	findingPrinter

	conf      config.Config
	directory *federation.Directory // nil if there is none that the node would take
	newest    *federation.Directory // correctly signed, but possibly rejected; may be nil
}

// Run goes on after a failure, so that one run finds all. It leaves nothing behind, on the disk or at the brokers.
func (k *nodeCheck) Run(ctx context.Context, p *Program) error {
	conf, err := config.Load(k.Config)
	c := nodeChecker{findingPrinter: findingPrinter{p: p}, conf: conf}
	if err != nil {
		f := finding.Fail("配置不可用", "the configuration is invalid").
			Show(strings.TrimPrefix(err.Error(), config.ErrInvalid.Error()+": ")).
			Fix("请核对 --config，并对照 docs/gateway.example.yaml 更正。", "Check --config, and see docs/gateway.example.yaml.")
		if conf.Region != "" && len(conf.Directory.Roots) == 0 {
			f = f.Fix("联盟办公室答复后，请执行 gateway region join。",
				"Run gateway region join after the federation authority has replied.")
		}
		c.report("config", f)
		return c.outcome()
	}
	for _, m := range conf.ListMisleading() {
		c.report("config", finding.Fail("取值的实际含义与字面不符", "a value does not mean what it appears to mean").
			Show(p.out.Sprintf("line %d: %s", m.Line, m.Key)).Fix(m.ZH, m.EN))
	}
	if f := c.checkSettings(); c.failed == 0 || f.Verdict == finding.Failed {
		c.report("config", f)
	}
	c.checkFiles(k.Config)
	c.checkTLS()
	c.checkAddresses(ctx)
	c.checkSites()
	c.checkDirectory(ctx)
	c.report("keys", c.checkKeys())
	c.report("officers", c.checkOfficers())
	c.checkKafka(ctx)
	c.report("rules", c.checkRules())
	c.report("core", c.checkCore(ctx))
	c.checkBackup(ctx, conf.Backup.Target, conf.Backup.S3File)
	c.checkBackup(ctx, conf.Backup.SecondTarget, conf.Backup.SecondS3File)
	c.report("clock", c.checkClock())
	c.report("disk", c.checkDisk(conf.DataDir))
	for _, dir := range []string{conf.Audit.ArchiveDir, conf.Evidence.ArchiveDir, conf.Payments.ArchiveDir} {
		if dir != "" {
			c.report("disk", c.checkDisk(dir))
		}
	}
	return c.outcome()
}

// nodesLeast is the smallest region that survives the loss of a node.
const nodesLeast = 3

func (c *nodeChecker) checkSettings() finding.Finding {
	switch slow := emm.CheckPlatform(); {
	case slow != nil && !c.conf.Crypto.VariableTime:
		return finding.Fail("此处理器的运算时间可能泄露密钥", "timing on this processor may leak keys").Show(slow).
			Fix("请换用有 AES 指令的机器，或设置 crypto.variable_time。",
				"Use a processor with AES instructions, or set crypto.variable_time.")
	case c.conf.Unsigned:
		return finding.Warn("接受未签名的请求", "unsigned requests are accepted").
			Fix("生产环境请删除 unsigned。", "Remove the setting unsigned in production.")
	case len(c.conf.Peers) < nodesLeast:
		return finding.Warn("任一节点故障即停止服务", "losing one node would stop the region").
			Fix("请部署三个节点。", "Run three nodes.")
	}
	return finding.Pass("配置有效", "valid").Show(c.conf.Region + " " + c.conf.NodeID)
}

// judgeThreshold judges how many root keys a node requires under a directory.
func (v voice) judgeThreshold(nodeID string, threshold, roots int) finding.Finding {
	seen := v.Sprintf("%s, %d of %d", nodeID, threshold, roots)
	if threshold < twoPersons {
		return finding.Warn("单个根密钥即可签发本节点接受的目录", "a single root key can sign a directory that this node accepts").
			Show(seen).Fix("请按联盟办公室的 roots.yaml 设置 directory.threshold（至少为 2）和 directory.roots，然后重启节点。",
			"Copy directory.threshold (at least 2) and directory.roots from the federation authority's roots.yaml, and "+
				"restart the node.")
	}
	return finding.Pass("目录所需的根签名数", "root signatures required for a directory").Show(seen)
}

func (c *nodeChecker) checkDirectory(ctx context.Context) {
	found := c.p.findDirectory(ctx, c.conf) // checkKafka reports a topic that cannot be read
	c.report("roots", c.p.out.judgeRoots(c.conf, found.inForce))
	c.directory, c.newest = found.inForce, found.newest
	const (
		zh = "请向联盟办公室索取最新的 directory.json，并按其 roots.yaml 核对 directory.roots。"
		en = "Get the newest directory.json from the federation authority, and compare directory.roots with its roots.yaml."
	)
	if c.directory == nil {
		c.report("directory", finding.Fail("成员目录不可用", "the directory is rejected").Show(found.rejected).Fix(zh, en))
		return
	}
	if found.rejected != nil {
		c.report("directory", finding.Warn("节点不会接受另一份目录", "the node rejects another directory").
			Show(found.rejected).Fix(zh, en))
	}
	c.reportDirectoryEnd(c.directory.Version(), c.directory.Expires())
	self, open := federation.Region(c.conf.Region), false
	for _, peer := range c.directory.Peers(self) {
		open = open || c.directory.PairOpen(self, peer, c.p.now())
	}
	if m, member := c.directory.Member(self); !member {
		c.report("directory", finding.Fail("本统筹区不是成员", "this region is not a member").Show(self).
			Fix("请联盟办公室执行 gateway office admit。", "Ask the federation authority to run gateway office admit."))
	} else if !open || m.State == federation.MemberPaused || m.State == federation.MemberClosed {
		c.report("directory", finding.Warn("今日未与任何统筹区互通", "no pair with a peer region is open today").
			Fix("请联盟办公室执行 gateway directory open-pair 或 resume。",
				"Ask the federation authority to run gateway directory open-pair or resume."))
	}
}

// withKeys opens the node's keys, in a folder or in a module.
func (c *nodeChecker) withKeys(work func(crypto.KeyKeeper) error) error {
	k := c.conf.Keys
	if k.Module == "" {
		flags := keysFlags{Dir: k.Dir, kekFlags: kekFlags{KEK: k.KEKFile, Passphrase: k.PassphraseFile}}
		return flags.withRing(c.p, orderFor("check"), func(ring *keyfile.Ring) error { return work(ring) })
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

func (c *nodeChecker) checkKeys() finding.Finding {
	f := finding.Pass("密钥可以打开", "the keys can be unlocked")
	err := c.withKeys(func(ring crypto.KeyKeeper) error {
		for _, use := range []crypto.Use{crypto.UseSign, crypto.UseDecrypt, crypto.UseToken, crypto.UseEvidence} {
			if _, err := ring.Current(use); err != nil {
				return errorf("%s: %w", use, err)
			}
		}
		if c.directory != nil {
			f = c.compareKeys(ring)
		}
		return nil
	})
	if err != nil {
		return finding.Fail("密钥不可用", "the keys cannot be used").Show(err).Fix(
			"请从本区其他节点复制 keys 和 kek（cp -a），或启动密钥模块；切勿重新生成。",
			"Copy keys and kek from another node of the region (cp -a), or start the key module. Do not generate new keys.")
	}
	return f
}

func (c *nodeChecker) compareKeys(ring crypto.KeyKeeper) finding.Finding {
	sign, _ := c.directory.SignKey(federation.Region(c.conf.Region), c.p.now())
	seal, _ := c.directory.SealKey(federation.Region(c.conf.Region), c.p.now())
	first := sign
	for _, k := range []federation.Key{sign, seal} {
		if public, err := ring.Public(k.ID); err != nil || !bytes.Equal(public, k.Public) {
			return finding.Fail("密钥与目录中的有效密钥不符", "the keys do not match the valid keys in the directory").Show(k.ID).Fix(
				"请从本区其他节点复制 keys，或请联盟办公室列入本区密钥。",
				"Copy the keys from another node, or ask the federation authority to list these keys.")
		}
		if k.NotAfter.Before(first.NotAfter) {
			first = k
		}
	}
	return c.judgeEnd(first.ID, first.NotAfter, renewKeyZH, renewKeyEN)
}

// What to do about a key or a certificate of the federation that ends.
const (
	renewKeyZH = "请其持有方按 docs/operations/keys.md 更新。"
	renewKeyEN = "Its owner must renew it. See docs/operations/keys.md."
)

func (c *nodeChecker) checkOfficers() finding.Finding {
	if c.conf.Operators.None {
		return finding.Warn("运维接口无需登录", "the admin API requires no login").
			Fix("生产环境请改用 operators.file。", "In production, set operators.file instead.")
	}
	officers, err := admin.ReadOfficers(c.conf, emm.New())
	if err == nil {
		err = requireTwoOfficers(officers)
	}
	if err != nil {
		return finding.Fail("安全管理员文件不可用", "the file of security officers is invalid").Show(err).Fix(
			"两人各自执行 gateway operators enroll，再执行 gateway region join --officers。",
			"Two people must run gateway operators enroll. Then run gateway region join --officers.")
	}
	tokens, err := trust.OpenOperators(c.conf.Operators, emm.New(), nil)
	if err != nil {
		return finding.Fail("操作员 CA 文件不可用", "the file of the operators' CAs is invalid").Show(err).Fix(
			"请在 operators.ca_file 中列出根 CA 和各中间 CA。", "List the root and each intermediate CA in operators.ca_file.")
	}
	for _, f := range tokens.Findings(c.p.now()) { // None of them stops the node.
		c.report(f.Step, finding.Warn(f.What.ZH, f.What.EN).Show(f.Seen).Fix(f.Fix.ZH, f.Fix.EN))
	}
	names := make([]string, len(officers))
	for i, o := range officers {
		names[i] = o.Registration.Name
	}
	return finding.Pass("首批安全管理员", "initial security officers").Show(strings.Join(names, ", "))
}

func (c *nodeChecker) checkPairTopics(peers []federation.Region) {
	for _, code := range c.conf.Kafka.PairTopics {
		if !slices.Contains(peers, federation.Region(code)) {
			c.report("kafka", finding.Warn("kafka.pair_topics 中的代码不是目录中的对端",
				"a code in kafka.pair_topics is not a peer in the directory").Show(code).
				Fix("请更正或删除该代码。", "Correct or remove the code."))
		}
	}
}

func (c *nodeChecker) checkKafka(ctx context.Context) {
	self := federation.Region(c.conf.Region)
	lanes := []federation.Lane{{}} // the topic of directories
	if c.directory != nil {
		lanes = append(lanes, kafkabus.RoutesOf(c.directory, self, c.conf.Kafka.PairTopics)...)
		c.checkPairTopics(c.directory.Peers(self))
	}
	var troubles kafkabus.Troubles
	bus, err := openKafka(c.conf)
	if err == nil {
		troubles, err = bus.Look(ctx, lanes)
		err = errors.Join(err, bus.Close())
	}
	if err != nil {
		c.report("kafka", finding.Fail("无法访问 Kafka", "cannot connect to Kafka").Show(err).
			Fix("请按 docs/kafka.md 核对 kafka 配置及其文件。", "Check the kafka section and its files. See docs/kafka.md."))
	} else if len(troubles) == 0 {
		c.report("kafka", finding.Pass("登录、ACL 正常，主题数", "login and ACLs work, number of topics").Show(len(lanes)))
	}
	for _, t := range troubles {
		en, zh := t.Describe()
		f := finding.Fail("Kafka 异常", "Kafka has a problem").Show(t.Kind).Fix(zh, en)
		if t.Cause != nil {
			f.Seen += ": " + t.Cause.Error()
		}
		if t.Kind == kafkabus.TroubleQuota || t.IsAboutPeers(self) ||
			t.Kind == kafkabus.TroubleTopic && c.conf.Kafka.CreateTopics {
			f.Verdict = finding.Warning
		}
		c.report("kafka", f)
	}
}

func (c *nodeChecker) checkRules() finding.Finding {
	const (
		zh = "请在 rules_file 中指定本区今日有效的规则（docs/rules.md），并用 gateway rules check 检查。"
		en = "Set rules_file to the region's current rules (docs/rules.md), and test them with gateway rules check."
	)
	read, from := rulebook.LoadBuiltIn, c.conf.Region
	if c.conf.RulesFile != "" {
		read, from = rulebook.ReadFile, c.conf.RulesFile
	}
	switch r, err := read(from); {
	case err != nil:
		return finding.Fail("没有可用的规则", "there are no initial rules").Show(err).Fix(zh, en)
	case r.Region != c.conf.Region:
		return finding.Fail("规则属于其他统筹区", "the rules belong to another region").Show(r.Region).Fix(zh, en)
	case r.EffectiveFrom.String() > c.p.chinaDay(0):
		return finding.Fail("规则尚未生效", "the rules are not in force yet").Show(r.EffectiveFrom).Fix(zh, en)
	case rulebook.IsSample(r):
		return finding.Warn("初始规则是示例：其比例、限额和定点机构均为虚构的测试数据，并非本区政策",
			"the initial rules are a sample: the shares, limits and institutions are invented test data, not the region's "+
				"policy").
			Show(cmp.Or(c.conf.RulesFile, c.p.out.Text("built-in"))).Fix(zh+"已运行的统筹区还须执行 gateway rules apply。",
			en+" If the region has already run, also run gateway rules apply.")
	}
	return finding.Pass("规则有效", "valid").Show(from)
}

func (c *nodeChecker) checkCore(ctx context.Context) finding.Finding {
	system, closer, err := core.Open(ctx, c.conf, core.Deps{
		Logger: slog.New(slog.DiscardHandler), Registerer: prometheus.NewRegistry(),
	})
	if errors.Is(err, core.ErrNone) {
		return checkPeopleFile(c.conf.Adapter.PeopleFile)
	}
	if err != nil {
		return failCore(err)
	}
	defer func() { _ = closer.Close() }() // it was only asked
	return judgeCore(admin.ProbeCore(ctx, c.conf.Adapter, system, nil))
}

func checkPeopleFile(file string) finding.Finding {
	if file == "" {
		return finding.Pass("内置账本", "embedded account store")
	}
	list, err := config.LoadPeople(file)
	if err != nil {
		return finding.Fail("人员文件不可用", "the people file cannot be used").Show(err).
			Fix("请清空 adapter.people_file，改用 gateway people import。",
				"Clear adapter.people_file, and use gateway people import.")
	}
	return finding.Pass("内置账本，初始人数", "embedded account store, initial number of persons").Show(len(list.People))
}
