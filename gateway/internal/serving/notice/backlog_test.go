package notice_test

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"gongji/gateway/client"
	"gongji/gateway/internal/serving/notice"
	"gongji/internal/freeport"
)

// judge says how a receiver refuses a call with a body of some bytes; neither a response nor an error takes the list.
type judge func(q *http.Request, size int, list client.NoticeList) (*http.Response, error)

// judgeCall lets the judge of the receivers see a call first, if they have one.
func (r *receivers) judgeCall(q *http.Request) (*http.Response, error) {
	r.mu.Lock()
	decide := r.judge
	r.mu.Unlock()
	if decide == nil || q.URL.Host != "alive" {
		return nil, nil //nolint:nilnil // the call is not refused
	}
	var list client.NoticeList
	body, err := io.ReadAll(q.Body)
	if err = errors.Join(err, json.Unmarshal(body, &list)); err != nil {
		return nil, err
	}
	q.Body = io.NopCloser(bytes.NewReader(body))
	return decide(q, len(body), list)
}

func (r *receivers) setJudge(j judge) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.judge = j
}

// refuseIf refuses with a status, or with an error if that is 0, or by not responding if there is no error either.
func refuseIf(status int, err error, refuses func(size int, list client.NoticeList) bool) judge {
	return func(q *http.Request, size int, list client.NoticeList) (*http.Response, error) {
		switch {
		case !refuses(size, list):
			return nil, nil
		case status != 0:
			return &http.Response{StatusCode: status, Body: http.NoBody}, nil
		case err != nil:
			return nil, err
		}
		<-q.Context().Done()
		return nil, q.Context().Err()
	}
}

const backlog = 300

// startWithBacklog returns a region whose receiver has been unavailable for a while.
func startWithBacklog(t *testing.T) *region {
	t.Helper()
	r := startRegion(t)
	r.setJudge(refuseIf(0, &net.DNSError{IsNotFound: true}, func(int, client.NoticeList) bool { return true }))
	for n := range backlog {
		r.causeNotice(n)
	}
	r.letPass(10 * time.Minute)
	return r
}

func (r *region) address() client.NoticeAddress {
	r.t.Helper()
	list, err := r.Service.Addresses(r.t.Context(), r.platform)
	if err != nil {
		r.t.Fatal(err)
	}
	return list.Addresses[1]
}

// sendAgain has the whole backlog sent again under a judge, and checks that each notice is taken once and in order.
func (r *region) sendAgain(name string, j judge) {
	r.t.Helper()
	r.mu.Lock()
	r.judge, r.taken["alive"] = j, nil
	r.mu.Unlock()
	r.retryFromFirst()
	r.letPass(3 * time.Minute)
	r.mu.Lock()
	taken := r.taken["alive"]
	r.mu.Unlock()
	if a := r.address(); len(taken) != backlog || !slices.IsSorted(taken) || a.Waiting != 0 || a.Failure != "" {
		r.t.Errorf("%s: %d notices taken: %+v", name, len(taken), a)
	}
}

// TestBacklogReachesAReceiverWithALimit: however the receiver shows its limit, it gets every notice.
func TestBacklogReachesAReceiverWithALimit(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := startWithBacklog(t)
		large := func(size int, _ client.NoticeList) bool { return size > 16<<10 }
		r.setJudge(refuseIf(http.StatusRequestEntityTooLarge, nil, large))
		if r.letPass(8 * time.Minute); r.address().Taken != backlog { // without an operator
			t.Errorf("%+v", r.address())
		}
		r.sendAgain("400", refuseIf(http.StatusBadRequest, nil, large))
		r.sendAgain("502", refuseIf(http.StatusBadGateway, nil, large))
		r.sendAgain("reset", refuseIf(0, io.ErrUnexpectedEOF, large))
		r.sendAgain("timeout", refuseIf(0, nil, large))
		r.sendAgain("one at a time", refuseIf(http.StatusRequestEntityTooLarge, nil,
			func(_ int, list client.NoticeList) bool { return len(list.Notices) > 1 }))

		calls := 0 // a limit on calls must not shorten the lists, and short lists must grow again
		r.sendAgain("rate", refuseIf(http.StatusTooManyRequests, nil, func(int, client.NoticeList) bool {
			calls++
			return calls < 6
		}))
		if calls != 7 {
			t.Errorf("%d calls for two lists and five refusals", calls)
		}
		longest := 0
		calls = 0
		r.sendAgain("for a while", refuseIf(http.StatusRequestEntityTooLarge, nil, func(_ int, l client.NoticeList) bool {
			if calls++; calls <= 8 {
				return true
			}
			longest = max(longest, len(l.Notices))
			return false
		}))
		if longest < 128 {
			t.Errorf("the lists have grown to %d only", longest)
		}
	})
}

