package search

// This file puts the facts of several regions together into one answer about a payment.

import (
	"cmp"
	"slices"
	"time"

	"gongji/gateway/client"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/hold"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/support/lists"
)

// File is what regions have said of one payment.
type File struct {
	ID       string
	Payment  *wirepb.PaymentFacts // nil: its origin has not said
	Holds    map[string]*wirepb.HoldFacts
	MaskOnly bool // it was found by a masked number, which others may have too
}

// Files are by the payment's id.
type Files map[string]*File

func (fs Files) openFile(id string) *File {
	if fs[id] == nil {
		fs[id] = &File{ID: id, Holds: map[string]*wirepb.HoldFacts{}}
	}
	return fs[id]
}

// Add takes a region's answer. Only the origin speaks for a payment; for a hold its home does, or else the origin.
func (fs Files) Add(self, from string, found *wirepb.Found) {
	for _, p := range found.GetPayments() {
		if OriginOf(p.GetId()) == from {
			fs.openFile(p.GetId()).Payment = p
		}
	}
	for _, h := range found.GetHolds() {
		origin, own := OriginOf(h.GetPaymentId()), h.GetRegion() == from
		if origin == "" || !own && (origin != from || h.GetRegion() == self) {
			continue
		}
		if f := fs.openFile(h.GetPaymentId()); own || f.Holds[keyOf(h)] == nil {
			f.Holds[keyOf(h)] = h
		}
	}
}

// keyOf has the home too, so that no region's word can replace another's.
func keyOf(h *wirepb.HoldFacts) string { return h.GetId() + " " + h.GetRegion() }

// part is one payer as both sides have it; one of them may be nil.
type part struct{ leg, hold *wirepb.HoldFacts }

func (f *File) listParts() []part {
	var parts []part
	for _, l := range f.Payment.GetLegs() {
		parts = append(parts, part{l, f.Holds[keyOf(l)]})
	}
	if f.Payment == nil {
		for _, key := range lists.Keys(f.Holds) {
			parts = append(parts, part{hold: f.Holds[key]})
		}
	}
	return parts
}

