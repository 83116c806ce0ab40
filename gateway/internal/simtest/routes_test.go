package simtest_test

// This file chooses the topics that a simulated federation uses, and plays the office during a changeover to inboxes.

import (
	"encoding/hex"
	"flag"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync"
	"time"

	"gongji/crypto/sm/emm"
	"gongji/federation"
	"gongji/federation/root"
	"gongji/gateway/client/admin"
)

var routesFlag = flag.String("routes", "", "inboxes, isolated, changeover or pairs; if empty, the seed decides")

// routePlan says which topics the regions use.
type routePlan string

const (
	routesInboxes    routePlan = "inboxes"    // all members have inboxes from the start
	routesIsolated   routePlan = "isolated"   // the same, but two of them keep their pair topics
	routesChangeover routePlan = "changeover" // one region gets its inbox during the run
	routesPairs      routePlan = "pairs"      // no member has an inbox
)

// chooseRoutes gives most seeds inboxes. The first four seeds have each plan once.
func chooseRoutes(seed uint64) routePlan {
	if *routesFlag != "" {
		return routePlan(*routesFlag)
	}
	return []routePlan{
		routesInboxes, routesInboxes, routesChangeover, routesIsolated,
		routesPairs, routesInboxes, routesInboxes, routesInboxes,
	}[seed%8]
}

// planRoutes draws the region that differs from the others, and gives each member its protocol and its pair entries.
// The fourth member is only the peer of lostRegionPayerHome unless it has an inbox, and with allPresent it has no peer.
func (w *world) planRoutes(data *federation.DirectoryData) error {
	if !slices.Contains([]routePlan{routesInboxes, routesIsolated, routesChangeover, routesPairs}, w.routes) {
		return fmt.Errorf("-routes has the unknown value %q", w.routes)
	}
	allPresent := w.plan.hasDrill("", "recovery") // the fourth member never responds to a region in recovery
	w.oddRegion = pickOne(w.newStream("routes"), w.regions)
	for i := range data.Members {
		m := &data.Members[i]
		isOld := string(m.Code) == w.oddRegion.code || m.Code == lostRegionCode
		if w.routes != routesPairs && (w.routes != routesChangeover || !isOld) && (m.Code != lostRegionCode || !allPresent) {
			m.Protocol = federation.ProtocolInbox
		}
		if w.plan.hasCenter() && string(m.Code) == w.oddRegion.code {
			m.Aliases = append(m.Aliases, federation.CenterAlias(1))
		}
		for _, other := range data.Members[:i] {
			isPeer := m.Code != lostRegionCode || other.Code == lostRegionPayerHome && !allPresent
			if isPeer && (!m.HasInbox() || !other.HasInbox()) {
				data.Pairs = append(data.Pairs, federation.Pair{A: other.Code, B: m.Code, From: "1999-01-01"})
			}
		}
	}
	w.events.addEvent("FAULT", "", "the routes are %q, and the odd region is %s", w.routes, w.oddRegion.code)
	return nil
}

// newStream returns random numbers that leave the payment plan and the fault plan of the seed unchanged.
func (w *world) newStream(name string) *rand.Rand {
	var key [32]byte
	copy(key[:], fmt.Sprint(name, w.seed))
	return rand.New(rand.NewChaCha8(key))
}

// listIsolated returns a region's kafka.pair_topics. The isolated pair is the one without the odd region.
func (w *world) listIsolated(code string) []string {
	pair := slices.DeleteFunc(regionCodes(), func(c string) bool { return c == w.oddRegion.code })
	if w.routes != routesIsolated || !slices.Contains(pair, code) {
		return nil
	}
	return slices.DeleteFunc(pair, func(c string) bool { return c == code })
}

// usesInbox reports whether a region has to write to a peer's inbox according to a directory.
func (w *world) usesInbox(dir *federation.Directory, from, to string) bool {
	return dir.ByInbox(federation.Region(from), federation.Region(to)) && !slices.Contains(w.listIsolated(from), to)
}

