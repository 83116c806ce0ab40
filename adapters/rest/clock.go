package rest

// This file reads the core system's clock from the Date header, so that the contract needs no call for it.

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"gongji/adapters"
)

// dateKey is the context key of a *string that receives the Date header of the response.
type dateKey struct{}

// ReadClock implements adapters.Clock. An error response counts too, because a core system may reject a request that
// was signed with a wrong time.
func (c *Core) ReadClock(ctx context.Context) (time.Time, error) {
	var date string
	_, err := c.client.Capabilities(context.WithValue(ctx, dateKey{}, &date))
	if now, failed := http.ParseTime(date); failed == nil {
		return now, nil
	}
	if err == nil {
		err = fmt.Errorf("%w: the response has no Date header", adapters.ErrUnsupported)
	}
	return time.Time{}, err
}
