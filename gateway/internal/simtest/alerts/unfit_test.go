//go:build integration

package alerts_test

import (
	"context"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gongji/adapters"
	"gongji/adapters/adaptertest"
	"gongji/gateway/client"
	"gongji/gateway/internal/simtest/regiontest"
)

// ownLogin is the core system as one node reaches it.
type ownLogin struct {
	adapters.Core

	rejected, hangs atomic.Bool
}

func (c *ownLogin) Probe(ctx context.Context) error {
	if c.hangs.Load() {
		<-ctx.Done()
	}
	if c.rejected.Load() || c.hangs.Load() {
		return adapters.ErrUnavailable
	}
	return nil
}

// TestUnfitNodes: a failed health check raises an alert. A leader whose calls keep failing hands over to a
// fit node, but at most once a minute, and not if all nodes fail.
func TestUnfitNodes(t *testing.T) {
	t.Parallel()
	play(t, 3, func(w *world) {
		logins := w.startWithLogins()
		first, unfit := w.findNode(true), w.findNode(false)
		logins[unfit].rejected.Store(true)
		w.expectAfter(4, "bj NodeUnfit check")
		leadsAfter := func(wait time.Duration, why string, want ...*machine) *machine {
			time.Sleep(wait)
			if m := w.findNode(true); !slices.Contains(want, m) {
				w.t.Fatalf("%s leads %s", m.cfg.NodeID, why)
			}
			return w.findNode(true)
		}
		logins[first].rejected.Store(true)
		fit := slices.DeleteFunc(slices.Clone(w.machines[:3]), func(m *machine) bool { return m == first || m == unfit })
		second := leadsAfter(30*time.Second, "instead of the fit node", fit...)
		logins[first].rejected.Store(false)
		logins[second].rejected.Store(true)
		leadsAfter(30*time.Second, "within a minute", second)
		leadsAfter(time.Minute, "after a minute", first)
		logins[first].rejected.Store(true)
		leadsAfter(12*time.Minute, "although all nodes fail", first)
	})
}

// startWithLogins gives Beijing a core system, and its nodes a health check.
func (w *world) startWithLogins() map[*machine]*ownLogin {
	core, logins := adaptertest.NewCore(1, time.Now, adaptertest.Faults{}), map[*machine]*ownLogin{}
	w.t.Cleanup(core.Close)
	for _, m := range w.machines[:3] {
		logins[m] = &ownLogin{Core: core}
		m.deps.Core, m.cfg.Adapter.PeopleFile, m.deps.ChecksHealth = logins[m], "", true
	}
	w.grant = "none"
	w.start()
	return logins
}

// TestHandoverAvoidsUntestedNode: a firewall drops the restarted follower's packets to the core system.
func TestHandoverAvoidsUntestedNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 3)
		cores := w.startWithLogins()
		for range 6 {
			time.Sleep(20 * time.Second)
			bad := w.findNode(false)
			bad.stop()
			cores[bad].hangs.Store(true)
			bad.start()
			<-bad.node.Ready()
			check(w.findNode(true).node.HandOver(w.t.Context(), ""))
			if w.findNode(true) == bad {
				w.t.Fatal("handed over to the node without a core system, although a fit one exists")
			}
			cores[bad].hangs.Store(false)
		}
	})
}

// TestFollowerFindsOtherCore: it uses the test environment, which passes until the region has a hold.
func TestFollowerFindsOtherCore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 3)
		core := adaptertest.NewCore(1, time.Now, adaptertest.Faults{})
		other := adaptertest.NewCore(2, time.Now, adaptertest.Faults{})
		t.Cleanup(core.Close)
		t.Cleanup(other.Close)
		payer, child := makePerson(beijing), makePerson(shanghai)
		child.IDNumber = regiontest.IdentityNumber(string(shanghai), 2)
		w.core.AddPerson(adapters.Person{IDType: child.IDType, Number: child.IDNumber, Name: child.Name}, adapters.Account{
			Scheme: 390, Status: adapters.StatusNormal, Year: 2026,
		})
		core.AddPerson(adapters.Person{IDType: payer.IDType, Number: payer.IDNumber, Name: payer.Name}, adapters.Account{
			Scheme: adapters.SchemeEmployee, Status: adapters.StatusNormal, Balance: 40000, Year: 2026, Opening: 40000,
		})
		for _, m := range w.machines[:3] {
			m.deps.Core, m.cfg.Adapter.PeopleFile, m.deps.ChecksHealth = core, "", true
		}
		w.grant = "none"
		w.start()
		bad := w.findNode(false)
		bad.stop()
		bad.deps.Core = other
		w.start()
		time.Sleep(20 * time.Second)
		w.bj = w.findNode(true)
		text := must(w.bj.newClient().Commitment(t.Context()))
		must(w.bj.newClient().CreateGrant(t.Context(), client.GrantRequest{
			RequestID: client.NewRequestID(), Payer: makePerson(beijing), Beneficiary: child,
			Relation: "child", Channel: "portal", Proofs: []client.Proof{}, ValidFrom: "2026-06-01",
			Consent: client.Consent{Version: text.Version, Digest: text.Digest, Signature: "c2lnbmF0dXJl"},
		}))
		time.Sleep(10 * time.Second)
		bill := makeBill(client.ConfirmAuto)
		bill.Beneficiary, bill.Credential.HolderIDNumber, bill.Institution.Code = child, child.IDNumber, "H31000000001"
		must(w.sh.newClient().CreatePayment(t.Context(), bill))
		time.Sleep(2 * time.Minute)
		if got := bad.askAdmin("GET", "/metrics", ""); !strings.Contains(got, "gongji_checks_failed 1") {
			t.Error("the follower passes its health check")
		}
	})
}
