package bench

// This file closes and clears the benchmark's business days, because only cleared payments leave the state. The leaders
// would do that automatically, but only after ten minutes.

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"gongji/testnet/topology"
)

const (
	beijingOffset = 8 * time.Hour
	errorBodyMax  = 4 << 10
)

// clearPayments closes today and yesterday between all regions, and then runs the clearing.
func (f *federation) clearPayments(ctx context.Context) error {
	today := time.Now().UTC().Add(beijingOffset)
	var urls []string
	for i := 0; i < len(f.nodes); i += topology.NodesPerRegion {
		for j := i + topology.NodesPerRegion; j < len(f.nodes); j += topology.NodesPerRegion {
			for _, date := range []time.Time{today.Add(-day), today} {
				urls = append(urls, fmt.Sprintf("%s/admin/v1/reconcile/%s/%s/close", f.nodes[i].AdminURL(),
					f.nodes[j].Region, date.Format(time.DateOnly)))
			}
		}
	}
	for i := 0; i < len(f.nodes); i += topology.NodesPerRegion { // the center closes the month, and the others fetch it
		urls = append(urls, f.nodes[i].AdminURL()+"/admin/v1/clearing/run")
	}
	for _, url := range urls {
		if err := post(ctx, url, nil); err != nil {
			return err
		}
	}
	return f.awaitQuiet(ctx)
}

// post makes an admin call. rules is its body, or nil.
func post(ctx context.Context, url string, rules []byte) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, url, bytes.NewReader(rules))
	if err != nil {
		return err
	}
	if rules != nil {
		request.Header.Set("Content-Type", "application/yaml")
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	body, err := io.ReadAll(io.LimitReader(response.Body, errorBodyMax))
	if response.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s returned %s: %s", url, response.Status, body)
	}
	return errors.Join(err, response.Body.Close())
}
