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

// cashier is an API that settles bills.
type cashier interface {
	Settle(ctx context.Context, bill client.PaymentRequest) client.Settlement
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
