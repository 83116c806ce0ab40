package large

// This file has the phases of the scenario, in their order.

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"net"
	"os"
	"path/filepath"
	"sync"
	"time"

	"gongji/adapters/postgres/pgtest"
	"gongji/gateway/client/admin"
	"gongji/internal/bilingual"
	"gongji/testnet/internal/large/family"
	"gongji/testnet/poll"
	"gongji/testnet/runner"
	"gongji/testnet/topology"
)

const (
	clientsSome  = 16
	clientsFull  = 64
	distance     = 2 * time.Millisecond
	slowCall     = 200 * time.Millisecond
	midnightLead = time.Second // The clock jumps to just before midnight, so that bills are in progress then.
	restorePhase = "restore"
	// A job without a counter makes progress while it uses CPU time or the database. Because patients do that too, it
	// also has a time limit that grows with the state.
	busySeconds, busyTrips = 20, 2000
	workMaxPerGrant        = time.Millisecond
)

func (s *side) runScenario(ctx context.Context) error {
	l, err := new(net.ListenConfig).Listen(ctx, "tcp", topology.Plan{BasePort: s.BasePort}.CoreAddress())
	if err != nil {
		problem := bilingual.Parenthesized.Errorf("choose other ports with --base-port", "请用 --base-port 另选端口")
		return fmt.Errorf("%w: %w", problem, err)
	}
	var relaying sync.WaitGroup
	relaying.Go(func() { s.relay.Serve(ctx, l, "unix", filepath.Join(s.databaseDir(), ".s.PGSQL.5432")) })
	defer relaying.Wait()
	defer func() { _ = l.Close() }()
	s.platform, err = s.newPlatform()
	relayed := fmt.Sprintf("postgres://%s@%s/postgres?sslmode=disable", pgtest.User, l.Addr())
	if err = errors.Join(err, s.migrate(ctx), s.connectTo(relayed)); err != nil { // A kept state may have older tables.
		return err
	}
	defer s.platform.http.CloseIdleConnections()
	if s.peers, err = s.start(ctx, "peers"); err != nil {
		return err
	}
	defer s.peers.kill()
	if err = s.peers.send("clock"); err == nil { // Its response shows that the broker runs.
		s.home, err = s.start(ctx, "home")
	}
	if err != nil {
		return err
	}
	defer func() { s.home.kill() }() // The restore replaces the process.
	for _, step := range []func(context.Context) error{s.begin, s.measureCosts, s.endYear, s.beginYear, s.checkTables} {
		if err = errors.Join(step(ctx), ctx.Err()); err != nil {
			return err
		}
	}
	return nil
}

// awaitWork waits until done returns true, for as long as the node or the database is busy.
func (s *side) awaitWork(ctx context.Context, what string, done func() bool) error {
	ctx, cancel := context.WithTimeout(ctx, 2*stallMax+time.Duration(s.Grants)*workMaxPerGrant)
	defer cancel()
	return await(ctx, what, func() (int, bool, error) {
		node, database, err := s.readCPUs()
		return int(node+database)/busySeconds + int(s.relay.Trips.Load())/busyTrips, done(), err
	})
}

func (s *side) awaitReady(ctx context.Context) error {
	return s.awaitWork(ctx, "the nodes' start", func() bool {
		for _, n := range []topology.Node{s.node(), topology.Nodes(s.BasePort)[topology.NodesPerRegion]} {
			if _, err := readPage(ctx, n.APIURL()+"/readyz"); err != nil || !runner.HearsAll(ctx, n) {
				return false
			}
		}
		return true
	})
}

func (s *side) begin(ctx context.Context) error {
	began := time.Now()
	if err := s.awaitReady(ctx); err != nil {
		return err
	}
	s.record("start", "duration, s", time.Since(began).Seconds())
	s.measureBackup(ctx, "first backup")
	return nil
}

// measureBackup waits until the backup target has a recent snapshot.
func (s *side) measureBackup(ctx context.Context, phase string) {
	s.measurePhase(ctx, phase, func() error {
		return s.awaitWork(ctx, "the backup", func() bool {
			metrics, err := readPage(ctx, s.node().APIURL()+"/metrics")
			return err == nil && findNumber(metrics, "\ngongji_backup_age_seconds") < time.Hour.Seconds()
		})
	})
}

