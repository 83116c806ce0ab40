package client

// This file has the calls by which a platform lists its payments and refunds of a day.

import (
	"context"
	"net/http"
	"net/url"
	"strconv"
	"strings"
)

// DayQuery asks for what was made on one business day. Only Day is needed.
type DayQuery struct {
	Day         string // YYYY-MM-DD
	Status      string
	Institution string // its code
	Platform    string // another one, which the key works for
	Limit       int    // 1 to 1000, 0 for the default of 100
	Cursor      string
}

// Totals are those of all pages together.
type Totals struct {
	Count    int    `json:"count"`
	Amount   string `json:"amount"`             // asked for
	Captured string `json:"captured,omitempty"` // refunds have none
	Refunded string `json:"refunded"`
}

// withQuery is a GET of a path with the parameters that have a value.
func withQuery(path string, limit int, parameters map[string]string) Request {
	values := url.Values{}
	for name, value := range parameters {
		if value != "" {
			values.Set(name, value)
		}
	}
	if limit != 0 {
		values.Set("limit", strconv.Itoa(limit))
	}
	return Request{Method: http.MethodGet, Path: strings.TrimSuffix(path+"?"+values.Encode(), "?")}
}

func (q DayQuery) requestFor(path string) Request {
	return withQuery(path, q.Limit, map[string]string{
		"day": q.Day, "status": q.Status, "institution": q.Institution, "platform": q.Platform, "cursor": q.Cursor,
	})
}

// PaymentsOfDay returns one page; ask again with its NextCursor while there is one.
func (c *Client) PaymentsOfDay(ctx context.Context, q DayQuery) (PaymentList, error) {
	return askFor[PaymentList](ctx, c, q.requestFor("/v1/payments"))
}

// RefundsOfDay returns one page; ask again with its NextCursor while there is one.
func (c *Client) RefundsOfDay(ctx context.Context, q DayQuery) (RefundList, error) {
	return askFor[RefundList](ctx, c, q.requestFor("/v1/refunds"))
}
