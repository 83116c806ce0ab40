package simtest_test

// This file plans the faults of a run, and injects them.

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"gongji/adapters/adaptertest"
)

// faultKind is a kind of fault; the flag -only runs the simulation with some of them.
type faultKind string

const (
	kindCrash    faultKind = "crash"    // a node loses its power
	kindLeader   faultKind = "leader"   // the leader of a region loses its power
	kindAnswer   faultKind = "answer"   // the leader, or its region, loses power just as it has answered a platform
	kindEffect   faultKind = "effect"   // the same just after the core system has carried out a call
	kindOutage   faultKind = "outage"   // all nodes of a region lose their power at once, right after a snapshot
	kindStop     faultKind = "stop"     // a node is stopped and started again
	kindWipe     faultKind = "wipe"     // a node comes back with an empty disk
	kindDamage   faultKind = "damage"   // bits of a node's disk are flipped
	kindIsolate  faultKind = "isolate"  // a node is cut off from all others and the broker
	kindOneWay   faultKind = "oneway"   // one node's messages to another one are held back
	kindFlap     faultKind = "flap"     // all routes of a node are cut and restored, again and again
	kindSlow     faultKind = "slow"     // everything that a node sends and gets is delayed
	kindBroker   faultKind = "broker"   // a region does not reach the broker
	kindLane     faultKind = "lane"     // the broker loses, repeats, delays and damages messages
	kindForget   faultKind = "forget"   // the broker restarts and has lost all topics
	kindClock    faultKind = "clock"    // a clock jumps
	kindYear     faultKind = "year"     // a leader's clock jumps by a year
	kindCore     faultKind = "core"     // the core system answers late, twice, or not at all
	kindCoreDown faultKind = "coredown" // the core system does not answer at all
	kindFlood    faultKind = "flood"    // a member floods the inboxes; playFloods has its own plan
)

// kindWeights says how often each kind is drawn, relative to the others.
func kindWeights() map[faultKind]int {
	return map[faultKind]int{
		kindCrash: 5, kindLeader: 5, kindAnswer: 6, kindEffect: 4, kindOutage: 3, kindStop: 2, kindWipe: 1, kindDamage: 4,
		kindIsolate: 4, kindOneWay: 3, kindFlap: 3, kindSlow: 2, kindBroker: 4, kindLane: 5, kindForget: 2, kindClock: 4,
		kindYear: 2, kindCore: 5, kindCoreDown: 1,
	}
}

// fault is one planned fault: when it begins and how long it lasts.
type fault struct {
	kind   faultKind
	at     time.Duration
	length time.Duration
	region *region
	node   int
	rng    *rand.Rand
}

func (f *fault) String() string {
	return fmt.Sprintf("%-8s %s-%d for %v", f.kind, f.region.code, f.node+1, f.length.Round(100*time.Millisecond))
}

// planFaults draws the faults of a run. If only is not empty, all are of these kinds.
func (w *world) planFaults(count int, during time.Duration, only []faultKind) []*fault {
	var bag []faultKind
	for _, k := range []faultKind{
		kindCrash, kindLeader, kindAnswer, kindEffect, kindOutage, kindStop, kindWipe, kindDamage, kindIsolate,
		kindOneWay, kindFlap, kindSlow, kindBroker, kindLane, kindForget, kindClock, kindYear, kindCore, kindCoreDown,
	} {
		if len(only) > 0 && !slices.Contains(only, k) {
			continue
		}
		for range kindWeights()[k] {
			bag = append(bag, k)
		}
	}
	if len(bag) == 0 {
		return nil
	}
	// The first faults of every run are of these kinds, so that no run lacks the rare ones.
	sure := []faultKind{
		kindOutage, kindForget, kindYear, kindCore, kindCore, kindLane, kindLeader, kindAnswer, kindAnswer,
		kindEffect, kindEffect, kindDamage, kindDamage,
	}
	badDisks := map[string]int{} // by region: the node whose disk is damaged or lost
	var plan []*fault
	for i := range count {
		k := bag[w.rng.IntN(len(bag))]
		if i < len(sure) && slices.Contains(bag, sure[i]) {
			k = sure[i]
		}
		f := &fault{
			kind: k, at: time.Duration(w.rng.Int64N(int64(during))),
			length: 2*time.Second + time.Duration(w.rng.Int64N(int64(40*time.Second))),
			region: w.regions[w.rng.IntN(len(w.regions))], node: w.rng.IntN(len(w.regions[0].machines)),
			rng: rand.New(rand.NewPCG(w.seed, uint64(i)<<8)),
		}
		if k == kindWipe || k == kindDamage {
			// One disk of a region may be damaged or lost. With a second one a majority would be, and the region's history
			// with it.
			if node, ok := badDisks[f.region.code]; ok {
				f.node = node
			}
			badDisks[f.region.code] = f.node
		}
		if k == kindEffect {
			f.region = w.findRegion(coreRegion)
		}
		if f.at+f.length > during {
			f.length = during - f.at
		}
		plan = append(plan, f)
	}
	slices.SortFunc(plan, func(a, b *fault) int { return int(a.at - b.at) })
	return plan
}

