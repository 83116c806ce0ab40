package client_test

import (
	"errors"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gongji/gateway/client"
)

// slowNode counts its requests, and responds to each after 31 s.
type slowNode struct{ requests atomic.Int64 }

func (n *slowNode) RoundTrip(r *http.Request) (*http.Response, error) {
	n.requests.Add(1)
	time.Sleep(31 * time.Second)
	echo := http.Header{"Gongji-Call": r.Header.Values("Gongji-Call")}
	return &http.Response{StatusCode: http.StatusOK, Header: echo, Body: io.NopCloser(strings.NewReader("{}"))}, nil
}

// TestNewPaymentsLeaveConnectionsFree, and a request that gets none in time is never sent.
func TestNewPaymentsLeaveConnectionsFree(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var node slowNode
		c, err := client.New(client.Options{Nodes: []string{"https://node"}, HTTP: &http.Client{Transport: &node}})
		if err != nil {
			t.Fatal(err)
		}
		var calls sync.WaitGroup
		var unsent atomic.Int64
		send := func(path string, want int64) {
			for range 300 {
				calls.Go(func() {
					_, failed := c.Do(t.Context(), client.Request{Method: http.MethodPost, Path: path})
					if errors.Is(failed, client.ErrUnanswered) && strings.Contains(failed.Error(), "connections are busy") {
						unsent.Add(1)
					}
				})
			}
			if synctest.Wait(); node.requests.Load() != want {
				t.Errorf("%s: %d requests have arrived, want %d", path, node.requests.Load(), want)
			}
		}
		send("/v1/payments", 192)
		send("/v1/payments/reverse", 256)
		if calls.Wait(); unsent.Load() != 600-256 {
			t.Errorf("%d calls found no connection", unsent.Load())
		}
		send("/v1/quotes", 256+192)
		calls.Wait()
		send("/v1/payments/settle?wait=5", 256+192+192)
		calls.Wait()
		send("/v1/payments/settle", 256+192+192+192)
		calls.Wait()
	})
}
