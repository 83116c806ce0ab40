//go:build integration

package alerts_test

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"go.yaml.in/yaml/v3"

	"gongji/adapters"
	"gongji/adapters/adaptertest"
	"gongji/consensus/raftlog"
	"gongji/federation"
	"gongji/federation/membus"
	"gongji/gateway/client"
	"gongji/gateway/client/admin"
	"gongji/gateway/config"
	"gongji/gateway/internal/audit/archive"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
	"gongji/gateway/node"
	"gongji/internal/freeport"
)

var (
	toShanghai = federation.Lane{From: beijing, To: shanghai}
	toBeijing  = federation.Lane{From: shanghai, To: beijing}
)

// TestPages: each alert is caused in this file, and links to a page that has each of its causes.
func TestPages(t *testing.T) {
	t.Parallel()
	var file struct {
		Groups []struct {
			Rules []struct {
				Alert               string
				Labels, Annotations map[string]string
			}
		}
	}
	check(yaml.Unmarshal([]byte(readText(shipped+"alerts.yaml")), &file))
	for _, r := range file.Groups[0].Rules {
		if r.Alert == "" {
			continue
		}
		_, link, _ := strings.Cut(r.Annotations["runbook_url"], "/docs/operations/")
		const manual = shipped + "../../docs/operations/"
		for path, words := range map[string][]string{
			manual + link:        {"# " + r.Alert + "\n", "`" + r.Labels["cause"] + "` | " + r.Labels["severity"]},
			manual + "alarms.md": {"(" + link + ")"},
			"alerts_test.go":     {" " + strings.TrimPrefix(r.Alert, "Gongji") + " "},
		} {
			for _, word := range words {
				if !strings.Contains(readText(path), word) {
					t.Errorf("%s does not have %q", path, word)
				}
			}
		}
	}
}

// TestHealthyHour: payments, declines, repeats, refunds, mistakes of platforms and a restart of the leader fire
// nothing. All is counted as what it is, also through a follower, and every panel has data.
func TestHealthyHour(t *testing.T) {
	t.Parallel()
	var metrics string
	play(t, 3, func(w *world) {
		w.sh.useRealDisk()
		w.start()
		w.paying = true
		w.expectAfter(10)
		w.findNode(true).stop()
		w.start()
		w.expectAfter(10)
		w.bj = w.findNode(false)
		ctx, c := w.t.Context(), w.bj.newClient()
		for range 10 {
			must(c.Cancel(ctx, w.pay(makeBill("")).PaymentID, client.NewRequestID()))
			must(c.CreateRefund(ctx, w.pay(makeBill(client.ConfirmAuto)).PaymentID,
				client.RefundRequest{RequestID: client.NewRequestID(), Amount: "1.00", Reason: "returned"}))
			forgotten := makeBill("")
			forgotten.DecideWithinSeconds = new(60)
			must(c.Quote(ctx, forgotten))
			w.pay(forgotten)
			wrong := makeBill("")
			wrong.Beneficiary.Name = "张二"
			if _, err := c.CreatePayment(ctx, wrong); err == nil {
				w.t.Error("a wrong name is taken")
			}
			w.expectAfter(3)
		}
		rest := makeBill(client.ConfirmAuto) // takes all that the payer may still give this year
		rest.Amount, rest.Bill.Total, rest.Bill.SelfBorne = "400.00", "400.00", "400.00"
		w.pay(rest)
		declined := makeBill("")
		w.pay(declined)
		w.pay(declined)
		w.expectAfter(1)
		w.expectQuery(`sum(gongji_payments_total{outcome="declined"}) / 4`, "{}")
		w.expectQuery(`sum(gongji_api_requests_total{code="declined"}) / 5`, "{}")
		w.expectQuery(`sum(gongji_declines_total{home="310000",reason="annual_quota"}) >= bool 4`, "{}")
		w.expectQuery(`sum(gongji_payments_total{outcome="ok"}) > bool 150`, "{}")
		w.expectAfter(9)
		w.expectQuery(`count_over_time(ALERTS{alertstate="firing"}[2h])`)
		w.expectQuery(`histogram_quantile(.5, sum by (le) (gongji_peer_duration_seconds_bucket{stage="ack"})) < bool 1`, "{}")
		w.expectDashboards()
		metrics = w.sh.askAdmin(http.MethodGet, "/metrics", "")
	})
	lintMetrics(t, metrics)
}