// targetMachine is the machine that the plan names.
func (f *fault) targetMachine() *machine { return f.region.machines[f.node] }

// leaderMachine is the machine that leads the region now, or the one that the plan names if none does.
func (f *fault) leaderMachine() *machine {
	for _, m := range f.region.machines {
		if l := m.currentRun(); l != nil {
			if lead, _ := l.node.Log().Leadership(); lead.Leader {
				return m
			}
		}
	}
	return f.targetMachine()
}

// injectFault injects a fault at its time, waits for its length, and ends it.
func (w *world) injectFault(f *fault) {
	time.Sleep(f.at)
	w.events.addEvent("FAULT", "", "%s", f)
	switch f.kind {
	case kindCrash:
		w.crashMachine(f, f.targetMachine())
	case kindLeader:
		w.crashMachine(f, f.leaderMachine())
	case kindAnswer:
		wants := "/"
		if f.rng.IntN(3) > 0 {
			wants = "/confirm"
		}
		w.crashOnEvent(f, wants)
	case kindEffect:
		wants := coreEventPrefix
		if f.rng.IntN(3) > 0 {
			wants += "hold"
		}
		w.crashOnEvent(f, wants)
	case kindOutage:
		w.crashRegion(f)
	case kindStop:
		f.targetMachine().stop()
		time.Sleep(min(f.length, 5*time.Second))
		w.startMachine(f.targetMachine())
	case kindWipe:
		f.targetMachine().crash(0, f.rng)
		f.targetMachine().wipeDisk()
		time.Sleep(f.length)
		w.startMachine(f.targetMachine())
	case kindDamage:
		w.damageDisk(f)
	case kindIsolate:
		w.changeRoutes(f.targetMachine(), w.net.cutRoute, w.net.cutRoute)
		time.Sleep(f.length)
		w.changeRoutes(f.targetMachine(), w.net.restoreRoute, w.net.restoreRoute)
	case kindOneWay, kindFlap, kindSlow, kindBroker:
		w.injectNetworkFault(f)
	case kindLane, kindForget:
		w.injectBrokerFault(f)
	case kindClock, kindYear:
		w.injectClockFault(f)
	case kindCore, kindCoreDown:
		w.injectCoreFault(f)
	}
	w.events.addEvent("FAULT", "", "%-8s over", f.kind)
}

// crashMachine takes a machine's power and starts it again later. What was not synced is lost; in a third of the cases
// a part of it stays, as on a disk that wrote some blocks.
func (w *world) crashMachine(f *fault, m *machine) {
	kept := 0
	if f.rng.IntN(3) == 0 {
		kept = f.rng.IntN(100)
	}
	w.events.addEvent("FAULT", "", "%s loses its power", m.id)
	m.crash(kept, f.rng)
	time.Sleep(f.length)
	w.startMachine(m)
}

