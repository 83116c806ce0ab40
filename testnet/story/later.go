package story

// This file plays what comes after a bill: a refund, and the annual premium.

import (
	"context"
	"fmt"

	"gongji/gateway/client"
)

// returned is the amount that the hospital refunds.
const returned = "86.50"

// playRefund plays a partial refund, which goes back to the accounts that paid.
func (t *player) playRefund(ctx context.Context) error {
	t.out.printTitle("4. A refund 退费")
	if t.paid.Status != client.PaymentCaptured {
		t.out.printLine("No account paid for the hospital bill, so there is nothing to refund.")
		return nil
	}
	t.out.printLine("An examination was billed but not performed. The hospital refunds %s, starting with the last "+
		"payer used.",
		returned)
	hospital := t.regions[visit]
	r, err := hospital.CreateRefund(ctx, t.paid.PaymentID, client.RefundRequest{
		RequestID: "story-refund-" + t.run, Amount: returned, Reason: "examination not done",
	})
	if err != nil {
		return fmt.Errorf("demo scenario: create the refund: %w", err)
	}
	err = pollUntil(ctx, func(ctx context.Context) (bool, error) {
		if r.Status != client.RefundRequested {
			return true, nil
		}
		var failed error
		r, failed = hospital.Refund(ctx, t.paid.PaymentID, r.RefundID)
		return false, failed
	})
	if err != nil {
		return fmt.Errorf("demo scenario: read the refund's status: %w", err)
	}
	for _, l := range r.Legs {
		t.out.printLine("  %s: %s, %s returned to %s's account",
			regionName(l.Region), l.Status, l.Amount, t.payerName(l.GrantID))
	}
	t.out.printLine("  → refund %s of %s is %s%s.", r.RefundID, r.Amount, r.Status, codeInBrackets(r.Code))
	t.outcome.Refunds = append(t.outcome.Refunds, r)
	if r.Status != client.RefundDone {
		return fmt.Errorf("%w: the refund is %s", ErrOther, r.Status)
	}
	return nil
}

const premiumPurpose = "resident_premium"

// isInSeason reports whether a premium is collected on a day, which is written as MM-DD.
func isInSeason(p client.PremiumRule, day string) bool {
	if p.SeasonTo < p.SeasonFrom {
		return day >= p.SeasonFrom || day <= p.SeasonTo
	}
	return day >= p.SeasonFrom && day <= p.SeasonTo
}

// playPremium plays a mandate on the son's grant, under which the mother's premium is paid each year.
func (t *player) playPremium(ctx context.Context) error {
	t.out.printTitle("5. The annual premium 居民医保缴费")
	grant := itemAt(t.outcome.Grants, 1)
	home := t.regions[t.family.son.Region]
	t.out.printLine("%s must stay insured. %s authorizes paying her premium under his grant (代缴), once a year.",
		t.family.mother.Name, t.family.son.Name)
	m, err := home.CreateMandate(ctx, grant, client.MandateRequest{
		RequestID: "story-mandate-" + t.run, Purpose: premiumPurpose,
	})
	earlier := codeOf(err) == "conflict" // the mandate was made by an earlier run
	if err != nil && !earlier {
		return fmt.Errorf("demo scenario: create the mandate: %w", err)
	}
	if !earlier {
		t.out.printLine("  → mandate %s is %s.", m.MandateID, m.Status)
	}
	rules, err := t.regions[t.family.mother.Region].Rules(ctx)
	if err != nil {
		return fmt.Errorf("demo scenario: read the premium season: %w", err)
	}
	// A new testnet collects all year, but an older data folder or changed rules may not.
	if !isInSeason(rules.Premiums[premiumPurpose], t.today[len("YYYY-"):]) {
		t.out.printLine("This testnet's rules collect no premium today. To see one, start with a new --data folder.")
		return nil
	}
	var result *client.PremiumResult
	err = pollUntil(ctx, func(ctx context.Context) (bool, error) {
		list, failed := home.Mandates(ctx, grant)
		for _, m := range list.Mandates {
			if n := len(m.Results); n > 0 && m.Status == client.MandateActive {
				result = &m.Results[n-1]
			}
		}
		return result != nil, failed
	})
	if err != nil {
		return fmt.Errorf("demo scenario: read the premium: %w", err)
	}
	return t.printPremium(*result)
}

func (t *player) printPremium(r client.PremiumResult) error {
	t.outcome.Premiums = append(t.outcome.Premiums, r)
	switch r.Status {
	case client.PremiumPaid:
		t.out.printLine("  → %s registers the premium: %s for %d, taken from %s's account (payment %s).",
			regionName(t.family.mother.Region), r.Amount, r.Year, t.family.son.Name, r.PaymentID)
	case client.PremiumWaiting, client.PremiumSkipped, client.PremiumFailed:
		t.out.printLine("  → the premium for %d is %s%s, and the son can see this status.",
			r.Year, r.Status, codeInBrackets(r.Code))
	default:
		return fmt.Errorf("%w: the premium is %s", ErrOther, r.Status)
	}
	return nil
}

// codeInBrackets is a code in brackets, "" if there is none.
func codeInBrackets(code string) string {
	if code == "" {
		return ""
	}
	return " (" + code + ")"
}
