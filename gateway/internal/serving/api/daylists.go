package api

// This file answers the lists of a platform's payments and refunds by business day.

import (
	"cmp"
	"context"
	"strconv"
	"strings"
	"time"

	"gongji/gateway/client"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/domain/refund"
	"gongji/gateway/internal/fsm/ledger"
)

func listPayments(ctx context.Context, c *call) (answer, error) {
	q, limit, err := c.readDayQuery(ledger.ListPayments, wordsOf(payment.States()))
	if err != nil {
		return answer{}, err
	}
	return answerPage(limit, func(limit int) (any, error) {
		page, err := c.Service.PaymentsOfDay(ctx, q, limit)
		return client.PaymentList{
			Payments: page.Items, NextCursor: page.nextCursor(), Totals: page.Totals, DayOver: &page.Over,
		}, err
	})
}

func listRefundsOfDay(ctx context.Context, c *call) (answer, error) {
	q, limit, err := c.readDayQuery(ledger.ListRefunds, wordsOf(refund.States()))
	if err != nil {
		return answer{}, err
	}
	return answerPage(limit, func(limit int) (any, error) {
		page, err := c.Service.RefundsOfDay(ctx, q, limit)
		return client.RefundList{
			Refunds: page.Items, NextCursor: page.nextCursor(), Totals: page.Totals, DayOver: &page.Over,
		}, err
	})
}

func (c *call) readDayQuery(list ledger.DayList, statuses []string) (ledger.DayQuery, int, error) {
	q, limit := ledger.DayQuery{List: list}, 0
	err := c.readQuery(func(o *object) {
		q.Day, q.Status = o.date("day"), o.word("status", optional, statuses...)
		var cursor string
		if limit, cursor = o.pageOptions(); cursor != "" {
			micros, id, _ := strings.Cut(cursor, ".")
			at, err := strconv.ParseInt(micros, 10, 64)
			q.After = ledger.DayEntry{ID: id, At: time.UnixMicro(at)}
			if err != nil || !validID(id) || date.Of(q.After.At) != q.Day {
				o.form.refuseValue(code.Refuse(code.InvalidRequest, "/cursor"))
			}
		}
		c.readDayOwner(o, &q)
	})
	c.subject.list = nameList(q)
	return q, limit, err
}

// readDayOwner reads whose list is asked for: the caller's, or that of a platform for which its key works.
func (c *call) readDayOwner(o *object, q *ledger.DayQuery) {
	q.Institution = o.label("institution", optional)
	q.Platform = cmp.Or(o.label("platform", optional), c.caller.Platform)
	if !c.mayReach(c.caller, q.Platform, reachPayments) {
		o.form.refuseValue(c.refuseOtherMaker("")) // the name is the caller's text, and stays out of the audit log
	}
}

func (p DayPage[T]) nextCursor() string {
	if !p.More {
		return ""
	}
	return strconv.FormatInt(p.Last.At.UnixMicro(), 10) + "." + p.Last.ID
}