func TestMachinesFail(t *testing.T) {
	t.Parallel()
	play(t, 3, func(w *world) {
		w.start()
		m := w.findNode(false)
		m.fillDisk(85)
		m.ahead.Store(int64(200 * time.Millisecond))
		w.expectAfter(3, "bj DiskFills low", "bj NodeUnfit clock")
		m.fillDisk(97)
		m.ahead.Store(int64(time.Second))
		m.keys.away.Store(true)
		w.expectAfter(2, "bj DiskFills full", "bj NodeUnfit clock", "bj NodeUnfit refuses", "bj KeysTrouble away")
		m.fillDisk(50)
		m.ahead.Store(0)
		m.keys.away.Store(false)
		w.expectAfter(1)

		m.cut.Store(true)
		w.findNode(true).askAdmin(http.MethodPost, "/admin/v1/keys/rotate", `{"use":"data","operator":"li"}`)
		m.keys.away.Store(true) // for the audit line, which this node cannot bring into the log
		time.Sleep(10 * time.Second)
		m.keys.away.Store(false)
		w.expectAfter(3, "bj NodeDown cut_off")
		w.expectAfter(5, "bj NodeDown cut_off", "bj KeysTrouble rotation", "bj EvidenceAtRisk audit_waits")
		m.cut.Store(false)
		time.Sleep(time.Minute) // Raft has come to try a lost follower seldom
		w.expectAfter(1)

		w.pay(makeBill(client.ConfirmAuto)) // Shanghai is idle from now on, so its alert may take 13 minutes.
		w.machines[1].stop()
		w.expectAfter(3, "bj NodeDown down")
		w.machines[2].stop()
		w.paying = true
		dead := []string{"bj NodeDown down", "bj NoLeader no_leader", "bj PaymentsFail faults", "sh PeerUnreachable silent"}
		w.expectAfter(2, dead[:3]...)
		w.paying = false
		w.bj.stop()
		w.expectAfter(11, dead[0], dead[1], dead[3])
		w.start()
		w.expectAfter(1)
	})
}

// damageLog changes a byte near the start of the log, as a bad disk does.
func (m *machine) damageLog() {
	dir := m.disk.PathJoin(m.cfg.DataDir, "wal")
	for _, name := range must(m.disk.List(dir)) {
		if strings.HasSuffix(name, ".wal") {
			f, b := must(m.disk.OpenReadWrite(m.disk.PathJoin(dir, name), vfs.WriteCategoryUnspecified)), []byte{0}
			if _, err := f.ReadAt(b, 1000); err == nil {
				must(f.WriteAt([]byte{^b[0]}, 1000))
			}
			check(f.Close())
		}
	}
}

func TestDiskDamages(t *testing.T) {
	t.Parallel()
	play(t, 3, func(w *world) {
		for _, m := range w.machines {
			m.deps.Tuning.ScrubInterval = 20 * time.Second
		}
		w.start()
		m := w.findNode(false)
		m.damageLog()
		w.expectAfter(2, "bj DiskDamaged damage")
		m.damageLog()
		w.expectAfter(2, "bj DiskDamaged damage", "bj NodeUnfit restarts")
		m.stop()
		m.deps.FS = vfs.NewMem()
		w.start()
		w.expectAfter(1, "bj NodeUnfit restarts")
	})
}

func TestKafkaFails(t *testing.T) {
	t.Parallel()
	play(t, 1, func(w *world) {
		w.start()
		bus := w.fed.Bus
		bus.Cut(federation.Inbox(shanghai))
		bus.Cut(federation.Inbox(beijing))
		w.paying = true
		w.expectAfter(3, "bj KafkaTrouble away", "sh KafkaTrouble away", "bj PaymentsFail faults")
		w.paying = false
		nonsense := w.makeNonsense()
		bus.Forget()
		bus.Mend(federation.Inbox(shanghai))
		bus.Mend(federation.Inbox(beijing))
		bus.Inject(toBeijing, nonsense)
		check(bus.Post(w.t.Context(), "2", []byte("no directory")))
		w.expectAfter(6, "bj KafkaTrouble data_lost", "sh KafkaTrouble data_lost", "bj InputRefused traffic",
			"bj InputRefused directory", "sh InputRefused directory")
		w.expectAfter(5)
	})
}

// changeDirectory replaces the directory with which the nodes will start.
func (w *world) changeDirectory(change func(*federation.DirectoryData)) {
	data := w.fed.Directory.Data()
	change(&data)
	signed := must(federation.SignDirectory(data, w.fed.Root.Sign))
	for _, m := range w.machines {
		m.deps.Directory = signed
	}
}

