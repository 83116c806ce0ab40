package payer

// This file keeps an insured year from being paid again after the beneficiary has moved.
//
// Neither home knows the other, so the former one sends every member a hint, which names nobody. A region that has a
// premium with the same hint queries the sender. Nothing but the hint is stored, so a refund needs no further message.
// The payer's region sees both payments, even if no hint has reached the new home.

import (
	"slices"
	"strings"

	"gongji/federation"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/grant"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// ListRecentPremiums names the premiums of a person that can still be requested.
func (x *Tx) ListRecentPremiums(no string) []string {
	var keys []string
	for _, p := range policy.PremiumPurposes() {
		for year := date.YearOf(x.Now) - 1; year <= date.YearOf(x.Now)+ledger.YearsAhead; year++ {
			keys = append(keys, ledger.PremiumKey(p, year, no))
		}
	}
	return keys
}

// HintOf returns the hint for a premium of a person who is known here.
func (x *Tx) HintOf(premium string) string {
	return x.View().HintOf(premium, x.Persons.Get(ledger.LastPart(premium)))
}

// IndexPremium lets a premium be found by its hint, which it returns.
func (x *Tx) IndexPremium(premium string) string {
	hint := x.HintOf(premium)
	x.Set(ledger.RegisterKey(ledger.KeyHintPerson, hint, ledger.LastPart(premium)), nil)
	return hint
}

// AnnouncePremiums sends the hints of a person whose insurance at a home has ended. A payer's region does that in
// place of a home that has sent none, because it runs an earlier release.
func (x *Tx) AnnouncePremiums(no string, home federation.Region, e grant.Event) {
	if x.Format < ledger.FormatRoutine || e == grant.EventDied || x.Directory == nil {
		return
	}
	for _, premium := range x.ListRecentPremiums(no) {
		if !x.IsPremiumTaken(premium) && !x.HasKey(ledger.RegisterKey(ledger.KeyPremiumHold, premium)) {
			continue
		}
		hint := x.IndexPremium(premium)
		if x.HasKey(ledger.RegisterKey(ledger.KeyHintSender, hint, string(home))) ||
			x.HasKey(ledger.RegisterKey(ledger.KeyHintSent, hint)) {
			continue
		}
		x.Set(ledger.RegisterKey(ledger.KeyHintSent, hint), nil)
		x.KeepHint(x.Self, hint)
		for _, m := range x.Directory.Members() {
			if x.IsActivePeer(m.Code) {
				x.SendHint(m.Code, hint)
			}
		}
	}
}

// SendHint sends a hint to another region.
func (x *Tx) SendHint(to federation.Region, hint string) {
	x.SendTo(to, &wirepb.Body{Kind: &wirepb.Body_EnquiryAnswer{
		EnquiryAnswer: &wirepb.EnquiryAnswer{Moved: ledger.EncodeHint(hint)},
	}}, nil, nil)
}

// KeepHint stores a hint, and queues a query to its sender for each paid premium that has the same hint.
func (x *Tx) KeepHint(sender federation.Region, hint string) {
	x.Set(ledger.RegisterKey(ledger.KeyHintSender, hint, string(sender)), nil)
	for _, no := range x.View().ListUnder(ledger.KeyHintPerson, hint, ledger.HintPersonsMax) {
		if premium := ledger.WithPerson(hint, no); x.IsPremiumTaken(premium) {
			x.QueuePeerCheck(string(sender), premium)
		}
	}
}

// QueuePeerCheck takes the key of a premium, or the id of a mandate.
func (x *Tx) QueuePeerCheck(region, subject string) {
	x.Set(ledger.RegisterKey(ledger.KeyPeerCheck, region, subject), nil)
}

// admitPremiumHold notes a hold for a premium, unless that year is paid at another home of the beneficiary. Between
// payments at one home, its register decides.
func (x *Tx) admitPremiumHold(h *ledger.HoldRecord, g *ledger.GrantRecord, year int) bool {
	if x.Format < ledger.FormatRoutine || !h.Purpose.Premium() {
		return true
	}
	if year = x.AcceptYear(year); year == 0 { // an older release names no year
		year = ledger.InsuredYear(x.Rules, h.Purpose, x.Now)
	}
	premium := ledger.PremiumKey(h.Purpose, year, string(g.Beneficiary))
	if g.BeneficiaryRegion != string(x.Self) && x.IsPremiumTaken(premium) ||
		x.hasMandatePaidElsewhere(g, h.Purpose, year) ||
		x.Format >= ledger.FormatTakeover && year <= x.LastPaidBeforeImport(string(g.Beneficiary), h.Purpose) {
		return false
	}
	for _, key := range state.Keys(x.Txn, ledger.RegisterKey(ledger.KeyPremiumHold, premium), "", ledger.PageMax) {
		row := state.Key(state.KeyPremium, key)
		home, _ := x.Get(row)
		switch earlier := x.Holds.Get(ledger.LastPart(key)); {
		case earlier == nil || earlier.State.Final() && earlier.UsedAmount() == 0:
			x.Delete(row)
		case string(home) != g.BeneficiaryRegion:
			return false
		}
	}
	x.Set(ledger.RegisterKey(ledger.KeyPremiumHold, premium, h.ID), []byte(g.BeneficiaryRegion))
	x.IndexPremium(premium)
	return true
}

// hasMandatePaidElsewhere finds the premiums of older data formats, whose holds were not noted.
func (x *Tx) hasMandatePaidElsewhere(g *ledger.GrantRecord, p policy.Purpose, year int) bool {
	isPaid := func(r ledger.PremiumResult) bool {
		return r.Year == year && r.Status == ledger.PremiumPaid && x.hasPaidFor(r.PaymentID)
	}
	return slices.ContainsFunc(x.GrantIDsOf(state.KeyByBeneficiary, string(g.Beneficiary), ledger.HistoryMax),
		func(id string) bool {
			earlier, mandates := x.Grants.Get(id), x.Mandates.Get(ledger.GrantMandatesKey(id))
			return earlier != nil && mandates != nil && earlier.BeneficiaryRegion != g.BeneficiaryRegion &&
				slices.ContainsFunc(mandates.List, func(m ledger.Mandate) bool {
					return m.Purpose == p && slices.ContainsFunc(m.Results, isPaid)
				})
		})
}

// hasPaidFor reports whether an account of this region has given a payment money that was not refunded.
func (x *Tx) hasPaidFor(paymentID string) bool {
	holds := state.Key(state.KeyHold, "h-"+strings.TrimPrefix(paymentID, "p-")+"-")
	return slices.ContainsFunc(state.Keys(x.Txn, holds, "", ledger.HoldsOfMax), func(id string) bool {
		h := x.Holds.Get(id)
		return h != nil && h.UsedAmount() > 0
	})
}

// IsPremiumTaken reports whether a payment counts as the premium.
func (x *Tx) IsPremiumTaken(premium string) bool {
	return ledger.FindPremiumPayment(x.Txn, premium) != ""
}

// AcceptYear returns an insured year, or 0 if it is invalid or the data format has no place for it.
func (x *Tx) AcceptYear(year int) int {
	if x.Format < ledger.FormatWallet || !ledger.IsInsuredYear(year, date.Of(x.Now)) {
		return 0
	}
	return year
}
