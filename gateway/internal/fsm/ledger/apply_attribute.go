package ledger

// This file gives recovered holds their grants. A grant is named by a note in the core system, a peer's proof,
// the retry of the payment, the retry of the grant's own request, or two operators.

import (
	"cmp"
	"slices"
	"time"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/hold"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/domain/refund"
	"gongji/gateway/internal/fsm/state"
)

func (x *tx) rebuildNotes(_ time.Time, c *RebuildNotes) state.Outcome {
	if h := &x.History; h.Stage == StageRestored || h.Generation != c.Generation {
		return state.Outcome{Replay: true}
	}
	for _, n := range c.Holds {
		h := x.holds.Get(n.ID)
		if h == nil {
			continue
		}
		x.noteLostBill(x.payments.Get(h.PaymentID), n.Bill)
		if h.Account != "" {
			continue
		}
		if h.GrantID == "" || n.Payer != "" {
			h.GrantID, h.Payer, h.PayerName = cmp.Or(h.GrantID, n.GrantID), n.Payer, n.PayerName
			x.holds.Put(h.ID, h)
		}
		if !x.attributeAndStore(h, h.GrantID) {
			x.trackDoubt(h, func(d *holdDoubt) { x.addNote(d, &n) })
		}
	}
	for i := range c.Wallets {
		x.noteWallet(&c.Wallets[i])
		x.adoptLostCover(&c.Wallets[i])
	}
	for i := range c.Ends {
		x.rebuildGrantEnd(&c.Ends[i])
	}
	for _, n := range c.Refunds {
		if r := x.refunds.Get(n.ID); r != nil && r.Request.ID == "" {
			x.Set(refundTagKey(r.ID), []byte(n.Tag))
		}
	}
	return state.Outcome{}
}

func (x *tx) addNote(d *holdDoubt, n *HoldNote) {
	if n.Payer != "" {
		x.addMasks(d, n)
		return
	}
	d.Balances = n.Balances
	d.addAccounts(n.Accounts...)
}

// findNamedGrant returns a grant, or the one that its request has made again after a restore, or nil.
func (x *tx) findNamedGrant(id string) *GrantRecord {
	if g := x.grants.Get(id); g != nil || !x.tracksDoubts() {
		return g
	}
	again, _ := x.Get(remadeKey(id))
	return x.grants.Get(string(again))
}

func remadeKey(grantID string) []byte {
	return state.Key(state.KeyRecovery, partRemade+grantTagOf(grantID))
}

func (x *tx) listHoldsByClue(clue, value string) []*HoldRecord {
	var list []*HoldRecord
	for _, id := range x.view().listByClue(clue, value) {
		if h := x.holds.Get(id); h != nil {
			list = append(list, h)
		}
	}
	return list
}

// attributeAndStore also names the grant in the hold's payment. It reports whether the attribution was possible.
func (x *tx) attributeAndStore(h *HoldRecord, grantID string) bool {
	if !x.attribute(h, grantID) {
		return false
	}
	x.runHoldActions(x.Now, h, nil)
	if p := x.payments.Get(h.PaymentID); p != nil && p.Leg(h.ID) != nil {
		l := p.Leg(h.ID)
		l.GrantID, l.Payer, l.PayerName = h.GrantID, h.Payer, h.PayerName
		x.payments.Put(p.ID, p)
		if p.Recovery != nil && p.Purpose == "" {
			x.Set(state.Key(state.KeyRecovery, partLost+state.JoinKey(unknownTagged+h.GrantID, p.ID)), nil)
		}
	}
	return true
}

// describeHold adds the visit to a recovered hold, which then counts in that visit's limit.
func (x *tx) describeHold(h *HoldRecord, purpose policy.Purpose, institution, visitID string) {
	before := h.VisitID
	h.Purpose, h.Institution, h.VisitID = purpose, institution, visitID
	x.trimVisit(h, x.amountUsed)
	if x.Format >= FormatRoutine && h.Counted > 0 {
		x.addUse(visitUseKey(h.Account, h.Origin, before), -h.Counted)
		x.addUse(visitUseKey(h.Account, h.Origin, h.VisitID), h.Counted)
	}
}

// bookNamedHolds attributes the holds that name a grant, and reports whether none of them is left. The Book may lack
// the money for one, or its payer may be suspended.
func (x *tx) bookNamedHolds(g *GrantRecord) bool {
	if !x.tracksDoubts() {
		return true
	}
	all := true
	for _, h := range x.listHoldsByClue(clueGrant, grantTagOf(g.ID)) {
		all = (x.attributeAndStore(h, g.ID) || h.UsedAmount() == 0) && all
	}
	return all
}