// startMachine starts a machine that is down.
func (w *world) startMachine(m *machine) {
	if m.currentRun() != nil {
		return
	}
	w.events.addEvent("FAULT", "", "%s starts", m.id)
	if err := m.start(); err != nil {
		w.events.reportFailure("%s does not start: %v", m.id, err)
	}
}

// coreEventPrefix begins the name of an event of the core system, behind which stands the call that it carried out.
const coreEventPrefix = "core: "

// crashTrigger crashes a region at the moment of an event: an answer to a platform, or a call that the core system has
// carried out.
type crashTrigger struct {
	// text that the path of the answered request, or the name of the core system's call, contains
	event       string
	wholeRegion bool          // the whole region loses its power, not only its leader
	fired       chan struct{} // closed after the crash
	rng         *rand.Rand
}

// crashOnEvent crashes a region at the next event that contains wants, within a minute, and starts it again.
func (w *world) crashOnEvent(f *fault, wants string) {
	t := &crashTrigger{event: wants, wholeRegion: f.rng.IntN(2) == 0, fired: make(chan struct{}), rng: f.rng}
	f.region.trigger.Store(t)
	timer := time.NewTimer(time.Minute)
	defer timer.Stop()
	select {
	case <-t.fired:
		time.Sleep(f.length / 2)
	case <-timer.C:
		f.region.trigger.CompareAndSwap(t, nil)
		select {
		case <-t.fired:
		default:
			return
		}
	}
	for _, m := range f.region.machines {
		w.startMachine(m)
	}
}

// reportEvent crashes the region if its trap waits for this event.
func (w *world) reportEvent(r *region, what string) {
	t := r.trigger.Load()
	if t == nil || !strings.Contains(what, t.event) || !r.trigger.CompareAndSwap(t, nil) {
		return
	}
	lead := (&fault{region: r}).leaderMachine()
	for _, m := range r.machines {
		if t.wholeRegion || m == lead {
			w.events.addEvent("FAULT", "", "%s loses its power behind %s", m.id, what)
			m.crash(0, t.rng)
		}
	}
	close(t.fired)
}

// crashRegion lets every node of a region take a snapshot, and then takes the power of all of them at once.
func (w *world) crashRegion(f *fault) {
	for _, m := range f.region.machines {
		if l := m.currentRun(); l != nil {
			if err := l.node.Log().Snapshot(); err != nil {
				w.events.addEvent("FAULT", "", "%s takes no snapshot: %v", m.id, err)
			}
		}
	}
	for _, m := range f.region.machines {
		m.crash(0, f.rng)
	}
	time.Sleep(f.length / 2)
	for _, m := range f.region.machines {
		time.Sleep(time.Duration(f.rng.IntN(2000)) * time.Millisecond)
		w.startMachine(m)
	}
}

// changeRoutes changes all routes from and to a machine: from and to are functions of the network.
func (w *world) changeRoutes(m *machine, from, to func(a, b string)) {
	for _, other := range w.allMachines() {
		if other != m {
			from(m.id, other.id)
			to(other.id, m.id)
		}
	}
	from(m.id, brokerHost)
	to(brokerHost, m.id)
}

// injectNetworkFault injects the faults that concern one machine's routes.
func (w *world) injectNetworkFault(f *fault) {
	m := f.targetMachine()
	switch f.kind { // the only kinds that get here
	case kindOneWay:
		other := f.region.machines[(f.node+1)%len(f.region.machines)]
		w.net.cutRoute(m.id, other.id)
		time.Sleep(f.length)
		w.net.restoreRoute(m.id, other.id)
	case kindFlap:
		for end := time.Now().Add(f.length); time.Now().Before(end); {
			w.changeRoutes(m, w.net.cutRoute, w.net.cutRoute)
			time.Sleep(time.Duration(100+f.rng.IntN(2500)) * time.Millisecond)
			w.changeRoutes(m, w.net.restoreRoute, w.net.restoreRoute)
			if f.rng.IntN(2) == 0 {
				for _, other := range f.region.machines {
					w.net.resetConns(m.id, other.id)
				}
			}
			time.Sleep(time.Duration(100+f.rng.IntN(2500)) * time.Millisecond)
		}
	case kindSlow:
		w.net.slowDown(m.id, time.Duration(20+f.rng.IntN(400))*time.Millisecond)
		time.Sleep(f.length)
		w.net.slowDown(m.id, 0)
	case kindBroker:
		cut := f.region.machines
		if f.rng.IntN(4) == 0 {
			cut = w.allMachines()
		}
		for _, m := range cut {
			w.net.cutRoute(m.id, brokerHost)
			w.net.cutRoute(brokerHost, m.id)
		}
		if f.rng.IntN(3) == 0 {
			time.Sleep(f.length) // longer than any hold waits for its decision
		}
		time.Sleep(f.length)
		for _, m := range cut {
			w.net.restoreRoute(m.id, brokerHost)
			w.net.restoreRoute(brokerHost, m.id)
		}
	}
}

