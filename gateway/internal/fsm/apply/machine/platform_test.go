package machine_test

import (
	"fmt"
	"testing"
	"time"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/ledgertest"
)

// signRequest is a request of a key, dated now: with a nonce and in an attempt of its own.
func signRequest(f *ledgertest.Federation, key string) ledger.Request {
	r := f.Request()
	r.Auth = &access.RequestAuth{Key: key, At: f.Now, Attempt: uint64(f.Fresh)}
	copy(r.Auth.Nonce[:], fmt.Sprintf("%s %08d", key, f.Fresh))
	return r
}

// arrives is the same bytes at a leader once more.
func arrives(f *ledgertest.Federation, r ledger.Request) ledger.Request {
	f.Fresh++
	again := *r.Auth
	again.Attempt = uint64(f.Fresh) << 20
	r.Auth = &again
	return r
}

// TestReplayInTheLog: a signed write works once: its bytes again are refused by the state, whoever leads and
// whenever a node has started again; the same request under a new nonce is answered as done; the same command again is
// not its own replay.
func TestReplayInTheLog(t *testing.T) {
	t.Parallel()
	f := ledgertest.New(t, shanghai)
	f.Registers(ledgertest.PlatformKey("k-1"))
	f.Registers(ledgertest.PlatformKey("k-2"))
	mother := f.Live("母亲", shanghai, ledgertest.Resident())
	c := f.Bill(shanghai, mother, "10.00")
	c.Request = signRequest(f, "k-1")
	made := f.Must(shanghai, c)
	if again := f.Must(shanghai, c); !again.Replay || again.ID != made.ID {
		t.Errorf("the proposal repeated inside: %+v", again)
	}
	replayed := *c
	replayed.Request = arrives(f, c.Request)
	if errCode := f.Code(&replayed); errCode != code.StaleRequest {
		t.Errorf("the same bytes again: %q", errCode)
	}
	// The nonce under another request and another time is as stale.
	other := f.Bill(shanghai, mother, "11.00")
	other.Request = signRequest(f, "k-1")
	other.Request.Auth.Nonce, other.Request.Auth.At = c.Request.Auth.Nonce, f.Now.Add(time.Minute)
	if errCode := f.Code(other); errCode != code.StaleRequest {
		t.Errorf("the nonce for something else: %q", errCode)
	}
	repeated := *c
	repeated.Request.Auth = signRequest(f, "k-1").Auth
	if again := f.Must(shanghai, &repeated); !again.Replay || again.ID != made.ID {
		t.Errorf("repeated under a new nonce: %+v", again)
	}
	p := f.Payment(made.ID)
	if p.Request.Auth != nil || p.Request.ID != c.Request.ID {
		t.Errorf("the payment keeps %+v", p.Request)
	}
	// A refusal spends the nonce too: what is refused today could be taken tomorrow.
	cancel := &ledger.Cancel{Request: signRequest(f, "k-2"), PaymentID: "p-310000-none"}
	if errCode := f.Code(cancel); errCode != code.NotFound {
		t.Errorf("no payment: %q", errCode)
	}
	cancel = &ledger.Cancel{Request: arrives(f, cancel.Request), PaymentID: made.ID}
	if errCode := f.Code(cancel); errCode != code.StaleRequest {
		t.Errorf("a refused request again: %q", errCode)
	}
	// What makes no command of its own is spent alone.
	spent := signRequest(f, "k-2")
	f.Must(shanghai, &access.SpendNonce{Auth: *spent.Auth})
	f.Must(shanghai, &access.SpendNonce{Auth: *spent.Auth})
	if errCode := f.Code(&ledger.Cancel{Request: arrives(f, spent), PaymentID: made.ID}); errCode !=
		code.StaleRequest {
		t.Errorf("spent alone: %q", errCode)
	}
}

