package check

// This file keeps the journal of what platforms were told.

import (
	"bufio"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"gongji/gateway/client"
)

// response is one line of the journal: a payment, a refund, a grant, a top-up, a final result or a refusal.
// Amounts are in fen.
type response struct {
	At        time.Time `json:"at,omitzero"` // when it was received
	Region    string    `json:"region"`
	RequestID string    `json:"request,omitempty"` // that made the payment or refund, or that was refused
	Refusal   string    `json:"refusal,omitempty"` // the code of a problem whose outcome was "none"

	PaymentID   string `json:"payment,omitempty"`
	RefundID    string `json:"refund,omitempty"`
	Status      string `json:"status,omitempty"` // of the refund if there is one
	Amount      int64  `json:"amount,omitempty"`
	Captured    int64  `json:"captured,omitempty"`
	Refunded    int64  `json:"refunded,omitempty"`
	Completable bool   `json:"completable,omitempty"` // a declined emergency, which may still be paid

	Legs []toldLeg `json:"legs,omitempty"`

	Result  string `json:"result,omitempty"` // of settle or reverse; its payment has a line of its own
	CashDue string `json:"cash_due,omitempty"`

	GrantID string `json:"grant,omitempty"`
	Payer   string `json:"payer,omitempty"`  // see digestNumber
	Wallet  bool   `json:"wallet,omitempty"` // the request has created the grant with a wallet
}

// toldLeg is one payer's part of a payment, or of a refund, where only Refunded is set.
type toldLeg struct {
	HoldID   string `json:"hold"`
	GrantID  string `json:"grant,omitempty"`
	Region   string `json:"region"`
	Amount   int64  `json:"amount,omitempty"`
	Captured int64  `json:"captured,omitempty"`
	Refunded int64  `json:"refunded,omitempty"`
	// Uncredited is set if the refund is known not to have reached the account.
	Uncredited bool `json:"uncredited,omitempty"`
}

// digestNumber keeps identity numbers out of the journal. The numbers are synthetic, so the digest needs no key.
func digestNumber(number string) string {
	sum := sha256.Sum256([]byte(number))
	return hex.EncodeToString(sum[:12])
}

// parseFen reads yuan with two decimal places. It returns -1, which matches no amount, for any other text.
func parseFen(yuan string) int64 {
	n, err := strconv.ParseInt(strings.Replace(yuan, ".", "", 1), 10, 64)
	if err != nil {
		return -1
	}
	return n
}

// Journal appends responses to a file. Several goroutines and processes may write to the same file.
type Journal struct {
	file *os.File
	now  *func() time.Time // a pointer keeps the type comparable
}

// OpenJournal opens a journal, and creates it if necessary.
func OpenJournal(path string) (*Journal, error) { return OpenJournalWithClock(path, time.Now) }

// OpenJournalWithClock is OpenJournal for nodes whose clock is not the machine's.
func OpenJournalWithClock(path string, now func() time.Time) (*Journal, error) {
	f, err := os.OpenFile(filepath.Clean(path), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return nil, fmt.Errorf("check: the journal: %w", err)
	}
	return &Journal{f, &now}, nil
}

// Close closes the file. Nothing is buffered, so nothing can be lost here.
func (j *Journal) Close() { _ = j.file.Close() }

func (j *Journal) add(r *response) error {
	r.At = (*j.now)()
	line, err := json.Marshal(r)
	if err == nil {
		_, err = j.file.Write(append(line, '\n')) // one write, so that lines do not mix
	}
	if err != nil {
		return fmt.Errorf("check: the journal: %w", err)
	}
	return nil
}

// AddPayment records a payment as a region showed it.
func (j *Journal) AddPayment(region string, p *client.Payment) error {
	told := &response{
		Region: region, RequestID: p.RequestID, PaymentID: p.PaymentID, Status: p.Status, Amount: parseFen(p.Amount),
		Captured: parseFen(p.Captured), Refunded: parseFen(p.Refunded), Completable: p.CompletableUntil != "",
	}
	for _, l := range p.Legs {
		told.Legs = append(told.Legs, toldLeg{
			HoldID: l.HoldID, GrantID: l.GrantID, Region: l.Region,
			Amount: parseFen(l.Amount), Captured: parseFen(l.Captured), Refunded: parseFen(l.Refunded),
		})
	}
	return j.add(told)
}

// AddRefund records a refund as a region showed it.
//
// uncredited lists the holds whose core system is known to have no record of the refund. Their money is a suspense
// item, which a restore can lose.
func (j *Journal) AddRefund(region string, r *client.Refund, uncredited ...string) error {
	told := &response{
		Region: region, RequestID: r.RequestID, PaymentID: r.PaymentID, RefundID: r.RefundID, Status: r.Status,
		Amount: parseFen(r.Amount),
	}
	for _, l := range r.Legs {
		if l.Status == refundDone {
			told.Legs = append(told.Legs, toldLeg{
				HoldID: l.HoldID, Region: l.Region, Refunded: parseFen(l.Amount), Uncredited: slices.Contains(uncredited, l.HoldID),
			})
		}
	}
	return j.add(told)
}

// AddGrant records whose account a grant may use.
func (j *Journal) AddGrant(region, grantID string, payer client.Person) error {
	return j.add(&response{Region: region, GrantID: grantID, Payer: digestNumber(payer.IDNumber)})
}

// AddWallet is AddGrant for a grant with a wallet. It also records the request and its first amount.
func (j *Journal) AddWallet(region, grantID string, r client.GrantRequest) error {
	return j.add(&response{
		Region: region, GrantID: grantID, Payer: digestNumber(r.Payer.IDNumber), Wallet: true, RequestID: r.RequestID,
		Amount: max(0, parseFen(r.Limit)),
	})
}

