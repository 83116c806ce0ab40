package simtest_test

// This file builds the simulated federation: regions, machines, persons, keys and the directory.

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"gongji/adapters"
	"gongji/adapters/adaptertest"
	"gongji/crypto"
	"gongji/crypto/keyfile"
	"gongji/crypto/sm/emm"
	"gongji/federation"
	"gongji/federation/membus"
	"gongji/gateway/client"
	"gongji/gateway/config"
	"gongji/gateway/internal/domain/policy"
)

// world is the simulated federation of one seed.
type world struct {
	plan             plan
	seed             uint64
	rng              *rand.Rand // draws the plans before anything runs; the goroutines have their own
	events           *eventLog
	net              *network
	broker           *broker
	busFaults        *busFaults
	cache            *pebble.Cache
	root             config.Root
	rootSigners      sync.Map // a federation.SignFunc for each ID of a root key
	oddRegion        *region  // it changes over, or it is not part of the isolated pair
	changeoverBegan  atomic.Bool
	selfTested       atomic.Bool
	firstDirectory   *federation.Directory
	directory        atomic.Pointer[federation.Directory] // the newest
	tap              wiretap
	regions          []*region
	people           []*syntheticPerson
	lostRegionPeople []*syntheticPerson // payer and patient of the region that lost its history
	lostRegionRing   *keyfile.Ring
	ownRings         []*keyfile.Ring
	work             sync.WaitGroup // every goroutine of the simulation
	books            *bookChecker
	outside          *outsideCheck
	requestTimeout   time.Duration // how long a platform retries one request
	stopped          atomic.Bool   // the simulation shuts down: no machine starts any more
	patience         int           // seconds within which a platform decides, and asks for a refund
	visitCount       int           // payments that have been planned
	grants           []grantFacts  // that makeGrant has made
	families         []*family
	citizens         []*citizen
	webhooks         *webhooks
	secretsFile      string // of the national convention
}

// shouldStop reports whether a check has failed, so that the run may end early.
func (w *world) shouldStop() bool { return len(w.events.listFailures()) > 0 }

// region is one region: its machines, keys, people, and its core system if it has one.
type region struct {
	code       string
	machines   []*machine
	ring       *keyfile.Ring
	peopleFile string
	rulesFile  string
	rules      policy.Rules // the first version
	table      personTable
	archives   string // folder on the real disk for the archives of its machines; empty: they have none
	target     string // of its continuous backup, on the real disk; empty: it has none
	trigger    atomic.Pointer[crashTrigger]
	core       *adaptertest.SimCore // nil where the region has a Book
	plainCore  bool                 // its core system has neither a list of open holds nor a fence
	// hasLostData is set when its core system has been restored from a backup.
	hasLostData atomic.Bool
	terminated  sync.Map // the numbers of the people whom terminateMany has chosen
	// coreLateMax replaces the constant if it is set.
	coreLateMax time.Duration
	liar        atomic.Pointer[liar] // changes the parcels that it publishes
	// backupEnd and restoredAt enclose the interval that a restore has lost. They are zero if there is none.
	backupEnd, restoredAt time.Time
	// earlyBackups has the true end of each backup whose log time was ahead, by that log time in microseconds.
	earlyBackups sync.Map
	// hasNewTokenKey is set when a step orders the rotation of that key, or a renewal.
	hasNewTokenKey bool

	mu sync.Mutex // held to replace machines while platforms use them
}

// pickMachine returns any of the machines that platforms can be routed to.
func (r *region) pickMachine(rng *rand.Rand) *machine {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.machines[rng.IntN(len(r.machines))]
}

// grantFacts says whose grant an id is.
type grantFacts struct {
	id                 string
	payer, beneficiary *syntheticPerson
}

// syntheticPerson is one synthetic person.
type syntheticPerson struct {
	client.Person
	scheme  string
	balance int64 // fen
}

func (p *syntheticPerson) coreScheme() int {
	if p.scheme == "390" {
		return adapters.SchemeResident
	}
	return adapters.SchemeEmployee
}

// regionCodes are the three regions. In a drill, the last one keeps its accounts in a core system.
func regionCodes() []string { return []string{"110000", "310000", "350100"} }

const (
	coreRegion      = "350100"
	coreRegionFloor = 200_000 // its minimum balance, in fen
)

// How many persons each region has.
const (
	payersEach        = 4
	beneficiariesEach = 2
	nodesEach         = 3
)