func (s *side) measureCosts(ctx context.Context) error {
	const idle = 0.03 // CPU seconds in one pause. After its start, a node loads its table and compacts its files.
	for last, began := 0.0, time.Now(); readCPU(s.home.pid)-last > idle && time.Since(began) < 3*s.Phase; {
		if last = readCPU(s.home.pid); !poll.Pause(ctx, 2*pollPause) {
			return ctx.Err()
		}
	}
	err := errors.Join(s.measureLoad(ctx, "accounts", clientsSome, false),
		s.measureLoad(ctx, "wallets", clientsSome, true))
	s.relay.TripDelay.Store(int64(distance))
	defer s.relay.TripDelay.Store(0)
	defer s.recordMemory("full loads")
	return errors.Join(err, s.measureLoad(ctx, "2 ms to PostgreSQL", clientsFull, false))
}

// endYear exports and restores the region while it still has all its wallets.
func (s *side) endYear(ctx context.Context) error {
	if s.isTree() {
		s.measurePhase(ctx, "export", func() error { return s.export(ctx) })
	}
	// A recovery reads the payments of the last hour, and the sides have made different numbers of them.
	err := s.jump(ctx, s.clock.Now().Add(2*time.Hour))
	if err != nil {
		return err
	}
	s.measureBackup(ctx, "hourly backup")
	s.measurePhase(ctx, restorePhase, func() error {
		if err = s.restore(ctx); err == nil {
			err = s.recoverRegion(ctx)
		}
		return err
	})
	if err != nil {
		return bilingual.Parenthesized.Errorf("the run cannot continue without the region", "统筹区未恢复，无法继续运行")
	}
	return nil
}

func (s *side) export(ctx context.Context) error {
	path := filepath.Join(s.dir, "grants.csv")
	if err := s.operate(ctx, "grants", "export", "--out", path); err != nil {
		return err
	}
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	rows, lines := -1, bufio.NewScanner(file) // The first line has the headings.
	for lines.Scan() {
		rows++
	}
	if s.record("export", "grants", float64(rows)); rows != s.Grants {
		err = bilingual.Parenthesized.Errorf("the file has %d of %d grants", "导出的授权数量不符", rows, s.Grants)
	}
	return errors.Join(err, lines.Err(), file.Close(), os.Remove(path))
}

// restore kills the node, deletes its data, and starts it from the continuous backup.
func (s *side) restore(ctx context.Context) error {
	s.home.kill()
	began := time.Now()
	err := errors.Join(os.RemoveAll(filepath.Join(s.layout().Node(s.node().ID), "data")),
		s.gateway(ctx, "restore", "--config", s.layout().Config(s.node().ID)))
	if err != nil {
		return err
	}
	s.record(restorePhase, "gateway restore, s", time.Since(began).Seconds())
	restored, err := s.start(ctx, "home")
	if err != nil {
		return err
	}
	s.home = restored
	return s.profile("profile", restorePhase)
}

func (s *side) recoverRegion(ctx context.Context) error {
	awaitReport := func(done func(*admin.Recovery) bool) error {
		var r admin.Recovery
		err := s.awaitWork(ctx, "the recovery", func() bool {
			return s.readAdmin(ctx, "recovery", &r) == nil && !r.Stale && done(&r)
		})
		if err != nil {
			return fmt.Errorf("%w: %v %v", err, r.Core, r.Peers)
		}
		return nil
	}
	if err := awaitReport(func(r *admin.Recovery) bool { return r.State.Stage == admin.RecoveryRestored }); err != nil {
		return err
	}
	began, trips := time.Now(), s.relay.Trips.Load()
	err := s.operate(ctx, "recovery", "begin")
	if err == nil {
		err = awaitReport(func(r *admin.Recovery) bool { return r.State.MayFinish && r.State.Uncompared == 0 })
	}
	if err != nil {
		return err
	}
	s.record(restorePhase, "recovery, s", time.Since(began).Seconds())
	s.record(restorePhase, "SQL round trips of the recovery", float64(s.relay.Trips.Load()-trips))
	s.record(restorePhase, "wallets", float64(s.Grants/5))
	if err = s.operate(ctx, "recovery", "finish"); err != nil {
		return err
	}
	return s.awaitReady(ctx)
}