// TestNonceWindow: by the stamps of the log a request is too old or dated too far ahead, and a nonce is kept exactly as
// long as its request could be repeated.
func TestNonceWindow(t *testing.T) {
	t.Parallel()
	f := ledgertest.New(t, shanghai)
	f.Registers(ledgertest.PlatformKey("k-1"))
	for _, c := range []struct {
		off  time.Duration
		code code.Code
	}{
		{-access.NonceWindow - time.Second, code.StaleRequest},
		{-access.NonceWindow + time.Second, ""},
		{access.NonceWindow - time.Second, ""},
		{access.NonceWindow + time.Second, code.StaleRequest},
	} {
		r := signRequest(f, "k-1")
		r.Auth.At = f.Now.Add(c.off)
		if code := f.Code(&access.SpendNonce{Auth: *r.Auth}); code != c.code {
			t.Errorf("dated %s: %q", c.off, code)
		}
		// Whatever time passes, the bytes never work a second time.
		for range 14 {
			f.Pass(time.Minute)
			if errCode := f.Code(&access.SpendNonce{Auth: *arrives(f, r).Auth}); c.code == "" &&
				errCode != code.StaleRequest {
				t.Fatalf("dated %s, again at %s: %q", c.off, f.Now, errCode)
			}
		}
	}
	f.Pass(2 * access.NonceWindow)
	f.Must(shanghai, &ledger.Tick{})
	for i, n := range f.Regions[shanghai].Nodes {
		left := 0
		n.Txn.Scan([]byte{'C'}, []byte{'D'}, func([]byte, []byte) bool {
			left++
			return true
		})
		if left > 0 && (i == 0 || f.Regions[shanghai].Down == 0) {
			t.Errorf("node %d still keeps %d nonces", i, left)
		}
	}
}

// TestNonceBound: a key that goes far beyond its rate is rate_limited, and nobody else is; what is over makes room.
func TestNonceBound(t *testing.T) {
	t.Parallel()
	f := ledgertest.New(t, shanghai)
	slow := ledgertest.PlatformKey("k-slow")
	slow.Rate = 1 // (1+1) × 600 s
	f.Registers(slow)
	f.Registers(ledgertest.PlatformKey("k-2"))
	spend := func(key string) code.Code {
		return f.Code(&access.SpendNonce{Auth: *signRequest(f, key).Auth})
	}
	for i := range 1200 {
		if code := spend("k-slow"); code != "" {
			t.Fatalf("nonce %d: %q", i, code)
		}
	}
	if errCode := spend("k-slow"); errCode != code.RateLimited {
		t.Errorf("beyond the bound: %q", errCode)
	}
	if code := spend("k-2"); code != "" {
		t.Errorf("another platform: %q", code)
	}
	f.Pass(access.NonceWindow + time.Minute)
	for range 3 { // some are forgotten with each command
		f.Must(shanghai, &ledger.Tick{})
	}
	if code := spend("k-slow"); code != "" {
		t.Errorf("after the window: %q", code)
	}
}

// TestRevokedInFlight: a request that was let in before its key was revoked, and whose command comes after, does
// nothing; so does one of a key that is unknown, not yet or no longer valid.
func TestRevokedInFlight(t *testing.T) {
	t.Parallel()
	f := ledgertest.New(t, shanghai)
	later, over := ledgertest.PlatformKey("k-later"), ledgertest.PlatformKey("k-over")
	later.From, over.Until = f.Now.Add(time.Hour), f.Now.Add(time.Hour)
	for _, k := range []access.PlatformKey{ledgertest.PlatformKey("k-1"), later, over} {
		f.Registers(k)
	}
	mother := f.Live("母亲", shanghai, ledgertest.Resident())
	flying := f.Bill(shanghai, mother, "10.00")
	flying.Request = signRequest(f, "k-1")
	f.Must(shanghai, &access.RevokePlatform{KeyID: "k-1", Reason: "lost"})
	f.Refuses(shanghai, flying, code.Unauthenticated)
	if p, err := f.View(shanghai).Payment(flying.PaymentID); p != nil || err != nil {
		t.Errorf("a revoked key made %+v, %v", p, err)
	}
	try := func(key string) code.Code {
		return f.Code(&access.SpendNonce{Auth: *signRequest(f, key).Auth})
	}
	for key, want := range map[string]code.Code{
		"k-1": code.Unauthenticated, "k-none": code.Unauthenticated, "k-later": code.Unauthenticated,
		"k-over": "",
	} {
		if code := try(key); code != want {
			t.Errorf("%s: %q, want %q", key, code, want)
		}
	}
	f.Pass(time.Hour)
	if a, b := try("k-later"), try("k-over"); a != "" || b != code.Unauthenticated {
		t.Errorf("an hour later: %q and %q", a, b)
	}
}