// continueLostGrant gives a new grant the holds of a lost one that had the same request.
func (x *tx) continueLostGrant(g *GrantRecord) {
	if !x.tracksDoubts() {
		return
	}
	if len(x.History.Unsettled) > 0 {
		x.Set(remadeKey(g.ID), []byte(g.ID))
	}
	if d := x.findWalletDoubt(g.ID); d != nil && x.grants.Get(d.Cover.GrantID) == nil {
		d.Cover.GrantID, d.Gap = g.ID, d.Gap+g.Terms.Limit
		x.withhold(g, d)
	}
	x.bookNamedHolds(g)
	x.doubtLaterWallet(g)
	x.inferGrants(string(g.Beneficiary))
	if c := x.covers.Get(g.ID); c != nil && g.Reserve.Left < g.Terms.Limit {
		c.Drawn = 0
		x.resetCover(c, g, new(CoverFacts)) // the core system has not been called yet
	}
}

// attributeByRetry uses the request of a recovered payment for its holds in this region.
func (x *tx) attributeByRetry(p *PaymentRecord) {
	if x.Format < FormatRoutine {
		return
	}
	for _, l := range p.Legs {
		if h := x.holds.Get(l.HoldID); h != nil && h.Purpose == "" {
			x.describeHold(h, p.Purpose, p.Institution, p.VisitID)
			x.holds.Put(h.ID, h)
			x.trackDoubt(h, func(d *holdDoubt) { d.Patient = p.Beneficiary.Number })
		}
	}
	x.inferGrants(p.Beneficiary.Number)
}

// inferGrants attributes each hold of a patient that only one grant can have paid.
func (x *tx) inferGrants(patient string) {
	for _, h := range x.listHoldsByClue(cluePatient, patient) {
		if g := x.findOnlyGrant(h, patient); g != nil && x.attributeAndStore(h, g.ID) {
			x.Set(unprovenKey(h.ID), nil)
		}
	}
}

func (x *tx) findOnlyGrant(h *HoldRecord, patient string) *GrantRecord {
	p := x.payments.Get(h.PaymentID)
	if h.GrantID != "" || p == nil || slices.ContainsFunc(p.Legs, func(l payment.Leg) bool {
		return l.HoldID != h.ID && l.Region == string(x.Self) && l.GrantID == "" // another grant was asked too
	}) {
		return nil
	}
	var only *GrantRecord
	for _, key := range state.Keys(x.Txn, state.Key(state.KeyByBeneficiary, state.JoinKey(patient)), "", PageMax) {
		g := x.grants.Get(state.SplitKey([]byte(key))[1])
		if g == nil || !x.mayHavePaid(g, p) {
			continue
		}
		if only != nil {
			return nil
		}
		only = g
	}
	if only == nil {
		return nil
	}
	if d := x.findWalletDoubt(only.ID); d != nil && d.Gap >= h.UsedAmount() {
		return only
	}
	isLost := func(d *walletDoubt) bool { return x.grants.Get(d.Cover.GrantID) == nil }
	if !only.hasReserve() && only.CreatedAt.After(h.Placed) || slices.ContainsFunc(x.listWalletDoubts(), isLost) {
		return nil // a grant that is still lost may have paid
	}
	return only
}

// mayHavePaid reports whether a grant can be that of an unattributed leg of a payment.
func (x *tx) mayHavePaid(g *GrantRecord, p *PaymentRecord) bool {
	ended := g.Status.Final() && g.ChangedAt.Before(p.Created) ||
		g.Terms.ValidUntil != 0 && g.Terms.ValidUntil < date.Of(x.History.LostFrom)
	return !ended && (!g.hasReserve() || x.findWalletDoubt(g.ID) != nil) &&
		!slices.ContainsFunc(p.Legs, func(l payment.Leg) bool { return l.GrantID == g.ID })
}

func unprovenKey(holdID string) []byte { return state.Key(state.KeyRecovery, partUnproven+holdID) }

// WasCheckedHere reports whether this region's log has the check of a hold's payer. A recovered hold has none, so its
// payer may be wrong.
func (h *HoldRecord) WasCheckedHere() bool {
	return h.Verdict != nil && h.Verdict.LimitFacts.Amount > 0
}

// mayCorrect reports whether a hold's grant was inferred or named by operators, and no money has moved because of that.
func (x *tx) mayCorrect(h *HoldRecord) bool {
	_, unproven := x.Get(unprovenKey(h.ID))
	return unproven && h.InCore
}