// newWorld builds the world of a plan. Its files are written to dir.
func newWorld(p plan, dir string) (*world, error) {
	seed := p.seed
	w := &world{
		seed: seed, rng: rand.New(rand.NewPCG(seed, 0x706c616e)), events: newEventLog(), net: newNetwork(seed),
		busFaults: &busFaults{}, cache: pebble.NewCache(8 << 20), patience: 90, plan: p,
		requestTimeout: requestTimeout,
	}
	w.broker = &broker{w: w, memory: membus.New(seed)}
	w.books = newBookChecker(w)
	w.webhooks = &webhooks{events: w.events, owedAfter: map[string]uint64{}}
	for i, code := range regionCodes() {
		r := &region{code: code, peopleFile: filepath.Join(dir, code+".json"), rulesFile: filepath.Join(dir, code+".yaml")}
		if err := r.writeFirstRules(p.regions[i]); err != nil {
			return nil, err
		}
		for n := range p.regions[i].nodes {
			r.machines = append(r.machines, w.newMachine(r, n+1))
		}
		w.regions = append(w.regions, r)
	}
	var relatives []*syntheticPerson
	if p.hasDrill("storm", "backup", "recovery") && *familiesFlag {
		relatives = w.planFamilies()
	}
	if len(p.steps) > 0 {
		relatives = append(relatives, w.planCitizens()...)
	}
	if slices.ContainsFunc(p.steps, func(s step) bool { return s.name == "national" }) {
		w.secretsFile = filepath.Join(dir, "secrets")
		if err := os.WriteFile(w.secretsFile, []byte(appID+" "+appSecret), 0o600); err != nil {
			return nil, err
		}
	}
	if err := w.makePeople(relatives); err != nil {
		return nil, err
	}
	if err := w.prepareOutsideCheck(dir); err != nil {
		return nil, err
	}
	return w, w.makeDirectory()
}

// newMachine makes a region's n-th machine, with an empty disk.
func (w *world) newMachine(r *region, n int) *machine {
	m := &machine{
		w: w, region: r, id: fmt.Sprintf("%s-%d", r.code, n), disk: vfs.NewCrashableMem(),
		addr: fmt.Sprintf("10.%d.0.%d:7000", slices.Index(regionCodes(), r.code), n),
	}
	m.offset.Store(int64(time.Duration(w.rng.IntN(160)-80) * time.Millisecond))
	return m
}

// makePeople draws the persons of each region and their balances, writes the people files, and fills the core system.
func (w *world) makePeople(relatives []*syntheticPerson) error {
	for i, r := range w.regions {
		var file config.People
		if kind := w.plan.regions[i].core; kind != coreEmbedded {
			claims := adapters.Capabilities{
				NativeHolds: true, RemembersRefusals: true, ReleaseIsFinal: true, Premiums: kind != corePlain,
			}
			r.core = adaptertest.NewCoreWith(adaptertest.SimOptions{
				Seed: w.seed, Clock: time.Now, Faults: normalCore(), Claims: claims, Notes: kind == coreNoting,
			})
			r.peopleFile, r.plainCore = "", kind == corePlain
		}
		each := payersEach + beneficiariesEach
		if r.code == lostRegionPayerHome {
			each += 2
		}
		for k := range each {
			p := &syntheticPerson{Person: client.Person{
				IDType: client.IDTypeResident, IDNumber: identityNumber(r.code, i, k),
				Name:   "王" + string([]rune("甲乙丙丁戊己庚辛")[k]) + string([]rune("京沪榕")[i]),
				Region: r.code,
			}, scheme: "310"}
			if k < payersEach || k == payersEach+beneficiariesEach {
				p.balance = int64(150_000 + w.rng.IntN(350_000))
				if r.code == coreRegion {
					p.balance += coreRegionFloor
				}
			}
			if k < payersEach+beneficiariesEach {
				w.people = append(w.people, p)
			} else {
				w.lostRegionPeople = append(w.lostRegionPeople, p)
			}
			r.openAccount(&file, p, k)
		}
		for k, p := range relatives {
			if p.Region == r.code {
				r.openAccount(&file, p, familyFirst+k)
			}
		}
		if r.core != nil {
			continue
		}
		raw, err := json.Marshal(file)
		if err != nil {
			return err
		}
		if err := os.WriteFile(r.peopleFile, raw, 0o600); err != nil {
			return err
		}
	}
	return nil
}

// openAccount adds a person to the region's people file, and to its core system if it has one.
func (r *region) openAccount(file *config.People, p *syntheticPerson, family int) {
	file.People = append(file.People, config.Person{
		IDNumber: p.IDNumber, Name: p.Name, Scheme: p.scheme, Status: "1", Balance: formatYuan(p.balance),
		YearOpening: formatYuan(p.balance), Family: family,
	})
	if r.core != nil {
		r.core.AddPerson(adapters.Person{IDType: p.IDType, Number: p.IDNumber, Name: p.Name}, adapters.Account{
			Scheme: p.coreScheme(), Status: adapters.StatusNormal, Balance: p.balance,
			Year: adapters.BusinessYear(time.Now()), Opening: p.balance,
		})
	}
}

