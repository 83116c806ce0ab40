package payer_test

import (
	"fmt"
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/grant"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/ledgertest"
)

// page is what a leader would say of the page at which the sweep of a region stands: gone are the numbers of persons
// whose insurance has ended.
func page(f *ledgertest.Federation, at federation.Region, gone ...string) *ledger.SweepGrants {
	f.T.Helper()
	s, err := f.View(at).Sweep()
	if err != nil {
		f.T.Fatal(err)
	}
	s = s.PassOf(date.Of(f.Now))
	p, err := f.View(at).SweepPage(s, f.Now)
	if err != nil {
		f.T.Fatal(err)
	}
	c := &ledger.SweepGrants{
		Day: s.Day, Side: s.Side, After: s.After, Next: p.Next, Last: p.Last, Seen: int64(len(p.Items)),
	}
	for _, i := range p.Items {
		if i.Over && s.Side == ledger.SweepBeneficiaries {
			c.Over = append(c.Over, i.GrantID)
		}
		for _, no := range gone {
			if !i.Over && i.Person == no {
				c.Ends = append(c.Ends, i.GrantID)
			}
		}
	}
	return c
}

// sweeps goes to the end of the pass, and returns how many pages it had.
func sweeps(f *ledgertest.Federation, at federation.Region, gone ...string) int {
	f.T.Helper()
	for n := 1; ; n++ {
		f.Must(at, page(f, at, gone...))
		s, err := f.View(at).Sweep()
		if err != nil {
			f.T.Fatal(err)
		}
		if s.Side == 0 {
			return n
		}
	}
}

// TestSweep: a day is swept once, whoever says a page twice; what ended is told; with a Book nobody's word ends
// the grants of somebody who is insured.
func TestSweep(t *testing.T) {
	t.Parallel()
	f, id := newGrantPair(t)
	payer := f.Number(beijing, f.Son)
	first := page(f, beijing, payer)
	f.Must(beijing, first)
	wantGrant(f, id, grant.StatusActive, "") // the Book says otherwise
	f.Refuses(beijing, first, code.WrongState)
	last := page(f, beijing)
	f.Must(beijing, last)
	s, err := f.View(beijing).Sweep()
	if err != nil || s.Side != 0 || s.Finished != date.Of(f.Now) || s.Seen != 1 || !s.FinishedAt.Equal(f.Now) {
		t.Fatalf("%+v, %v", s, err)
	}
	f.Refuses(beijing, page(f, beijing), code.WrongState) // this day is done
	f.Refuses(beijing, last, code.WrongState)

	f.SetStanding(f.Son, policy.SchemeEmployee, policy.StatusTerminated)
	f.Pass(24 * time.Hour)
	f.Refuses(beijing, first, code.WrongState)
	sweeps(f, beijing, payer)
	f.Flow()
	wantGrant(f, id, grant.StatusEnded, grant.CausePayerInsurance)
	if s, err = f.View(beijing).Sweep(); err != nil || s.Ended != 1 {
		t.Errorf("%+v, %v", s, err)
	}
}

// TestPageFromBeforeAnApproval: operators may have corrected the data since the leader read the page.
func TestPageFromBeforeAnApproval(t *testing.T) {
	t.Parallel()
	f, id := newGrantPair(t)
	f.SetStanding(f.Son, policy.SchemeEmployee, policy.StatusTerminated)
	outdated := page(f, beijing, f.Number(beijing, f.Son))
	outdated.Approved++
	f.Refuses(beijing, outdated, code.WrongState)
	wantGrant(f, id, grant.StatusActive, "")
}

// TestSweepOfBeneficiaries: their home tells the payers' homes, and puts away what is over by its validity.
func TestSweepOfBeneficiaries(t *testing.T) {
	t.Parallel()
	f, id := newGrantPair(t)
	aunt := f.Live("Aunt", fuzhou, ledgertest.Resident())
	short := f.GrantsWith(f.Son, aunt, func(terms *grant.Terms) { terms.ValidUntil = terms.ValidFrom })
	f.Pass(24 * time.Hour)
	f.SetStanding(f.Mother, policy.SchemeResident, policy.StatusTerminated)
	sweeps(f, fuzhou, f.Number(fuzhou, f.Mother), f.Number(fuzhou, aunt))
	f.Flow()
	wantGrant(f, id, grant.StatusEnded, grant.CauseBeneficiaryInsurance)
	if rec := f.IndexRecord(short); !rec.Over || rec.Entry.EffectiveStatus(date.Of(f.Now)) != grant.StatusEnded {
		t.Errorf("%+v", rec)
	}
	if n := sweepsLeft(f, fuzhou); n != 0 {
		t.Errorf("%d grants of the index are looked at again", n)
	}
}

// sweepsLeft is how many grants of the index a sweep would look at.
func sweepsLeft(f *ledgertest.Federation, at federation.Region) int {
	f.T.Helper()
	p, err := f.View(at).SweepPage(ledger.SweepRecord{Side: ledger.SweepBeneficiaries}, f.Now)
	if err != nil {
		f.T.Fatal(err)
	}
	return len(p.Items)
}

// TestSweepPages: however many there are, each grant is looked at once; an unfinished pass goes on the next day
// where it stood.
func TestSweepPages(t *testing.T) {
	t.Parallel()
	f, _ := newGrantPair(t)
	const others = 2*ledger.PageMax + 10
	for n := range others {
		f.Tells(beijing, fuzhou, &wirepb.Body{Kind: &wirepb.Body_GrantNotice{GrantNotice: &wirepb.GrantNotice{
			GrantId: fmt.Sprintf("g-110000-00%04d", n), Revision: 1, Relation: "parent", Status: "active",
			ValidFrom: "2026-01-01", Created: ledgertest.Begins.UnixMicro(), Funding: "balance",
		}}}, &f.Mother)
	}
	f.Flow()
	f.Must(fuzhou, page(f, fuzhou)) // no payers
	f.Must(fuzhou, page(f, fuzhou))
	f.Pass(24 * time.Hour)
	if n := sweeps(f, fuzhou); n != 2 {
		t.Errorf("%d pages were left", n)
	}
	s, err := f.View(fuzhou).Sweep()
	if err != nil || s.Seen != others+1 || s.Finished != date.Of(f.Now.AddDate(0, 0, -1)) {
		t.Errorf("%+v, %v", s, err)
	}
	sweeps(f, fuzhou) // and the day itself
}
