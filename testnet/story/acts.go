package story

// This file plays the first acts: grants, a hospital bill, a pharmacy, and at the end two refusals.

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"gongji/gateway/client"
	"gongji/testnet/narrate"
	"gongji/testnet/topology"
)

const (
	visit       = "310000" // where the bills arise
	confirmWait = 5 * time.Second
)

// introduceFamily introduces the family.
func (t *player) introduceFamily() {
	c, o := t.family, t.out
	o.printTitle("A family in three provinces 一家三地")
	o.printLine("%s, 72, is insured in the resident scheme (城乡居民) of %s and has no account of her own.", c.mother.Name,
		regionName(c.mother.Region))
	o.printLine("Her daughter %s has a personal account (个人账户) in %s.", c.daughter.Name, regionName(c.daughter.Region))
	o.printLine("Her son %s has a personal account in %s.", c.son.Name, regionName(c.son.Region))
	o.printLine("She visits her youngest son %s and his daughter %s in %s, and becomes ill there.", c.youngest.Name,
		c.grandchild.Name, regionName(visit))
}

// grantPlan is one grant to be made: from person to a relative.
type grantPlan struct {
	person     topology.Person
	to         topology.Person
	relation   string // the relative is the payer's parent or child
	perPayment string
}

func (t *player) grantPlans() []grantPlan {
	return []grantPlan{
		{person: t.family.daughter, to: t.family.mother, relation: "parent"},
		{person: t.family.son, to: t.family.mother, relation: "parent", perPayment: "1000.00"},
	}
}

// playGrants plays the consent of both children, and sets the order in which their accounts are used.
func (t *player) playGrants(ctx context.Context) error {
	t.out.printTitle("1. Two grants 授权")
	for _, p := range t.grantPlans() {
		if err := t.makeGrant(ctx, p); err != nil {
			return err
		}
	}
	if err := t.awaitGrants(ctx); err != nil {
		return err
	}
	order, err := t.regions[t.family.mother.Region].SetOrder(ctx, client.OrderRequest{
		RequestID: "story-order-" + t.run, Beneficiary: t.family.mother.ForAPI(), Grants: t.outcome.Grants,
	})
	if err != nil {
		return fmt.Errorf("demo scenario: set the payer order: %w", err)
	}
	t.out.printLine("%s records the payer order: first %s, then %s.", regionName(t.family.mother.Region),
		t.payerName(itemAt(order.Grants, 0)), t.payerName(itemAt(order.Grants, 1)))
	return nil
}

// awaitGrants waits until the beneficiary's home has both grants.
func (t *player) awaitGrants(ctx context.Context) error {
	mother := t.family.mother.ForAPI()
	return pollUntil(ctx, func(ctx context.Context) (bool, error) {
		list, err := t.regions[mother.Region].SearchGrants(ctx, client.GrantSearch{Beneficiary: &mother})
		if err != nil {
			return false, fmt.Errorf("demo scenario: list the grants in the home region: %w", err)
		}
		found := 0
		for _, g := range list.Grants {
			if slices.Contains(t.outcome.Grants, g.GrantID) {
				found++
			}
		}
		return found == len(t.outcome.Grants), nil
	})
}

func itemAt(list []string, i int) string {
	if i < len(list) {
		return list[i]
	}
	return ""
}

func (t *player) makeGrant(ctx context.Context, p grantPlan) error {
	home := t.regions[p.person.Region]
	text, err := home.Commitment(ctx)
	if err != nil {
		return fmt.Errorf("demo scenario: fetch the commitment: %w", err)
	}
	proof := sha256.Sum256([]byte("household register of family 1"))
	limit := t.out.phrase("without setting a limit")
	if p.perPayment != "" {
		limit = t.out.phrase("with a limit of %s for one payment", p.perPayment)
	}
	t.out.printLine("%s reads the commitment %s (承诺书) and signs it in the national app, %s.", p.person.Name, text.Version,
		limit)
	g, err := home.CreateGrant(ctx, client.GrantRequest{
		RequestID: fmt.Sprintf("story-grant-%d-%s", len(t.outcome.Grants)+1, t.run), Payer: p.person.ForAPI(),
		Beneficiary: p.to.ForAPI(), Relation: p.relation, Channel: "national_app",
		Consent:   client.Consent{Version: text.Version, Digest: text.Digest, Signature: consentSignature(p.person)},
		Proofs:    []client.Proof{{Kind: "household_register", Digest: hex.EncodeToString(proof[:])}},
		ValidFrom: t.today, PerPaymentLimit: p.perPayment,
	})
	if codeOf(err) == "duplicate_grant" {
		return t.earlierGrant(ctx, p)
	}
	if err != nil {
		return fmt.Errorf("demo scenario: create a grant: %w", err)
	}
	t.out.printLine("  → %s checked the insurance of both people: grant %s is %s.",
		regionName(p.person.Region), g.GrantID, g.Status)
	t.outcome.Grants = append(t.outcome.Grants, g.GrantID)
	return nil
}

