package client

// This file has one method for each call of the API about grants, payments and refunds.

import (
	"context"
	"net/http"
	"net/url"
	"strconv"
	"time"
)

// Commitment returns the text in force, to be consented to before a grant is made.
func (c *Client) Commitment(ctx context.Context) (Commitment, error) {
	return get[Commitment](ctx, c, "/v1/commitment")
}

// Rules returns the public part of the region's rules in force.
func (c *Client) Rules(ctx context.Context) (Rules, error) {
	return get[Rules](ctx, c, "/v1/rules")
}

// CreateGrant makes a grant at the payer's home.
func (c *Client) CreateGrant(ctx context.Context, f GrantRequest) (Grant, error) {
	if f.Proofs == nil {
		f.Proofs = []Proof{}
	}
	return post[Grant](ctx, c, "/v1/grants", f)
}

// Grant reads a grant at the payer's home.
func (c *Client) Grant(ctx context.Context, id string) (Grant, error) {
	return get[Grant](ctx, c, grantPath(id))
}

func grantPath(id string) string { return "/v1/grants/" + url.PathEscape(id) }

// SearchGrants returns one page; ask again with its NextCursor while there is one.
func (c *Client) SearchGrants(ctx context.Context, f GrantSearch) (GrantList, error) {
	return post[GrantList](ctx, c, "/v1/grants/search", f)
}

// PatchGrant changes a grant.
func (c *Client) PatchGrant(ctx context.Context, id string, f GrantPatch) (Grant, error) {
	return askFor[Grant](ctx, c, Request{Method: http.MethodPatch, Path: grantPath(id), Body: f})
}

// SuspendGrant keeps payments from using a grant until ResumeGrant. Nothing else about it changes.
func (c *Client) SuspendGrant(ctx context.Context, id, requestID string) (Grant, error) {
	return post[Grant](ctx, c, grantPath(id)+"/suspend", Act{requestID})
}

// ResumeGrant lets payments use a suspended grant again, with the limits that it had.
func (c *Client) ResumeGrant(ctx context.Context, id, requestID string) (Grant, error) {
	return post[Grant](ctx, c, grantPath(id)+"/resume", Act{requestID})
}

// RevokeGrant revokes a grant.
func (c *Client) RevokeGrant(ctx context.Context, id, requestID string) (Grant, error) {
	path := grantPath(id) + "?request_id=" + url.QueryEscape(requestID)
	return askFor[Grant](ctx, c, Request{Method: http.MethodDelete, Path: path})
}

// AcceptGrant is the beneficiary's consent, at the beneficiary's home.
func (c *Client) AcceptGrant(ctx context.Context, id, requestID string) (Grant, error) {
	return post[Grant](ctx, c, grantPath(id)+"/accept", Act{requestID})
}

// RenounceGrant ends a grant by the beneficiary's will, at the beneficiary's home.
func (c *Client) RenounceGrant(ctx context.Context, id, requestID string) (Grant, error) {
	return post[Grant](ctx, c, grantPath(id)+"/renounce", Act{requestID})
}

// SetOrder sets the order in which a beneficiary's grants are used, at the beneficiary's home.
func (c *Client) SetOrder(ctx context.Context, f OrderRequest) (Order, error) {
	if f.Grants == nil {
		f.Grants = []string{}
	}
	return askFor[Order](ctx, c, Request{Method: http.MethodPut, Path: "/v1/beneficiaries/order", Body: f})
}

// CreatePayment asks for a payment at the visit region. A payment that was declined is an answer, not an error.
func (c *Client) CreatePayment(ctx context.Context, f PaymentRequest) (Payment, error) {
	return post[Payment](ctx, c, "/v1/payments", f)
}

// Quote tells what CreatePayment would answer, without any effect.
func (c *Client) Quote(ctx context.Context, f PaymentRequest) (Payment, error) {
	return post[Payment](ctx, c, "/v1/quotes", f)
}

// Payment reads a payment at the visit region.
func (c *Client) Payment(ctx context.Context, id string) (Payment, error) {
	return get[Payment](ctx, c, paymentPath(id))
}

func paymentPath(id string) string { return "/v1/payments/" + url.PathEscape(id) }

// SearchPayments returns one page; ask again with its NextCursor while there is one.
func (c *Client) SearchPayments(ctx context.Context, f PaymentSearch) (PaymentList, error) {
	return post[PaymentList](ctx, c, "/v1/payments/search", f)
}

// Confirm captures what is held, or f.Amount of it. The gateway waits up to wait, in whole seconds (0 to 30), for the
// legs; if the payment is still capturing then, Payment reads how it ended.
func (c *Client) Confirm(ctx context.Context, id string, f Confirmation, wait time.Duration) (Payment, error) {
	path := paymentPath(id) + "/confirm?wait=" + strconv.Itoa(int(wait/time.Second))
	return post[Payment](ctx, c, path, f)
}

// Complete asks again for an emergency that was declined, after a grant was made.
func (c *Client) Complete(ctx context.Context, id string, f Completion) (Payment, error) {
	return post[Payment](ctx, c, paymentPath(id)+"/complete", f)
}

// Cancel releases what is held.
func (c *Client) Cancel(ctx context.Context, id, requestID string) (Payment, error) {
	return post[Payment](ctx, c, paymentPath(id)+"/cancel", Act{requestID})
}

// CreateRefund gives money of a captured payment back, and waits some seconds for its end. If it is still requested
// then, Refund reads how it ended.
func (c *Client) CreateRefund(ctx context.Context, paymentID string, f RefundRequest) (Refund, error) {
	return post[Refund](ctx, c, paymentPath(paymentID)+"/refunds", f)
}

// Refunds lists the refunds of a payment, oldest first.
func (c *Client) Refunds(ctx context.Context, paymentID string) (RefundList, error) {
	return get[RefundList](ctx, c, paymentPath(paymentID)+"/refunds")
}

// Refund reads a refund.
func (c *Client) Refund(ctx context.Context, paymentID, refundID string) (Refund, error) {
	path := paymentPath(paymentID) + "/refunds/" + url.PathEscape(refundID)
	return get[Refund](ctx, c, path)
}
