package machine_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/operator"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/ledgertest"
)

func startUpkeep(t *testing.T) (*ledgertest.Federation, func() *access.UpkeepRecord) {
	t.Helper()
	f := ledgertest.Staff(t)
	f.Refuses(ledgertest.Beijing, &access.OrderRenewal{}, code.WrongState)
	f.Must(ledgertest.Beijing, &access.SetUpkeep{
		Recovery: []access.RecoveryKey{{Public: []byte("0")}, {Holder: "officer.one", Public: []byte("1")}},
		Issuer:   access.SealedSecret{Key: "data-1", Sealed: []byte("old")}, First: true,
	})
	return f, func() *access.UpkeepRecord {
		u, err := f.View(ledgertest.Beijing).Upkeep()
		if err != nil {
			t.Fatal(err)
		}
		return u
	}
}

// TestRecoveryKeysFollowTheOfficers: only the offline key and active security officers can open the backup.
func TestRecoveryKeysFollowTheOfficers(t *testing.T) {
	t.Parallel()
	f, _ := startUpkeep(t)
	want := func(publics string) {
		t.Helper()
		keys, err := f.View(ledgertest.Beijing).RecoveryKeys()
		var got []byte
		for _, k := range keys {
			got = append(got, k.Public...)
		}
		if err != nil || string(got) != publics {
			t.Errorf("the recovery keys are %q, want %q: %v", got, publics, err)
		}
	}
	put := func(role operator.Role, login, recovery string) {
		c := ledgertest.Put("three", role)
		c.Registration.Public, c.Recovery = []byte(login), []byte(recovery)
		f.Must(ledgertest.Beijing, c)
	}
	f.Must(ledgertest.Beijing, &access.SetUpkeep{First: true}) // a second import changes nothing
	put(operator.RoleSecurity, "a", "3")
	put(operator.RoleSecurity, "a", "")
	want("013")
	put(operator.RoleAuditor, "a", "")
	want("01")
	put(operator.RoleSecurity, "b", "")
	want("01")
	put(operator.RoleSecurity, "b", "4")
	f.Must(ledgertest.Beijing, &access.SetOperatorState{Name: "officer.one", State: access.OperatorLocked, By: "three"})
	want("04")
}

// TestFormerLeaderCannotChangeTheUpkeep: a command that was built from an older state is rejected.
func TestFormerLeaderCannotChangeTheUpkeep(t *testing.T) {
	t.Parallel()
	f, read := startUpkeep(t)
	at := ledgertest.Beijing
	f.Must(at, &access.OrderRenewal{})
	f.Refuses(at, &access.OrderRenewal{}, code.Conflict)
	f.Must(at, &access.NoteRenewal{Number: 1, Sign: "a", Seal: "b"})
	f.Refuses(at, &access.NoteRenewal{Number: 1, Sign: "c", Seal: "d"}, code.Conflict)
	f.Must(at, &access.NoteRenewal{Number: 1, Sign: "a", Seal: "b", Request: []byte("first")})
	f.Refuses(at, &access.NoteRenewal{Number: 1, Sign: "a", Seal: "b", Request: []byte("second")}, code.Conflict)
	f.Must(at, &access.OrderRenewal{After: 1})
	f.Refuses(at, &access.NoteRenewal{Number: 1, Sign: "a", Seal: "b"}, code.Conflict)

	reseal := &access.ResealIssuer{Old: []byte("old"), Issuer: access.SealedSecret{Key: "data-2", Sealed: []byte("new")}}
	f.Must(at, reseal)
	f.Refuses(at, reseal, code.Conflict)
	if u := read(); u.Renewal.Number != 2 || u.Renewal.Sign != "" || u.Issuer.Key != "data-2" ||
		len(u.Renewed) != 1 || u.Renewed[0] != "a" {
		t.Errorf("%+v", u)
	}
}