// TestFirstEventAmongManyPeers: Beijing has 33 peers, of which only Shanghai runs. Alerts fire although their
// series did not exist before.
func TestFirstEventAmongManyPeers(t *testing.T) {
	t.Parallel()
	play(t, 1, func(w *world) {
		var others regiontest.Config
		for i := range admin.FewPeersMax {
			others.Absent = append(others.Absent, federation.Region(strconv.Itoa(440100+100*i)))
		}
		w.manyPeers = true
		w.changeDirectory(func(d *federation.DirectoryData) {
			d.Members = append(d.Members, must(regiontest.New(others)).Data.Members...)
		})
		w.start()
		w.expectAfter(2, "bj PeerUnreachable silent", "sh PeerUnreachable silent")
		w.expectQuery(`gongji_messages_refused_total{region="110000"}`)
		w.fed.Bus.Inject(toBeijing, w.makeNonsense())
		w.expectAfter(2, "bj PeerUnreachable silent", "sh PeerUnreachable silent", "bj InputRefused traffic")
	})
}

// TestInboxIsFlooded: an idle pair with inboxes fires nothing. A flood, a dropped record and an idle peer that
// has stopped each fire an alert.
func TestInboxIsFlooded(t *testing.T) {
	t.Parallel()
	play(t, 1, func(w *world) {
		w.changeDirectory(func(d *federation.DirectoryData) {
			d.Pairs = []federation.Pair{}
			for i := range d.Members {
				d.Members[i].Protocol = federation.ProtocolInbox
			}
		})
		w.start()
		w.expectAfter(2)
		w.sh.stop()
		for range 5 {
			for range 600 {
				w.fed.Bus.Inject(federation.Inbox(beijing), []byte("no parcel"))
			}
			w.passMinute()
		}
		w.expectQuery(`group by (region, cause) (ALERTS{alertname="GongjiInboxFlooded",alertstate="firing"})`,
			`{region="110000",cause="flood"}`)
		down := []string{"sh NodeDown down", "sh NoLeader no_leader", "bj PeerUnreachable silent"}
		w.expectAfter(8, down...)
		w.expectAfter(1, append(down, "bj InboxFlooded dropped")...)
		for series, values := range w.series { // a healthy node drops nothing, so the last sample is constructed
			if strings.HasPrefix(series, "gongji_inbox_records_total") && strings.Contains(series, `"dropped"`) &&
				len(values) == w.minutes {
				values[w.minutes-1] = "1"
			}
		}
	})
}

// TestDecisionIsLost: Shanghai hears nothing of a confirmation, and the platform's address for notices is dead.
func TestDecisionIsLost(t *testing.T) {
	t.Parallel()
	address := "https://" + freeport.Addr(t)
	play(t, 1, func(w *world) {
		w.start()
		ctx, c := w.t.Context(), w.bj.newClient()
		allowance := `{"platform":"unsigned","url":"` + address + `"}`
		w.bj.askAdmin(http.MethodPost, "/admin/v1/notices/allow", allowance)
		must(c.SetNoticeAddresses(ctx, client.AddressRequest{RequestID: "a", Addresses: []string{address + "/n"}}))
		bill := makeBill("")
		bill.DecideWithinSeconds = new(30)
		p := w.pay(bill)
		w.fed.Bus.SetLaneFaults(toShanghai, membus.Faults{Drop: 1})
		must(c.Confirm(ctx, p.PaymentID, client.Confirmation{RequestID: "b"}, 0))
		waiting := []string{
			"bj PeerUnreachable no_acks", "sh PeerUnreachable silent", "bj MoneyWaits overdue", "sh MoneyWaits overdue",
		}
		w.expectAfter(17, append(waiting, "bj NoticesFail address")...)
		w.bj.askAdmin(http.MethodPost, "/admin/v1/notices/withdraw", allowance)
		w.skip(day)
		w.expectAfter(1, append(waiting, "bj MoneyWaits a_day", "sh MoneyWaits a_day")...)
		w.fed.Bus.SetLaneFaults(toShanghai, membus.Faults{})
		w.expectAfter(2)
	})
}

