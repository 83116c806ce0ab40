package client

// This file limits the requests in progress, and so the connections. A client that opens a connection for every waiting
// request makes an overloaded node spend its time on TLS handshakes.

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"time"

	"gongji/internal/bilingual"
)

const connectionsStandard = 256

var errPoolFull = bilingual.Parenthesized.Errorf("client: all connections are busy; send fewer requests at a time",
	"所有连接都在使用中，请减少并发请求")

// pool keeps a quarter of its places free of new payments, so that confirmations do not wait behind them.
type pool struct{ all, newPayments chan struct{} }

func newPool(size int) pool {
	return pool{all: make(chan struct{}, size), newPayments: make(chan struct{}, size-size/4)}
}

// placesOf returns the places that a request needs, in the order in which it takes them.
func (p pool) placesOf(r Request) []chan struct{} {
	if r.Method == http.MethodPost &&
		(r.Path == "/v1/payments" || strings.HasPrefix(r.Path, settlePath) || r.Path == "/v1/quotes") {
		return []chan struct{}{p.newPayments, p.all}
	}
	return []chan struct{}{p.all}
}

// sendInTurn waits for a connection for half of the remaining time, so that the response still has time to arrive.
func (c *Client) sendInTurn(ctx context.Context, r Request, body []byte) (Answer, error) {
	deadline, _ := ctx.Deadline()
	waiting, stop := context.WithTimeout(ctx, time.Until(deadline)/2)
	defer stop()
	var taken []chan struct{}
	defer func() {
		for _, places := range taken {
			<-places
		}
	}()
	for _, places := range c.pool.placesOf(r) {
		if !takePlace(waiting, places) {
			return Answer{}, errors.Join(errPoolFull, ctx.Err())
		}
		taken = append(taken, places)
	}
	return c.sendOnce(ctx, r, body)
}

// takePlace fails only if no place is free.
func takePlace(ctx context.Context, places chan<- struct{}) bool {
	select {
	case places <- struct{}{}:
		return true
	default:
	}
	select {
	case places <- struct{}{}:
		return true
	case <-ctx.Done():
		return false
	}
}
