//go:build integration && unix

package main_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"gongji/federation/federationtest/realkafka"
	gateway "gongji/gateway/command"
	"gongji/testnet/broker"
	"gongji/testnet/cores"
	"gongji/testnet/topology"
)

// allHealthy is true of a first page that names no cause, and has evidence for both peers.
const allHealthy = `$(".hero")?.innerText.includes("2 个对端统筹区中 2 个正常") && ` +
	`!$(".hero.down, .tile.down, [data-trouble^=peer_]")`

// outages is a night with Apache Kafka, in which Beijing's accounts are in PostgreSQL and Shanghai's are in the
// reference server. The operator li watches Beijing's first page.
type outages struct {
	*night

	b       *browser
	kafka   *realkafka.Broker
	systems *cores.Systems
}

// outage is one cause that stops bills.
type outage struct {
	trouble               string
	begin, meanwhile, end func() // meanwhile may be nil
}

func startOutages(t *testing.T) *outages {
	t.Helper()
	kafka, err := realkafka.Start(t.Context(), t.TempDir())
	must(t, err)
	t.Cleanup(func() { must(t, kafka.Kill()) })
	o := &outages{night: makeNight(t, topology.Plan{Cores: true, Kafka: kafka.Addr()}), kafka: kafka}
	t.Cleanup(func() {
		if o.systems != nil {
			must(t, errors.Join(o.systems.Stop(), cores.RemoveDatabase(o.layout)))
		}
	})
	o.startCores()
	must(t, broker.CreateTopics(t.Context(), kafka.Addr(), topology.Topics()))
	o.renameInstitutions()
	o.startRegions()
	o.operateFuzhou("people", "import", o.layout.PeopleTable())
	o.admitStaff()
	o.b = startBrowser(t)
	o.enter(o.b, "li")
	return o
}

// renameInstitutions makes Beijing's rules its own, because sample rules are a fault beside a core system.
func (o *outages) renameInstitutions() {
	path := filepath.Join(o.layout.Region("110000"), "rules.json")
	rules, err := os.ReadFile(path)
	must(o.t, errors.Join(err, os.WriteFile(path, []byte(strings.ReplaceAll(string(rules), "示例", "测试")), 0o600)))
}

func (o *outages) startCores() {
	var err error
	o.systems, err = cores.Start(o.t.Context(), o.layout, o.plan, func(ctx context.Context, args ...string) error {
		return (&gateway.Program{Stdout: io.Discard, Stderr: io.Discard}).Run(ctx, args)
	})
	must(o.t, err)
}

func (o *outages) signalShanghaiCore(signal syscall.Signal) {
	text, err := os.ReadFile(o.layout.CorePID())
	must(o.t, err)
	pid, err := strconv.Atoi(strings.TrimSpace(string(text)))
	must(o.t, err)
	must(o.t, syscall.Kill(pid, signal))
}

func (o *outages) operateFuzhou(args ...string) {
	o.t.Helper()
	o.runGateway("", append(args, "--admin", o.session.Regions[2].Nodes[0].Admin)...)
}

// follow waits until the page names causes, and until it is healthy again after they have ended. Causes overlap to save
// time, so the logged seconds of a later one are an upper bound.
func (o *outages) follow(headline string, causes ...outage) {
	o.t.Helper()
	since := make([]time.Time, len(causes))
	for i, c := range causes {
		c.begin()
		since[i] = time.Now()
	}
	for i, c := range causes {
		o.awaitTrouble(c.trouble, since[i])
	}
	o.b.see(".hero.down", headline)
	o.b.takePictures("now-" + causes[0].trouble)
	for _, c := range causes {
		if c.meanwhile != nil {
			c.meanwhile()
		}
		c.end()
	}
	ended := time.Now()
	o.b.await(allHealthy)
	o.t.Logf("cleared after %.0f s", time.Since(ended).Seconds())
}

func (o *outages) awaitTrouble(trouble string, since time.Time) {
	o.t.Helper()
	o.b.await(`$("[data-trouble=%s]")`, trouble)
	o.t.Logf("%s: shown after %.0f s", trouble, time.Since(since).Seconds())
}

// awaitDecline sends bills until one is declined with a text. On a busy machine, a region may respond too late.
func (o *outages) awaitDecline(pair topology.Pair, text string) {
	o.t.Helper()
	at := newClient(o.t, apiAddresses(o.session, pair.Visit, "")...)
	retryStep(o.t, func() error {
		p, err := at.CreatePayment(o.t.Context(), paymentRequest(pair))
		if err == nil && (p.DeclineReason == nil || !strings.Contains(p.DeclineReason.MessageZH, text)) {
			return fmt.Errorf("the payment is %s because of %+v, want %q", p.Status, p.DeclineReason, text)
		}
		return err
	})
}

