package story

// This file plays the acts about the grandchild: an emergency, a limit, and a revoked grant.

import (
	"context"
	"fmt"

	"gongji/gateway/client"
)

// tripRegion is the region in which the grandchild falls ill.
const tripRegion = "110000"

// playEmergency plays a bill for which there is no grant yet; it is settled by a grant that is made afterwards.
func (t *player) playEmergency(ctx context.Context) error {
	c := t.family
	t.out.printTitle("6. An emergency, with the grant created afterwards 急诊")
	t.out.printLine("%s, 9, becomes ill on a school trip to %s and is treated immediately.",
		c.grandchild.Name, regionName(tripRegion))
	p, err := t.regions[tripRegion].CreatePayment(ctx, t.childRequest("emergency", tripRegion, "emergency", "320.00"))
	if err != nil {
		return fmt.Errorf("demo scenario: create the emergency payment: %w", err)
	}
	if p.Status == client.PaymentDeclined && p.CompletableUntil != "" {
		t.out.printLine("She has no grant yet.")
		t.out.printLine("  → %s: %s. %s is due in cash, but a grant created before %s can still cover it.",
			regionName(tripRegion), p.Status, p.CashDue, dayOf(p.CompletableUntil))
	} else {
		t.out.printLine("  → %s: %s, under an existing grant.", regionName(tripRegion), p.Status)
	}
	if err = t.grantForChild(ctx); err != nil {
		return err
	}
	if p.Status == client.PaymentDeclined {
		t.out.printLine("The hospital in %s completes the payment (补办结算).", regionName(tripRegion))
		p, err = t.regions[tripRegion].Complete(ctx, p.PaymentID, client.Completion{
			RequestID: "story-complete-" + t.run, Confirm: client.ConfirmAuto,
		})
	} else {
		p, err = t.confirmPayment(ctx, p, "emergency")
	}
	if err == nil {
		p, err = t.awaitEnd(ctx, p, client.PaymentCapturing)
	}
	if err != nil {
		return fmt.Errorf("demo scenario: complete the payment: %w", err)
	}
	if p.Status == client.PaymentDeclined {
		return t.acceptDecline(p)
	}
	return t.printCaptured(p)
}

// dayOf is the date of a time.
func dayOf(at string) string {
	const length = len("2006-01-02")
	return at[:min(length, len(at))]
}

// grantForChild plays the father's consent, given from home.
func (t *player) grantForChild(ctx context.Context) error {
	c := t.family
	before := len(t.outcome.Grants)
	if err := t.makeGrant(ctx, grantPlan{person: c.youngest, to: c.grandchild, relation: "child"}); err != nil {
		return err
	}
	t.father = t.outcome.Grants[before]
	return nil
}

func (t *player) confirmPayment(ctx context.Context, p client.Payment, what string) (client.Payment, error) {
	region := t.regions[regionOf(p)]
	p, err := region.Confirm(ctx, p.PaymentID, client.Confirmation{RequestID: "story-confirm-" + what + "-" + t.run},
		confirmWait)
	if err != nil {
		return p, err
	}
	return t.awaitEnd(ctx, p, client.PaymentCapturing)
}

// playLimit plays a payment that Shanghai's visit limit reduces.
func (t *player) playLimit(ctx context.Context) error {
	t.out.printTitle("7. A payment reaches a limit 限额")
	t.out.printLine("Back home in %s, the child sees a doctor. The patient owes 640.00.", regionName(visit))
	p, err := t.regions[visit].CreatePayment(ctx, t.childRequest("doctor", visit, "outpatient", "640.00"))
	if err != nil {
		return fmt.Errorf("demo scenario: create the doctor's payment: %w", err)
	}
	t.printHeld(p)
	if p.Status != client.PaymentHeld {
		return t.acceptDecline(p)
	}
	if err = t.explainLimits(ctx, p.Legs); err != nil {
		return err
	}
	if p, err = t.confirmPayment(ctx, p, "doctor"); err != nil {
		return fmt.Errorf("demo scenario: confirm the doctor's payment: %w", err)
	}
	return t.printCaptured(p)
}

// explainLimits prints which rule of the payer's home, or which limit of the payer, reduced a leg.
func (t *player) explainLimits(ctx context.Context, legs []client.Leg) error {
	for _, l := range legs {
		rules, err := t.regions[l.Region].Rules(ctx)
		if err != nil {
			return fmt.Errorf("demo scenario: fetch the rules: %w", err)
		}
		why := ""
		switch l.LimitedBy {
		case "visit_limit":
			why = t.out.phrase("its rules allow at most %s for one outpatient visit, regardless of the bill",
				rules.VisitLimits["outpatient"])
		case "annual_quota":
			why = t.out.phrase("its rules allow sharing %s of the account's balance at the start of the year", rules.AnnualShare)
		case "retained_floor":
			why = t.out.phrase("its rules keep a minimum balance of %s in every account", rules.RetainedFloor)
		case "payment_limit":
			why = t.out.phrase("%s allows no more for one payment", t.payerName(l.GrantID))
		}
		if why != "" {
			t.out.printLine("  Why not more? %s: %s, %s.", l.LimitedBy, regionName(l.Region), why)
		}
	}
	return nil
}

// playRevocation plays a revocation: what was paid stays paid, and nothing new is taken.
func (t *player) playRevocation(ctx context.Context) error {
	t.out.printTitle("8. A revoked grant 撤销授权")
	c := t.family
	g, err := t.regions[c.youngest.Region].RevokeGrant(ctx, t.father, "story-revoke-"+t.run)
	if err != nil {
		return fmt.Errorf("demo scenario: revoke the grant: %w", err)
	}
	t.out.printLine("%s revokes his grant: %s is %s. Captured money stays captured.", c.youngest.Name, g.GrantID,
		g.Status)
	request := t.childRequest("medicine", visit, "drug", "45.00")
	request.Institution = client.Institution{Code: "P" + visit + "00001", Kind: "pharmacy"}
	p, err := t.regions[visit].CreatePayment(ctx, request)
	if err != nil {
		return fmt.Errorf("demo scenario: create the payment for the medicine: %w", err)
	}
	t.outcome.Payments = append(t.outcome.Payments, p)
	t.out.printLine("The pharmacy requests another 45.00.")
	t.out.printLine("  → %s: %s. No account is charged, and %s is due in cash (现金).", regionName(visit), p.Status,
		p.CashDue)
	if p.Status != client.PaymentDeclined {
		return fmt.Errorf("%w: the payment is %s", ErrOther, p.Status)
	}
	return nil
}

// childRequest is a request for a payment of a hospital bill for the grandchild, all of it self-borne.
func (t *player) childRequest(what, region, purpose, amount string) client.PaymentRequest {
	r := t.paymentRequest(what, client.Institution{Code: "H" + region + "00001", Kind: "hospital"}, purpose,
		client.Bill{Total: amount, FundPaid: "0.00", SelfBorne: amount})
	r.Beneficiary = t.family.grandchild.ForAPI()
	r.Credential.HolderIDNumber = t.family.grandchild.IDNumber
	return r
}
