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
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// ListRecentPremiums names the premiums of a person that can still be requested.
func ListRecentPremiums(x *journal.Tx, no string) []string {
	var keys []string
	for _, p := range policy.PremiumPurposes() {
		for year := date.YearOf(x.Now) - 1; year <= date.YearOf(x.Now)+ledger.YearsAhead; year++ {
			keys = append(keys, ledger.PremiumKey(p, year, no))
		}
	}
	return keys
}

// HintOf returns the hint for a premium of a person who is known here.
func HintOf(x *journal.Tx, premium string) string {
	return x.View().HintOf(premium, x.Persons.Get(ledger.LastPart(premium)))
}

// IndexPremium lets a premium be found by its hint, which it returns.
func IndexPremium(x *journal.Tx, premium string) string {
	hint := HintOf(x, premium)
	x.Set(ledger.RegisterKey(ledger.KeyHintPerson, hint, ledger.LastPart(premium)), nil)
	return hint
}

// AnnouncePremiums sends the hints of a person whose insurance at a home has ended. A payer's region does that in
// place of a home that has sent none, as in the stored messages of earlier releases.
func AnnouncePremiums(x *journal.Tx, no string, home federation.Region, e grant.Event) {
	if x.ReplaysBefore(ledger.FormatRoutine) || e == grant.EventDied || x.Directory == nil {
		return
	}
	for _, premium := range ListRecentPremiums(x, no) {
		if !IsPremiumTaken(x, premium) && !x.HasKey(ledger.RegisterKey(ledger.KeyPremiumHold, premium)) {
			continue
		}
		hint := IndexPremium(x, premium)
		if x.HasKey(ledger.RegisterKey(ledger.KeyHintSender, hint, string(home))) ||
			x.HasKey(ledger.RegisterKey(ledger.KeyHintSent, hint)) {
			continue
		}
		x.Set(ledger.RegisterKey(ledger.KeyHintSent, hint), nil)
		KeepHint(x, x.Self, hint)
		for _, m := range x.Directory.Members() {
			if x.IsActivePeer(m.Code) {
				SendHint(x, m.Code, hint)
			}
		}
	}
}

// SendHint sends a hint to another region.
func SendHint(x *journal.Tx, to federation.Region, hint string) {
	x.SendTo(to, &wirepb.Body{Kind: &wirepb.Body_EnquiryAnswer{
		EnquiryAnswer: &wirepb.EnquiryAnswer{Moved: ledger.EncodeHint(hint)},
	}}, nil, nil)
}

// KeepHint stores a hint, and queues a query to its sender for each paid premium that has the same hint.
func KeepHint(x *journal.Tx, sender federation.Region, hint string) {
	x.Set(ledger.RegisterKey(ledger.KeyHintSender, hint, string(sender)), nil)
	for _, no := range x.View().ListUnder(ledger.KeyHintPerson, hint, ledger.HintPersonsMax) {
		if premium := ledger.WithPerson(hint, no); IsPremiumTaken(x, premium) {
			QueuePeerCheck(x, string(sender), premium)
		}
	}
}

// QueuePeerCheck takes the key of a premium, or the id of a mandate.
func QueuePeerCheck(x *journal.Tx, region, subject string) {
	x.Set(ledger.RegisterKey(ledger.KeyPeerCheck, region, subject), nil)
}

// admitPremiumHold notes a hold for a premium, unless that year is paid at another home of the beneficiary. Between
// payments at one home, its register decides.
func admitPremiumHold(x *journal.Tx, h *ledger.HoldRecord, g *ledger.GrantRecord, year int) bool {
	if x.ReplaysBefore(ledger.FormatRoutine) || !h.Purpose.Premium() {
		return true
	}
	if year = AcceptYear(x, year); year == 0 { // a message of an older release names no year
		year = ledger.InsuredYear(x.Rules, h.Purpose, x.Now)
	}
	premium := ledger.PremiumKey(h.Purpose, year, string(g.Beneficiary))
	if g.BeneficiaryRegion != string(x.Self) && IsPremiumTaken(x, premium) ||
		hasMandatePaidElsewhere(x, g, h.Purpose, year) ||
		!x.ReplaysBefore(ledger.FormatTakeover) && year <= LastPaidBeforeImport(x, string(g.Beneficiary), h.Purpose) {
		return false
	}
	for _, key := range x.ListKeys(ledger.RegisterKey(ledger.KeyPremiumHold, premium), ledger.PageMax) {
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
	IndexPremium(x, premium)
	return true
}

// hasMandatePaidElsewhere finds the premiums of older data formats, whose holds were not noted.
func hasMandatePaidElsewhere(x *journal.Tx, g *ledger.GrantRecord, p policy.Purpose, year int) bool {
	isPaid := func(r ledger.PremiumResult) bool {
		return r.Year == year && r.Status == ledger.PremiumPaid && hasPaidFor(x, r.PaymentID)
	}
	return slices.ContainsFunc(GrantIDsOf(x, state.KeyByBeneficiary, string(g.Beneficiary), ledger.HistoryMax),
		func(id string) bool {
			earlier, mandates := x.Grants.Get(id), x.Mandates.Get(ledger.GrantMandatesKey(id))
			return earlier != nil && mandates != nil && earlier.BeneficiaryRegion != g.BeneficiaryRegion &&
				slices.ContainsFunc(mandates.List, func(m ledger.Mandate) bool {
					return m.Purpose == p && slices.ContainsFunc(m.Results, isPaid)
				})
		})
}

// hasPaidFor reports whether an account of this region has given a payment money that was not refunded.
func hasPaidFor(x *journal.Tx, paymentID string) bool {
	holds := state.Key(state.KeyHold, "h-"+strings.TrimPrefix(paymentID, "p-")+"-")
	return slices.ContainsFunc(x.ListKeys(holds, ledger.HoldsOfMax), func(id string) bool {
		h := x.Holds.Get(id)
		return h != nil && h.UsedAmount() > 0
	})
}

// IsPremiumTaken reports whether a payment counts as the premium.
func IsPremiumTaken(x *journal.Tx, premium string) bool {
	return ledger.FindPremiumPayment(x.Txn, premium) != ""
}

// AcceptYear returns an insured year, or 0 if it is invalid or the data format has no place for it.
func AcceptYear(x *journal.Tx, year int) int {
	if x.ReplaysBefore(ledger.FormatWallet) || !ledger.IsInsuredYear(year, x.Today()) {
		return 0
	}
	return year
}