// TestTokenWorksOnceForOneHour: only the keys that first used a valid token can be approved.
func TestTokenWorksOnceForOneHour(t *testing.T) {
	t.Parallel()
	f, read := startUpkeep(t)
	at, order := ledgertest.Beijing, access.OrderMembers{ID: "n4", Peer: "n4.example:18002"}
	invite := func(token byte) {
		f.Must(at, &access.InviteNode{ID: order.ID, Peer: order.Peer, Token: [32]byte{token}})
	}
	claim := func(token byte, keys string) *access.ClaimInvitation {
		return &access.ClaimInvitation{Token: [32]byte{token}, Keys: []byte(keys), Fingerprint: keys}
	}
	rejects := func(c *access.ClaimInvitation, why string) {
		t.Helper()
		if got := f.Refuses(at, c, code.Forbidden).Field; got != why {
			t.Errorf("the reason is %q, want %q", got, why)
		}
	}
	invite(1)
	f.Pass(access.TokenLife + time.Second)
	rejects(claim(1, "a"), access.TokenExpired)
	invite(2)
	rejects(claim(1, "a"), access.TokenUnknown)
	f.Refuses(at, &access.AdmitNode{Order: order}, code.Forbidden) // nobody has used the token
	f.Must(at, claim(2, "a"))
	rejects(claim(2, "b"), access.TokenReused)
	f.Pass(access.TokenLife + time.Second)
	f.Must(at, claim(2, "a"))

	f.Refuses(at, &access.AdmitNode{Order: order, Fingerprint: "b"}, code.Forbidden)
	f.Refuses(at, &access.AdmitNode{Order: access.OrderMembers{ID: "n4", Peer: "x:1"}, Fingerprint: "a"}, code.Forbidden)
	if n := read().Invitations; len(n) != 1 || n[0].Change != 0 || string(n[0].Keys) != "a" {
		t.Fatalf("before the approval: %+v", n)
	}
	for range 2 {
		if f.Must(at, &access.AdmitNode{Order: order, Fingerprint: "a"}); read().Invitations[0].Change != 1 {
			t.Fatalf("after the approval: %+v", read().Invitations)
		}
	}
	invite(3) // one officer cannot pass the approval on to other keys
	if f.Must(at, claim(3, "b")); read().Invitations[0].Change != 0 {
		t.Errorf("other keys have inherited the approval: %+v", read().Invitations)
	}
}

func TestVetoesAndVerificationsAreRecorded(t *testing.T) {
	t.Parallel()
	f, read := startUpkeep(t)
	for i := range access.VetoesMax + 1 {
		f.Must(ledgertest.Beijing, &access.VetoKeys{Keys: slices.Repeat([]string{fmt.Sprint(i)}, 2)})
	}
	f.Must(ledgertest.Beijing, &access.NoteVerification{Backup: "a"})
	passed := read().Verification.Passed
	f.Pass(access.ActTimeout)
	f.Must(ledgertest.Beijing, &access.NoteVerification{Backup: "b", Problem: "corrupted"})
	u := read()
	if v := u.Verification; len(u.Vetoes) != access.VetoesMax || u.IsVetoed("0") || !u.IsVetoed("1") || passed.IsZero() ||
		!v.Passed.Equal(passed) || !v.At.After(passed) || v.Problem == "" {
		t.Errorf("%+v", u)
	}
}

// TestKeysOfTheUpkeepAreNotDestroyed: the directory does not list requested keys for weeks. After a leader
// change, they need not be the newest of the ring either.
func TestKeysOfTheUpkeepAreNotDestroyed(t *testing.T) {
	t.Parallel()
	f, _ := startUpkeep(t)
	at := ledgertest.Beijing
	destroy := func(id, use string) *ledger.DestroyKey {
		return &ledger.DestroyKey{ID: id, Use: use, Operator: "officer.one", Second: "officer.two", Reason: "unused"}
	}
	f.Must(at, &ledger.NameKeys{Data: "data-2"})
	if why := f.Refuses(at, destroy("data-1", "data"), ledger.CodeKeyNeeded).Field; why != ledger.NeededRotation {
		t.Errorf("the key of the online CAs is needed only for %q", why)
	}
	f.Must(at, &access.OrderRenewal{})
	f.Must(at, &access.NoteRenewal{Number: 1, Sign: "a", Seal: "b", Request: []byte("signed")})
	f.Refuses(at, destroy("a", "sign"), ledger.CodeKeyNeeded)
	f.Refuses(at, destroy("b", "decrypt"), ledger.CodeKeyNeeded)
	f.Must(at, &access.VetoKeys{Keys: []string{"a", "b"}})
	f.Must(at, destroy("b", "decrypt"))
}
