package client

import "context"

// Info says whether a region is recovering after a restore, and what it may have lost.
type Info struct {
	Region     string `json:"region"`
	Recovering bool   `json:"recovering"` // writes can be rejected with region_recovering
	Incomplete bool   `json:"incomplete"` // more payments and refunds of the lost interval may still be recovered
	// LostFrom and LostUntil bound the changes that the last restore may have lost (FormatTime). Both are empty if the
	// region has never been restored, and LostUntil is empty until its recovery begins.
	LostFrom  string `json:"lost_from,omitempty"`
	LostUntil string `json:"lost_until,omitempty"`
}

// Info returns whether the region is recovering after a restore, and what it may have lost.
func (c *Client) Info(ctx context.Context) (Info, error) {
	return get[Info](ctx, c, "/v1/info")
}
