package admin

// This file exports the state for checking its invariants.

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"slices"

	"gongji/adapters"
	"gongji/consensus"
	"gongji/gateway/client"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/hold"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/settlement/clearing"
)

// exportState exports the state as lines of JSON, from which the invariants I-1 to I-11 are checked. They contain no
// identities.
func (s *Server) exportState(w http.ResponseWriter, r *http.Request) (any, error) {
	w.Header().Set("Content-Type", "application/x-ndjson")
	export, err := PrepareExport(r.Context(), s.Exchange.Clearer())
	if err != nil {
		return nil, err
	}
	err = s.exportView(w, r, exportStall, func(_ context.Context, r consensus.Reader, out io.Writer) error {
		buffer := bufio.NewWriter(out)
		encoder := json.NewEncoder(buffer)
		failed := export.WriteAll(r, func(l client.AuditLine) error {
			if l.End != nil {
				st := s.Log.Status()
				l.End.Index, l.End.Digest, l.End.Stamp = st.AppliedIndex, st.Digest, st.LastStamp
			}
			return encoder.Encode(l)
		})
		return cmp.Or(failed, buffer.Flush())
	})
	return s.endExport(r, err)
}

// StateExport writes a region's state once, as the lines of GET /admin/v1/audit.
type StateExport struct {
	c         *clearing.Clearer
	statement *admin.Clearing // nil while the region's data is being upgraded
	write     func(client.AuditLine) error
	end       client.AuditEnd
	err       error
}

// PrepareExport reads the clearing statement that operators see, so that the export can be compared with it.
func PrepareExport(ctx context.Context, c *clearing.Clearer) (*StateExport, error) {
	statement, err := c.MakeStatement(ctx, c.FindLastMonth(), false)
	if errors.Is(err, clearing.ErrVersion) {
		statement, err = nil, nil
	}
	return &StateExport{c: c, statement: statement}, err
}

func (a *StateExport) writeLine(l client.AuditLine) bool {
	if a.err == nil {
		a.err = a.write(l)
	}
	return a.err == nil
}

// WriteAll passes each line to write, including those of the payment archives. The last line has no index, digest or
// stamp, because the caller adds those. It is omitted if an archive is unavailable.
func (a *StateExport) WriteAll(r consensus.Reader, write func(client.AuditLine) error) error {
	a.write = write
	if err := a.c.Ledger.ReadAllWithArchives(r, a.writeRecords); err != nil {
		return err
	}
	a.writeLine(client.AuditLine{End: &a.end})
	return a.err
}

func (a *StateExport) writeRecords(v ledger.View) error {
	a.writeRules(v)
	for _, step := range []func(ledger.View) error{
		a.writeAccounts, a.writeGrants, a.writeHolds, a.writePayments, a.writeBills, a.writeRefunds, a.writeClearing,
		a.writeRecoveries, a.writeInherited,
	} {
		if err := step(v); err != nil || a.err != nil {
			return cmp.Or(err, a.err)
		}
	}
	return nil
}

// writeRules writes a version that was replaced on its first day before its replacement.
func (a *StateExport) writeRules(v ledger.View) {
	all, err := v.RulesHistory()
	a.err, all = cmp.Or(a.err, err), append(all, a.c.Ledger.InForce().Rules.Versions()...)
	slices.SortStableFunc(all, func(x, y policy.Rules) int { return cmp.Compare(x.EffectiveFrom, y.EffectiveFrom) })
	for _, rules := range all {
		limits := map[string]int64{}
		for _, l := range rules.VisitLimits {
			limits[string(l.Purpose)] = l.Limit.Fen()
		}
		a.writeLine(client.AuditLine{Rules: &client.AuditRules{
			AnnualShare: rules.AnnualShare.String(), Floor: rules.RetainedFloor.Fen(), VisitLimits: limits,
			From: rules.EffectiveFrom.Start(),
		}})
	}
}

