// Package poll has helpers that query the testnet's nodes over HTTP and pause between queries.
package poll

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"
)

// Get asks for a page and returns its body, which the caller closes. Any status but 200 is an error.
func Get(ctx context.Context, client *http.Client, url string) (io.ReadCloser, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil, err
	}
	request.Header.Set("Accept-Encoding", "identity") // On loopback, compression only costs CPU time.
	answer, err := client.Do(request)
	if err != nil {
		return nil, err
	}
	if answer.StatusCode != http.StatusOK {
		return nil, errors.Join(fmt.Errorf("%s returned %s", url, answer.Status), answer.Body.Close())
	}
	return answer.Body, nil
}

// Pause waits for a time, and reports whether ctx still runs.
func Pause(ctx context.Context, d time.Duration) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-ctx.Done():
		return false
	case <-timer.C:
		return true
	}
}
