package exchange_test

import (
	"fmt"
	"testing"
	"time"

	"gongji/adapters"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/date"
)

// TestUnsecured: the region's core system knows no holds. The answer says that the money is promised and
// not out of the payer's reach; the payer spends it, and the capture fails: a claim with its amount, an alarm on each
// side, and the release in both persons' statements, with the reason in its status.
func TestUnsecured(t *testing.T) {
	t.Parallel()
	claims := both
	claims.NativeHolds = false
	withCore(t, claims, 1, func(t *testing.T, c *coreRegion) {
		p := c.decidePayment(t, c.payBill(t), "100.00")
		if p.Status != client.PaymentCaptured || p.Legs[0].Unsecured {
			t.Errorf("a leg that is captured promises nothing any more: %+v", p.Legs[0])
		}
		p = c.payBill(t)
		if p.Status != client.PaymentHeld || !p.Legs[0].Unsecured {
			t.Errorf("the answer hides the weaker promise: %+v", p.Legs[0])
		}
		c.rec.AnswerWith(func(kind, _ string) error {
			if kind == "capture" {
				return &adapters.RefusedError{Reason: adapters.ReasonBalance}
			}
			return nil
		})
		p = c.decidePayment(t, p, "100.00")
		if l := p.Legs[0]; p.Shortfall != "100.00" || l.Status != "capture_failed" || l.Shortfall != "100.00" || l.Unsecured {
			t.Errorf("%+v", p)
		}
		c.wantAlarms(t, map[string]string{"shortfall": p.PaymentID, "capture_failed": p.Legs[0].HoldID})
		for role, who := range map[string]client.Person{
			client.RolePayer: c.payer.Person, client.RoleBeneficiary: c.kin.Person,
		} {
			c.wantHoldAndRelease(t, role, who, p.PaymentID)
		}
	})
}

// wantHoldAndRelease checks that a statement has the hold and its release, both with the status capture_failed.
func (c *coreRegion) wantHoldAndRelease(t *testing.T, role string, who client.Person, payment string) {
	t.Helper()
	day := date.Of(time.Now()).String()
	s, err := c.fz.Service.Statement(t.Context(), client.StatementRequest{
		Person: who, Role: role, From: day, To: day, Limit: 100,
	})
	if err != nil {
		t.Fatal(err)
	}
	var lines []string
	for _, e := range s.Entries {
		if e.PaymentID == payment {
			lines = append(lines, fmt.Sprint(e.Kind, " ", e.Amount, " ", e.Status))
		}
	}
	wantList(t, role, lines, []string{"hold 100.00 capture_failed", "release 100.00 capture_failed"})
}
