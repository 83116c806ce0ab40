// Package story runs the testnet's demo scenario and prints it. In the first part, a son funds his mother's wallet as
// in the national app. In the second part, a family that lives in three provinces pays a hospital bill from two
// accounts, gets a partial refund, has next year's premium collected, settles an emergency afterwards, reaches a
// limit, and revokes a grant. The scenario uses only the API. It prints who pays for whom, how each region responded,
// and which amounts are held, captured and due in cash.
package story

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"gongji/gateway/client"
	"gongji/testnet/narrate"
	"gongji/testnet/poll"
	"gongji/testnet/topology"
)

// ErrOther: the federation gave another answer than the story expects.
var ErrOther = errors.New("demo scenario: unexpected result")

// API has the calls that the story makes to one region. client.Client is one.
type API interface {
	GrantCalls
	PaymentCalls
	LaterCalls
}

// GrantCalls has the calls about grants.
type GrantCalls interface {
	Commitment(ctx context.Context) (client.Commitment, error)
	Rules(ctx context.Context) (client.Rules, error)
	CreateGrant(ctx context.Context, r client.GrantRequest) (client.Grant, error)
	SearchGrants(ctx context.Context, r client.GrantSearch) (client.GrantList, error)
	SetOrder(ctx context.Context, r client.OrderRequest) (client.Order, error)
	RevokeGrant(ctx context.Context, id, requestID string) (client.Grant, error)
}

// PaymentCalls has the calls about one payment.
type PaymentCalls interface {
	CreatePayment(ctx context.Context, r client.PaymentRequest) (client.Payment, error)
	Payment(ctx context.Context, id string) (client.Payment, error)
	Confirm(ctx context.Context, id string, r client.Confirmation, wait time.Duration) (client.Payment, error)
	Cancel(ctx context.Context, id, requestID string) (client.Payment, error)
}

// LaterCalls has the calls about refunds, mandates, and payments that are completed later.
type LaterCalls interface {
	Complete(ctx context.Context, id string, r client.Completion) (client.Payment, error)
	CreateRefund(ctx context.Context, paymentID string, r client.RefundRequest) (client.Refund, error)
	Refund(ctx context.Context, paymentID, refundID string) (client.Refund, error)
	CreateMandate(ctx context.Context, grantID string, r client.MandateRequest) (client.Mandate, error)
	Mandates(ctx context.Context, grantID string) (client.MandateList, error)
}

var _ API = (*client.Client)(nil)

// Waits for messages between the regions.
const (
	settleWait = 20 * time.Second
	askPause   = 50 * time.Millisecond
)

// Regions gives each region's API by its code.
type Regions map[string]API

// Outcome is what the story has made, for the report and for commands that use it afterwards.
type Outcome struct {
	Beneficiary topology.Person  `json:"-"`
	Grants      []string         `json:"grants"`
	Payments    []client.Payment `json:"payments"`
	Refunds     []client.Refund  `json:"refunds"`
	// Premiums are empty outside the season.
	Premiums []client.PremiumResult `json:"premiums"`
	Refusals []string               `json:"refusals"` // codes
}

// storyFamily has the persons of family 1, who play the story.
type storyFamily struct {
	mother, daughter, son topology.Person
	youngest, grandchild  topology.Person // of Shanghai
}

// player plays the story once.
type player struct {
	out     *printer
	regions Regions
	family  storyFamily
	run     string // random part of all request ids of this run
	now     time.Time
	today   string
	outcome Outcome
	paid    client.Payment // the hospital's bill
	father  string         // the grandchild's father's grant
}

// Play plays the story on a running federation and prints it to w. now is the present time. The story can be played
// again on the same federation, with what is left on the accounts.
func Play(ctx context.Context, regions Regions, w io.Writer, now time.Time) (Outcome, error) {
	family, err := findFamily(topology.People())
	if err != nil {
		return Outcome{}, err
	}
	t := &player{
		out: &printer{w: w}, regions: regions, family: family, run: randomToken(),
		now: now, today: beijingDay(now),
	}
	t.outcome.Beneficiary = family.mother
	t.introduceFamily()
	for _, act := range []func(context.Context) error{
		t.playGrants, t.playHospital, t.playPharmacy, t.playRefund, t.playPremium, t.playEmergency, t.playLimit,
		t.playRevocation, t.playRefusals,
	} {
		if err := act(ctx); err != nil {
			return t.outcome, err
		}
	}
	return t.outcome, t.out.err
}

func beijingDay(t time.Time) string { return t.In(topology.Beijing()).Format(time.DateOnly) }

// findFamily finds the persons of family 1 by region and scheme.
func findFamily(people []topology.Person) (storyFamily, error) {
	var c storyFamily
	for _, p := range people {
		if p.Family != topology.StoryFamily {
			continue
		}
		switch {
		case p.Region == "350100" && p.Scheme == topology.Resident:
			c.mother = p
		case p.Region == "350100" && p.Scheme == topology.Employee:
			c.daughter = p
		case p.Region == "110000" && p.Scheme == topology.Employee:
			c.son = p
		case p.Region == "310000" && p.Scheme == topology.Employee:
			c.youngest = p
		case p.Region == "310000" && p.Scheme == topology.Resident:
			c.grandchild = p
		}
	}
	if slices.Contains([]string{c.mother.Name, c.daughter.Name, c.son.Name, c.youngest.Name, c.grandchild.Name}, "") {
		return storyFamily{}, errors.New("demo scenario: family 1 is incomplete")
	}
	return c, nil
}

// printer prints lines and keeps the first error, so that the acts need not check each line.
type printer struct {
	w   io.Writer
	err error
}

func (p *printer) printLine(format string, args ...any) {
	if p.err == nil {
		p.err = narrate.Line(p.w, format, args...)
	}
}

func (p *printer) printTitle(text string) {
	text = narrate.Of(p.w).Text(text)
	p.printLine("")
	p.printLine("── %s %s", text, strings.Repeat("─", max(0, 76-len([]rune(text)))))
}

// phrase translates a part of a line.
func (p *printer) phrase(format string, args ...any) string {
	return narrate.Of(p.w).Sprintf(format, args...)
}

// regionName is a region's name and code for the screen.
func regionName(code string) string {
	for _, r := range topology.Regions() {
		if r.Code == code {
			return r.NameZH + " " + r.Name + " " + code
		}
	}
	return code
}

// randomToken is 16 random hex digits.
func randomToken() string {
	var b [8]byte
	_, _ = rand.Read(b[:]) // never fails
	return hex.EncodeToString(b[:])
}

// consentSignature takes the place of the signature that the payer's app would send.
func consentSignature(person topology.Person) string {
	return base64.StdEncoding.EncodeToString([]byte("synthetic consent of " + person.IDNumber))
}

// pollUntil calls done again and again until it returns true, for at most settleWait.
func pollUntil(ctx context.Context, done func(ctx context.Context) (bool, error)) error {
	ctx, cancel := context.WithTimeout(ctx, settleWait)
	defer cancel()
	for {
		ok, err := done(ctx)
		if ok || err != nil {
			return err
		}
		if !poll.Pause(ctx, askPause) {
			return fmt.Errorf("%w: timed out", ErrOther)
		}
	}
}

// codeOf is the code of a problem, "" for another error.
func codeOf(err error) string {
	if problem, ok := errors.AsType[*client.ProblemError](err); ok {
		return problem.Problem.Code
	}
	return ""
}
