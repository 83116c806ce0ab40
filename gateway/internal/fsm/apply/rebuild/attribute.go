package rebuild

// This file gives recovered holds the grants that a note in the core system or two operators name.

import (
	"cmp"
	"slices"
	"time"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/hold"
	"gongji/gateway/internal/domain/person"
	"gongji/gateway/internal/domain/refund"
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/apply/payer"
	"gongji/gateway/internal/fsm/apply/visit"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// MergeNotes applies the notes that a core system has kept for holds, wallets, ended grants and refunds.
func MergeNotes(x *journal.Tx, _ time.Time, c *ledger.RebuildNotes) state.Outcome {
	if h := &x.History; h.Stage == ledger.StageRestored || h.Generation != c.Generation {
		return state.Outcome{Replay: true}
	}
	for _, n := range c.Holds {
		h := x.Holds.Get(n.ID)
		if h == nil {
			continue
		}
		visit.NoteLostBill(x, x.Payments.Get(h.PaymentID), n.Bill)
		if h.Account != "" {
			continue
		}
		if h.GrantID == "" || n.Payer != "" {
			h.GrantID, h.Payer, h.PayerName = cmp.Or(h.GrantID, n.GrantID), n.Payer, n.PayerName
			x.Holds.Put(h.ID, h)
		}
		if !payer.AttributeAndStore(x, h, h.GrantID) {
			payer.TrackDoubt(x, h, func(d *ledger.HoldDoubt) { addNote(x, d, &n) })
		}
	}
	for i := range c.Wallets {
		noteWallet(x, &c.Wallets[i])
		adoptLostCover(x, &c.Wallets[i])
	}
	for i := range c.Ends {
		rebuildGrantEnd(x, &c.Ends[i])
	}
	for _, n := range c.Refunds {
		if r := x.Refunds.Get(n.ID); r != nil && r.Request.ID == "" {
			x.Set(visit.RefundTagKey(r.ID), []byte(n.Tag))
		}
	}
	return state.Outcome{}
}

func addNote(x *journal.Tx, d *ledger.HoldDoubt, n *ledger.HoldNote) {
	if n.Payer != "" {
		addMasks(x, d, n)
		return
	}
	d.Balances = n.Balances
	d.AddAccounts(n.Accounts...)
}

// mayCorrect reports whether a hold's grant was inferred or named by operators, and no money has moved because of that.
func mayCorrect(x *journal.Tx, h *ledger.HoldRecord) bool {
	_, unproven := x.Get(payer.UnprovenKey(h.ID))
	return unproven && h.InCore
}

// detach takes a wrongly attributed hold out of its payer's statement, limits and wallet.
func detach(x *journal.Tx, h *ledger.HoldRecord) {
	unused := *h
	unused.State = hold.Released
	if g := x.Grants.Get(h.GrantID); g != nil {
		if g.HasReserve() && g.Status.Final() {
			payer.ReportLateReturn(x, g, 0) // correctWalletReturn adds the amount
		}
		payer.CountAttributed(x, g, &unused)
	}
	statement := state.JoinKey(h.Account)
	for _, m := range h.Movements() {
		x.Remove(state.KeyStatement, statement+journal.MovementKey(m.At, h.ID, m.Kind, 0))
		h.Posted &^= 1 << m.Kind
	}
	returns, err := x.View().ReturnsOf(h.ID)
	x.Fail(err)
	for _, r := range returns {
		_, n, _ := refund.OfID(r.RefundID)
		x.Remove(state.KeyStatement, statement+journal.MovementKey(r.Ended, h.ID, hold.MoveRefund, n))
	}
	if h.Captured > 0 {
		h.Posted |= journal.NoticesOwed
	}
	h.GrantID, h.Account, h.Counted, h.Open, h.Verdict = "", "", 0, 0, nil
	h.DrawnYears, h.QuotaYears = nil, nil
}

// isForAnotherPerson reports whether a retry has shown that a hold's patient is not the beneficiary of a grant.
func isForAnotherPerson(x *journal.Tx, h *ledger.HoldRecord, g *ledger.GrantRecord) bool {
	p := x.Payments.Get(h.PaymentID)
	if p == nil {
		return false
	}
	return !mayBePatient(x, p, string(g.Beneficiary)) &&
		(g.FormerBeneficiary == "" || !mayBePatient(x, p, g.FormerBeneficiary))
}

// mayBePatient compares masked numbers if the patient had no record at the retry, because all grants were lost.
func mayBePatient(x *journal.Tx, p *ledger.PaymentRecord, no string) bool {
	if p.Beneficiary.Number != "" {
		return p.Beneficiary.Number == no
	}
	who := x.Persons.Get(no)
	return x.ReplaysBefore(ledger.FormatRoutine) || who == nil || p.Beneficiary.MaskedNumber == "" ||
		mayBeSameNumber(x, who.MaskedNumber, p.Beneficiary.MaskedNumber)
}

// mayBeSameNumber compares two masked numbers.
func mayBeSameNumber(x *journal.Tx, a, b string) bool {
	return a == b || !x.ReplaysBefore(ledger.FormatTakeover) && person.MayBeSameNumber(a, b)
}

// AttributeHold gives a recovered hold the grant that two operators name.
func AttributeHold(x *journal.Tx, _ time.Time, named *ledger.AttributeHold) state.Outcome {
	c := *named
	c.GrantID = payer.CurrentGrantID(x, c.GrantID)
	h := x.Holds.Get(c.HoldID)
	if h == nil {
		h = adoptClaimedHold(x, c.HoldID)
	}
	switch {
	case h == nil || x.Grants.Get(c.GrantID) == nil:
		return state.Outcome{
			Code: code.NotFound, Detail: "This region has no such hold or no such grant. Check both ids.",
			DetailZH: "本统筹区没有该笔冻结或该共济关系，请核对两个编号。",
		}
	case !h.IsUnattributed() && h.GrantID == c.GrantID:
		return state.Outcome{ID: h.ID, Replay: true}
	case !h.IsUnattributed() && !mayCorrect(x, h):
		return journal.RefuseState("The hold needs no attribution. See gateway alarms list.",
			"该笔冻结无需指定归属，请查看 gateway alarms list。")
	case isForAnotherPerson(x, h, x.Grants.Get(c.GrantID)):
		return state.Outcome{
			Code: code.IdentityMismatch, Detail: "That grant is for another patient than the payment. Check its id.",
			DetailZH: "该授权的使用人不是这笔支付的患者，请核对授权编号。",
		}
	case isOfAnotherPayer(x, h, x.Grants.Get(c.GrantID)):
		return state.Outcome{
			Code: code.IdentityMismatch, Detail: "That grant's payer did not pay this hold. See gateway payment show.",
			DetailZH: "该授权的共济人不是这笔冻结的共济人，请用 gateway payment show 核对。",
		}
	case h.Account != "":
		detach(x, h)
	}
	if !payer.AttributeAndStore(x, h, c.GrantID) {
		return refuseDebit(x, string(x.Grants.Get(c.GrantID).Payer))
	}
	if !x.ReplaysBefore(ledger.FormatRoutine) {
		x.Set(payer.UnprovenKey(h.ID), nil)
	}
	return state.Accept(h.ID)
}

// refuseDebit explains why the Book has not debited a payer. Nobody may collect what the recovery can still debit.
func refuseDebit(x *journal.Tx, account string) state.Outcome {
	if payer.FindFirstPostponed(x, account) != "" {
		return journal.RefuseState("The payer's money is in an expired wallet until its beneficiary's region has been read. "+
			"Do not collect it. If the alarm remains after gateway recovery finish, try again.",
			"共济人的资金在到期的钱包中，须等待读取该钱包使用人所在统筹区。请勿追缴。如执行 gateway recovery finish 后告警仍在，请重试。")
	}
	return state.Outcome{
		Code: code.BalanceInsufficient,
		Detail: "The payer's account has too little for this hold. If credits were lost, post them and try again. " +
			"Otherwise have the payment refunded, or collect the money from the payer.",
		DetailZH: "共济人账户不足以承担该笔冻结，如有入账丢失，请补记后重试；否则请办理退费或向共济人追缴。",
	}
}

// AttributeHolds stops at the first hold that is rejected. Those before it stay attributed, and can be named again.
func AttributeHolds(x *journal.Tx, now time.Time, c *ledger.AttributeHolds) state.Outcome {
	for i := range c.List {
		if out := AttributeHold(x, now, &c.List[i]); out.Code != "" {
			out.Detail = c.List[i].HoldID + ": " + out.Detail + " Only the holds before it were attributed."
			out.DetailZH = c.List[i].HoldID + "：" + out.DetailZH + "仅排在其前面的冻结已归入授权。"
			return out
		}
	}
	return state.Outcome{}
}

// addMasks adds what a peer has returned about the payer of a hold.
func addMasks(x *journal.Tx, d *ledger.HoldDoubt, n *ledger.HoldNote) {
	d.Masks = x.View().DigestMasks(&ledger.PersonRecord{MaskedNumber: n.Payer, MaskedName: n.PayerName},
		ledger.PayerMasksBytes)
	d.WalletHome = n.WalletHome
	for _, key := range x.ListKeys(payer.FormerMasksKey(d.Masks), ledger.DoubtAccountsMax) {
		d.AddAccounts(x.CurrentPerson(ledger.LastPart(key[len(ledger.PartSuspect):])))
	}
}

// isOfAnotherPayer reports whether the masks show that a hold in the Book is not on the account of a grant's payer. The
// Book cannot undo a wrong attribution. Only the number is compared, because a lost name may not be entered again.
func isOfAnotherPayer(x *journal.Tx, h *ledger.HoldRecord, g *ledger.GrantRecord) bool {
	if x.ReplaysBefore(ledger.FormatRoutine) || h.InCore || h.Payer == "" {
		return false
	}
	ids, err := x.View().ListPayersHolds(string(g.Payer))
	x.Fail(err)
	p := x.Persons.Get(string(g.Payer))
	return p != nil && p.MaskedNumber != h.Payer && !slices.Contains(ids, h.ID)
}