func (s *side) readAdmin(ctx context.Context, path string, into any) error {
	page, err := readPage(ctx, s.node().AdminURL()+"/admin/v1/"+path)
	if err != nil {
		return err
	}
	return json.Unmarshal(page, into)
}

// beginYear goes through two midnights. The other side stops when the figures that are compared have been measured.
func (s *side) beginYear(ctx context.Context) error {
	watch := func(phase, job string, total int, limit time.Duration) {
		s.measurePhase(ctx, phase, func() error { return s.watchJob(ctx, job, total, limit) })
	}
	if err := s.jump(ctx, family.NewYear().Add(-midnightLead)); err != nil {
		return err
	}
	ending := s.Grants / 10
	s.relay.TransactionDelay.Store(int64(slowCall))
	watch("New Year with a 200 ms core", walletsJob, ending, s.Phase)
	s.relay.TransactionDelay.Store(0)
	watch("New Year", walletsJob, ending, 2*s.Phase)
	if !s.isTree() {
		return nil
	}
	first := len(s.platform.told)
	if s.platform.payBusily(ctx, clientsSome, 0, family.Grant.Ends); len(selectPaid(s.platform.told[first:])) > 0 {
		return bilingual.Parenthesized.Errorf("a wallet has paid after its last day", "钱包在最后一天之后仍然付款")
	}
	for _, peer := range []string{family.Away, admin.CorePeer} {
		phase := "closing with " + peer
		s.measurePhase(ctx, phase, func() error { return s.closeDay(ctx, phase, peer) })
	}
	watch("remaining wallets", walletsJob, ending, s.Long)
	watch("daily check", checkJob, math.MaxInt, s.Phase)
	if err := s.jump(ctx, family.NewYear().AddDate(0, 0, 1).Add(-midnightLead)); err != nil {
		return err
	}
	watch("premium season", premiumsJob, s.Grants*3/10, s.Phase)
	return nil
}

// jump moves the clock of the running federation.
func (s *side) jump(ctx context.Context, to time.Time) error {
	if err := s.setClock(ctx, to); err != nil {
		return err
	}
	return s.awaitReady(ctx)
}

// closeDay closes December 31 as an operator would, because the leader would first wait for ten minutes.
func (s *side) closeDay(ctx context.Context, phase, peer string) error {
	var d admin.Day
	day := family.NewYear().AddDate(0, 0, -1).Format(time.DateOnly)
	err := errors.Join(s.operate(ctx, "reconcile", "close", "--peer", peer, "--day", day),
		s.readAdmin(ctx, "reconcile/"+peer+"/"+day, &d))
	if err != nil {
		return err
	}
	if d.Found > 0 {
		return bilingual.Parenthesized.Errorf("the day has %d differences", "该业务日有差异", d.Found)
	}
	payments := d.Payable.Movements
	if peer == admin.CorePeer {
		err = s.db.QueryRowContext(ctx, "SELECT count(*) FROM gongji.movement WHERE kind = 'capture' AND at < $1",
			family.NewYear()).Scan(&payments)
	}
	s.record(phase, "payments", float64(payments))
	return err
}

// checkTables retries, because a wallet's hold is replaced shortly after a payment.
func (s *side) checkTables(ctx context.Context) error {
	const attempts = 5
	counts, err := s.countJobs(ctx)
	if err != nil || !s.isTree() {
		return err
	}
	for range attempts {
		err = compareTables(ctx, s.db, s.platform.told, s.Grants/family.GrantsPerPayment, counts[premiumsJob])
		if err == nil {
			s.record("core system's tables", "captures that agree", float64(len(selectPaid(s.platform.told))))
			break
		}
		poll.Pause(ctx, time.Second)
	}
	return err
}
