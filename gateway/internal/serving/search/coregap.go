package search

// This file shows what the core system lacks of a payment.

import (
	"context"
	"time"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/fsm/alarmkind"
	"gongji/gateway/internal/fsm/ledger"
)

// gapWithin keeps a payment's page from hanging with the core system.
const gapWithin = 2 * time.Second

// AddCoreGap adds a difference in the core system to a payment's summary, and makes it the next step.
func (j Judge) AddCoreGap(
	ctx context.Context, c *admin.Case, findGap func(ctx context.Context, hold string) (ledger.CoreGap, error),
) {
	ctx, cancel := context.WithTimeout(ctx, gapWithin)
	defer cancel()
	for _, payer := range c.Payers {
		gap, err := findGap(ctx, payer.HoldID)
		if err != nil || gap.Amount() == 0 {
			continue
		}
		c.Summary = joinWords(c.Summary, say(
			"But the core system lacks movements of hold %s, so the payer's account is wrong by %s yuan.",
			"但核心系统缺少冻结 %s 的资金变动，共济人账户因此相差 %s 元。", gap.Ref, gap.Amount().String()))
		if c.Next == nil || c.Next.Code != ledger.AlarmCoreLacks {
			kind := alarmkind.Find(ledger.AlarmCoreLacks)
			c.Next = j.newStep(admin.KindAlarm, j.Self, time.Time{})
			c.Next.Code, c.Next.Cause, c.Next.What = kind.Name, toWords(kind.Cause), toWords(kind.Action)
		}
	}
}
