package client

// This file has the JSON and the calls of top-ups, which add money to the wallet of a grant.

import "context"

// The statuses of a top-up.
const (
	TopUpRequested = "requested" // the core system does not hold the whole amount yet, so it cannot be spent
	TopUpDone      = "done"
	TopUpFailed    = "failed" // nothing was added; Code says why
)

// TopUpRequest is the body of POST /v1/grants/{grant_id}/top-ups.
type TopUpRequest struct {
	RequestID string `json:"request_id"`
	Amount    string `json:"amount"`
}

// TopUp is one amount that a payer has added to a wallet.
type TopUp struct {
	TopUpID   string `json:"top_up_id"`
	GrantID   string `json:"grant_id"`
	RequestID string `json:"request_id"`
	Status    string `json:"status"`
	Code      string `json:"code,omitempty"` // why it failed
	Amount    string `json:"amount"`
	Created   string `json:"created"`
}

// TopUpList has all top-ups of a grant, oldest first.
type TopUpList struct {
	TopUps []TopUp `json:"top_ups"`
}

func topUpsPath(grantID string) string { return grantPath(grantID) + "/top-ups" }

// CreateTopUp adds an amount to the wallet of a grant, at the payer's home. Check the status of the result. If it is
// TopUpRequested, send the same request again later, or call TopUps.
func (c *Client) CreateTopUp(ctx context.Context, grantID string, f TopUpRequest) (TopUp, error) {
	return post[TopUp](ctx, c, topUpsPath(grantID), f)
}

// TopUps lists the top-ups of a grant. A limit that was given when the grant was created is the first one.
func (c *Client) TopUps(ctx context.Context, grantID string) (TopUpList, error) {
	return get[TopUpList](ctx, c, topUpsPath(grantID))
}