// signDirectory makes a version the one that nodes find when they start.
func (w *world) signDirectory(data federation.DirectoryData) error {
	signed, err := federation.SignDirectory(data, w.signAsRoot(w.findRoots(&data)))
	if err != nil {
		return err
	}
	dir, err := federation.LoadDirectory(emm.New().Sum, signed)
	if err == nil {
		w.directory.Store(dir)
	}
	return err
}

// playChangeover gives the odd region its inbox at a random moment, and later removes its pair entries. The office
// would wait a day for the second step. Only the first call in a run with routesChangeover does anything.
func (w *world) playChangeover(during time.Duration) {
	if w.routes != routesChangeover || w.changeoverBegan.Swap(true) {
		return
	}
	rng, code := w.newStream("changeover"), federation.Region(w.oddRegion.code)
	time.Sleep(time.Duration(rng.Int64N(int64(during / 2))))
	w.issueDirectory(rng, "raises the protocol of "+string(code), func(data *federation.DirectoryData) error {
		return root.SetProtocol(data, code, federation.ProtocolInbox)
	})
	time.Sleep(time.Duration(rng.Int64N(int64(during / 3))))
	w.issueDirectory(rng, "removes the pair entries", func(data *federation.DirectoryData) error {
		if root.PrunePairs(data, w.directory.Load().Data()) == 0 {
			return fmt.Errorf("no entry can be removed from %v", data.Pairs)
		}
		return nil
	})
}

// issueDirectory signs the next version, and waits until every region has it. The regions get it some seconds apart.
func (w *world) issueDirectory(rng *rand.Rand, what string, change func(*federation.DirectoryData) error) {
	last := w.directory.Load()
	data, digest := last.Data(), last.Digest()
	data.Members, data.Pairs = slices.Clone(data.Members), slices.Clone(data.Pairs)
	data.Version, data.Previous, data.Issued = data.Version+1, hex.EncodeToString(digest[:]), data.Issued.Add(time.Hour)
	err := change(&data)
	if err == nil {
		err = w.signDirectory(data)
	}
	if w.outside.expectNoError(err); err != nil {
		return
	}
	w.events.addEvent("FAULT", "", "the office %s in version %d", what, data.Version)
	signed, path := string(w.directory.Load().Signed()), "/admin/v1/directory"
	var regions sync.WaitGroup
	defer regions.Wait()
	for _, r := range w.regions {
		own := rand.New(rand.NewPCG(rng.Uint64(), 0))
		regions.Go(func() {
			time.Sleep(time.Duration(own.IntN(4000)) * time.Millisecond)
			w.retryUntilStopped(func() bool {
				m := r.pickMachine(own)
				return m.askAdmin(http.MethodPost, path, signed, nil) == nil ||
					m.askAdmin(http.MethodGet, fmt.Sprintf("%s/%d", path, data.Version), "", nil) == nil
			})
		})
	}
}

func (w *world) retryUntilStopped(try func() bool) {
	for began := time.Now(); !w.stopped.Load() && !try(); time.Sleep(time.Second) {
		if time.Since(began) > restWaitMax {
			w.events.reportFailure("R-35 a step of the changeover has not succeeded within %v", restWaitMax)
			return
		}
	}
}

// openRoute names a link that does not use the topics of the plan, or returns "".
func (w *world) openRoute() string {
	for _, r := range w.regions {
		var status struct {
			Peers []admin.Link `json:"peers"`
		}
		if err := (&fault{region: r}).leaderMachine().askAdmin(http.MethodGet, "/admin/v1/status", "", &status); err != nil {
			return fmt.Sprintf("routes of %s: %v", r.code, err)
		}
		for _, p := range status.Peers {
			if (p.Route == admin.RouteInbox) != w.usesInbox(w.directory.Load(), r.code, p.Region) {
				return fmt.Sprintf("link %s to %s has the route %q", r.code, p.Region, p.Route)
			}
		}
	}
	return ""
}