// Regions are the origin and the payers' homes, as far as they are known.
func (f *File) Regions() []string {
	all := []string{OriginOf(f.ID)}
	for _, p := range f.listParts() {
		all = append(all, cmp.Or(p.hold, p.leg).GetRegion())
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// ListWitnesses returns the legs whose homes know whose number stands behind a mask.
func (f *File) ListWitnesses(mask string) []*wirepb.HoldFacts {
	return slices.DeleteFunc(slices.Clone(f.Payment.GetLegs()), func(l *wirepb.HoldFacts) bool {
		return mask == "" || l.GetPayer().GetNumber() != mask && f.Payment.GetPatient().GetNumber() != mask
	})
}

// JudgeMask reports whether a home has confirmed that the number behind a mask is the one searched for, and whether all
// that could have denied it.
func (f *File) JudgeMask(mask string) (bool, bool) {
	witnesses := f.ListWitnesses(mask)
	denied := len(witnesses) > 0
	for _, l := range witnesses {
		h := f.Holds[keyOf(l)]
		if h.GetPatient() != nil && !h.GetStranger() {
			return true, false
		}
		denied = denied && h.GetStranger()
	}
	return false, denied
}

func timeOf(micros int64) time.Time { return time.UnixMicro(micros).UTC() }

func formatFen(fen int64) string { return money.Amount(fen).String() }

// Describe makes the answer. gaps says why regions have not told, by their codes.
func (j Judge) Describe(f *File, gaps map[string]string) admin.Case {
	p, parts := f.Payment, f.listParts()
	var h *wirepb.HoldFacts
	if len(parts) > 0 {
		h = parts[0].hold
	}
	patient := cmp.Or(p.GetPatient(), h.GetPatient())
	c := admin.Case{
		PaymentID: f.ID, Origin: OriginOf(f.ID), Status: cmp.Or(p.GetStatus(), unknown), BillID: p.GetBillId(),
		Created: timeOf(cmp.Or(p.GetCreated(), h.GetCreated())), VisitID: cmp.Or(p.GetVisitId(), h.GetVisitId()),
		Institution: cmp.Or(p.GetInstitution(), h.GetInstitution()), Amount: formatFen(cmp.Or(p.GetAmount(), h.GetAsked())),
		Patient: client.MaskedPerson{IDNumber: patient.GetNumber(), Name: patient.GetName(), Region: patient.GetRegion()},
		Payers:  []admin.Payer{}, Missing: []admin.Gap{}, Told: describeTold(p), Next: j.findStep(f, gaps),
	}
	for _, region := range f.Regions() {
		if code := gaps[region]; code != "" && code != GapIncomplete {
			c.Missing = append(c.Missing, NewGap(region, code))
		}
	}
	addMoney(&c, parts)
	if p.GetRepaid() > 0 {
		c.Summary = joinWords(c.Summary, say("Operators have repaid %s yuan in another way, so do not repay that again.",
			"操作员已以其他方式退还 %s 元，请勿再次退还。", formatFen(p.GetRepaid())))
	}
	c.Declined = ExplainCode(p.GetCode())
	return c
}

// judgeMoney says where the money of a hold or leg is. While it is being captured, nobody here knows.
func judgeMoney(h *wirepb.HoldFacts) string {
	switch h.GetState() {
	case hold.Captured.String():
		return admin.MoneyTaken
	case hold.Capturing.String(), hold.Undoing.String():
		return admin.MoneyUnknown
	case hold.Placed.String(), hold.InDoubt.String(), hold.Releasing.String():
		if h.GetAmount() > 0 {
			return admin.MoneyHeld
		}
	}
	return admin.MoneyNone
}

func addMoney(c *admin.Case, parts []part) {
	var taken, back int64
	seen := map[string]bool{}
	for _, p := range parts {
		h, who := cmp.Or(p.hold, p.leg), cmp.Or(p.hold.GetPayer(), p.leg.GetPayer())
		if p.leg.GetCaptured() > h.GetCaptured() { // the home was read a moment before the origin
			h = p.leg
		}
		payer := admin.Payer{
			HoldID: h.GetId(), AtOrigin: p.leg.GetState(), AtHome: p.hold.GetState(), Code: h.GetCode(),
			Person: client.MaskedPerson{IDNumber: who.GetNumber(), Name: who.GetName(), Region: h.GetRegion()},
			Amount: formatFen(h.GetAmount()), Taken: formatFen(h.GetCaptured()), Refunded: formatFen(h.GetRefunded()),
		}
		c.Payers, c.Summary = append(c.Payers, payer), joinWords(c.Summary, describePayer(&payer, judgeMoney(h)))
		taken, back, seen[judgeMoney(h)] = taken+h.GetCaptured(), back+h.GetRefunded(), true
	}
	c.Taken, c.Refunded = formatFen(taken), formatFen(back)
	switch {
	case taken > back:
		c.Money = admin.MoneyTaken
	case seen[admin.MoneyUnknown]:
		c.Money = admin.MoneyUnknown
	case seen[admin.MoneyHeld]:
		c.Money = admin.MoneyHeld
	case c.Status == unknown:
		c.Money = admin.MoneyUnknown
	case taken > 0:
		c.Money = admin.MoneyRefunded
	default:
		c.Money, c.Summary = admin.MoneyNone, say("No account was debited.", "未扣款。")
	}
	if back > 0 {
		c.Summary = joinWords(c.Summary, say("%s yuan were refunded.", "已退费 %s 元。", c.Refunded))
	}
	if c.Status == unknown {
		c.Summary = joinWords(c.Summary, say("Only %s can confirm whether there are other payers.", "是否另有共济人，须由 %s 确认。",
			c.Origin))
	}
}
