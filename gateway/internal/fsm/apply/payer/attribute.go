package payer

// This file gives recovered holds their grants, and books them for their payers. A grant is named by a note in
// the core system, a peer's proof, the retry of the payment, the retry of the grant's own request, or two operators.

import (
	"slices"

	"gongji/adapters"
	"gongji/federation"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/hold"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/domain/refund"
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// FindNamedGrant returns a grant, or the one that its request has made again after a restore, or nil.
func FindNamedGrant(x *journal.Tx, id string) *ledger.GrantRecord {
	if g := x.Grants.Get(id); g != nil || !x.TracksDoubts() {
		return g
	}
	again, _ := x.Get(RemadeKey(id))
	return x.Grants.Get(string(again))
}

// RemadeKey is the key that leads from a lost grant to the one that its request has made again.
func RemadeKey(grantID string) []byte {
	return state.Key(state.KeyRecovery, ledger.PartRemade+ledger.GrantTagOf(grantID))
}

// ListHoldsByClue returns the unattributed holds that have a clue.
func ListHoldsByClue(x *journal.Tx, clue, value string) []*ledger.HoldRecord {
	var list []*ledger.HoldRecord
	for _, id := range x.View().ListByClue(clue, value) {
		if h := x.Holds.Get(id); h != nil {
			list = append(list, h)
		}
	}
	return list
}

// AttributeAndStore also names the grant in the hold's payment. It reports whether the attribution was possible.
func AttributeAndStore(x *journal.Tx, h *ledger.HoldRecord, grantID string) bool {
	if !Attribute(x, h, grantID) {
		return false
	}
	RunHoldActions(x, x.Now, h, nil)
	if p := x.Payments.Get(h.PaymentID); p != nil && p.Leg(h.ID) != nil {
		l := p.Leg(h.ID)
		l.GrantID, l.Payer, l.PayerName = h.GrantID, h.Payer, h.PayerName
		x.Payments.Put(p.ID, p)
		if p.Recovery != nil && p.Purpose == "" {
			x.Set(state.Key(state.KeyRecovery, ledger.PartLost+state.JoinKey(ledger.UnknownTagged+h.GrantID, p.ID)), nil)
		}
	}
	return true
}

// BookNamedHolds attributes the holds that name a grant, and reports whether none of them is left. The Book may lack
// the money for one, or its payer may be suspended.
func BookNamedHolds(x *journal.Tx, g *ledger.GrantRecord) bool {
	if !x.TracksDoubts() {
		return true
	}
	all := true
	for _, h := range ListHoldsByClue(x, ledger.ClueGrant, ledger.GrantTagOf(g.ID)) {
		all = (AttributeAndStore(x, h, g.ID) || h.UsedAmount() == 0) && all
	}
	return all
}

// continueLostGrant gives a new grant the holds of a lost one that had the same request.
func continueLostGrant(x *journal.Tx, g *ledger.GrantRecord) {
	if !x.TracksDoubts() {
		return
	}
	if len(x.History.Unsettled) > 0 {
		x.Set(RemadeKey(g.ID), []byte(g.ID))
	}
	if d := FindWalletDoubt(x, g.ID); d != nil && x.Grants.Get(d.Cover.GrantID) == nil {
		d.Cover.GrantID, d.Gap = g.ID, d.Gap+g.Terms.Limit
		Withhold(x, g, d)
	}
	BookNamedHolds(x, g)
	DoubtLaterWallet(x, g)
	if g.Origin != nil {
		doubtImportedMoney(x, g)
	}
	InferGrants(x, string(g.Beneficiary))
	if c := x.Covers.Get(g.ID); c != nil && g.Reserve.Left < g.Terms.Limit {
		c.Drawn = 0
		ResetCover(x, c, g, new(ledger.CoverFacts)) // the core system has not been called yet
	}
}

// InferGrants attributes each hold of a patient that only one grant can have paid.
func InferGrants(x *journal.Tx, patient string) {
	for _, h := range ListHoldsByClue(x, ledger.CluePatient, patient) {
		if g := findOnlyGrant(x, h, patient); g != nil && AttributeAndStore(x, h, g.ID) {
			x.Set(UnprovenKey(h.ID), nil)
		}
	}
}

func findOnlyGrant(x *journal.Tx, h *ledger.HoldRecord, patient string) *ledger.GrantRecord {
	p := x.Payments.Get(h.PaymentID)
	if h.GrantID != "" || p == nil || slices.ContainsFunc(p.Legs, func(l payment.Leg) bool {
		return l.HoldID != h.ID && l.Region == string(x.Self) && l.GrantID == "" // another grant was asked too
	}) {
		return nil
	}
	var only *ledger.GrantRecord
	for _, key := range x.ListKeys(state.KeyOf(state.KeyByBeneficiary, patient), ledger.PageMax) {
		g := x.Grants.Get(state.SplitKey([]byte(key))[1])
		if g == nil || !MayHavePaid(x, g, p) {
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
	if d := FindWalletDoubt(x, only.ID); d != nil && d.Gap >= h.UsedAmount() {
		return only
	}
	isLost := func(d *ledger.WalletDoubt) bool { return x.Grants.Get(d.Cover.GrantID) == nil }
	if !only.HasReserve() && only.CreatedAt.After(h.Placed) || slices.ContainsFunc(ListWalletDoubts(x), isLost) {
		return nil // a grant that is still lost may have paid
	}
	return only
}

// MayHavePaid reports whether a grant can be that of an unattributed leg of a payment.
func MayHavePaid(x *journal.Tx, g *ledger.GrantRecord, p *ledger.PaymentRecord) bool {
	ended := g.Status.Final() && g.ChangedAt.Before(p.Created) ||
		g.Terms.ValidUntil != 0 && g.Terms.ValidUntil < date.Of(x.History.LostFrom)
	return !ended && (!g.HasReserve() || FindWalletDoubt(x, g.ID) != nil) &&
		!slices.ContainsFunc(p.Legs, func(l payment.Leg) bool { return l.GrantID == g.ID })
}

// UnprovenKey marks a hold whose grant was inferred or named by operators, and can still be corrected.
func UnprovenKey(holdID string) []byte {
	return state.Key(state.KeyRecovery, ledger.PartUnproven+holdID)
}

// Attribute gives a recovered hold the account of a grant, and reports whether that was possible.
func Attribute(x *journal.Tx, h *ledger.HoldRecord, grantID string) bool {
	g := FindNamedGrant(x, grantID)
	if g == nil || !h.Checked {
		return false
	}
	named := *h
	named.GrantID, named.Account, named.Beneficiary = g.ID, string(g.Payer), string(g.Beneficiary)
	if !h.InCore && !BookHold(x, &named) {
		return false
	}
	if p := x.Persons.Get(named.Account); p != nil {
		named.Payer, named.PayerName = p.MaskedNumber, p.MaskedName
	}
	*h = named
	ReportPostedDebt(x, h, h.UsedAmount())
	MarkDrawn(x, h)
	returns, err := x.View().ReturnsOf(h.ID)
	x.Fail(err)
	for _, r := range returns {
		bookReturn(x, h, r)
		x.PostReturn(h, r)
	}
	if !x.ReplaysBefore(ledger.FormatRoutine) {
		if !h.InCore {
			refillReserve(x, x.Now, h, h.Refunded)
		}
		CountAttributed(x, g, h)
	}
	ResolveAlarm(x, x.Now, &ledger.ResolveAlarm{
		What: ledger.AlarmUnattributed, ID: h.ID, Reason: "attributed to " + g.ID, By: ledger.ByGateway,
	})
	return true
}

// MarkDrawn makes a recovered hold count against the virtual limit of its grant in a core system.
func MarkDrawn(x *journal.Tx, h *ledger.HoldRecord) {
	if g := x.Grants.Get(h.GrantID); h.InCore && h.Checked && h.Verdict == nil && g != nil && g.HasReserve() {
		h.Verdict = &ledger.Verdict{Given: h.Amount, LimitFacts: policy.LimitFacts{Reserved: true}}
	}
}

// BookHold makes the Book agree with a recovered hold. It returns false, and takes nothing, if the account lacks the
// money.
func BookHold(x *journal.Tx, h *ledger.HoldRecord) bool {
	book := x.Config.Book
	if book == nil {
		return false
	}
	found, err := book.Find(x, h.ID)
	x.Fail(err)
	if found.State == adapters.HoldNone && (h.Captured > 0 || !h.State.Final() && !h.Placed.IsZero()) {
		found.Held = placeInBook(x, h).Fen()
		if found.Held == 0 {
			return false
		}
		found.State = adapters.HoldOpen
	}
	switch {
	case found.State != adapters.HoldOpen:
		return found.Captured == h.Captured.Fen()
	case !h.State.Final():
		return true
	case h.Captured > 0:
		err = book.Capture(x, x.Now, h.ID, h.Captured.Fen())
	default:
		err = book.Release(x, x.Now, h.ID)
	}
	if BookRefusal(x, err) != "" {
		return false
	}
	refillReserve(x, x.Now, h, money.Amount(found.Held)-h.Captured)
	return true
}

// placeInBook places the whole hold, or at least what was captured of it. It returns what it has placed.
func placeInBook(x *journal.Tx, h *ledger.HoldRecord) money.Amount {
	if postponeBehindEarlier(x, h) {
		return 0
	}
	closeAgain := reopenDeparted(x, h.Account)
	defer closeAgain()
	restore := allowBackingHold(x, h.Account) // The payer was insured when the hold was placed.
	defer restore()
	account, known := x.BookAccount(h.Account)
	free := money.Amount(account.Balance - account.Held)
	g := x.Grants.Get(h.GrantID)
	drawn := g != nil && g.HasReserve()
	if drawn && !x.ReplaysBefore(ledger.FormatWallet) { // the money of a lost top-up is in the account again
		free += g.Reserve.Left
	} else if drawn {
		free = g.Reserve.Left
	}
	amount := h.Amount
	if free < amount && x.PacesEnds {
		free += repeatLostReturns(x, h)
	}
	if free < amount {
		amount = h.Captured
	}
	if !known || amount == 0 || free < amount || account.Scheme != adapters.SchemeEmployee ||
		account.Status != adapters.StatusNormal {
		return 0
	}
	var excess money.Amount
	if drawn && amount > g.Reserve.Left {
		// A wallet that has ended is empty because it has returned its money, and correctWalletReturn lowers that amount.
		if x.ReplaysBefore(ledger.FormatRoutine) || !g.Status.Final() {
			excess = amount - g.Reserve.Left
			g.Reserve.Overdrawn += excess
		}
		resizeReserve(x, x.Now, g, amount)
	}
	fresh := &ledger.HoldRecord{
		Hold:    hold.Hold{ID: h.ID, GrantID: h.GrantID, State: hold.Requested, Checked: true, Amount: amount},
		Account: h.Account, Verdict: new(ledger.Verdict),
	}
	holdInBook(x, x.Now, fresh)
	h.DrawnYears = fresh.DrawnYears
	addQuotaYears(x, h, fresh.QuotaYears)
	recordExcess(x, h, fresh.Amount, excess)
	return fresh.Amount
}

// bookReturn credits the Book with a recovered refund. The Book ignores one that it already has.
func bookReturn(x *journal.Tx, h *ledger.HoldRecord, r *ledger.ReturnRecord) {
	if h.InCore || x.Config.Book == nil || h.Account == "" || r.State != refund.ReturnDone || r.InSuspense() {
		return
	}
	closeAgain := reopenDeparted(x, h.Account)
	defer closeAgain()
	if BookRefusal(x, x.Config.Book.Refund(x, x.Now, r.Ref(), h.ID, r.Amount.Fen())) != "" {
		x.RaiseMoneyAlarm(ledger.AlarmRecoveryIncomplete, h.ID, federation.Region(h.Origin), r.Amount)
	}
}