// TestDayStaysOpen: Shanghai is away when yesterday is to be closed.
func TestDayStaysOpen(t *testing.T) {
	t.Parallel()
	play(t, 1, func(w *world) {
		w.start()
		w.pay(makeBill(client.ConfirmAuto))
		w.expectAfter(1)
		w.skip(day + 2*time.Hour)
		w.sh.stop()
		w.expectAfter(18, "bj DayOpen noon", "bj PeerUnreachable silent", "sh NodeDown down", "sh NoLeader no_leader")
		w.start()
		w.expectAfter(4)
	})
}

// slowCore takes its time over holds.
type slowCore struct {
	adapters.Core

	slow atomic.Bool
}

func (s *slowCore) Hold(ctx context.Context, c adapters.Call, p adapters.Person, amount, floor int64) (int64, error) {
	if s.slow.Load() {
		time.Sleep(2200 * time.Millisecond)
	}
	return s.Core.Hold(ctx, c, p, amount, floor)
}

// TestOverload: a slow core system gets more payments than it can serve.
func TestOverload(t *testing.T) {
	t.Parallel()
	play(t, 1, func(w *world) {
		core := &slowCore{Core: w.core}
		w.sh.deps.Core = core
		w.start()
		core.slow.Store(true)
		var bursts sync.WaitGroup
		for minute := range 5 {
			for range 35 {
				bursts.Go(func() {
					time.Sleep(time.Duration(minute)*time.Minute + 10*time.Second)
					ctx, cancel := context.WithTimeout(w.t.Context(), time.Second) // too short for a retry
					defer cancel()
					_, _ = w.bj.newClient().CreatePayment(ctx, makeBill(""))
				})
			}
		}
		w.expectAfter(5, "bj PaymentsSlow overload", "bj PaymentsFail faults")
		bursts.Wait()
	})
}

func TestCoreFails(t *testing.T) {
	t.Parallel()
	play(t, 1, func(w *world) {
		core := &slowCore{Core: w.core}
		w.sh.deps.Core = core
		w.start()
		w.paying = true
		core.slow.Store(true)
		w.expectAfter(7, "bj PaymentsSlow latency")
		core.slow.Store(false)
		w.core.SetFaults(adaptertest.Faults{Down: true})
		w.expectAfter(3, "bj PaymentsSlow latency", "bj PaymentsFail faults", "sh CoreAway calls")
		w.core.SetFaults(adaptertest.Faults{})
		w.expectAfter(6)

		ctx, p := w.t.Context(), w.pay(makeBill(""))
		check(w.core.Release(ctx, adapters.Call{Ref: "clerk", NotAfter: time.Now().Add(day)}, p.Legs[0].HoldID))
		must(w.bj.newClient().Confirm(ctx, p.PaymentID, client.Confirmation{RequestID: "a"}, 0))
		w.expectAfter(1, "bj MoneyDiffers claim", "sh MoneyDiffers claim")
	})
}

// TestAlertLastsUntilTheAlarmIsResolved: neither time nor a restart clears it.
func TestAlertLastsUntilTheAlarmIsResolved(t *testing.T) {
	t.Parallel()
	play(t, 1, func(w *world) {
		w.start()
		ctx, p := w.t.Context(), w.pay(makeBill(""))
		check(w.core.Release(ctx, adapters.Call{Ref: "clerk", NotAfter: time.Now().Add(day)}, p.Legs[0].HoldID))
		must(w.bj.newClient().Confirm(ctx, p.PaymentID, client.Confirmation{RequestID: "a"}, 0))
		w.expectAfter(1, "bj MoneyDiffers claim", "sh MoneyDiffers claim")
		settlement := `{"id": "` + p.Legs[0].HoldID + `", "as": "paid", "reference": "2027-1"}`
		w.sh.askAdmin(http.MethodPost, "/admin/v1/clearing/settle", settlement)
		w.expectAfter(3, "bj MoneyDiffers claim")
		w.skip(time.Minute)
		w.expectAfter(62, "bj MoneyDiffers claim")
		w.bj.askAdmin(http.MethodPost, "/admin/v1/clearing/settle", settlement)
		must(w.bj.node.Log().Propose(ctx, ledger.EncodeCommand(&ledger.RaiseAlarm{What: ledger.AlarmRefundWaits, ID: "r"})))
		w.expectAfter(3, "bj MoneyDiffers review")
		w.bj.resolveAlarms()
		w.expectAfter(3)
	})
}

func (m *machine) resolveAlarms() {
	var open admin.Work
	check(json.Unmarshal([]byte(m.askAdmin(http.MethodGet, "/admin/v1/alarms", "")), &open))
	for i := range open.Items {
		m.askAdmin(http.MethodPost, open.Items[i].Next.Offers[0].Path, "")
	}
}