// identityNumber makes a synthetic identity number with its check digit (ISO 7064 MOD 11-2).
func identityNumber(code string, region, k int) string {
	body := fmt.Sprintf("%s19%02d0%d1%d%03d", code[:6], 60+region, 1+k%9, k%10, 100+10*region+k)
	weights := [17]int{7, 9, 10, 5, 8, 4, 2, 1, 6, 3, 7, 9, 10, 5, 8, 4, 2}
	sum := 0
	for i, weight := range weights {
		sum += weight * int(body[i]-'0')
	}
	return body + string("10X98765432"[sum%11])
}

func formatYuan(fen int64) string { return fmt.Sprintf("%d.%02d", fen/100, fen%100) }

// makeDirectory makes every region's keys, and the directory that lists them.
func (w *world) makeDirectory() error {
	now := time.Now()
	root, err := emm.New().Generate()
	if err != nil {
		return err
	}
	data := federation.DirectoryData{Version: 1, Issued: now.Add(-24 * time.Hour), Expires: now.Add(1000 * 24 * time.Hour)}
	for _, r := range w.regions {
		r.ring = keyfile.NewMemory(emm.New(), keyfile.WithClock(time.Now))
		keys, err := fillRing(r.ring, now)
		if err != nil {
			return err
		}
		data.Members = append(data.Members, directoryMember(r.code, keys))
	}
	w.lostRegionRing = keyfile.NewMemory(emm.New(), keyfile.WithClock(time.Now))
	keys, err := fillRing(w.lostRegionRing, now)
	if err != nil {
		return err
	}
	data.Members = append(data.Members, directoryMember(lostRegionCode, keys))
	w.planRoutes(&data)
	w.root = config.Root{ID: "root", Public: base64.StdEncoding.EncodeToString(root.Public())}
	w.addRootSigner(w.root.ID, root.Sign)
	err = w.signDirectory(data)
	w.firstDirectory = w.directory.Load()
	return err
}

func directoryMember(code string, keys []federation.Key) federation.Member {
	return federation.Member{
		Code: federation.Region(code), Name: "模拟" + code, State: federation.MemberOpen, Protocol: federation.Version,
		Keys: keys,
	}
}

// fillRing makes a key of every use, and returns the two that the directory lists.
func fillRing(ring *keyfile.Ring, now time.Time) ([]federation.Key, error) {
	for _, use := range []crypto.Use{crypto.UseToken, crypto.UseEvidence} {
		if _, err := ring.Generate(use); err != nil {
			return nil, err
		}
	}
	if _, err := ring.Monthly(now); err != nil {
		return nil, err
	}
	var keys []federation.Key
	for use, listed := range map[crypto.Use]federation.KeyUse{
		crypto.UseSign: federation.UseSign, crypto.UseDecrypt: federation.UseSeal,
	} {
		id, err := ring.Generate(use)
		if err != nil {
			return nil, err
		}
		public, err := ring.Public(id)
		if err != nil {
			return nil, err
		}
		keys = append(keys, federation.Key{
			ID: id, Use: listed, Public: public, NotBefore: now.Add(-24 * time.Hour), NotAfter: now.Add(1000 * 24 * time.Hour),
		})
	}
	return keys, nil
}

func (w *world) allMachines() []*machine {
	var all []*machine
	for _, r := range w.regions {
		all = append(all, r.machines...)
	}
	return all
}

func (w *world) findRegion(code string) *region {
	for _, r := range w.regions {
		if r.code == code {
			return r
		}
	}
	return nil
}

// start starts the broker and all nodes, and waits until every node is ready.
func (w *world) start() error {
	if err := w.broker.start(); err != nil {
		return err
	}
	for _, m := range w.allMachines() {
		if err := m.start(); err != nil {
			return err
		}
	}
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute)
	defer cancel()
	for _, m := range w.allMachines() {
		l := m.currentRun()
		if l == nil {
			return errors.New("a node did not stay up")
		}
		select {
		case <-l.node.Ready():
		case <-ctx.Done():
			return fmt.Errorf("node %s did not become ready", m.id)
		}
	}
	w.events.addEvent("world", "", "%d nodes are ready", len(w.allMachines()))
	return nil
}

// shutDown stops every node; none can be started again.
func (w *world) shutDown() {
	w.events.stopReporting()
	w.stopped.Store(true)
	var stopping sync.WaitGroup
	for _, m := range w.allMachines() {
		stopping.Go(m.stop)
	}
	stopping.Wait()
}

// stop ends the whole simulation and waits for every goroutine: a synctest bubble ends only when none is left.
func (w *world) stop() {
	w.shutDown()
	w.work.Wait()
	w.broker.stop()
	for _, ring := range append(w.ownRings, w.regions[0].ring, w.regions[1].ring, w.regions[2].ring, w.lostRegionRing) {
		if err := ring.Close(); err != nil {
			w.events.reportFailure("ring: %v", err)
		}
	}
	w.cache.Unref()
	time.Sleep(idleMax)
}

// idleMax is how long kafka-go keeps an idle connection. The bubble has to wait for that, since virtual time stands
// still after its end.
const idleMax = time.Minute
