package bank

// This file carries out the operators' decisions about open entries and unpaid orders.

import (
	"cmp"
	"context"
	"slices"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
)

// PlanDecisions returns one command for all decisions. Each one sees the effects of those before it.
func (o *Office) PlanDecisions(ctx context.Context, decisions []admin.BankDecision) (*ledger.BookBank, error) {
	if len(decisions) == 0 || len(decisions) > admin.DecisionsMax {
		return nil, reject("Give between 1 and %d decisions.", "请提供 1 至 %d 项决定。", admin.DecisionsMax)
	}
	return o.planBooking(ctx, ledger.BookAssign, func(k *booking) error {
		for _, d := range decisions {
			if err := k.decide(d); err != nil {
				return err
			}
			if d.As == admin.AsPayment { // the rest of a batch still equals the rest of its list
				k.sumLists()
			}
		}
		return nil
	})
}

func (k *booking) decide(d admin.BankDecision) error {
	wellFormed := map[string]bool{
		admin.AsPayment: len(d.Of) > 0 && len(d.Of) <= EntriesMax && d.Fee == "",
		admin.AsReturn:  len(d.Of) == 1 && d.Of[0].Amount == "",
		admin.AsOther:   len(d.Of) == 0 && d.Fee == "",
		admin.AsCancel:  len(d.Of) == 0 && d.Fee == "",
		admin.AsArrived: len(d.Of) == 0 && d.Fee == "",
	}
	e := k.entries[d.ID]
	switch {
	case !wellFormed[d.As] || d.Amount != "" && d.As != admin.AsArrived:
		return reject("The decision about %.64q is invalid. Choose payment with its transfers, return with one order and "+
			"its fee, other, cancel, or arrived with its amount.",
			"关于 %.64q 的决定无效。请选择 payment 并指明划款、return 并指明一条指令及手续费、other、cancel，或 arrived 并指明金额。", d.ID)
	case d.As == admin.AsCancel:
		return k.cancel(d.ID)
	case d.As == admin.AsArrived:
		return k.recordArrival(d.ID, d.Amount)
	case d.As == admin.AsReturn: // operators can state a higher fee later
		t, number := k.findOrder(d.Of[0].ID)
		if fee, err := money.ParseOffice(d.Fee); t != nil && err == nil {
			k.release(t, func(a ledger.Allocation) bool {
				return a.Entry == d.ID && a.Order == number && a.Amount < 0 && a.Fee < fee
			})
		}
	}
	if e == nil {
		return reject("%.64q is no open bank entry. Give an ID (b-…) that gateway clearing show lists as open.",
			"%.64q 不是待处理的银行流水。请填写 gateway clearing show 中待处理流水的编号（b-…）。", d.ID)
	}
	if e.SumOpen() == 0 {
		return reject("The entry %q is no longer open. To change its match or decision, first reverse it.",
			"流水 %q 已不再待处理。如需更改其匹配或认定，请先冲正该流水。", e.Serial)
	}
	switch k.releaseUndecided(e); d.As {
	case admin.AsPayment:
		return k.assignPayment(e, d.Of)
	case admin.AsReturn:
		return k.assignReturn(e, d.Of[0].ID, d.Fee)
	}
	k.assignOther(e)
	return nil
}

func (k *booking) assignOther(e *ledger.BankEntry) {
	step := ledger.BankStep{Kind: admin.AsOther, Entry: e.ID, Amount: e.SumOpen()}
	for _, t := range k.Transfers { // the approver is warned about the transfer that the entry resembles
		if !t.Incoming && t.Book.SumAllocated() < t.Amount && k.mayHavePaid(e, t) || k.mayReturn(e, t) ||
			k.findRepeatedShare(e, t) > 0 || e.Incoming == t.Incoming && e.SumOpen() == t.Amount && k.isWithPeer(t, e) {
			step.Transfer = t.Reference
		}
	}
	k.c.Steps = append(k.c.Steps, step)
	k.changed[e.ID], e.Rest, e.Void = true, 0, e.Transfer == ""
}

// listOrders returns the unpaid orders of a payment list.
func (b *Book) listOrders(list string) []admin.BankShare {
	var all []admin.BankShare
	for _, t := range b.Transfers {
		for i, o := range t.Book.Orders {
			if o.List == list && list != "" && t.Book.SumUnpaid(i+1) > 0 {
				all = append(all, admin.BankShare{ID: NameOrder(t.Reference, i+1), Amount: t.Book.SumUnpaid(i + 1).String()})
			}
		}
	}
	return all
}