// detach takes a wrongly attributed hold out of its payer's statement, limits and wallet.
func (x *tx) detach(h *HoldRecord) {
	unused := *h
	unused.State = hold.Released
	if g := x.grants.Get(h.GrantID); g != nil {
		if g.hasReserve() && g.Status.Final() {
			x.reportLateReturn(g, 0) // correctWalletReturn adds the amount
		}
		x.countAttributed(g, &unused)
	}
	statement := state.JoinKey(h.Account)
	for _, m := range h.Movements() {
		x.Delete(state.Key(state.KeyStatement, statement+movementKey(m.At, h.ID, m.Kind, 0)))
		h.Posted &^= 1 << m.Kind
	}
	returns, err := x.view().ReturnsOf(h.ID)
	x.Fail(err)
	for _, r := range returns {
		_, n, _ := refund.OfID(r.RefundID)
		x.Delete(state.Key(state.KeyStatement, statement+movementKey(r.Ended, h.ID, hold.MoveRefund, n)))
	}
	if h.Captured > 0 {
		h.Posted |= noticesOwed
	}
	h.GrantID, h.Account, h.Counted, h.Open, h.Verdict = "", "", 0, 0, nil
	h.DrawnYears, h.QuotaYears = nil, nil
}

// isForAnotherPerson reports whether a retry has shown that a hold's patient is not the beneficiary of a grant.
func (x *tx) isForAnotherPerson(h *HoldRecord, g *GrantRecord) bool {
	p := x.payments.Get(h.PaymentID)
	if p == nil {
		return false
	}
	return !x.mayBePatient(p, string(g.Beneficiary)) &&
		(g.FormerBeneficiary == "" || !x.mayBePatient(p, g.FormerBeneficiary))
}

// mayBePatient compares masked numbers if the patient had no record at the retry, because all grants were lost.
func (x *tx) mayBePatient(p *PaymentRecord, no string) bool {
	if p.Beneficiary.Number != "" {
		return p.Beneficiary.Number == no
	}
	who := x.persons.Get(no)
	return x.Format < FormatRoutine || who == nil || p.Beneficiary.MaskedNumber == "" ||
		who.MaskedNumber == p.Beneficiary.MaskedNumber
}

func (x *tx) attributeHold(_ time.Time, named *AttributeHold) state.Outcome {
	c := *named
	c.GrantID = x.currentGrantID(c.GrantID)
	h := x.holds.Get(c.HoldID)
	if h == nil {
		h = x.adoptClaimedHold(c.HoldID)
	}
	switch {
	case h == nil || x.grants.Get(c.GrantID) == nil:
		return state.Outcome{
			Code: code.NotFound, Detail: "This region has no such hold or no such grant. Check both ids.",
			DetailZH: "本统筹区没有该笔冻结或该共济关系，请核对两个编号。",
		}
	case !h.IsUnattributed() && h.GrantID == c.GrantID:
		return state.Outcome{ID: h.ID, Replay: true}
	case !h.IsUnattributed() && !x.mayCorrect(h):
		return refuseState("The hold needs no attribution. See gateway alarms list.",
			"该笔冻结无需指定归属，请查看 gateway alarms list。")
	case x.isForAnotherPerson(h, x.grants.Get(c.GrantID)):
		return state.Outcome{
			Code: code.IdentityMismatch, Detail: "That grant is for another patient than the payment. Check its id.",
			DetailZH: "该授权的使用人不是这笔支付的患者，请核对授权编号。",
		}
	case x.isOfAnotherPayer(h, x.grants.Get(c.GrantID)):
		return state.Outcome{
			Code: code.IdentityMismatch, Detail: "That grant's payer did not pay this hold. See gateway payment show.",
			DetailZH: "该授权的共济人不是这笔冻结的共济人，请用 gateway payment show 核对。",
		}
	case h.Account != "":
		x.detach(h)
	}
	if !x.attributeAndStore(h, c.GrantID) {
		return state.Outcome{
			Code: code.BalanceInsufficient,
			Detail: "The payer's account has too little for this hold. If credits were lost, post them and try again. " +
				"Otherwise have the payment refunded, or collect the money from the payer.",
			DetailZH: "共济人账户不足以承担该笔冻结，如有入账丢失，请补记后重试；否则请办理退费或向共济人追缴。",
		}
	}
	if x.Format >= FormatRoutine {
		x.Set(unprovenKey(h.ID), nil)
	}
	return state.Outcome{ID: h.ID}
}

// attributeHolds stops at the first hold that is rejected. Those before it stay attributed, and can be named again.
func (x *tx) attributeHolds(now time.Time, c *AttributeHolds) state.Outcome {
	for i := range c.List {
		if out := x.attributeHold(now, &c.List[i]); out.Code != "" {
			out.Detail = c.List[i].HoldID + ": " + out.Detail + " Only the holds before it were attributed."
			out.DetailZH = c.List[i].HoldID + "：" + out.DetailZH + "仅排在其前面的冻结已归入授权。"
			return out
		}
	}
	return state.Outcome{}
}