// earlierGrant finds the grant that an earlier run of the story made.
func (t *player) earlierGrant(ctx context.Context, p grantPlan) error {
	person := p.person.ForAPI()
	list, err := t.regions[p.person.Region].SearchGrants(ctx, client.GrantSearch{Payer: &person})
	if err != nil {
		return fmt.Errorf("demo scenario: list the existing grants: %w", err)
	}
	for _, g := range list.Grants {
		if g.Status == client.GrantActive {
			t.out.printLine("  → %s: grant %s already exists and is %s.", regionName(p.person.Region), g.GrantID, g.Status)
			t.outcome.Grants = append(t.outcome.Grants, g.GrantID)
			return nil
		}
	}
	return fmt.Errorf("%w: the grant was rejected as a duplicate, but no existing grant was found", ErrOther)
}

// playHospital plays one bill that two accounts pay, with the rest in cash.
func (t *player) playHospital(ctx context.Context) error {
	t.out.printTitle("2. A hospital bill paid from two accounts 医院账单")
	request := t.paymentRequest("hospital", client.Institution{Code: "H" + visit + "00001", Kind: "hospital"}, "inpatient",
		client.Bill{Total: "5286.50", FundPaid: "4000.00", SelfBorne: "1286.50"})
	t.out.printLine("The hospital in %s bills 5286.50. The pooled fund (统筹基金) pays 4000.00, and the patient owes "+
		"1286.50 (个人负担).",
		regionName(visit))
	p, err := t.regions[visit].CreatePayment(ctx, request)
	if err != nil {
		return fmt.Errorf("demo scenario: create the hospital's payment: %w", err)
	}
	t.printHeld(p)
	if p.Status != client.PaymentHeld {
		return t.acceptDecline(p)
	}
	if err = t.explainLimits(ctx, p.Legs); err != nil {
		return err
	}
	t.out.printLine("%s agrees at the counter, and the hospital confirms (确认).", t.family.mother.Name)
	decision := client.Confirmation{RequestID: "story-confirm-" + t.run}
	p, err = t.regions[visit].Confirm(ctx, p.PaymentID, decision, confirmWait)
	if err == nil {
		p, err = t.awaitEnd(ctx, p, client.PaymentCapturing)
	}
	if err != nil {
		return fmt.Errorf("demo scenario: confirm the payment: %w", err)
	}
	t.paid = p
	return t.printCaptured(p)
}

func (t *player) printCaptured(p client.Payment) error {
	t.outcome.Payments = append(t.outcome.Payments, p)
	for _, l := range p.Legs {
		t.out.printLine("  %s: %s, %s taken from %s's account", regionName(l.Region), l.Status, l.Captured,
			t.payerName(l.GrantID))
	}
	t.out.printLine("Captured (扣款) %s. The remaining %s is due in cash (现金).", p.Captured, p.CashDue)
	if p.Status != client.PaymentCaptured {
		return fmt.Errorf("%w: the payment is %s", ErrOther, p.Status)
	}
	return nil
}

// playPharmacy plays a payment that is held and then cancelled.
func (t *player) playPharmacy(ctx context.Context) error {
	t.out.printTitle("3. A canceled pharmacy payment 药店")
	request := t.paymentRequest("pharmacy", client.Institution{Code: "P" + visit + "00001", Kind: "pharmacy"}, "drug",
		client.Bill{Total: "86.00", FundPaid: "0.00", SelfBorne: "86.00"})
	p, err := t.regions[visit].CreatePayment(ctx, request)
	if err != nil {
		return fmt.Errorf("demo scenario: create the pharmacy's payment: %w", err)
	}
	t.printHeld(p)
	if p.Status != client.PaymentHeld {
		return t.acceptDecline(p)
	}
	t.out.printLine("The medicine is out of stock, so the pharmacy cancels the payment (取消).")
	p, err = t.regions[visit].Cancel(ctx, p.PaymentID, "story-cancel-"+t.run)
	if err == nil {
		p, err = t.awaitEnd(ctx, p, client.PaymentReleasing)
	}
	if err != nil {
		return fmt.Errorf("demo scenario: cancel the payment: %w", err)
	}
	t.outcome.Payments = append(t.outcome.Payments, p)
	t.out.printLine("  → %s: all holds are released (解冻).", p.Status)
	if p.Status != client.PaymentReleased {
		return fmt.Errorf("%w: the payment is %s", ErrOther, p.Status)
	}
	return nil
}

