package node

// This file has the probes by which a node tests whether it could lead.

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"gongji/consensus"
	"gongji/consensus/raftlog"
	"gongji/gateway/client/admin"
	"gongji/gateway/config"
	"gongji/gateway/internal/cluster/fitness"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/formats/rulebook"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/support/finding"
	"gongji/internal/bilingual"
	"gongji/internal/daemon"
)

// The steps of the health check that other code refers to.
const (
	stepCore    = "core"
	stepKafka   = "kafka"
	stepBrokers = "brokers" // Some brokers work, and others do not.
	stepClients = "clients"
	stepBackup  = "backup"
	stepPeers   = "peers"
)

// refreshWithin is how long the status waits for new results. It then reports the previous ones.
const refreshWithin = 3 * time.Second

// isChecked reports whether the node runs its health check.
func (n *Node) isChecked() bool { return !n.deps.Silent || n.deps.ChecksHealth }

func (n *Node) openFitness() error {
	var probes []*fitness.Probe
	if n.isChecked() {
		n.shared = fitness.ListShared(n.cfg)
		probes = []*fitness.Probe{{Step: "files", Run: n.newMachineProbe()}, {Step: stepPeers, Run: n.probePeers}}
		probes = append(probes, &fitness.Probe{Step: "output", Run: n.probeHangs})
	}
	if n.isChecked() && !n.practice {
		login := n.newLoginProbe()
		login.HangsAfter = failingFor // Its timeout does not cover the connection file.
		probes = append(probes, login, &fitness.Probe{Step: stepKafka, Run: n.probeKafka},
			&fitness.Probe{Step: stepBackup, Run: n.probeBackup})
	}
	n.fitness = fitness.NewMonitor(n.cfg.NodeID, n.deps.Logger, probes...)
	n.coreWatch.Monitor = fitness.NewMonitor(n.cfg.NodeID, n.deps.Logger, n.newCoreProbe())
	n.closers = append(n.closers, n.fitness, n.coreWatch.Monitor)
	n.registry.MustRegister(prometheus.NewCounterFunc(prometheus.CounterOpts{
		Name: "gongji_output_lines_lost_total", Help: "Log lines that this process could not write to standard output.",
	}, func() float64 { return float64(n.findOutput().CountLost()) }))
	return n.registry.Register(prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "gongji_checks_failed",
		Help: "Failed steps of this node's health check, which tests whether it could lead. gateway status names them.",
	}, func() float64 { return float64(len(n.listFailedSteps())) }))
}

func (n *Node) runChecks(ctx context.Context) error {
	var running sync.WaitGroup
	defer running.Wait()
	running.Go(func() { n.fitness.Run(ctx) })
	running.Go(func() { n.coreWatch.Run(ctx) })
	return leader.Run(ctx, n.log, n.yieldWhenFailing)
}

func (n *Node) listFailedSteps() []string {
	var steps []string
	for _, f := range n.fitness.ListFindings() {
		if f.Failed && !slices.Contains(steps, f.Step) {
			steps = append(steps, f.Step)
		}
	}
	return steps
}

// checkHealth renews the results for the status, and returns the state of the core system.
func (n *Node) checkHealth(ctx context.Context) admin.Core {
	brief, cancel := context.WithTimeout(ctx, refreshWithin)
	defer cancel()
	var refreshing sync.WaitGroup
	defer refreshing.Wait()
	refreshing.Go(func() { n.fitness.Refresh(brief, fitness.Fresh, 0) })
	refreshing.Go(func() { n.checkOpenings(ctx) })
	return n.askCore(ctx)
}

func (n *Node) findOutput() *daemon.Output {
	output, _ := n.deps.Output.(*daemon.Output)
	return cmp.Or(output, new(daemon.Output))
}

func (n *Node) hangs() bool { return n.findOutput().Hangs() || n.fitness.Hangs() }