func (a *StateExport) writeAccounts(v ledger.View) error {
	if a.c.Ledger.Book() == nil {
		return nil
	}
	return v.Accounts(func(no string, acc adapters.Account, opening money.Amount) error {
		line := client.AuditAccount{
			Region: string(a.c.Self), Account: no, Opening: opening.Fen(), Balance: acc.Balance, Held: acc.Held,
			YearOpening: acc.Opening, Year: acc.Year,
		}
		who, err := v.Person(no)
		if err != nil {
			return err
		}
		if who != nil && who.FormerOpening != nil {
			line.FormerOpening, line.CorrectedAt = who.FormerOpening.Highest.Fen(), who.FormerOpening.Until
		}
		err = v.Movements(no, func(m adapters.Movement) bool {
			change, _ := m.Change()
			switch {
			case m.Kind == adapters.KindCapture:
				line.Captured += m.Amount
			case m.Kind == adapters.KindRefund:
				line.Refunded += m.Amount
			case m.Kind.Posting() && m.Ref != adapters.RefOpening:
				line.Credits += change
			}
			a.end.Movements++
			return a.writeLine(client.AuditLine{Movement: &client.AuditMovement{
				Account: no, Seq: m.Seq, At: m.At, Kind: string(m.Kind), Ref: m.Ref, Amount: m.Amount,
				Balance: m.Balance, Held: m.Held,
			}})
		})
		a.end.Accounts++
		a.writeLine(client.AuditLine{Account: &line})
		return cmp.Or(err, a.err)
	})
}

func (a *StateExport) writeGrants(v ledger.View) error {
	var failed error
	err := v.Grants(func(g *ledger.GrantRecord) bool {
		line := client.AuditGrant{
			ID: g.ID, PerPayment: g.Terms.PerPaymentLimit.Fen(), Annual: g.Terms.AnnualLimit.Fen(),
			Status: string(g.EffectiveStatus(date.Of(a.c.Now()))), Since: g.ChangedAt, Payer: string(g.Payer),
		}
		if line.Monthly = g.Terms.MonthlyLimit.Fen(); g.Origin != nil {
			used := g.Origin.Used
			line.Imported = &client.AuditImported{
				At: g.CreatedAt, Month: ledger.MonthOf(used.AsOf), UsedYear: used.Year.Fen(), UsedMonth: used.Month.Fen(),
				BenefitYear: used.BenefitYear, QuotaUsed: used.Quota.Fen(),
			}
			if c := g.Origin.Corrected; c != nil { // The wallet has had the money that a correction has removed.
				line.Imported.At, line.Imported.Excess, line.ToppedUp = c.At, c.Excess.Fen(), (c.Returned + c.Excess).Fen()
			}
		}
		failed = errors.Join(a.describeReserve(v, g, &line), describeTopUps(v, g, &line), a.describeReturns(v, g, &line))
		return failed == nil && a.writeLine(client.AuditLine{Grant: &line})
	})
	return errors.Join(failed, err)
}

// describeTopUps adds what has entered a grant's wallet.
func describeTopUps(v ledger.View, g *ledger.GrantRecord, line *client.AuditGrant) error {
	if string(g.Terms.Funding) != client.FundingVirtualLimit {
		return nil
	}
	withheld, err := v.Withheld(g.ID)
	if err != nil {
		return err
	}
	list, err := v.TopUps(g)
	line.Wallet, line.Overdrawn = true, g.Reserve.Overdrawn.Fen()
	line.Uncovered = (g.Reserve.Left + withheld).Fen() - line.Reserve
	for _, t := range list {
		switch t.Status {
		case ledger.TopUpDone:
			line.ToppedUp += t.Amount.Fen()
		case ledger.TopUpRequested:
			line.Overdrawn += t.Settled.Fen()
		}
	}
	return err
}

