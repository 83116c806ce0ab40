package simtest_test

// This file loses whole regions under load, and restores them from backups that lack their last entries.

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"gongji/consensus"
	"gongji/consensus/raftlog"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/node"
)

// oldNodes says what becomes of a lost region's nodes.
type oldNodes int

const (
	oldDestroyed oldNodes = iota
	oldConnected          // platforms lose them, but they still reach the broker and the core system
	oldReturning          // they are cut off from everything, and come back after the recovery
)

// lossPlan is the kind of loss that a run plays. The seed draws its times.
type lossPlan struct {
	regions   []string
	nodes     int
	plainCore bool // see region
	shipsLog  bool
	old       oldNodes
	lie       lieKind
	midnight  bool // the loss is near the end of a month
	cleared   bool // the backup is older than the closing of a day and the clearing of its month
	flood     bool // the inboxes are flooded around the loss
	silent    bool // a peer is down until the recovery has finished
}

// lossPlans are the plans of the first seeds, which together have everything once. Later seeds draw their plan.
var lossPlans = []lossPlan{
	{regions: []string{"110000"}, nodes: nodesEach, shipsLog: true, flood: true},
	{regions: []string{coreRegion}, nodes: 1, old: oldReturning, midnight: true},
	{regions: []string{"310000"}, nodes: 1, old: oldConnected, cleared: true},
	{regions: []string{coreRegion}, nodes: 1, plainCore: true, shipsLog: true, old: oldConnected},
	{regions: []string{"110000", coreRegion}, nodes: 1},
	{regions: []string{"310000"}, nodes: 1, lie: lieInvents},
	{regions: []string{coreRegion}, nodes: 1, lie: lieWithholds},
	{regions: []string{"110000"}, nodes: 1, silent: true},
}

func drawLossPlan(rng *rand.Rand) lossPlan {
	codes := regionCodes()
	rng.Shuffle(len(codes), func(i, j int) { codes[i], codes[j] = codes[j], codes[i] })
	p := lossPlan{
		regions: codes[:1], nodes: pickOne(rng, []int{1, 1, nodesEach}), plainCore: rng.IntN(3) == 0,
		shipsLog: rng.IntN(2) == 0, old: pickOne(rng, []oldNodes{oldDestroyed, oldDestroyed, oldConnected, oldReturning}),
		midnight: rng.IntN(4) == 0, cleared: rng.IntN(5) == 0,
	}
	switch rng.IntN(6) {
	case 0:
		p.regions = codes[:2]
	case 1:
		p.lie = pickOne(rng, []lieKind{lieInvents, lieWithholds})
	case 2:
		p.silent = true
	case 3:
		p.flood = true
	}
	return p
}

const (
	lossLoad     = 30 * time.Second // in which the payments around the loss begin
	lossPayments = 60
)

// sleepUntil lets time pass until an hour of a day of the simulated year, in Beijing.
func sleepUntil(month time.Month, day int, hour time.Duration) {
	time.Sleep(time.Until(time.Date(2000, month, day, 0, 0, 0, 0, date.Beijing()).Add(hour)))
}

func (d *drill) planLoss() error {
	d.loss, d.lostGrants, d.lostPayments = drawLossPlan(d.rng), map[string]string{}, map[string]*client.AuditPayment{}
	if d.seed <= uint64(len(lossPlans)) {
		d.loss = lossPlans[d.seed-1]
	}
	for _, r := range d.regions {
		r.machines, r.plainCore = r.machines[:1], d.loss.plainCore
		if d.isLost(r.code) { // The manual requires that the old nodes' calls have ended, and this restore takes seconds.
			r.coreLateMax = 2 * time.Second
		}
		for n := 2; n <= d.loss.nodes && d.isLost(r.code); n++ {
			r.machines = append(r.machines, d.newMachine(r, n))
		}
	}
	if d.loss.lie != lieNone { // the checks of a lie count the payments that it is about
		d.families = nil
	}
	d.events.addEvent("FAULT", "", "the plan is %+v", d.loss)
	if sleepUntil(time.January, 31, 10*time.Hour); d.loss.midnight && !d.loss.cleared {
		sleepUntil(time.February, 1, -time.Duration(25+d.rng.IntN(25))*time.Second)
	}
	return nil
}

// lostCluster is a region that is lost: its backup, its old machines, and what it knew at the end.
type lostCluster struct {
	coreLoss *coreLoss // nil unless the core system is lost too

	region    *region
	old       []*machine
	backup    *vfs.MemFS
	index     uint64            // of the snapshot
	shipped   []consensus.Entry // the log after it
	shipping  time.Duration     // into the load, when the last entries are shipped
	backupEnd time.Time         // when the last part of the backup was made
	truth     *regionAudit
	notices   map[uint64]client.Notice // that a platform has read, by number
}