// probeHangs reports what the node has stopped waiting for.
func (n *Node) probeHangs(_ context.Context, report fitness.Report) {
	if n.findOutput().Hangs() {
		report("output", finding.Fail("standard output is not being read, so log lines may be lost", "标准输出未被读取，日志可能丢失").
			Fix("Restart that node's log collector.", "请重启该节点的日志采集程序。"))
	}
	for _, setting := range n.files.ListHanging() {
		report("files", finding.Fail("reading a file hangs", "读取文件无响应").Show(setting).
			Fix("Check the file's mount.", "请检查该文件的挂载。"))
	}
	if n.notices.IsFailing() {
		report("notices", finding.Warn("the leader cannot deliver to a webhook", "主节点无法向某个通知地址投递").
			Fix("Run gateway notices list, and check that node's network.", "请执行 gateway notices list，并检查该节点的网络。"))
	}
	if n.telemetry.tracer.IsFailing() {
		report("traces", finding.Warn("the trace collector is unavailable", "追踪采集器不可用").
			Fix("Check traces.endpoint and the network.", "请检查 traces.endpoint 和网络。"))
	}
}

// newMachineProbe returns the test of what the node needs at its next start.
func (n *Node) newMachineProbe() func(context.Context, fitness.Report) {
	loaded, _ := config.Load(n.deps.ConfigFile) // A caller may have changed n.cfg after reading the file.
	started, c := fitness.ListSettings(loaded), n.cfg
	c.RulesFile, c.Adapter.PeopleFile, c.Directory.File = "", "", "" // The state has imported them.
	var opened fs.FileInfo
	return func(_ context.Context, report fitness.Report) {
		if n.keyWatch.unreadable.Load() && n.keys.Reload() != nil {
			report("keys", finding.Fail("the key folder cannot be read again", "无法重新读取密钥目录").Show(c.Keys.Dir).
				Fix("Run gateway check on that node before its next restart.", "请在下次重启前，在该节点上执行 gateway check。"))
		}
		n.files.Check()
		for _, setting := range n.files.ListFailing() {
			report("files", finding.Fail("a changed file is unusable, and would fail at the next start", "修改后的文件不可用，节点重启后将无法工作").
				Show(setting).Fix("Put the previous file back. That node's log and gateway check name it.",
				"请放回原文件。该节点的日志和 gateway check 会指出是哪个文件。"))
		}
		if n.deps.ConfigFile == "" { // Deps may replace any file.
			return
		}
		report("config", started.CheckFile(n.deps.ConfigFile))
		m := fitness.Machine{Config: c, Now: n.deps.Clock(), Report: func(step string, f finding.Finding) {
			if f.Verdict == finding.Failed { // The list of expiries has the warnings.
				report(step, f)
			}
		}}
		m.CheckFiles(n.deps.ConfigFile)
		m.CheckTLS()
		if now, _ := os.Stat(c.DataDir); opened == nil {
			opened = now
		} else if !os.SameFile(opened, now) {
			report("disk", finding.Fail("data_dir was replaced while the node was running", "data_dir 在节点运行期间被替换").
				Show(c.DataDir).Fix("Stop the node, put the folder or mount back, and start it.", "请停止节点，放回原目录或挂载，再启动它。"))
		}
		for _, dir := range fitness.ListFolders(c) {
			_, _, f := fitness.TryFolder(c, dir)
			report("disk", f)
		}
	}
}

// explainOwner names the wrong owner that has kept the node from starting, if there is one.
func (n *Node) explainOwner(err error) error {
	if !errors.Is(err, fs.ErrPermission) && !errors.Is(err, raftlog.ErrDisk) {
		return err
	}
	for _, dir := range append(fitness.ListFolders(n.cfg), n.cfg.Keys.Dir) {
		if f := fitness.CheckOwners(n.cfg, dir); f.Verdict == finding.Failed {
			problem := bilingual.Errorf("%s", "%s: %s", bilingual.Text{EN: f.EN, ZH: f.ZH}, f.Seen)
			fix := bilingual.Errorf("%s", "%s", bilingual.Text{EN: f.FixEN, ZH: f.FixZH})
			return fmt.Errorf("%w\n%w\n%w", problem, fix, err)
		}
	}
	return err
}