// describeReturns adds when a wallet has ended, and what it has returned to the account.
func (a *StateExport) describeReturns(v ledger.View, g *ledger.GrantRecord, line *client.AuditGrant) error {
	if !line.Wallet {
		return nil
	}
	if g.Status.Final() {
		line.EndedAt = g.ChangedAt
	}
	if last := g.Terms.ValidUntil; last != 0 && last < date.Of(cmp.Or(line.EndedAt, a.c.Now())) {
		line.EndedAt = last.AddDays(1).Start()
	}
	feed, err := v.FeedHead()
	if err != nil || feed.Since.IsZero() || g.Status.Final() && g.ChangedAt.Before(feed.Since) {
		return err
	}
	returned, err := v.SumWalletReturns(g)
	if g.Reserve.ReportWaits {
		returned += g.Reserve.Unreported
	}
	line.Returned = new(returned.Fen())
	return err
}

// describeReserve adds a grant's virtual limit. What an outside core system holds of it must be read from that system.
func (a *StateExport) describeReserve(v ledger.View, g *ledger.GrantRecord, line *client.AuditGrant) error {
	if a.c.Ledger.Book() == nil {
		cover, err := v.Cover(g.ID)
		if cover == nil {
			return err
		}
		line.Account, line.Reserve = line.Payer, g.Reserve.Left.Fen()
		if cover.Short { // the account had less than the limit, which has raised an alarm
			line.Reserve = 0
			for _, h := range cover.Holds {
				line.Reserve += h.Amount.Fen()
			}
		}
		return err
	}
	if g.Reserve.Number == 0 {
		return nil
	}
	found, err := v.BookHold(g.ReserveRef())
	line.Account, line.Reserve = line.Payer, g.Reserve.Left.Fen()
	if found.State == adapters.HoldOpen {
		line.Reserved = found.Held
	}
	return err
}

func (a *StateExport) writeHolds(v ledger.View) error {
	var failed error
	err := v.Holds(func(h *ledger.HoldRecord) bool {
		line := client.AuditHold{
			ID: h.ID, PaymentID: h.PaymentID, Origin: h.Origin, GrantID: h.GrantID, Account: h.Account,
			State: h.State.String(), Asked: h.Asked.Fen(), Amount: h.Amount.Fen(), Take: h.Take.Fen(),
			Captured: h.Captured.Fen(), Year: h.Year, Purpose: string(h.Purpose), VisitRegion: h.Origin, VisitID: h.VisitID,
			LimitedBy: string(h.LimitedBy), Code: string(h.Code), Checked: h.Checked, CheckedAt: h.CheckedAt,
			PlacedAt: h.Placed, EndedAt: h.Ended, DecideBy: h.DecideBy,
			Refunded: h.Refunded.Fen(), Refunding: h.Refunding.Fen(), Unattributed: h.Account == "" && h.Amount > 0,
			CarriedOver: sumCarriedOver(h), Excess: findExcess(h),
		}
		if h.State == hold.Captured {
			if line.Returns, failed = returnsOf(v, h.ID); failed != nil {
				return false
			}
		}
		if a.c.Ledger.Book() != nil {
			var found adapters.Hold
			if found, failed = v.BookHold(h.ID); failed != nil {
				return false
			}
			line.CoreState, line.CoreHeld, line.CoreCaptured = found.State.String(), found.Held, found.Captured
			line.CoreRefunded = found.Refunded
		}
		a.end.Holds++
		return a.writeLine(client.AuditLine{Hold: &line})
	})
	return cmp.Or(failed, err)
}

func sumCarriedOver(h *ledger.HoldRecord) int64 {
	var sum int64
	for _, p := range h.QuotaYears {
		if p.Year != h.Year {
			sum += p.Amount.Fen()
		}
	}
	return sum
}

// findExcess returns 0 for a hold that has no money of earlier years, because all of that hold counts in its year.
func findExcess(h *ledger.HoldRecord) int64 {
	if sumCarriedOver(h) == 0 {
		return 0
	}
	return h.Amount.Less(ledger.SumYears(h.QuotaYears)).Fen()
}

func returnsOf(v ledger.View, holdID string) ([]client.AuditReturn, error) {
	list, err := v.ReturnsOf(holdID)
	var out []client.AuditReturn
	for _, r := range list {
		out = append(out, client.AuditReturn{
			RefundID: r.RefundID, Amount: r.Amount.Fen(), State: r.State.String(), EndedAt: r.Ended,
			Suspense: r.InSuspense(), Returned: r.Credited,
		})
	}
	return out, err
}