// takeSnapshot copies a new snapshot off the region's first machine.
func (c *lostCluster) takeSnapshot() error {
	m := c.region.machines[0]
	if err := m.currentRun().node.Log().Snapshot(); err != nil {
		return err
	}
	saved, err := raftlog.Backup(m.disk, m.nodeConfig().DataDir, transitFolder)
	if err != nil {
		return err
	}
	c.backup, c.index, c.shipped, c.backupEnd = vfs.NewMem(), saved.Index, nil, time.Now()
	m.w.events.addEvent("operator", "", "backup of %s at entry %d", c.region.code, c.index)
	_, err = vfs.Clone(m.disk, c.backup, transitFolder, transitFolder)
	return errors.Join(err, m.disk.RemoveAll(transitFolder))
}

// shipLog copies the entries that are new. After a gap it takes a snapshot, as continuous backup does.
func (c *lostCluster) shipLog() error {
	log := c.region.machines[0].currentRun().node.Log()
	entries, err := log.ReadCommitted(c.index+uint64(len(c.shipped))+1, 1<<30)
	if errors.Is(err, consensus.ErrCompacted) {
		return c.takeSnapshot()
	}
	c.shipped, c.backupEnd = append(c.shipped, entries...), time.Now()
	return err
}

func (d *drill) playLoss() error {
	var lost []*lostCluster
	for _, code := range d.loss.regions {
		lost = append(lost, &lostCluster{region: d.findRegion(code)})
	}
	if d.loss.cleared {
		if err := d.backUpBeforeClearing(lost); err != nil {
			return err
		}
	}
	var load sync.WaitGroup
	defer func() {
		if d.shouldStop() || d.loss.lie != lieNone { // no steps follow a lie, because the books may disagree
			d.shutDown() // or the nodes would run until the last platform gives up
		}
		for _, c := range lost {
			for _, m := range c.old {
				m.stop()
			}
		}
		load.Wait()
		for _, c := range lost {
			c.region.coreLateMax = 0
		}
	}()
	if err := d.playLostInterval(lost, &load); err != nil && !errors.Is(err, errReported) {
		d.events.reportFailure("%v", err) // before the shutdown ends the reports
	}
	return nil
}

// backUpBeforeClearing takes the backups, and then lets a day of payments be closed and cleared.
func (d *drill) backUpBeforeClearing(lost []*lostCluster) error {
	for _, c := range lost {
		if err := c.takeSnapshot(); err != nil {
			return err
		}
	}
	var load sync.WaitGroup
	d.startVisits(&load, roundPayments, roundLength/4, true)
	load.Wait()
	if err := d.awaitRecoveredRest(); err != nil {
		return err
	}
	return d.clearMonth(time.February)
}

// startVisits starts payments. With atRisk, those at the regions of the plan may be affected by their loss.
func (d *drill) startVisits(load *sync.WaitGroup, count int, during time.Duration, atRisk bool) {
	for _, v := range d.planVisits(count, during) {
		v.atRisk = atRisk && d.isLost(v.region.code)
		d.visits = append(d.visits, v)
		load.Go(v.playVisit)
	}
}

func (d *drill) playLostInterval(lost []*lostCluster, load *sync.WaitGroup) error {
	d.startVisits(load, lossPayments, lossLoad, true)
	load.Go(func() { d.playFamilies(roundFamily, lossLoad, d.loss.regions...) })
	load.Go(func() { d.playChangeover(2 * lossLoad) })
	if d.loss.flood {
		load.Go(func() { d.playFloods(2 * lossLoad) })
	}
	kinds := []faultKind{kindCore}
	if d.loss.lie == lieNone { // the checks of a lie need it to arrive
		kinds = append(kinds, kindLane)
	}
	for _, f := range d.planFaults(roundFaults, 2*lossLoad, kinds) {
		f.length = min(f.length, roundLength/2)
		load.Go(func() { d.injectFault(f) })
	}
	changes, err := d.runUntilLoss(lost)
	if err != nil {
		return err
	}
	for _, c := range lost {
		err = errors.Join(err, d.loseRegion(c))
	}
	time.Sleep(time.Duration(1+d.rng.IntN(20)) * time.Second) // deadlines pass, and peers retry
	var regions []*region
	for _, c := range lost {
		err, regions = errors.Join(err, d.restoreRegion(c)), append(regions, c.region)
	}
	if err = errors.Join(err, changes.dropUnheard(d)); err != nil {
		return err
	}
	d.markReplaced(lost)
	lie := d.startLying(lost[0])
	if d.loss.silent {
		err = d.recoverWithoutPeer(lost[0].region)
	} else {
		err = d.recoverRegions(regions...)
	}
	if d.loss.old == oldConnected && !d.loss.silent {
		d.outside.federation.OldNodesUntil = time.Now()
	}
	if err != nil {
		return err
	}
	// What a peer withholds is left to the operators, so the books cannot agree.
	if err = errors.Join(lie.checkLies(d), d.checkOldNodesStop(lost)); err != nil || d.loss.lie == lieWithholds {
		return err
	}
	load.Wait()
	if err = d.repeatStep("late backing holds are released", func() error { return releaseLateHolds(lost) }); err != nil {
		return err
	}
	return d.checkGuarantees(lost, changes)
}