// restore replaces the node by one that is restored from its present state.
func (m *machine) restore() {
	check(m.node.Log().Snapshot())
	m.stop()
	saved := m.cfg.DataDir + "-backup"
	must(raftlog.Backup(m.disk, m.cfg.DataDir, saved))
	m.cfg.DataDir += "-restored"
	must(node.RestoreWith(m.cfg, saved, node.RestoreOptions{FS: m.disk}))
	m.start()
}

// TestRecoveryWaitsForPeople: Beijing is restored, and reopens while Shanghai is down. Its second recovery
// within a day needs Shanghai's operators.
func TestRecoveryWaitsForPeople(t *testing.T) {
	t.Parallel()
	play(t, 1, func(w *world) {
		w.start()
		w.sh.stop()
		w.bj.restore()
		down := []string{"sh NodeDown down", "sh NoLeader no_leader"}
		w.expectAfter(6, append(down, "bj Recovery closed")...)
		w.bj.askAdmin(http.MethodPost, "/admin/v1/recovery/begin", "")
		time.Sleep(time.Minute)
		w.bj.askAdmin(http.MethodPost, "/admin/v1/recovery/finish", "")
		w.expectAfter(17, append(down, "bj Recovery peers", "bj PeerUnreachable silent", "bj LinkStopped history")...)
		w.start()
		history := []string{"bj LinkStopped history", "sh LinkStopped history"}
		w.expectAfter(3, history...)
		w.bj.restore()
		time.Sleep(time.Minute)
		w.bj.askAdmin(http.MethodPost, "/admin/v1/recovery/begin", "")
		w.expectAfter(7, append(history, "bj Recovery closed", "sh LinkStopped restarted")...)
	})
}

func TestHistoryIsLost(t *testing.T) {
	t.Parallel()
	play(t, 1, func(w *world) {
		w.start()
		w.pay(makeBill(client.ConfirmAuto))
		w.bj.stop()
		w.bj.deps.FS = vfs.NewMem()
		w.bj.start()
		w.expectAfter(2, "bj NoLeader history", "bj LinkStopped history", "bj InputRefused traffic",
			"sh PeerUnreachable silent")
		w.bj.stop()
		w.bj.cfg.FreshStart = date.Of(time.Now()).String()
		w.start()
		w.expectAfter(1, "bj LinkStopped stopped", "bj LinkStopped history", "bj InputRefused traffic")
	})
}

// TestLogTimeInTheFuture: a region has once run with a clock that was ahead.
func TestLogTimeInTheFuture(t *testing.T) {
	t.Parallel()
	play(t, 1, func(w *world) {
		w.start()
		for _, ahead := range []time.Duration{4 * time.Minute, 0} {
			w.bj.stop()
			w.bj.ahead.Store(int64(ahead))
			w.start()
		}
		w.expectAfter(3, "bj NodeUnfit log_time")
		w.expectAfter(2)
	})
}

// TestNobodyLooksAfterIt: no backup is made, nothing is renewed, and a premium is more than its payer has.
func TestNobodyLooksAfterIt(t *testing.T) {
	t.Parallel()
	play(t, 1, func(w *world) {
		w.start()
		must(w.sh.newClient().CreateMandate(w.t.Context(), w.grant, client.MandateRequest{RequestID: "a"}))
		w.expectAfter(1)
		w.noBackups = true
		w.core.SetFaults(adaptertest.Faults{Down: true})
		w.sh.cfg.Crypto.Engine, w.sh.cfg.Crypto.VariableTime = config.EngineGMSM, true
		w.skip(3 * day)
		w.expectAfter(6, "bj BackupOld backup", "sh BackupOld backup", "sh CoreAway calls", "sh CoreAway daily_work",
			"sh KeysTrouble engine")
		w.noBackups, w.sh.cfg.Crypto.Engine = false, config.EngineEMM
		w.core.SetFaults(adaptertest.Faults{})
		w.skip(200 * day)
		ending := []string{
			"bj EndsSoon directory", "sh EndsSoon directory", "bj EndsSoon certificate", "sh EndsSoon certificate",
			"bj EndsSoon season",
		}
		w.expectAfter(8, ending...)
		w.skip(3 * day)
		w.expectAfter(1, append(ending, "bj EndsSoon last_days", "sh EndsSoon last_days")...)
	})
}