func (a *StateExport) writePayments(v ledger.View) error {
	return v.Payments(func(p *ledger.PaymentRecord) bool {
		line := client.AuditPayment{
			ID: p.ID, State: p.State.String(), Cause: causeNames[p.Cause], Amount: p.Amount.Fen(),
			SelfBorne: p.Bill.SelfBorne.Fen(), OwnAccountPaid: p.Bill.OwnPaid.Fen(), Held: p.Held.Fen(),
			Confirmed: p.Confirmed.Fen(), Captured: p.CapturedSum().Fen(), Refunded: p.RefundedSum().Fen(),
			BillKey:     p.Institution + "/" + p.Bill.ID,
			Institution: p.Institution, VisitID: p.VisitID, Created: p.Created, DecideBy: p.DecideBy,
			Platform: p.Request.Platform, RequestID: p.Request.ID, RequestLost: p.Recovery != nil && p.Recovery.Lost,
		}
		for _, l := range p.Legs {
			if l.Asked == 0 && p.Recovery != nil { // it only keeps the place of a leg that is lost
				continue
			}
			line.Legs = append(line.Legs, client.AuditLeg{
				HoldID: l.HoldID, GrantID: l.GrantID, Region: l.Region, State: l.State.String(), Asked: l.Asked.Fen(),
				Amount: l.Amount.Fen(), Share: l.Share.Fen(), Captured: l.Captured.Fen(), GivenUp: l.GivenUp,
				Refunded: l.Refunded.Fen(), Refunding: l.Refunding.Fen(),
			})
		}
		a.end.Payments++
		return a.writeLine(client.AuditLine{Payment: &line})
	})
}

// writeBills adds the shares of archived payments, because a bill's record counts only those in the state.
func (a *StateExport) writeBills(v ledger.View) error {
	var failed error
	err := v.Bills(func(institution, bill string, used money.Amount) bool {
		var shares []ledger.BillShare
		if v.MayBeArchivedBill(institution, bill) {
			shares, failed = v.ArchivedSharesOfID(a.c.Ledger.InForce(), institution, bill)
		}
		for _, s := range shares {
			if _, counted := v.Live().State.Get(ledger.PaymentKey(s.PaymentID)); !counted {
				used += s.Used
			}
		}
		return failed == nil &&
			a.writeLine(client.AuditLine{Bill: &client.AuditBill{Key: institution + "/" + bill, Used: used.Fen()}})
	})
	return cmp.Or(failed, err)
}

func (a *StateExport) writeRefunds(v ledger.View) error {
	return v.Refunds(func(r *ledger.RefundRecord) bool {
		return a.writeLine(client.AuditLine{Refund: &client.AuditRefund{
			ID: r.ID, PaymentID: r.PaymentID, State: r.State().String(), Amount: r.Amount.Fen(),
			Platform: r.Request.Platform, RequestID: r.Request.ID,
		}})
	})
}

func (a *StateExport) writeInherited(v ledger.View) error {
	return v.Live().Returns(func(r *ledger.ReturnRecord) bool { // they have no hold, and are never archived
		return r.Home == "" || a.writeLine(client.AuditLine{Inherited: &client.AuditInherited{
			RefundID: r.RefundID, HoldID: r.HoldID, PaymentID: ledger.PaymentOfHold(r.HoldID), Origin: r.Origin,
			Home: r.Home, Amount: r.Amount.Fen(), At: r.Ended, InDoubt: r.InDoubt,
		}})
	})
}

func (a *StateExport) writeRecoveries(v ledger.View) error {
	return v.LostIntervals(func(l *ledger.LostInterval) bool {
		return a.writeLine(client.AuditLine{Recovery: &client.AuditRecovery{LostFrom: l.From, LostUntil: l.Until}})
	})
}

// causeNames are the causes of a payment's end as the export writes them.
var causeNames = map[payment.Cause]string{
	payment.CauseNone: "", payment.CauseCancelled: "cancelled", payment.CauseExpired: "expired",
	payment.CauseShort: "short",
}
