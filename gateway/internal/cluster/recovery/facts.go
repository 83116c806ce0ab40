package recovery

// This file collects facts by the record that they are about, and cuts them into commands.

import (
	"slices"

	"gongji/federation"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/ledger"
)

// pageMax is how many facts one command has. Each takes at most 3 KiB.
const pageMax = 128

// ordered keeps values by their ids, in the order in which they were first named.
type ordered[T any] struct {
	byID map[string]*T
	list []*T
}

// find returns the value of an id, which is first if the id is new.
func (o *ordered[T]) find(id string, first T) *T {
	if o.byID[id] == nil {
		if o.byID == nil {
			o.byID = map[string]*T{}
		}
		o.byID[id], o.list = &first, append(o.list, &first)
	}
	return o.byID[id]
}

// facts is what one source shows.
type facts struct {
	self    federation.Region
	covers  ordered[ledger.CoverFacts]
	holds   ordered[ledger.HoldFacts]
	legs    ordered[ledger.LegFacts]
	refunds ordered[ledger.RefundFacts]
	years   ordered[ledger.PremiumYearFacts]
	grants  ordered[string] // the last notice of each grant and mandate

	// sameCovers has an encoded ledger.Rebuild for each page of open holds, which takes about 50 bytes for a wallet. These
	// wallets only skip the references that the core system may have rejected. Facts in covers take precedence.
	sameCovers [][]byte

	walletNotes []ledger.WalletNote
	holdNotes   []ledger.HoldNote
	payerNotes  ordered[ledger.HoldNote] // from this region's responses to a peer
	refundNotes []ledger.RefundNote
	endNotes    []ledger.GrantEndNote

	ambiguous map[string]bool // ids that the peer has used for different requests
	restarted bool            // this region has signed a message in an epoch that it began after the backup
}

func (f *facts) hold(id string) *ledger.HoldFacts { return f.holds.find(id, ledger.HoldFacts{ID: id}) }

func (f *facts) leg(id string) *ledger.LegFacts { return f.legs.find(id, ledger.LegFacts{ID: id}) }

func (f *facts) refund(refundID, holdID string) *ledger.RefundFacts {
	return f.refunds.find(refundID+"/"+holdID, ledger.RefundFacts{RefundID: refundID, HoldID: holdID})
}

func (f *facts) addInsuredYear(m *wirepb.HoldRequest) {
	if id, year := m.GetPaymentId(), int(m.GetInsuredYear()); year != 0 {
		f.years.find(id, ledger.PremiumYearFacts{PaymentID: id, InsuredYear: year})
	}
}

// makePages orders the facts as they depend on each other. Money that came back to an account is booked before later
// holds. Grants come last, so that holds still find their limits.
func (f *facts) makePages() []*ledger.Rebuild {
	refundsOf := map[string][]ledger.RefundFacts{}
	var earlier ordered[ledger.RefundFacts] // of holds that had ended before the backup
	for _, r := range f.refunds.list {
		if refundsOf[r.HoldID] = append(refundsOf[r.HoldID], *r); f.holds.byID[r.HoldID] == nil &&
			ledger.RegionOfID(r.HoldID) != f.self {
			earlier.list = append(earlier.list, r)
		}
	}
	var holds []*ledger.Rebuild
	for _, h := range f.holds.list {
		if n := len(holds); n == 0 || len(holds[n-1].Holds)+len(holds[n-1].Refunds)+len(holds[n-1].Legs) >= pageMax {
			holds = append(holds, new(ledger.Rebuild))
		}
		page := holds[len(holds)-1]
		if page.Holds = append(page.Holds, *h); ledger.RegionOfID(h.ID) != f.self {
			page.Refunds = append(page.Refunds, refundsOf[h.ID][:min(len(refundsOf[h.ID]), pageMax)]...)
		}
		if leg := f.legs.byID[h.ID]; leg != nil { // Without its payment, a retry would pay again.
			page.Legs = append(page.Legs, *leg)
		}
	}
	hasHold := func(leg *ledger.LegFacts) bool { return f.holds.byID[leg.ID] != nil }
	otherLegs := ordered[ledger.LegFacts]{list: slices.DeleteFunc(slices.Clone(f.legs.list), hasHold)}
	refunds := func(c *ledger.Rebuild) *[]ledger.RefundFacts { return &c.Refunds }
	return slices.Concat(
		cutPages(&f.covers, func(c *ledger.Rebuild) *[]ledger.CoverFacts { return &c.Covers }),
		cutPages(&earlier, refunds),
		holds,
		cutPages(&otherLegs, func(c *ledger.Rebuild) *[]ledger.LegFacts { return &c.Legs }),
		cutPages(&f.years, func(c *ledger.Rebuild) *[]ledger.PremiumYearFacts { return &c.Years }),
		cutPages(&f.refunds, refunds),
		cutPages(&f.grants, func(c *ledger.Rebuild) *[]string { return &c.Grants }),
	)
}

func cutPages[T any](o *ordered[T], field func(*ledger.Rebuild) *[]T) []*ledger.Rebuild {
	var pages []*ledger.Rebuild
	for some := range slices.Chunk(o.list, pageMax) {
		page := new(ledger.Rebuild)
		for _, v := range some {
			*field(page) = append(*field(page), *v)
		}
		pages = append(pages, page)
	}
	return pages
}