// makeBeijingPair returns a family's payer in a region, with a grant for the family's patient in Beijing.
func (o *outages) makeBeijingPair(family int, payerRegion string) topology.Pair {
	people := topology.People()
	find := func(region, scheme string) topology.Person {
		return people[slices.IndexFunc(people, func(p topology.Person) bool {
			return p.Family == family && p.Region == region && p.Scheme == scheme
		})]
	}
	pair := topology.Pair{
		Payer: find(payerRegion, topology.Employee), Beneficiary: find("110000", topology.Resident), Visit: "110000",
	}
	makeGrant(o.t, o.session, pair)
	return pair
}

// TestPeerHealthInBrowser: with Apache Kafka and external core systems, the page names each cause that stops
// bills, and clears after it. It needs no bill to do so.
func TestPeerHealthInBrowser(t *testing.T) {
	t.Parallel()
	o := startOutages(t)
	o.b.await(allHealthy)
	o.followPeers()
	o.follow("核心系统无法扣款", outage{
		trouble: "core", begin: func() { must(t, o.systems.Stop()) }, end: o.startCores,
		meanwhile: func() { o.b.see(`.tile[href$="region=350100"]`, "本区核心系统") },
	})
	o.follow("跨区支付可能失败", outage{
		trouble: "kafka", begin: func() { must(t, o.kafka.Kill()) }, end: func() { must(t, o.kafka.Restart(t.Context())) },
		meanwhile: func() {
			began := time.Now()
			o.b.see(`.tile.down[href$="region=310000"]`, "Kafka 故障")
			o.b.see(`.tile.down[href$="region=350100"]`, "Kafka 故障")
			t.Logf("kafka: both peers show it after another %.0f s", time.Since(began).Seconds())
		},
	})
	others := o.listOthers()
	o.follow("无法支付", outage{
		trouble: "no_leader",
		begin:   func() { o.kill[others[0]](); o.kill[others[1]]() },
		end:     func() { o.startNode(others[0]); o.startNode(others[1]) },
	})

	t.Log("a request to reopen is shown until it is decided")
	b := o.b
	b.visit("neighbours")
	b.act("#region-310000", "pause", "核对")
	b.act("#region-310000", "reopen", "已核对")
	b.see("#region-310000", "已提请复核")
	o.enter(b, "wang")
	b.visit("neighbours")
	b.await(`$("#region-310000 [data-act=reopen]:disabled")`)
	b.takePicture("neighbours-requested")
	b.visit("work")
	b.act("main", "approve", "已核对")
	b.visit("now")
	b.await(allHealthy)
}

// followPeers has the causes that lie with a peer.
func (o *outages) followPeers() {
	const fuzhou = "350100-1"
	fromShanghai, fromFuzhou := o.makeBeijingPair(2, "310000"), o.makeBeijingPair(3, "350100")
	peer := startBrowser(o.t)
	peer.open(findLeader(o.t, o.session, "310000").Admin + "/console/#/neighbours")
	o.follow("与 2 个统筹区的支付中断", outage{
		trouble:   "peer_paused",
		begin:     func() { peer.act("#region-110000", "pause", "核对") },
		meanwhile: func() { o.awaitDecline(fromShanghai, "已暂停") },
		end:       func() { peer.act("#region-110000", "reopen", "已核对") },
	}, outage{ // The bill that times out must not leave the peer slow after its restart.
		trouble: "peer_away",
		begin:   func() { o.kill[fuzhou](); o.awaitDecline(fromFuzhou, "暂无响应") },
		end:     func() { o.startNode(fuzhou) },
	})
	peer.open("about:blank")

	saved := filepath.Join(o.t.TempDir(), "backup")
	o.backUp(fuzhou, saved)
	o.follow("与福州的支付中断", outage{
		trouble: "peer_core",
		begin:   func() { o.signalShanghaiCore(syscall.SIGSTOP) },
		end:     func() { o.signalShanghaiCore(syscall.SIGCONT) },
	}, outage{
		trouble: "peer_recovering",
		begin: func() {
			o.kill[fuzhou]()
			o.awaitTrouble("peer_away", time.Now())
			o.restore(saved, fuzhou)
			o.awaitReady(o.session.Regions[2].Nodes[0])
			o.operateFuzhou("recovery", "begin", "--reason", "机房火灾")
		},
		meanwhile: func() { o.awaitDecline(fromFuzhou, "灾后恢复") },
		end: func() {
			o.operateFuzhou("recovery", "show", "--wait", "1m")
			o.operateFuzhou("recovery", "finish")
		},
	})
}
