package clearing

// This file splits a month's claim by institution and purpose, because the visit region must pay its hospitals.

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strconv"

	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/formats/spreadsheet"
	"gongji/gateway/internal/fsm/ledger"
)

// claimRowsMax limits the rows with an institution. The remaining institutions share one row for each peer.
const claimRowsMax = 200_000

type claimKey struct{ why, peer, institution, purpose string }

type claimSum struct {
	count              int
	captured, refunded money.Amount
}

func (s claimSum) add(count int, amount money.Amount) claimSum {
	return claimSum{s.count + count, s.captured + max(amount, 0), s.refunded + max(-amount, 0)}
}

func (s claimSum) describe(k claimKey) admin.ClaimRow {
	return admin.ClaimRow{
		Institution: k.institution, Purpose: k.purpose, Why: k.why, Peer: k.peer, Count: s.count,
		Captured: s.captured.String(), Refunded: s.refunded.String(), Net: (s.captured - s.refunded).String(),
	}
}

// claim is the work on one split. It keeps sums, and no movements.
type claim struct {
	v     ledger.View
	self  federation.Region
	rows  map[claimKey]claimSum
	total claimSum
}

func (c *claim) add(k claimKey, count int, amount money.Amount) {
	if amount != 0 {
		c.rows[k], c.total = c.rows[k].add(count, amount), c.total.add(count, amount)
	}
}

// SplitClaim splits this region's gross receivable of a month's payable rounds and settlements. It fails if it needs an
// archive that is unavailable. What has been deleted gets rows of its own.
func (c *Clearer) SplitClaim(ctx context.Context, v ledger.View, month date.Date) (*admin.Claim, error) {
	clearings, err := v.Live().ListClearings(month)
	out := &admin.Claim{Region: string(c.Self), Month: ledger.FormatMonth(month)}
	split := &claim{v: v, self: c.Self, rows: map[claimKey]claimSum{}}
	for _, r := range clearings {
		if r.Month != month || !r.Verdict.IsPayable() {
			continue
		}
		out.Rounds = append(out.Rounds, r.ID)
		for i := 0; i < len(r.Lines) && err == nil; i++ {
			err = split.addLine(ctx, r.Lines[i])
		}
	}
	if err != nil {
		return nil, err
	}
	for _, k := range slices.SortedFunc(maps.Keys(split.rows), func(a, b claimKey) int {
		return cmp.Or(cmp.Compare(a.why, b.why), cmp.Compare(a.peer, b.peer), cmp.Compare(a.institution, b.institution),
			cmp.Compare(a.purpose, b.purpose))
	}) {
		out.Rows = append(out.Rows, split.rows[k].describe(k))
	}
	out.Total = split.total.describe(claimKey{})
	return out, nil
}

func (c *claim) sumReceivable(l ledger.ClearingLine) money.Amount {
	return ledger.SumPosition(c.self, []ledger.ClearingLine{l}).Receivable
}

// addLine adds exactly the line's receivable, whatever this region still knows about its days.
func (c *claim) addLine(ctx context.Context, l ledger.ClearingLine) error {
	peer, before := l.FindPeer(c.self), c.total
	if peer == "" {
		return nil
	}
	for _, id := range ledger.ListDepositIDs(l.Month, l.Days) {
		var err error
		if id.Correction {
			var d *ledger.OwnDeposit
			if d, err = c.v.OwnDeposit(peer, id); d != nil {
				c.add(claimKey{why: admin.ClaimCorrection, peer: string(peer)}, 0, c.sumReceivable(d.Deposit.Line()))
			}
		} else {
			err = c.addDay(ctx, peer, id.Day)
		}
		if err = cmp.Or(err, c.takeArchiveError()); err != nil {
			return err
		}
	}
	added := c.total.captured - before.captured - (c.total.refunded - before.refunded)
	c.add(claimKey{why: admin.ClaimNoMovements, peer: string(peer)}, 0, c.sumReceivable(l)-added)
	return nil
}

// takeArchiveError ignores deleted archives, whose amounts are listed without an institution.
func (c *claim) takeArchiveError() error {
	if err := c.v.TakeArchiveError(); code.Of(err) != code.PaymentDeleted {
		return err
	}
	return nil
}

func (c *claim) addDay(ctx context.Context, peer federation.Region, day date.Date) error {
	var err error
	unread := c.v.PairMovements(peer, day, "", func(m ledger.PairMovement) bool {
		if err = ctx.Err(); err != nil || m.Origin() != c.self {
			return err == nil
		}
		p, failed := c.v.Payment(m.PaymentID())
		k := claimKey{why: admin.ClaimNoPayment, peer: string(peer)}
		if p != nil && (p.Institution != "" || p.Purpose != "") {
			k = claimKey{institution: p.Institution, purpose: string(p.Purpose)}
			if _, listed := c.rows[k]; !listed && len(c.rows) >= claimRowsMax {
				k = claimKey{why: admin.ClaimTooMany, peer: string(peer)}
			}
		}
		c.add(k, 1, m.Owed())
		err = cmp.Or(failed, c.takeArchiveError())
		return err == nil
	})
	return errors.Join(err, unread)
}

var claimWords = map[string]string{
	admin.ClaimNoPayment:   "支付记录已删除或丢失 the payment is deleted or lost",
	admin.ClaimNoMovements: "清算金额与本区资金变动的差额 the cleared amount differs from this region's movements",
	admin.ClaimCorrection:  "业务日更正 correction of a day",
	admin.ClaimTooMany:     "超出行数上限的其余机构 institutions beyond the limit of rows",
}

// MakeClaimTable returns the split as a table whose last row is the total.
func MakeClaimTable(c *admin.Claim) spreadsheet.Page {
	page := spreadsheet.Page{Name: "分机构应收 institutions", Amounts: 3, Rows: [][]string{{
		"月份 month", "机构编码 institution", "机构名称 name", "用途 purpose", "说明 note", "对方 peer", "笔数 count",
		"扣款 captured", "退费 refunded", "净额 net",
	}}}
	add := func(r admin.ClaimRow, note string) {
		page.Rows = append(page.Rows, []string{
			c.Month, r.Institution, r.Name, r.Purpose, note, r.Peer, strconv.Itoa(r.Count), r.Captured, r.Refunded, r.Net,
		})
	}
	for _, r := range c.Rows {
		add(r, cmp.Or(claimWords[r.Why], r.Why))
	}
	add(c.Total, "合计 total")
	return page
}
