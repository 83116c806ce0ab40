package notice_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/serving/notice"
	"gongji/gateway/internal/simtest/regiontest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// receivers stand for the platforms' servers, by host. One named dead never answers.
type receivers struct {
	mu       sync.Mutex
	refusing bool
	judge    judge
	calls    map[string]int
	taken    map[string][]uint64
}

func (r *receivers) RoundTrip(q *http.Request) (*http.Response, error) {
	if response, err := r.judgeCall(q); response != nil || err != nil {
		return response, err
	}
	var list client.NoticeList
	err := json.NewDecoder(q.Body).Decode(&list)
	if q.URL.Host == "dead" {
		<-q.Context().Done()
		return nil, q.Context().Err()
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.calls[q.URL.Host]++; r.refusing {
		return &http.Response{StatusCode: http.StatusFound, Body: http.NoBody}, err
	}
	for _, n := range list.Notices {
		r.taken[q.URL.Host] = append(r.taken[q.URL.Host], n.Number)
	}
	return &http.Response{StatusCode: http.StatusNoContent, Body: http.NoBody}, err
}

// setRefusing changes how the servers answer, and returns how often the living one was called and what it has taken.
func (r *receivers) setRefusing(refusing bool) (int, string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.refusing = refusing
	return r.calls["alive"], fmt.Sprint(r.taken["alive"])
}

// region has two nodes with a Sender each, and a platform with a living and a dead address.
type region struct {
	*regiontest.Region
	*receivers

	t        *testing.T
	platform string
	senders  []*notice.Sender
}

func startRegion(t *testing.T) *region {
	t.Helper()
	f, err := regiontest.New(regiontest.Config{Codes: []federation.Region{regiontest.Beijing}, Nodes: 2})
	if err != nil {
		t.Fatal(err)
	}
	f.Start(t)
	key := regiontest.RequestKey("addresses")
	r := &region{Region: f.Regions[regiontest.Beijing], t: t, platform: key.Platform}
	r.receivers = &receivers{calls: map[string]int{}, taken: map[string][]uint64{}}
	for _, n := range r.Nodes {
		s, err := notice.NewSender(notice.Deps{
			Log: n.Log, Ledger: n.Ledger, Sealer: r.Sealer, Transport: r.receivers, Now: time.Now, Logger: n.Logger(),
			Registerer: n.Registry,
		})
		if err != nil {
			t.Fatal(err)
		}
		r.senders = append(r.senders, s)
		go func() { _ = s.Run(t.Context()) }() // the bubble waits for it
	}
	urls := []string{"https://dead", "https://alive"}
	for _, url := range urls {
		r.apply(&ledger.AllowAddress{Platform: r.platform, URL: url})
	}
	r.apply(&ledger.SetAddresses{Request: key, URLs: urls})
	return r
}

func (r *region) apply(c state.Command) {
	r.t.Helper()
	if _, err := r.Put(r.t.Context(), c); err != nil {
		r.t.Fatal(err)
	}
	r.letPass(time.Second)
}

func (r *region) retryFromFirst() {
	r.t.Helper()
	r.apply(&ledger.RetryNotices{Platform: r.platform, URL: "https://alive", From: 1})
}

// letPass tells the senders of changes, as a node does, and lets virtual time pass.
func (r *region) letPass(d time.Duration) {
	synctest.Wait()
	for _, s := range r.senders {
		s.Notify(ledger.Effects{Notified: []string{r.platform}, Subscribed: true})
	}
	<-time.After(d)
	synctest.Wait()
}

// causeNotice makes the grant of family n.
func (r *region) causeNotice(n int) {
	r.t.Helper()
	payer, child := regiontest.NewEmployee("110000", "张一", 2*n, 1), regiontest.NewResident("110000", "张二", 2*n+1)
	err := r.OpenAccounts(r.t.Context(), payer, child)
	if _, failed := r.MakeGrant(r.t.Context(), payer, child); err != nil || failed != nil {
		r.t.Fatal(err, failed)
	}
	r.letPass(time.Millisecond)
}

// TestDelivery: a dead address delays no other. A refused list is repeated ever more seldom and written to the log
// once; a new leader goes on with it; an operator has notices sent again.
func TestDelivery(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := startRegion(t)
		r.causeNotice(1)
		if _, taken := r.setRefusing(true); taken != "[1]" {
			t.Fatalf("beside a dead address %s are taken", taken)
		}
		r.causeNotice(2)
		r.letPass(30 * time.Minute)
		list, err := r.Service.Addresses(t.Context(), r.platform)
		if err != nil || !strings.Contains(list.Addresses[0].Failure, "No response") || list.Addresses[0].Waiting != 2 ||
			!strings.Contains(list.Addresses[1].Failure, "302") || strings.Count(r.Output.String(), "failed to deliver") != 2 {
			t.Errorf("%+v, %v, %s", list, err, r.Output)
		}
		if calls, _ := r.setRefusing(false); calls < 15 || calls > 27 { // the waits are random by half
			t.Errorf("%d calls in half an hour", calls)
		}
		r.Group.SetLeader(1)
		r.letPass(time.Second)
		if _, taken := r.setRefusing(false); taken != "[1 2]" {
			t.Errorf("under the new leader %s are taken", taken)
		}
		r.retryFromFirst()
		if _, taken := r.setRefusing(false); taken != "[1 2 1 2]" {
			t.Errorf("after a retry %s are taken", taken)
		}
	})
}

