package check

// This file reads one region's audit. What other regions have to confirm is kept in spools until all audits are read.

import (
	"errors"

	"gongji/gateway/client"
)

// regionBooks has the audit of one region while it is read, and checks what concerns that region alone.
type regionBooks struct {
	*checkRun
	region   string
	rules    []client.AuditRules
	accounts *spool[accountItem]
	grants   *spool[grantItem]
	clearing *regionClearing
	imported importedUse
	end      *client.AuditEnd
	counts   client.AuditEnd

	unattributed []string              // holds with money and without a payer, each of which needs an alarm
	rebuilt      []client.AuditPayment // without a request; each has to be from a lost interval
}

// accountItem is one line about an account; one field is set.
type accountItem struct {
	Account  *client.AuditAccount  `json:"a,omitempty"`
	Movement *client.AuditMovement `json:"m,omitempty"`
	Hold     *client.AuditHold     `json:"h,omitempty"`
	Reserve  *client.AuditGrant    `json:"r,omitempty"` // a virtual limit
}

// grantItem is one line about a grant.
type grantItem struct {
	Grant *client.AuditGrant `json:"g,omitempty"`
	Stray *client.AuditHold  `json:"s,omitempty"` // see addStrayHold
	Hold  *client.AuditHold  `json:"h,omitempty"`
}

// legItem is one side of a leg.
type legItem struct {
	Region string            `json:"r"` // the region whose audit has it
	Leg    *client.AuditLeg  `json:"l,omitempty"`
	Hold   *client.AuditHold `json:"h,omitempty"`

	Inherited *client.AuditInherited `json:"i,omitempty"`
}

// billItem is one line about a bill.
type billItem struct {
	Payment *client.AuditPayment `json:"p,omitempty"`
	Bill    *client.AuditBill    `json:"b,omitempty"`
}

func newRegionBooks(p *checkRun, region Region) *regionBooks {
	return &regionBooks{
		checkRun: p, region: region.Code, accounts: newSpool[accountItem](p.dir, "accounts-"+region.Code),
		grants: newSpool[grantItem](p.dir, "grants-"+region.Code), clearing: newRegionClearing(region),
	}
}

// addLine sorts one line of the audit by account, grant, leg and bill.
func (b *regionBooks) addLine(l client.AuditLine) error {
	switch {
	case l.Rules != nil:
		b.rules = append(b.rules, *l.Rules)
	case l.Account != nil:
		b.counts.Accounts++
		return b.accounts.addItem(l.Account.Account, accountItem{Account: l.Account})
	case l.Movement != nil:
		b.counts.Movements++
		return b.accounts.addItem(l.Movement.Account, accountItem{Movement: l.Movement})
	case l.Grant != nil:
		b.clearing.grants[l.Grant.ID] = true
		b.imported.addGrant(l.Grant)
		err := b.grants.addItem(l.Grant.ID, grantItem{Grant: l.Grant})
		if l.Grant.Account != "" {
			err = errors.Join(err, b.accounts.addItem(l.Grant.Account, accountItem{Reserve: l.Grant}))
		}
		return err
	case l.Hold != nil:
		return b.addHold(l.Hold)
	case l.Payment != nil:
		return b.addPayment(l.Payment)
	case l.Bill != nil:
		return b.bills.addItem(b.region+" "+l.Bill.Key, billItem{Bill: l.Bill})
	case l.End != nil:
		b.end = l.End
	case l.Refund != nil:
		return b.addRefund(l.Refund)
	case l.Inherited != nil:
		return b.addInherited(l.Inherited)
	case l.DayEntry != nil:
		return b.addDayEntry(l.DayEntry)
	default:
		b.clearing.addLine(l)
	}
	return nil
}

func (b *regionBooks) addHold(h *client.AuditHold) error {
	b.counts.Holds++
	if h.Unattributed {
		return b.addUnattributedHold(h)
	}
	b.checkHold(h)
	return errors.Join(
		b.accounts.addItem(h.Account, accountItem{Hold: h}),
		b.grants.addItem(h.GrantID, grantItem{Hold: h}),
		b.legs.addItem(h.ID, legItem{Region: b.region, Hold: h}),
		b.addTaken(h), b.addDebts(h), b.addStrayHold(h),
	)
}

func (b *regionBooks) addPayment(p *client.AuditPayment) error {
	b.counts.Payments++
	b.checkPayment(p)
	short := *p
	short.Legs = nil
	err := b.addOutcome(p)
	if p.RequestLost {
		b.rebuilt = append(b.rebuilt, short)
	} else {
		err = errors.Join(err, b.bills.addItem(b.region+" "+p.BillKey, billItem{Payment: &short}))
	}
	for i := range p.Legs {
		err = errors.Join(err, b.legs.addItem(p.Legs[i].HoldID, legItem{Region: b.region, Leg: &p.Legs[i]}))
	}
	return err
}

// checkCollected runs the checks that need all lines of the region.
func (b *regionBooks) checkCollected() error {
	got, want := b.counts, *b.end
	if got.Accounts != want.Accounts || got.Movements != want.Movements || got.Holds != want.Holds ||
		got.Payments != want.Payments {
		b.report.addFailure(Balances, "region %s: the record counts of the audit differ from its last line", b.region)
	}
	b.checkRebuilt()
	sortRules(b.rules)
	if len(b.rules) == 0 {
		b.report.addFailure(Limits, "region %s: no rules", b.region)
	}
	return errors.Join(b.accounts.visitGroups(b.checkAccount), b.grants.visitGroups(b.checkGrant))
}