// injectBrokerFault makes the bus faulty for a while, or restarts the broker without its topics.
func (w *world) injectBrokerFault(f *fault) {
	if f.kind == kindLane {
		w.busFaults.setRates(f.rng.IntN(500), f.rng.IntN(300), f.rng.IntN(200), f.rng.IntN(50))
		time.Sleep(f.length)
		w.busFaults.setRates(0, 0, 0, 0)
		return
	}
	w.broker.stop()
	time.Sleep(time.Duration(f.rng.IntN(8000)) * time.Millisecond)
	if err := w.broker.start(); err != nil {
		w.events.reportFailure("the broker does not start: %v", err)
	}
}

// injectClockFault lets a machine's clock jump, and sets it right again as an operator would.
func (w *world) injectClockFault(f *fault) {
	m, by := f.targetMachine(), time.Duration(f.rng.IntN(2000)-1000)*time.Millisecond
	switch f.rng.IntN(3) {
	case 0:
		by = time.Duration(f.rng.IntN(100)-50) * time.Second
	case 1:
		m = f.leaderMachine()
	}
	if f.kind == kindYear {
		m, by = f.leaderMachine(), 365*24*time.Hour
	}
	w.events.addEvent("FAULT", "", "the clock of %s jumps by %v", m.id, by)
	m.offset.Add(int64(by))
	time.Sleep(f.length)
	m.offset.Add(-int64(by))
	if l := m.currentRun(); l != nil {
		time.Sleep(2 * time.Second) // by now the node has noticed the second jump
		l.node.Log().AcknowledgeClock()
	}
}

// injectCoreFault makes the core system slow and faulty, or unreachable, for a while.
func (w *world) injectCoreFault(f *fault) {
	for _, r := range w.regions {
		if r.core == nil || f.region.core != nil && r != f.region {
			continue
		}
		faults := adaptertest.Some(20 + f.rng.IntN(110))
		faults.LateMax, faults.SlowMax = cmp.Or(r.coreLateMax, coreLateMax), 6*time.Second
		faults.Down = f.kind == kindCoreDown
		r.core.SetFaults(faults)
		time.Sleep(f.length)
		r.core.SetFaults(normalCore())
	}
}

// coreLateMax is how late a faulty core system executes a call.
const coreLateMax = time.Minute

// normalCore is the core system without faults. It takes up to 600 ms for a call, so that other holds come in between.
func normalCore() adaptertest.Faults {
	return adaptertest.Faults{SlowBefore: 500, SlowAfter: 500, SlowMax: 600 * time.Millisecond}
}

// endFaults ends all faults that may still last. After it everything has to come to rest by itself.
func (w *world) endFaults() {
	w.net.restoreAllRoutes()
	w.busFaults.setRates(0, 0, 0, 0)
	for _, r := range w.regions {
		if r.core != nil {
			r.core.SetFaults(normalCore())
		}
	}
	for _, m := range w.allMachines() {
		w.startMachine(m)
	}
	time.Sleep(2 * time.Second)
	for _, m := range w.allMachines() {
		if l := m.currentRun(); l != nil {
			l.node.Log().AcknowledgeClock()
		}
	}
	w.events.addEvent("FAULT", "", "all faults are over")
}