// listOtherVoters returns the configured peers until the log has members.
func (n *Node) listOtherVoters() []consensus.Member {
	all := n.log.Members()
	if len(all) == 0 {
		for _, p := range n.cfg.Peers {
			all = append(all, consensus.Member{ID: p.ID, Addr: p.Addr, Voter: true})
		}
	}
	return slices.DeleteFunc(all, func(m consensus.Member) bool { return !m.Voter || m.ID == n.cfg.NodeID })
}

// askVoters returns a response or nil for each other voter.
func (n *Node) askVoters(ctx context.Context, question string) [][]byte {
	others := n.listOtherVoters()
	answers := make([][]byte, len(others))
	var asking sync.WaitGroup
	for i, m := range others {
		asking.Go(func() { answers[i] = n.askMember(ctx, m, question) })
	}
	asking.Wait()
	return answers
}

// listShared adds the CAs whose clients the node accepts. Their files can change while it runs.
func (n *Node) listShared() fitness.Settings {
	all := fitness.Settings{}
	maps.Copy(all, n.shared)
	for key, path := range map[string]string{
		"api_tls.client_ca_file": n.cfg.APITLS.ClientCAFile, "admin_tls.client_ca_file": n.cfg.AdminTLS.ClientCAFile,
		"front.client_ca_file": n.cfg.Front.ClientCAFile,
	} {
		authorities, err := readAuthorities(path)
		if err != nil { // It is not set, or the check of the files reports it.
			continue
		}
		keys := map[string]bool{}
		for _, a := range authorities {
			keys[string(a.RawSubjectPublicKeyInfo)] = true
		}
		all[key] = fmt.Sprintf("%x", sha256.Sum256(fmt.Append(nil, keys))) // fmt sorts a map
	}
	return all
}

func (n *Node) probePeers(ctx context.Context, report fitness.Report) {
	others := n.listOtherVoters()
	failures := make([]error, len(others))
	var trying sync.WaitGroup
	for i, m := range others {
		trying.Go(func() { failures[i] = n.log.TryAddress(ctx, m.Addr) })
	}
	var settings []fitness.Settings
	for _, answer := range n.askVoters(ctx, askSettings) {
		var s fitness.Settings
		if json.Unmarshal(answer, &s) == nil {
			settings = append(settings, s)
		}
	}
	if f := n.listShared().Compare(settings); f.Verdict == finding.Failed {
		report(stepClients, f)
	} else {
		report("config", f)
	}
	trying.Wait()
	var silent []string
	for i, m := range others {
		if err := failures[i]; err != nil && !errors.Is(err, consensus.ErrStopped) {
			silent = append(silent, m.ID)
			report(stepPeers, finding.Fail("a member cannot be reached", "无法连接某个成员").
				Show(fmt.Sprintf("→ %s (%s): %v", m.ID, m.Addr, err)).Fix(
				"Start that member, and check its host name, its port, the firewall and both certificates.",
				"请启动该成员，并核对其主机名、端口、防火墙和双方的证书。"))
		}
	}
	n.silent.Store(&silent)
}

// listSilentMembers is for /readyz, which still responds when nobody can log in. It names no address.
func (n *Node) listSilentMembers() []string {
	if silent := n.silent.Load(); silent != nil && len(*silent) > 0 && !leader.IsKnown(n.log) {
		return []string{"a member cannot be reached / 无法连接某个成员: " + strings.Join(*silent, ", ")}
	}
	return nil
}

// listSampleRules is silent in a testnet, which has no operators.
func (n *Node) listSampleRules() []admin.Finding {
	rules, err := n.ledger.InForce().Rules.At(date.Of(n.deps.Clock()))
	if err != nil || n.cfg.Operators.None || !rulebook.IsSample(*rules) {
		return nil
	}
	judge := finding.Fail
	if n.cfg.Adapter.Kind == config.AdapterEmbedded { // It may be a trial.
		judge = finding.Warn
	}
	return []admin.Finding{fitness.Export("", "rules", judge(
		"the rules in force are a sample, with invented shares, limits and institutions",
		"现行规则是示例，其比例、限额和定点机构均为虚构").
		Fix("Activate the region's own rules with gateway rules apply.", "请用 gateway rules apply 启用本区的规则。"))}
}