// TestDirectoryListsMissingKey: a key that no node has is a warning at first, and critical once it is valid.
func TestDirectoryListsMissingKey(t *testing.T) {
	t.Parallel()
	play(t, 1, func(w *world) {
		data := w.fed.Directory.Data()
		at := slices.IndexFunc(data.Members, func(m federation.Member) bool { return m.Code == beijing })
		data.Members[at].Keys = append(slices.Clone(data.Members[at].Keys), federation.Key{
			ID: "sign-zz", Use: federation.UseSign, Public: w.fed.Roots.Keys[0].Public,
			NotBefore: time.Now().UTC().Truncate(time.Second).Add(11 * time.Minute), NotAfter: data.Expires,
		})
		w.bj.deps.Directory = must(federation.SignDirectory(data, w.fed.Root.Sign))
		w.start()
		w.expectAfter(4, "bj KeysTrouble rotation")
		w.expectAfter(5, "bj KeysTrouble away")
		must(leader.Propose(w.t.Context(), w.bj.node.Log(), &access.SetUpkeep{})) // it has no target
		w.expectAfter(4, "bj KeysTrouble away", "bj KeysTrouble unrequested", "bj KeysTrouble upkeep")
	})
}

// TestBackupTargetFails: the target is unavailable until the log is truncated, and then it comes back.
func TestBackupTargetFails(t *testing.T) {
	t.Parallel()
	play(t, 1, func(w *world) {
		above := filepath.Join(w.t.TempDir(), "mount")
		w.bj.cfg.Backup.Target, w.bj.deps.Tuning.TrailingLogs = filepath.Join(above, "bj"), 100
		w.start()
		w.paying = true
		w.expectAfter(3)
		check(errors.Join(os.Rename(above, above+".away"), os.WriteFile(above, nil, 0o600)))
		for range 50 {
			w.pay(makeBill(client.ConfirmAuto))
		}
		w.expectAfter(4, "bj BackupLags lag")
		check(errors.Join(w.bj.node.Log().Snapshot(), os.Remove(above), os.Rename(above+".away", above)))
		w.expectAfter(2, "bj BackupLags gap")
	})
}

func TestArchivesAreLost(t *testing.T) {
	t.Parallel()
	play(t, 1, func(w *world) {
		w.sh.useRealDisk()
		w.sh.cfg.Evidence.ArchiveMessages, w.sh.cfg.Evidence.KeepDays = 1, 1
		w.start()
		w.pay(makeBill(client.ConfirmAuto))
		w.expectAfter(1)
		w.skip(2 * day)
		w.expectAfter(2)
		w.sh.stop()
		folder := filepath.Join(w.sh.cfg.DataDir, "evidence")
		check(os.Rename(folder, folder+".away"))
		w.start()
		w.expectAfter(1, "sh EvidenceAtRisk missing")
		w.sh.stop()
		check(os.RemoveAll(folder))
		check(os.Rename(folder+".away", folder))
		w.start()
		w.expectAfter(1)
	})
}

// TestFilesGrowOld: a follower cannot write archives, then has no leader for snapshots, then finds an archive changed.
func TestFilesGrowOld(t *testing.T) {
	t.Parallel()
	play(t, 2, func(w *world) {
		for _, m := range w.machines[:2] {
			m.useRealDisk()
			m.cfg.Evidence.ArchiveMessages = 1
		}
		w.start()
		w.expectAfter(1)
		m := w.findNode(false)
		folder := filepath.Join(m.cfg.DataDir, "evidence")
		synctest.Wait() // or the node might make the folder again in between
		check(os.Rename(folder, folder+".away"))
		check(os.WriteFile(folder, nil, 0o600))
		w.pay(makeBill(client.ConfirmAuto))
		w.expectAfter(17, "bj EvidenceAtRisk behind")
		w.stop()
		check(os.RemoveAll(folder))
		check(os.Rename(folder+".away", folder))
		time.Sleep(3 * time.Hour)
		m.start()
		w.sh.start()
		w.expectAfter(7, "bj NodeDown down", "bj NoLeader no_leader", "bj BackupOld snapshot", "sh PeerUnreachable silent")
		w.start()
		w.expectAfter(2)
		m.stop()
		file := filepath.Join(folder, archive.EvidenceName(1))
		check(os.Remove(file))
		check(os.WriteFile(file, []byte("other"), 0o600))
		w.start()
		w.expectAfter(1, "bj EvidenceAtRisk event")
	})
}