// AddTopUp records a top-up if a region showed it as done.
func (j *Journal) AddTopUp(region string, t *client.TopUp) error {
	if t.Status != client.TopUpDone {
		return nil
	}
	return j.add(&response{Region: region, GrantID: t.GrantID, RequestID: t.RequestID, Amount: parseFen(t.Amount)})
}

// AddRefusal records that a region refused a request for a payment or refund and said that nothing had happened.
func (j *Journal) AddRefusal(region, requestID, code string) error {
	if code == "possible_duplicate" || code == "region_recovering" {
		return nil // an attempt before the restore may have had an effect
	}
	return j.add(&response{Region: region, RequestID: requestID, Refusal: code})
}

// Platform is a region's client that records its responses in a journal. A call fails if the journal cannot be written.
type Platform struct {
	*client.Client

	region  string
	journal *Journal
}

// Record returns a client that records its responses in the journal.
func (j *Journal) Record(region string, c *client.Client) *Platform { return &Platform{c, region, j} }

func (p *Platform) keepPayment(payment client.Payment, err error) (client.Payment, error) {
	if err == nil {
		err = p.journal.AddPayment(p.region, &payment)
	}
	return payment, err
}

func (p *Platform) keepRefund(refund client.Refund, err error) (client.Refund, error) {
	if err == nil {
		err = p.journal.AddRefund(p.region, &refund)
	}
	return refund, err
}

func (p *Platform) keepRefusal(requestID string, err error) error {
	problem, ok := errors.AsType[*client.ProblemError](err)
	// After an attempt without a response, a refusal says nothing about that earlier attempt.
	if !ok || problem.Problem.Outcome != client.OutcomeNone || errors.Is(err, client.ErrUnanswered) {
		return err
	}
	return errors.Join(err, p.journal.AddRefusal(p.region, requestID, problem.Problem.Code))
}

// CreateGrant makes a grant and records its payer.
func (p *Platform) CreateGrant(ctx context.Context, r client.GrantRequest) (client.Grant, error) {
	g, err := p.Client.CreateGrant(ctx, r)
	switch {
	case err != nil:
		return g, err
	case r.Funding == client.FundingVirtualLimit:
		if parseFen(g.Limit) < parseFen(r.Limit) { // the first amount is still requested, or it has failed
			r.Limit = g.Limit
		}
		return g, p.journal.AddWallet(p.region, g.GrantID, r)
	}
	return g, p.journal.AddGrant(p.region, g.GrantID, r.Payer)
}

// CreateTopUp adds money to a wallet and records the response.
func (p *Platform) CreateTopUp(ctx context.Context, grantID string, r client.TopUpRequest) (client.TopUp, error) {
	t, err := p.Client.CreateTopUp(ctx, grantID, r)
	if err == nil {
		err = p.journal.AddTopUp(p.region, &t)
	}
	return t, err
}

// CreatePayment asks for a payment and records the response.
func (p *Platform) CreatePayment(ctx context.Context, r client.PaymentRequest) (client.Payment, error) {
	payment, err := p.keepPayment(p.Client.CreatePayment(ctx, r))
	return payment, p.keepRefusal(r.RequestID, err)
}

// Payment reads a payment and records the response.
func (p *Platform) Payment(ctx context.Context, id string) (client.Payment, error) {
	return p.keepPayment(p.Client.Payment(ctx, id))
}

// Confirm confirms a payment and records the response.
func (p *Platform) Confirm(
	ctx context.Context, id string, r client.Confirmation, wait time.Duration,
) (client.Payment, error) {
	return p.keepPayment(p.Client.Confirm(ctx, id, r, wait))
}

// Cancel cancels a payment and records the response.
func (p *Platform) Cancel(ctx context.Context, id, requestID string) (client.Payment, error) {
	return p.keepPayment(p.Client.Cancel(ctx, id, requestID))
}

// Complete completes an emergency and records the response.
func (p *Platform) Complete(ctx context.Context, id string, r client.Completion) (client.Payment, error) {
	return p.keepPayment(p.Client.Complete(ctx, id, r))
}

// CreateRefund asks for a refund and records the response.
func (p *Platform) CreateRefund(ctx context.Context, paymentID string, r client.RefundRequest) (client.Refund, error) {
	refund, err := p.keepRefund(p.Client.CreateRefund(ctx, paymentID, r))
	return refund, p.keepRefusal(r.RequestID, err)
}

// Refund reads a refund and records the response.
func (p *Platform) Refund(ctx context.Context, paymentID, refundID string) (client.Refund, error) {
	return p.keepRefund(p.Client.Refund(ctx, paymentID, refundID))
}

// readJournal sorts the journal's responses by payment and by request. A line that cannot be read fails I-8.
func (p *checkRun) readJournal() error {
	if p.f.Journal == "" {
		return nil
	}
	f, err := os.Open(filepath.Clean(p.f.Journal))
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("%w: %w", errBooks, err)
	}
	return errors.Join(p.readResponses(bufio.NewReader(f)), f.Close())
}

func (p *checkRun) readResponses(lines *bufio.Reader) error {
	for n := 1; ; n++ {
		line, err := lines.ReadSlice('\n')
		if errors.Is(err, io.EOF) { // a line without its end is still being written
			return nil
		}
		r := new(response)
		if err != nil || json.Unmarshal(line, r) != nil || r.Region == "" {
			p.report.addFailure(Responses, "line %d of the journal %s cannot be read", n, p.f.Journal)
			return nil //nolint:nilerr // the report has it
		}
		if err = p.addResponse(r); err != nil {
			return err
		}
	}
}