// TestRefusedNoticeIsNamedAndKept: all notices before it are delivered, and none is dropped.
func TestRefusedNoticeIsNamedAndKept(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := startWithBacklog(t)
		r.setJudge(refuseIf(http.StatusUnprocessableEntity, nil, func(_ int, list client.NoticeList) bool {
			return list.Notices[0].Number <= 77 && list.NextAfter >= 77
		}))
		r.letPass(20 * time.Minute) // the list is shortened after two refusals, and each can be 7.5 minutes away
		a := r.address()
		if a.Taken != 76 || !strings.Contains(a.Failure, "422") || !strings.Contains(a.Failure, "Notice 77") {
			t.Errorf("%+v", a)
		}
		r.setJudge(nil)
		if r.letPass(10 * time.Minute); r.address().Taken != backlog {
			t.Errorf("%+v", r.address())
		}
	})
}

// realError returns what the node's transport makes of a server on the loopback. It runs outside virtual time.
func realError(t *testing.T, url string, authorities *x509.CertPool) error {
	t.Helper()
	transport := notice.NewTransport(authorities, true)
	defer transport.CloseIdleConnections()
	q, err := http.NewRequestWithContext(t.Context(), http.MethodPost, url, strings.NewReader("{}"))
	if err != nil {
		t.Fatal(err)
	}
	response, err := transport.RoundTrip(q)
	if err == nil {
		_ = response.Body.Close()
		t.Fatalf("%s has responded", url)
	}
	return err
}

// realErrors returns errors of real connections, by the words that must explain them.
func realErrors(t *testing.T) map[string]error {
	t.Helper()
	abort := http.HandlerFunc(func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) })
	secure, mutual := httptest.NewTLSServer(abort), httptest.NewUnstartedServer(abort)
	mutual.TLS = &tls.Config{ClientAuth: tls.RequireAnyClientCert, MaxVersion: tls.VersionTLS12}
	mutual.StartTLS()
	defer secure.Close()
	defer mutual.Close()
	trusted := x509.NewCertPool()
	trusted.AddCert(secure.Certificate())
	return map[string]error{
		"not trusted":            realError(t, secure.URL, x509.NewCertPool()),
		"another host name":      realError(t, strings.Replace(secure.URL, "127.0.0.1", "localhost", 1), trusted),
		"refused TLS":            realError(t, mutual.URL, trusted),
		"closed or reset":        realError(t, secure.URL, trusted),
		"connection was refused": realError(t, "http://"+freeport.Addr(t), nil),
	}
}

// TestFailureNamesItsCause: each cause has its own words.
func TestFailureNamesItsCause(t *testing.T) {
	t.Parallel()
	always := func(int, client.NoticeList) bool { return true }
	judges := map[string]judge{
		"name was not found":      refuseIf(0, &net.DNSError{IsNotFound: true}, always),
		"DNS lookup failed":       refuseIf(0, &net.DNSError{IsTimeout: true}, always),
		"has expired":             refuseIf(0, x509.CertificateInvalidError{Reason: x509.Expired}, always),
		"No response within 10 s": refuseIf(0, nil, always),
		"too large":               refuseIf(http.StatusRequestEntityTooLarge, nil, always),
		"redirects":               refuseIf(http.StatusFound, nil, always),
		"is 500":                  refuseIf(http.StatusInternalServerError, nil, always),
	}
	for words, err := range realErrors(t) {
		judges[words] = refuseIf(0, err, always)
	}
	for words, server := range map[string]func(net.Conn){
		"Connecting timed out":    nil,
		"TLS handshake timed out": func(c net.Conn) { _, _ = io.Copy(io.Discard, c) },
		"TLS handshake failed": func(c net.Conn) {
			_, _ = c.Read(make([]byte, 16<<10))
			_, _ = io.WriteString(c, "HTTP/1.1 400 Bad Request\r\n\r\n")
		},
	} {
		judges[words] = overPipe(server)
	}
	synctest.Test(t, func(t *testing.T) {
		r := startRegion(t)
		r.causeNotice(1)
		for words, j := range judges {
			r.setJudge(j)
			r.retryFromFirst()
			if r.letPass(15 * time.Second); !strings.Contains(r.address().Failure, words) {
				t.Errorf("%q lacks %q", r.address().Failure, words)
			}
		}
		r.setJudge(nil)
		r.letPass(time.Minute) // the connections time out
	})
}

// overPipe calls a server in memory with the node's transport. Without a server, connecting takes too long.
func overPipe(server func(net.Conn)) judge {
	return func(q *http.Request, _ int, _ client.NoticeList) (*http.Response, error) {
		transport := notice.NewTransport(nil, false)
		transport.DialContext = func(context.Context, string, string) (net.Conn, error) {
			if server == nil {
				<-q.Context().Done()
				return nil, q.Context().Err()
			}
			ours, theirs := net.Pipe()
			go server(theirs)
			return ours, nil
		}
		return transport.RoundTrip(q)
	}
}