// TestCallsEnd: nothing goes to an address that was withdrawn, or to a platform whose key is revoked.
func TestCallsEnd(t *testing.T) {
	t.Parallel()
	for _, revoked := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			r := startRegion(t)
			p, err := r.RegisterPlatform(t.Context(), r.platform)
			if err != nil {
				t.Fatal(err)
			}
			if r.causeNotice(1); revoked {
				r.apply(&access.RevokePlatform{KeyID: p.KeyID})
			} else {
				r.apply(&ledger.AllowAddress{Platform: r.platform, URL: "https://alive", Withdraw: true})
			}
			r.causeNotice(2)
			r.letPass(time.Minute)
			if _, taken := r.setRefusing(false); taken != "[1]" {
				t.Errorf("revoked %t: %s are taken", revoked, taken)
			}
		})
	}
}

// TestAddresses judges texts; nothing is called.
func TestAddresses(t *testing.T) {
	t.Parallel()
	for want, addresses := range map[[2]bool]string{ // without allow_local, and with it
		{true, true}: "https://his.example https://10.1.2.3:8443/a/b.do https://[2001:db8::1]/n/",
		{false, true}: "https://127.0.0.1 http://127.0.0.1:9 https://localhost https://[::1] https://[::ffff:127.0.0.1] " +
			"https://169.254.7.7 https://[fe80::1] https://0.0.0.0",
		{false, false}: "http://his.example his.example https://a@b.example https://a.example/n/../x https://a.example/%2e " +
			"https://a.example/n?x https://a.example//n https://a.example/n;x https://a.example/" + strings.Repeat("n", 512),
	} {
		for a := range strings.FieldsSeq(addresses) {
			if got := [2]bool{notice.CheckAddress(a, false) == nil, notice.CheckAddress(a, true) == nil}; got != want {
				t.Errorf("%s: %v", a, got)
			}
		}
	}
}

// TestLocalBehindAName: a name that leads to this machine is refused when it is called.
func TestLocalBehindAName(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.NotFoundHandler())
	defer server.Close()
	address := strings.Replace(server.Listener.Addr().String(), "127.0.0.1", "localhost", 1)
	for _, allowed := range []bool{false, true} {
		conn, err := notice.NewTransport(nil, allowed).DialContext(t.Context(), "tcp4", address)
		if err == nil {
			err = conn.Close()
		}
		if allowed && err != nil || !allowed && code.Of(err) == "" {
			t.Errorf("allow_local %t: %v", allowed, err)
		}
	}
}
