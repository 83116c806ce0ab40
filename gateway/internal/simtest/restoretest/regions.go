// Package restoretest runs three regions of package regiontest with a family that pays in them, and restores Beijing
// from a backup. The tests of links and of the recovery share it. It needs virtual time.
package restoretest

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
)

const (
	beijing  = regiontest.Beijing
	shanghai = regiontest.Shanghai
	fuzhou   = regiontest.Fuzhou
)

// ThreeRegions are the pilot regions, all of them running. Beijing is the one that will be restored.
type ThreeRegions struct {
	*regiontest.Federation

	T      *testing.T
	Father regiontest.Person // pays, at home in Beijing
	Aunt   regiontest.Person // pays, at home in Shanghai
	Child  regiontest.Person // at home in Fuzhou; Beijing's payer pays
	Niece  regiontest.Person // at home in Fuzhou; Shanghai's payer pays
	visits int
}

// StartThreeRegions starts the three regions, with people, accounts and a grant in Beijing and in Shanghai.
func StartThreeRegions(t *testing.T, f *regiontest.Federation) *ThreeRegions {
	t.Helper()
	f.Start(t)
	w := &ThreeRegions{
		Federation: f, T: t,
		Father: regiontest.NewEmployee(string(beijing), "王建国", 1, 900_000_00),
		Aunt:   regiontest.NewEmployee(string(shanghai), "李美华", 2, 900_000_00),
		Child:  regiontest.NewResident(string(fuzhou), "王小明", 3), Niece: regiontest.NewResident(string(fuzhou), "李小红", 4),
	}
	regiontest.PassTime(regiontest.Joining)
	w.Must(f.Regions[beijing].OpenAccounts(t.Context(), w.Father))
	w.Must(f.Regions[shanghai].OpenAccounts(t.Context(), w.Aunt))
	w.Must(f.Regions[fuzhou].OpenAccounts(t.Context(), w.Child, w.Niece))
	regiontest.PassTime(time.Second)
	w.CreateGrant(beijing, w.Father, w.Child)
	w.CreateGrant(shanghai, w.Aunt, w.Niece)
	regiontest.PassTime(2 * time.Second)
	return w
}

// Must ends the test if err is not nil.
func (w *ThreeRegions) Must(err error) {
	w.T.Helper()
	if err != nil {
		w.T.Fatal(err)
	}
}

// CreateGrant creates a grant in the payer's region.
func (w *ThreeRegions) CreateGrant(home federation.Region, payer, beneficiary regiontest.Person) {
	w.T.Helper()
	_, err := w.Regions[home].MakeGrant(w.T.Context(), payer, beneficiary)
	w.Must(err)
}

// PayVisit asks for 10.00 at a region; it is held, or declined with a reason.
func (w *ThreeRegions) PayVisit(at federation.Region, who regiontest.Person) client.Payment {
	w.T.Helper()
	w.visits++
	p, err := w.Regions[at].MakePayment(w.T.Context(), who, fmt.Sprint("visit-", w.visits), "10.00")
	w.Must(err)
	return p
}

// PayAndHold requests 10.00, expects one held leg, and returns the payment's ID.
func (w *ThreeRegions) PayAndHold(at federation.Region, who regiontest.Person) string {
	w.T.Helper()
	p := w.PayVisit(at, who)
	if p.Status != "held" || len(p.Legs) != 1 {
		w.T.Fatalf("%+v", p)
	}
	return p.PaymentID
}

// ConfirmPayment confirms a payment in full.
func (w *ThreeRegions) ConfirmPayment(at federation.Region, payment string) client.Payment {
	w.T.Helper()
	p, _, err := w.Regions[at].Service.Confirm(w.T.Context(), regiontest.RequestKey("c-"+payment), payment, nil,
		5*time.Second)
	w.Must(err)
	return p
}

// LinkRecord returns what a region has stored about its link with a peer.
func (w *ThreeRegions) LinkRecord(at, peer federation.Region) ledger.LinkRecord {
	w.T.Helper()
	var l ledger.LinkRecord
	w.Must(w.Regions[at].ReadState(func(v ledger.View) error {
		var err error
		l, err = v.Link(peer)
		return err
	}))
	return l
}

// Differences are what a region names of a peer: kind, id, here, there.
func (w *ThreeRegions) Differences(at, peer federation.Region) []string {
	w.T.Helper()
	out := []string{}
	w.Must(w.Regions[at].ReadState(func(v ledger.View) error {
		return v.Differences(peer, func(d *ledger.Difference) bool {
			out = append(out, fmt.Sprintf("%s %s %q %q", d.Kind, d.ID, d.Here, d.There))
			return true
		})
	}))
	slices.Sort(out)
	return out
}

// HasAudit reports whether a line of a region's audit log contains a text.
func (w *ThreeRegions) HasAudit(at federation.Region, what string) bool {
	return slices.ContainsFunc(w.Regions[at].Audits.List(), func(s string) bool { return strings.Contains(s, what) })
}

// BeginNewEpochs begins a new epoch between Beijing, which was restored, and its peers, as the operators of both sides
// do.
func (w *ThreeRegions) BeginNewEpochs() {
	w.T.Helper()
	for _, peer := range []federation.Region{shanghai, fuzhou} {
		r := w.Regions[beijing]
		_, err := r.Put(w.T.Context(), &ledger.BeginEpoch{Peer: peer, Epoch: r.Exchange.NewEpoch()})
		w.Must(err)
		regiontest.PassTime(3 * time.Second)
		told := w.LinkRecord(peer, beijing).NewEpoch
		if told == 0 {
			w.T.Fatalf("%s has not heard of the new epoch", peer)
		}
		other := w.Regions[peer]
		_, err = other.Put(w.T.Context(), &ledger.ResumeLink{Peer: beijing, Epoch: told, OwnEpoch: other.Exchange.NewEpoch()})
		w.Must(err)
	}
	regiontest.PassTime(10 * time.Second)
}