// runUntilLoss takes the backups and changes grants while the load runs, until the moment of the loss.
func (d *drill) runUntilLoss(lost []*lostCluster) (*grantChanges, error) {
	const step = 250 * time.Millisecond
	draw := func(most time.Duration) time.Duration { return time.Duration(d.rng.Int64N(int64(most/step))) * step }
	end := lossLoad/2 + draw(lossLoad/2)
	snapshots, changes := map[*lostCluster]time.Duration{}, &grantChanges{}
	for _, c := range lost {
		snapshots[c], c.shipping = draw(end/2), end-step-draw(pickOne(d.rng, []time.Duration{2 * time.Second, end / 2}))
	}
	changeAt := (end / 2).Truncate(step) + draw(end/4)
	began := time.Now()
	for at := time.Duration(0); at < end; at += step {
		var err error
		for _, c := range lost {
			switch {
			case d.loss.cleared:
			case at == snapshots[c]:
				err = errors.Join(err, c.takeSnapshot())
			case d.loss.shipsLog && at > snapshots[c] && at <= c.shipping:
				err = errors.Join(err, c.shipLog())
			}
			if at == changeAt {
				err = errors.Join(err, changes.changeGrants(d, c.region))
			}
		}
		if err != nil {
			return nil, err
		}
		time.Sleep(time.Until(began.Add(at + step)))
	}
	for _, c := range lost {
		var err error
		if c.notices, err = d.readNotices(c.region); err != nil {
			return nil, err
		}
	}
	return changes, nil
}

func (d *drill) setCutOff(m *machine, isCutOff bool) {
	change := d.net.restoreRoute
	if m.isCutOff.Store(isCutOff); isCutOff {
		change = d.net.cutRoute
	}
	change(m.id, brokerHost)
	change(brokerHost, m.id)
}

// loseRegion cuts a region off, which looks like a crash from outside. What it knew is read before it ends.
func (d *drill) loseRegion(c *lostCluster) error {
	d.events.addEvent("FAULT", "", "%s is lost; its backup ends at entry %d", c.region.code,
		c.index+uint64(len(c.shipped)))
	c.old = c.region.machines
	for _, m := range c.old {
		if m.isLost.Store(true); d.loss.old != oldConnected {
			d.setCutOff(m, true)
		}
	}
	if d.loss.old != oldDestroyed {
		return nil
	}
	err := d.noteTruth(c)
	for _, m := range c.old {
		d.cutPower(m)
	}
	return err
}

// restoreRegion restores the backup on new machines, and routes the platforms to them.
func (d *drill) restoreRegion(c *lostCluster) error {
	r := c.region
	var machines []*machine
	for i := range c.old {
		machines = append(machines, d.newMachine(r, nodesEach+1+i))
	}
	r.mu.Lock()
	r.machines = machines
	r.mu.Unlock()
	entries := func(yield func(consensus.Entry, error) bool) {
		for i := 0; i < len(c.shipped) && yield(c.shipped[i], nil); {
			i++
		}
	}
	for _, m := range machines {
		_, err := vfs.Clone(c.backup, m.disk, transitFolder, transitFolder)
		if err == nil {
			_, err = node.RestoreWith(m.nodeConfig(), transitFolder,
				node.RestoreOptions{FS: m.disk, Entries: entries, OutsideCore: r.core != nil})
		}
		if err = errors.Join(err, m.disk.RemoveAll(transitFolder), m.start()); err != nil {
			return fmt.Errorf("restore of %s: %w", m.id, err)
		}
	}
	r.backupEnd, r.restoredAt = c.backupEnd, time.Now()
	d.events.addEvent("FAULT", "", "%s is restored", r.code)
	time.Sleep(time.Duration(3+d.rng.IntN(10)) * time.Second) // the old records in the broker reach the new nodes
	if c.truth == nil {
		return d.noteTruth(c)
	}
	return nil
}

// askAnyAdmin calls the operators' API at the first of the region's nodes that accepts the call.
func (r *region) askAnyAdmin(method, path, body string, out any) error {
	var err error
	for _, m := range r.machines {
		if err = m.askAdmin(method, "/admin/v1"+path, body, out); err == nil {
			break
		}
	}
	return err
}

func (d *drill) repeatAct(r *region, path string) error {
	return d.repeatStep(r.code+" has done "+path, func() error { return r.askAnyAdmin(http.MethodPost, path, "", nil) })
}