// TestPlatformKeys: a key is taken once, its terms may change, whose it is may not, and a revoked one never comes back.
func TestPlatformKeys(t *testing.T) {
	t.Parallel()
	f := ledgertest.New(t, shanghai)
	k := ledgertest.PlatformKey("k-1")
	f.Registers(k)
	if out := f.Must(shanghai, &access.RegisterPlatform{Platform: k}); !out.Replay {
		t.Errorf("the same again: %+v", out)
	}
	k.Rate, k.Roles = 50, []string{"read"}
	f.Registers(k)
	in := f.Regions[shanghai].Nodes[0].Machine.InForce().Platforms
	if got := in["k-1"]; got == nil || got.Rate != 50 || got.Roles[0] != "read" {
		t.Errorf("in force: %+v", got)
	}
	for name, change := range map[string]func(*access.PlatformKey){
		"platform": func(k *access.PlatformKey) { k.Platform = "other" },
		"region":   func(k *access.PlatformKey) { k.Region = "110000" },
		"public":   func(k *access.PlatformKey) { k.Public = []byte("other") },
	} {
		other := k
		change(&other)
		if errCode := f.Code(&access.RegisterPlatform{Platform: other}); errCode != code.Conflict {
			t.Errorf("another %s: %q", name, errCode)
		}
	}
	f.Refuses(shanghai, &access.RevokePlatform{KeyID: "k-none"}, code.NotFound)
	f.Must(shanghai, &access.RevokePlatform{KeyID: "k-1", Reason: "lost"})
	if out := f.Must(shanghai, &access.RevokePlatform{KeyID: "k-1", Reason: "found"}); !out.Replay {
		t.Errorf("revoked again: %+v", out)
	}
	f.Refuses(shanghai, &access.RegisterPlatform{Platform: k}, code.WrongState)
	// It was given to the readers as it was: nobody's copy changes under them.
	if !in["k-1"].Revoked.IsZero() {
		t.Error("a table that was handed out has changed")
	}
	for _, wrong := range []access.PlatformKey{{}, {ID: "k-2"}, {ID: "k-2", Platform: "p"}} {
		f.Refuses(shanghai, &access.RegisterPlatform{Platform: wrong}, code.InvalidRequest)
	}
}

// TestPlatformSwitchesWaitForFormat checks that a key's switches are not stored by the replay of an older log.
func TestPlatformSwitchesWaitForFormat(t *testing.T) {
	t.Parallel()
	f := ledgertest.New(ledgertest.AtFormat(t, ledger.FormatFirst), shanghai)
	for want, format := range []int{ledger.FormatWallet - 1, ledger.FormatWallet} {
		f.Must(shanghai, &ledger.Upgrade{Format: format})
		k := ledgertest.PlatformKey("k-1")
		k.National = &access.Dialect{Scalars: "strings", Timestamp: "unix", Switches: []string{"local_times"}}
		f.Registers(k)
		if got := f.Regions[shanghai].Nodes[0].Machine.InForce().Platforms["k-1"].National.Switches; len(got) != want {
			t.Errorf("format %d: %q", format, got)
		}
	}
}