func (k *booking) assignPayment(e *ledger.BankEntry, shares []admin.BankShare) error {
	for _, s := range shares {
		var err error
		if orders := k.listOrders(s.ID); len(orders) > 0 && s.Amount == "" {
			err = k.assignPayment(e, orders)
		} else {
			err = k.assignShare(e, s, len(shares) == 1)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// assignShare allocates a stated amount, or else what the transfer or the order lacks. If the entry pays nothing else,
// it can also be a part, or a second payment.
func (k *booking) assignShare(e *ledger.BankEntry, s admin.BankShare, alone bool) error {
	ordered, number := k.findOrder(s.ID)
	t := cmp.Or(ordered, k.transfers[s.ID])
	if t == nil || t.Incoming != e.Incoming || !t.IsPayable() || e.Day <= ledger.FindMonthEnd(t.Of.Month) {
		return reject("The entry %q cannot pay %.64q. Name a payable transfer or order that has the entry's direction, and "+
			"whose month had ended by %s.", "流水 %q 不能计入 %.64q。请指明收付方向相同、可以付款、且所属月份在 %s 之前已结束的划款或指令。",
			e.Serial, s.ID, e.Day)
	}
	orders, unpaid := listUnpaid(t)
	if ordered != nil {
		orders, unpaid = []int{number}, t.Book.SumUnpaid(number)
	}
	amount := cmp.Or(unpaid, t.Amount-t.Book.SumAllocated())
	var err error
	if s.Amount != "" {
		amount, err = money.ParseOffice(s.Amount)
	} else if alone && (amount <= 0 || amount > e.SumOpen()) {
		amount = e.SumOpen()
	}
	switch exact, isCut := findUnpaid(t, amount), alone && s.Amount == "" && amount < e.SumOpen(); {
	case err != nil || amount <= 0 || amount > e.SumOpen():
		return reject("The entry %q has %s left, so it cannot give %.32s to %s. State each amount, such as 250.00.",
			"流水 %q 尚余 %s 元，不能把 %.32s 元计入 %s。请写明每笔划款的金额，如 250.00。",
			e.Serial, e.SumOpen(), cmp.Or(s.Amount, amount.String()), s.ID)
	case ordered != nil || unpaid == 0 || len(t.Book.Orders) == 1:
	case isCut || exact == 0 && amount != unpaid:
		return reject("The transfer %s has several orders, and the entry %q fits no unpaid one. Name its order. For a "+
			"payment that was sent twice, name the original order.",
			"划款 %s 有多条指令，流水 %q 与未付指令的金额均不符。请指明其指令；重复发出的付款，请指明原指令。", s.ID, e.Serial)
	case exact > 0:
		orders = []int{exact}
	}
	k.pay(t, e, amount, slices.DeleteFunc(orders, func(n int) bool { return ordered == nil && precedes(e, t, n) })...)
	return nil
}

// sumReturnable returns what an entry can return of an order. No entry returns a payment that follows it.
func (b *Book) sumReturnable(t *ledger.OwnTransfer, order int, back *ledger.BankEntry) money.Amount {
	if back.Incoming == t.Incoming {
		return 0
	}
	sum := t.Book.SumPaid(order)
	for _, a := range t.Book.Allocations {
		if e := b.entries[a.Entry]; a.Order == order && a.Amount > 0 &&
			(e.Day > back.Day || slices.Contains(e.After, back.ID)) {
			sum -= a.Amount - a.Fee
		}
	}
	return sum
}

// assignReturn cancels the order. What the return and its fee do not cover has stayed with the payee, and stays paid.
func (k *booking) assignReturn(e *ledger.BankEntry, id, stated string) error {
	t, number := k.findOrder(id)
	if t = cmp.Or(t, k.transfers[id]); t == nil || k.sumReturnable(t, number, e) <= 0 {
		return reject("The entry %q cannot return %.64q. Name an order, or at the payee a transfer, whose payment is "+
			"matched and precedes this entry. If the payment is part of a batch, first keep that row and assign it.",
			"流水 %q 不能作为 %.64q 的退回。请指明付款已匹配且早于该流水的指令（收款方指明划款）。如付款属于批量扣款，请先保留该行并计入。", e.Serial, id)
	}
	if a := findFeeBearer(t, number); a != nil && e.SumOpen() == k.sumReturnable(t, number, e)+a.Fee {
		setFee(t, a, 0) // The bank has returned its fee too.
	}
	paid := k.sumReturnable(t, number, e)
	amount := min(e.SumOpen(), paid)
	fee, err := money.ParseOffice(cmp.Or(stated, "0"))
	switch {
	case t.Book.SumUnpaid(number) > 0:
		return refuse("The bank may still debit %s for the order %s. First match that debit, or cancel the unpaid rest.",
			"银行仍可能扣款 %s 元（指令 %s）。请先匹配该笔扣款，或取消未付的部分。", t.Book.SumUnpaid(number), id)
	case amount == paid && fee != 0:
		return reject("The entry %q returns the whole payment. Leave out the fee.", "流水 %q 退回了全部付款，请勿填写手续费。", e.Serial)
	case err != nil || fee < 0 || fee > paid-amount || stated == "" && amount < paid && !t.Incoming:
		return reject("The entry %q is %s less than the payment of %s. State how much of that the bank has kept as a fee. "+
			"State 0 if the payee has kept all of it.",
			"流水 %q 比付款少 %s 元（%s）。请写明其中银行扣收的手续费；如差额全部留在收款方，请填 0。", e.Serial, paid-amount, id)
	}
	if k.lower(t); number > 0 {
		o := &t.Book.Orders[number-1]
		o.CanceledAfter = cmp.Or(o.CanceledAfter, len(t.Book.Orders))
	}
	// The office may have repaid the return from a copy. The amount then waits in the assumed order.
	t.Book.Doubt = t.Book.Doubt || k.MayHaveCopy(t)
	k.allocate(t, e, ledger.Allocation{Order: number, Amount: -amount, Fee: fee})
	return nil
}

// cancel makes the unpaid part of an order payable again.
func (k *booking) cancel(id string) error {
	t, number := k.findOrder(id)
	var unpaid money.Amount
	if number > 0 {
		unpaid = t.Book.SumUnpaid(number)
	} else if t != nil {
		unpaid = k.sumAssumed(t)
	}
	if t == nil {
		return reject("%.64q is no order. Give an order's ID from gateway clearing show --all.",
			"%.64q 不是付款指令。请填写 gateway clearing show --all 所列的指令编号。", id)
	}
	if unpaid == 0 {
		return reject("%s is no unpaid order. An order that was debited is canceled by recording its return.",
			"%s 不是未付的指令。已扣款的指令须通过认定其退回流水来取消。", id)
	}
	if debit := k.findOpenDebit(t); debit != "" {
		return refuse("The open entry %q may have paid the order %s. First say what that entry is.",
			"待处理流水 %q 可能已支付指令 %s。请先说明该流水的性质。", k.FindSerial(debit), id)
	}
	if k.lower(t); number > 0 {
		t.Book.Orders[number-1].CanceledAfter = len(t.Book.Orders)
	} else {
		t.Book.Doubt, t.Book.Cleared, t.Book.Waived = false, k.nameGap(t), unpaid
	}
	step := ledger.BankStep{
		Kind: admin.AsCancel, Transfer: t.Reference, Order: number, Amount: unpaid, Freed: unpaid, Assumed: k.isInDoubt(t),
	}
	for _, e := range k.entries {
		if e.Void && !e.Incoming && e.Amount == unpaid && (names(e, t) || k.isWithPeer(t, e)) {
			step.Dismissed = max(step.Dismissed, e.ID)
		}
	}
	k.c.Steps = append(k.c.Steps, step)
	return nil
}

// PlanConfirmation returns the command that confirms this region's side of a transfer with a bank entry's serial. find
// chooses the transfer. If a stored entry has that serial, it is allocated instead.
func (o *Office) PlanConfirmation(
	ctx context.Context, find func(*Book) (*ledger.OwnTransfer, error), serial string,
) (*ledger.BookBank, error) {
	return o.planBooking(ctx, ledger.BookConfirm, func(k *booking) error {
		t, err := find(k.Book)
		if err != nil {
			return err
		}
		k.touched[t.Reference] = true
		switch known := k.listEntries(func(e *ledger.BankEntry) bool { return e.Serial == serial }); {
		case t.Book.SumAllocated() >= t.Amount: // only the mark is missing
			return nil
		case len(known) > 0:
			return k.confirmWith(t, known)
		case t.SumInstructed() > 0 && k.sumCommitted(t) < t.Amount && len(t.Book.Entries) < recordsMax/2:
			return refuse("Only %s of this transfer has been on payment lists, and a confirmation covers all of it. Match "+
				"the bank statement instead.", "该划款只有 %s 元列入过付款清单，而确认针对整笔划款。请改为匹配银行对账单。", t.Book.SumOrdered())
		}
		return k.addMark(t, serial, false)
	})
}

// confirmWith allocates the only one of the entries with a serial that can pay a transfer.
func (k *booking) confirmWith(t *ledger.OwnTransfer, known []*ledger.BankEntry) error {
	fitting := slices.DeleteFunc(slices.Clone(known), func(e *ledger.BankEntry) bool {
		return e.Incoming != t.Incoming || e.SumOpen() == 0 && (!e.Void || k.HasUnidentified(e.Serial))
	})
	if len(fitting) != 1 || fitting[0].Why == WhyReturned {
		return reject("The bank entry %q is already counted, has the other direction, or shares its serial number. Name the "+
			"entry with gateway clearing assign, or add its date if the bank reuses numbers.",
			"银行流水 %q 已经计入、收付方向相反，或与其他流水同号。请用 gateway clearing assign 指明流水；如银行重复使用流水号，请附上日期。", known[0].Serial)
	}
	if e := fitting[0]; e.Void {
		e.Void, e.Transfer = false, ""
	}
	return k.decide(admin.BankDecision{ID: fitting[0].ID, As: admin.AsPayment, Of: []admin.BankShare{{ID: t.Reference}}})
}

// HasUnidentified reports whether an open entry has a serial.
func (b *Book) HasUnidentified(serial string) bool {
	return slices.ContainsFunc(b.open, func(e *ledger.BankEntry) bool { return e.Serial == serial })
}
