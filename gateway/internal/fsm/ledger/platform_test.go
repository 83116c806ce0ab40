package ledger_test

import (
	"fmt"
	"testing"
	"time"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

func platformKey(id string) access.PlatformKey {
	return access.PlatformKey{
		ID: id, Platform: "platform", Region: string(shanghai), Public: []byte("public of " + id), Roles: []string{"all"},
	}
}

// signRequest is a request of a key, dated now: with a nonce and in an attempt of its own.
func (f *fed) signRequest(key string) ledger.Request {
	r := f.request()
	r.Auth = &access.RequestAuth{Key: key, At: f.now, Attempt: uint64(f.fresh)}
	copy(r.Auth.Nonce[:], fmt.Sprintf("%s %08d", key, f.fresh))
	return r
}

// arrives is the same bytes at a leader once more.
func (f *fed) arrives(r ledger.Request) ledger.Request {
	f.fresh++
	again := *r.Auth
	again.Attempt = uint64(f.fresh) << 20
	r.Auth = &again
	return r
}

func (f *fed) registers(k access.PlatformKey) {
	f.t.Helper()
	f.must(shanghai, &access.RegisterPlatform{Platform: k})
}

// code applies a command and returns its code.
func (f *fed) code(c state.Command) code.Code {
	f.t.Helper()
	return f.apply(shanghai, c).Code
}

// TestReplayInTheLog: a signed write works once: its bytes again are refused by the state, whoever leads and
// whenever a node has started again; the same request under a new nonce is answered as done; the same command again is
// not its own replay.
func TestReplayInTheLog(t *testing.T) {
	t.Parallel()
	f := federationOf(t, shanghai)
	f.registers(platformKey("k-1"))
	f.registers(platformKey("k-2"))
	mother := f.live("母亲", shanghai, resident())
	c := f.bill(shanghai, mother, "10.00")
	c.Request = f.signRequest("k-1")
	made := f.must(shanghai, c)
	if again := f.must(shanghai, c); !again.Replay || again.ID != made.ID {
		t.Errorf("the proposal repeated inside: %+v", again)
	}
	replayed := *c
	replayed.Request = f.arrives(c.Request)
	if errCode := f.code(&replayed); errCode != code.StaleRequest {
		t.Errorf("the same bytes again: %q", errCode)
	}
	// The nonce under another request and another time is as stale.
	other := f.bill(shanghai, mother, "11.00")
	other.Request = f.signRequest("k-1")
	other.Request.Auth.Nonce, other.Request.Auth.At = c.Request.Auth.Nonce, f.now.Add(time.Minute)
	if errCode := f.code(other); errCode != code.StaleRequest {
		t.Errorf("the nonce for something else: %q", errCode)
	}
	repeated := *c
	repeated.Request.Auth = f.signRequest("k-1").Auth
	if again := f.must(shanghai, &repeated); !again.Replay || again.ID != made.ID {
		t.Errorf("repeated under a new nonce: %+v", again)
	}
	p := f.payment(made.ID)
	if p.Request.Auth != nil || p.Request.ID != c.Request.ID {
		t.Errorf("the payment keeps %+v", p.Request)
	}
	// A refusal spends the nonce too: what is refused today could be taken tomorrow.
	cancel := &ledger.Cancel{Request: f.signRequest("k-2"), PaymentID: "p-310000-none"}
	if errCode := f.code(cancel); errCode != code.NotFound {
		t.Errorf("no payment: %q", errCode)
	}
	cancel = &ledger.Cancel{Request: f.arrives(cancel.Request), PaymentID: made.ID}
	if errCode := f.code(cancel); errCode != code.StaleRequest {
		t.Errorf("a refused request again: %q", errCode)
	}
	// What makes no command of its own is spent alone.
	spent := f.signRequest("k-2")
	f.must(shanghai, &access.SpendNonce{Auth: *spent.Auth})
	f.must(shanghai, &access.SpendNonce{Auth: *spent.Auth})
	if errCode := f.code(&ledger.Cancel{Request: f.arrives(spent), PaymentID: made.ID}); errCode !=
		code.StaleRequest {
		t.Errorf("spent alone: %q", errCode)
	}
}

// TestNonceWindow: by the stamps of the log a request is too old or dated too far ahead, and a nonce is kept exactly as
// long as its request could be repeated.
func TestNonceWindow(t *testing.T) {
	t.Parallel()
	f := federationOf(t, shanghai)
	f.registers(platformKey("k-1"))
	for _, c := range []struct {
		off  time.Duration
		code code.Code
	}{
		{-access.NonceWindow - time.Second, code.StaleRequest},
		{-access.NonceWindow + time.Second, ""},
		{access.NonceWindow - time.Second, ""},
		{access.NonceWindow + time.Second, code.StaleRequest},
	} {
		r := f.signRequest("k-1")
		r.Auth.At = f.now.Add(c.off)
		if code := f.code(&access.SpendNonce{Auth: *r.Auth}); code != c.code {
			t.Errorf("dated %s: %q", c.off, code)
		}
		// Whatever time passes, the bytes never work a second time.
		for range 14 {
			f.pass(time.Minute)
			if errCode := f.code(&access.SpendNonce{Auth: *f.arrives(r).Auth}); c.code == "" &&
				errCode != code.StaleRequest {
				t.Fatalf("dated %s, again at %s: %q", c.off, f.now, errCode)
			}
		}
	}
	f.pass(2 * access.NonceWindow)
	f.must(shanghai, &ledger.Tick{})
	for i, n := range f.regions[shanghai].nodes {
		left := 0
		n.txn.Scan([]byte{'C'}, []byte{'D'}, func([]byte, []byte) bool {
			left++
			return true
		})
		if left > 0 && (i == 0 || f.regions[shanghai].down == 0) {
			t.Errorf("node %d still keeps %d nonces", i, left)
		}
	}
}

// TestNonceBound: a key that goes far beyond its rate is rate_limited, and nobody else is; what is over makes room.
func TestNonceBound(t *testing.T) {
	t.Parallel()
	f := federationOf(t, shanghai)
	slow := platformKey("k-slow")
	slow.Rate = 1 // (1+1) × 600 s
	f.registers(slow)
	f.registers(platformKey("k-2"))
	spend := func(key string) code.Code {
		return f.code(&access.SpendNonce{Auth: *f.signRequest(key).Auth})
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
	f.pass(access.NonceWindow + time.Minute)
	for range 3 { // some are forgotten with each command
		f.must(shanghai, &ledger.Tick{})
	}
	if code := spend("k-slow"); code != "" {
		t.Errorf("after the window: %q", code)
	}
}

// TestRevokedInFlight: a request that was let in before its key was revoked, and whose command comes after, does
// nothing; so does one of a key that is unknown, not yet or no longer valid.
func TestRevokedInFlight(t *testing.T) {
	t.Parallel()
	f := federationOf(t, shanghai)
	later, over := platformKey("k-later"), platformKey("k-over")
	later.From, over.Until = f.now.Add(time.Hour), f.now.Add(time.Hour)
	for _, k := range []access.PlatformKey{platformKey("k-1"), later, over} {
		f.registers(k)
	}
	mother := f.live("母亲", shanghai, resident())
	flying := f.bill(shanghai, mother, "10.00")
	flying.Request = f.signRequest("k-1")
	f.must(shanghai, &access.RevokePlatform{KeyID: "k-1", Reason: "lost"})
	f.refuses(shanghai, flying, code.Unauthenticated)
	if p, err := f.view(shanghai).Payment(flying.PaymentID); p != nil || err != nil {
		t.Errorf("a revoked key made %+v, %v", p, err)
	}
	try := func(key string) code.Code {
		return f.code(&access.SpendNonce{Auth: *f.signRequest(key).Auth})
	}
	for key, want := range map[string]code.Code{
		"k-1": code.Unauthenticated, "k-none": code.Unauthenticated, "k-later": code.Unauthenticated,
		"k-over": "",
	} {
		if code := try(key); code != want {
			t.Errorf("%s: %q, want %q", key, code, want)
		}
	}
	f.pass(time.Hour)
	if a, b := try("k-later"), try("k-over"); a != "" || b != code.Unauthenticated {
		t.Errorf("an hour later: %q and %q", a, b)
	}
}

// TestPlatformKeys: a key is taken once, its terms may change, whose it is may not, and a revoked one never comes back.
func TestPlatformKeys(t *testing.T) {
	t.Parallel()
	f := federationOf(t, shanghai)
	k := platformKey("k-1")
	f.registers(k)
	if out := f.must(shanghai, &access.RegisterPlatform{Platform: k}); !out.Replay {
		t.Errorf("the same again: %+v", out)
	}
	k.Rate, k.Roles = 50, []string{"read"}
	f.registers(k)
	in := f.regions[shanghai].nodes[0].l.InForce().Platforms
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
		if errCode := f.code(&access.RegisterPlatform{Platform: other}); errCode != code.Conflict {
			t.Errorf("another %s: %q", name, errCode)
		}
	}
	f.refuses(shanghai, &access.RevokePlatform{KeyID: "k-none"}, code.NotFound)
	f.must(shanghai, &access.RevokePlatform{KeyID: "k-1", Reason: "lost"})
	if out := f.must(shanghai, &access.RevokePlatform{KeyID: "k-1", Reason: "found"}); !out.Replay {
		t.Errorf("revoked again: %+v", out)
	}
	f.refuses(shanghai, &access.RegisterPlatform{Platform: k}, code.WrongState)
	// It was given to the readers as it was: nobody's copy changes under them.
	if !in["k-1"].Revoked.IsZero() {
		t.Error("a table that was handed out has changed")
	}
	for _, wrong := range []access.PlatformKey{{}, {ID: "k-2"}, {ID: "k-2", Platform: "p"}} {
		f.refuses(shanghai, &access.RegisterPlatform{Platform: wrong}, code.InvalidRequest)
	}
}

// TestPlatformSwitchesWaitForFormat checks that a key's switches are not stored while an older node may be running.
func TestPlatformSwitchesWaitForFormat(t *testing.T) {
	t.Parallel()
	f := federationOf(t, shanghai)
	for want, format := range []int{ledger.FormatWallet - 1, ledger.FormatWallet} {
		f.must(shanghai, &ledger.Upgrade{Format: format})
		k := platformKey("k-1")
		k.National = &access.Dialect{Scalars: "strings", Timestamp: "unix", Switches: []string{"local_times"}}
		f.registers(k)
		if got := f.regions[shanghai].nodes[0].l.InForce().Platforms["k-1"].National.Switches; len(got) != want {
			t.Errorf("format %d: %q", format, got)
		}
	}
}
