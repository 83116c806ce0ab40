package client_test

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"

	"gongji/gateway/client"
)

// TestPersonsGoOnlyToConfiguredNodes: neither Gongji-Leader nor a redirect leads out of the list, whichever HTTP
// client is used.
func TestPersonsGoOnlyToConfiguredNodes(t *testing.T) {
	t.Parallel()
	request := client.Request{Method: http.MethodPost, Path: "/v1/payments", Body: map[string]string{"name": "张三"}}
	stranger := newNode(t, answerJSON(`{}`))
	for _, web := range []*http.Client{nil, stranger.Client()} {
		for _, status := range []int{200, 301, 302, 303, 307, 308} {
			n := newNode(t, func(w http.ResponseWriter, r *http.Request) {
				w.Header().Set("Gongji-Leader", stranger.URL)
				w.Header().Set("Location", stranger.URL+r.URL.Path)
				w.WriteHeader(status)
				answerJSON(`{}`)(w, r)
			})
			c := newClient(t, client.Options{Nodes: []string{n.URL}, HTTP: web})
			for range 2 {
				if _, err := c.Do(t.Context(), request); errors.Is(err, client.ErrAnswer) != (status != http.StatusOK) {
					t.Errorf("%d: %v", status, err)
				}
			}
			if got := len(n.requestBodies()); got != 2 {
				t.Errorf("%d: %d requests for two calls", status, got)
			}
		}
	}
	c := newClient(t, client.Options{Nodes: []string{newNode(t, dropAnswer).URL}})
	_, err := c.Do(t.Context(), client.Request{Method: http.MethodGet, Path: "@" + stranger.Listener.Addr().String()})
	if got := stranger.requestBodies(); len(got) > 0 || !errors.Is(err, client.ErrOptions) {
		t.Errorf("a server that is not in Nodes got %q: %v", got, err)
	}
}

// inProcess serves requests without a network, so that a test can run in virtual time.
type inProcess http.HandlerFunc

func (serve inProcess) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	if echoing(http.HandlerFunc(serve))(w, r); r.Context().Err() != nil {
		return nil, r.Context().Err()
	}
	return w.Result(), nil
}

func newClientInProcess(t *testing.T, serve inProcess, nodes ...string) *client.Client {
	t.Helper()
	return newClient(t, client.Options{Nodes: nodes, HTTP: &http.Client{Transport: serve}, AllowPlaintext: true})
}

// TestUnreachableLeaderDoesNotStallEveryCall: behind a balancer the leader's own address does not respond. It is
// never called if it is not in the list, and only once for a while if it is.
func TestUnreachableLeaderDoesNotStallEveryCall(t *testing.T) {
	t.Parallel()
	for want, nodes := range [][]string{{"http://balancer"}, {"http://balancer", "http://leader"}} {
		synctest.Test(t, func(t *testing.T) {
			stalls := 0
			c := newClientInProcess(t, func(w http.ResponseWriter, r *http.Request) {
				if r.URL.Host == "leader" {
					stalls++
					<-r.Context().Done()
				}
				answerJSON(`{}`, "Gongji-Leader", "http://leader")(w, r)
			}, nodes...)
			for range 5 {
				if _, err := c.Rules(t.Context()); err != nil {
					t.Fatal(err)
				}
			}
			if stalls != want {
				t.Errorf("%v: %d of 5 calls stalled", nodes, stalls)
			}
		})
	}
}

// TestRetryAfterIsHonoured: the client waits as asked by a gateway or a proxy, and returns early if it has no time for
// that.
func TestRetryAfterIsHonoured(t *testing.T) {
	t.Parallel()
	refusals := []http.HandlerFunc{
		answerProblem("rate_limited", 429, true, "none"),
		func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusServiceUnavailable) },
	}
	for _, c := range []struct {
		after, date string
		wait        time.Duration // 0: beyond the deadline
	}{
		{"7", "", 7 * time.Second},
		{"Sat, 01 Jan 2000 00:00:09 GMT", "", 9 * time.Second}, // virtual time begins on that day
		{"Tue, 01 Jan 2002 00:00:05 GMT", "Tue, 01 Jan 2002 00:00:00 GMT", 5 * time.Second},
		{"3600", "", 0},
		{"99999999999999999999999", "", 0},
	} {
		for _, refuse := range refusals {
			synctest.Test(t, func(t *testing.T) {
				start, next := time.Now(), refuse
				_, err := newClientInProcess(t, func(w http.ResponseWriter, r *http.Request) {
					w.Header().Set("Retry-After", c.after)
					w.Header().Set("Date", c.date)
					next(w, r)
					next = answerJSON(`{}`)
				}, "http://node").Rules(t.Context())
				if time.Since(start) != c.wait || errors.Is(err, client.ErrUnanswered) != (c.wait == 0) {
					t.Errorf("Retry-After %s: waited %v: %v", c.after, time.Since(start), err)
				}
			})
		}
	}
}