// awaitEnd reads a payment until it has left a status.
func (t *player) awaitEnd(ctx context.Context, p client.Payment, status string) (client.Payment, error) {
	err := pollUntil(ctx, func(ctx context.Context) (bool, error) {
		if p.Status != status {
			return true, nil
		}
		var err error
		p, err = t.regions[regionOf(p)].Payment(ctx, p.PaymentID)
		return false, err
	})
	return p, err
}

// playRefusals plays two requests that Shanghai rejects.
func (t *player) playRefusals(ctx context.Context) error {
	t.out.printTitle("9. Two rejected requests 拒付")
	hospital := client.Institution{Code: "H" + visit + "00001", Kind: "hospital"}
	bill := client.Bill{Total: "30.00", FundPaid: "0.00", SelfBorne: "30.00"}

	kin := t.paymentRequest("kin", hospital, "outpatient", bill)
	kin.Credential.Type = client.CredentialKinAccount
	t.out.printLine("A relative shows %s's code in a kin account (亲情账户), which Shanghai does not accept.",
		t.family.mother.Name)
	if err := t.expectRefusal(ctx, kin, "kin_account"); err != nil {
		return err
	}
	gym := t.paymentRequest("fitness", hospital, "fitness", bill)
	t.out.printLine("Someone bills a gym visit (健身) as a medical expense.")
	return t.expectRefusal(ctx, gym, "purpose_forbidden")
}

func (t *player) expectRefusal(ctx context.Context, r client.PaymentRequest, code string) error {
	_, err := t.regions[visit].CreatePayment(ctx, r)
	if err == nil {
		return fmt.Errorf("%w: the request was accepted, but the error %s was expected", ErrOther, code)
	}
	var problem *client.ProblemError
	if !errors.As(err, &problem) || problem.Problem.Code != code {
		return fmt.Errorf("%w: expected %s, got %w", ErrOther, code, err)
	}
	t.outcome.Refusals = append(t.outcome.Refusals, code)
	said := problem.Problem
	title := narrate.Of(t.out.w).Choose(said.Title, said.TitleZH, said.Title+" "+said.TitleZH)
	t.out.printLine("  → %s rejects the request: %s, %s", regionName(said.Origin), code, title)
	return nil
}

// paymentRequest is a request for a payment of the whole self-borne part, with the mother's own credential.
func (t *player) paymentRequest(what string, at client.Institution, purpose string,
	bill client.Bill,
) client.PaymentRequest {
	bill.ID = "story-" + what + "-" + t.run
	return client.PaymentRequest{
		RequestID: "story-pay-" + what + "-" + t.run, Beneficiary: t.family.mother.ForAPI(),
		Credential:  client.Credential{Type: client.CredentialECredential, HolderIDNumber: t.family.mother.IDNumber},
		Institution: at, Purpose: purpose, VisitID: "story-visit-" + what + "-" + t.run, VisitDate: t.today,
		Bill: bill, Amount: bill.SelfBorne,
	}
}

// printHeld prints which region gave how much.
func (t *player) printHeld(p client.Payment) {
	t.out.printLine("%s asks the payers, in order, to cover %s:", regionName(regionOf(p)), p.Amount)
	for _, d := range p.Declines {
		t.out.printLine("  %s: declined, %s %s", regionName(d.Region), d.Code,
			narrate.Of(t.out.w).Choose(d.Message, d.MessageZH, d.MessageZH))
	}
	for _, l := range p.Legs {
		why := ""
		if l.LimitedBy != "" {
			why = t.out.phrase(", limited by %s", narrate.Of(t.out.w).Text(l.LimitedBy))
		}
		t.out.printLine("  %s: %s held (冻结) on %s's account%s", regionName(l.Region), l.Amount, t.payerName(l.GrantID), why)
	}
	t.out.printLine("Payment %s is %s: held %s of %s, cash due %s.", p.PaymentID, p.Status, p.Held, p.Amount, p.CashDue)
}

// acceptDecline accepts a declined payment: if the story is played often on the same data, the accounts are used up.
func (t *player) acceptDecline(p client.Payment) error {
	t.outcome.Payments = append(t.outcome.Payments, p)
	if p.Status != client.PaymentDeclined {
		return fmt.Errorf("%w: the payment is %s", ErrOther, p.Status)
	}
	t.out.printLine("No payer has any quota left this year, so the whole amount is paid in cash (现金).")
	return nil
}

// regionOf is the visit region, from a payment's id.
func regionOf(p client.Payment) string {
	if parts := strings.Split(p.PaymentID, "-"); len(parts) > 1 {
		return parts[1]
	}
	return visit
}

func (t *player) payerName(grant string) string {
	if grant != "" && grant == t.father {
		return t.family.youngest.Name
	}
	for i, p := range t.grantPlans() {
		if itemAt(t.outcome.Grants, i) == grant && grant != "" {
			return p.person.Name
		}
	}
	return "another payer"
}
