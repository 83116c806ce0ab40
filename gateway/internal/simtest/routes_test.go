package simtest_test

// This file makes the directories of a simulated federation, and plays the office during a changeover to inboxes.

import (
	"encoding/hex"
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

// hasChangeover reports whether one region has pair entries, as in a federation that began with pair topics.
func (p plan) hasChangeover() bool { return p.seed%8 == 2 }

// planRoutes draws the region that differs from the others, and gives each member its protocol and its pair entries.
// With allPresent, the fourth member has no inbox, and so no peer.
func (w *world) planRoutes(data *federation.DirectoryData) {
	allPresent := w.plan.hasDrill("", "recovery") // the fourth member never responds to a region in recovery
	w.oddRegion = pickOne(w.newStream("routes"), w.regions)
	odd := federation.Region(w.oddRegion.code)
	for i := range data.Members {
		m := &data.Members[i]
		if m.Code != lostRegionCode || !allPresent {
			m.Protocol = federation.ProtocolInbox
		}
		if w.plan.hasCenter() && m.Code == odd {
			m.Aliases = append(m.Aliases, federation.CenterAlias(1))
		}
		if w.plan.hasChangeover() && m.HasInbox() && m.Code != odd {
			data.Pairs = append(data.Pairs, federation.Pair{A: min(odd, m.Code), B: max(odd, m.Code), From: "1999-01-01"})
		}
	}
	w.events.addEvent("FAULT", "", "the odd region is %s", odd)
}

// newStream returns random numbers that leave the payment plan and the fault plan of the seed unchanged.
func (w *world) newStream(name string) *rand.Rand {
	var key [32]byte
	copy(key[:], fmt.Sprint(name, w.seed))
	return rand.New(rand.NewChaCha8(key))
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

// playChangeover removes the odd region's pair entries at a random moment. In the storm, that region first has no inbox
// for a while, so that its messages wait. Only the first call in a run with a changeover does anything.
func (w *world) playChangeover(during time.Duration) {
	if !w.plan.hasChangeover() || w.changeoverBegan.Swap(true) {
		return
	}
	rng, code := w.newStream("changeover"), federation.Region(w.oddRegion.code)
	time.Sleep(time.Duration(rng.Int64N(int64(during / 2))))
	if w.plan.hasDrill("storm") {
		w.issueDirectory(rng, "takes the inbox of "+string(code), func(data *federation.DirectoryData) error {
			data.Members[slices.Index(w.regions, w.oddRegion)].Protocol = federation.ProtocolWallet
			return nil
		})
		time.Sleep(time.Duration(rng.Int64N(int64(during / 6))))
		w.issueDirectory(rng, "gives an inbox to "+string(code), func(data *federation.DirectoryData) error {
			return root.SetProtocol(data, code, federation.ProtocolInbox)
		})
	}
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

// openRoute names a link that lacks its inbox, or returns "".
func (w *world) openRoute() string {
	for _, r := range w.regions {
		var status struct {
			Peers []admin.Link `json:"peers"`
		}
		if err := (&fault{region: r}).leaderMachine().askAdmin(http.MethodGet, "/admin/v1/status", "", &status); err != nil {
			return fmt.Sprintf("routes of %s: %v", r.code, err)
		}
		for _, p := range status.Peers {
			if p.Route != admin.RouteInbox {
				return fmt.Sprintf("link %s to %s has the route %q", r.code, p.Region, p.Route)
			}
		}
	}
	return ""
}
