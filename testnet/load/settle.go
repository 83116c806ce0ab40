package load

// This file pays bills with settle, as a cashier's program does.

import (
	"context"
	"errors"
	"fmt"
	"time"

	"gongji/gateway/client"
	"gongji/testnet/poll"
	"gongji/testnet/topology"
)

// cashier is an API with the calls that release 0.6.0 has added.
type cashier interface {
	Settle(ctx context.Context, bill client.PaymentRequest) client.Settlement
	Reverse(ctx context.Context, bill client.PaymentRequest) client.Settlement
}

// OffersSettle reports whether a region and its client have the call settle. It sends a request that changes nothing.
func OffersSettle(ctx context.Context, region API) bool {
	c, ok := region.(cashier)
	return ok && c.Reverse(ctx, client.PaymentRequest{}).Reason != "not_supported"
}

// payBill returns when the payment is captured. The time is when the patient got the result, which may be earlier.
func (d *driver) payBill(ctx context.Context, pair topology.Pair, id string) (time.Time, error) {
	if !d.o.Settle {
		_, err := d.makePayment(ctx, pair, id)
		return time.Now(), err
	}
	region := d.o.Regions[pair.Visit]
	c, ok := region.(cashier)
	if !ok {
		return time.Now(), ErrOptions
	}
	bill := PaymentRequest(pair, id, d.today, d.o.Amount)
	s := c.Settle(ctx, bill)
	for !s.Final && s.Cause == nil && poll.Pause(ctx, d.pause) {
		s = c.Settle(ctx, bill)
	}
	answered := time.Now()
	if s.Result != client.ResultPaid {
		return answered, errors.Join(fmt.Errorf("%w: %s, %s", errOther, s.Result, s.Reason), s.Cause)
	}
	d.unconfirmed.Add(1)
	return answered, d.awaitCapture(ctx, region, *s.Payment)
}
