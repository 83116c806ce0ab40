package upkeep

// These tests reach the decisions that would need years, or a dishonest node, in TestUpkeep of package node.

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"gongji/crypto"
	"gongji/crypto/keyfile"
	"gongji/crypto/sm/emm"
	"gongji/federation"
	"gongji/gateway/config"
	"gongji/gateway/internal/cluster/kit"
	"gongji/gateway/internal/formats/papers"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/ledger"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

var began = time.Date(2026, time.March, 10, 0, 0, 0, 0, time.UTC)

func listing(region federation.Region, keys ...federation.Key) *ledger.InForce {
	signed := must(federation.SignDirectory(federation.DirectoryData{
		Version: 1, Issued: began, Expires: began.AddDate(0, 6, 0),
		Members: []federation.Member{{Code: region, Name: "test", State: federation.MemberOpen, Protocol: 1, Keys: keys}},
	}, func([]byte) (string, []byte, error) { return "root", []byte("signed"), nil }))
	return &ledger.InForce{
		Self: region, Directory: must(federation.LoadDirectory(emm.New().Sum, signed)), Upkeep: &access.UpkeepRecord{},
	}
}

func listedKey(id string, use federation.KeyUse, from time.Time, days int) federation.Key {
	return federation.Key{
		ID: id, Use: use, Public: must(emm.New().Generate()).Public(), NotBefore: from, NotAfter: from.AddDate(0, 0, days),
	}
}

// TestRenewalsAreSpreadAndEarly: 400 regions that began on one day renew in all months, and long before the
// warning.
func TestRenewalsAreSpreadAndEarly(t *testing.T) {
	t.Parallel()
	suite, months := emm.New(), map[time.Month]int{}
	keys := []federation.Key{
		listedKey("a", federation.UseSeal, began, 730), listedKey("b", federation.UseSign, began, 730),
	}
	for i := range 400 {
		in, now := listing(federation.Region(fmt.Sprint(110000+100*i)), keys...), began
		for !isRenewalDue(suite, in, nil, now) {
			now = now.Add(5 * day)
		}
		if months[now.Month()]++; now.Sub(began) < keyAgeMin || now.Sub(began) > keyAgeMin+370*day {
			t.Errorf("%s renews on %v", in.Self, now)
		}
	}
	for month := time.January; month <= time.December; month++ {
		if months[month] < 15 || months[month] > 55 {
			t.Errorf("%d regions renew in %v", months[month], month)
		}
	}
}

func TestRenewalIsDueWithoutEnoughValidity(t *testing.T) {
	t.Parallel()
	suite, seal := emm.New(), listedKey("a", federation.UseSeal, began, 730)
	in := listing("110000", seal, listedKey("b", federation.UseSign, began, 160))
	if isRenewalDue(suite, in, nil, began.Add(9*day)) || !isRenewalDue(suite, in, nil, began.Add(11*day)) {
		t.Error("the renewal does not begin 150 days before the end")
	}
	in = listing("110000", seal, listedKey("b", federation.UseSign, began, 44),
		listedKey("c", federation.UseSign, began.Add(14*day), 730))
	if isRenewalDue(suite, in, nil, began) || !isRenewalDue(suite, in, []string{"c"}, began) {
		t.Error("an upcoming key must count only if the region has requested it")
	}
}

// TestDataKeyIsRotatedEveryMonth also while rotations of other keys hide the last one.
func TestDataKeyIsRotatedEveryMonth(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		last ledger.RotationRecord
		key  string
		days int
		due  bool
	}{
		{key: "data-202501-a", days: 27},
		{key: "data-202501-a", days: 28, due: true},
		{ledger.RotationRecord{Use: ledger.KeyData, Stage: ledger.RotationDone, Begun: began.Add(day)}, "a", 28, false},
		{ledger.RotationRecord{Use: ledger.KeyData, Stage: ledger.RotationDone, Begun: began.Add(day)}, "a", 29, true},
		{ledger.RotationRecord{Use: ledger.KeyToken, Stage: ledger.RotationDone}, "data-202604-a", 40, false},
		{ledger.RotationRecord{Use: ledger.KeyToken, Stage: ledger.RotationDone}, "data-202603-a", 40, true},
		{ledger.RotationRecord{Stage: ledger.RotationCancelled, Ended: began.Add(40 * day)}, "a", 40, false},
		{ledger.RotationRecord{Stage: ledger.RotationCancelled, Ended: began.Add(40 * day)}, "a", 41, true},
	} {
		in := &ledger.InForce{Upkeep: &access.UpkeepRecord{Since: began}}
		if in.Keys.Data, in.Keys.Rotation = c.key, c.last; isRotationDue(in, began.AddDate(0, 0, c.days)) != c.due {
			t.Errorf("%+v", c)
		}
	}
}

// TestNoSignatureWithVetoedOrWaitingKey, even if the region has no valid key.
func TestNoSignatureWithVetoedOrWaitingKey(t *testing.T) {
	t.Parallel()
	ring := keyfile.NewMemory(emm.New())
	old, vetoed := must(ring.Generate(crypto.UseSign)), must(ring.Generate(crypto.UseSign))
	must(ring.Generate(crypto.UseSign)) // it waits for the directory
	a, b := listedKey(old, federation.UseSign, began, 10), listedKey(vetoed, federation.UseSign, began, 730)
	if old > vetoed {
		a, b = b, a
	}
	in, now := listing("110000", a, b), began.Add(20*day)
	in.Upkeep.Vetoes = []access.Veto{{Key: vetoed}}
	if keys := ListSignKeys(in, now, 0); len(keys) > 0 || must(ChooseLastKey(in, ring, now)) != old {
		t.Errorf("the region signs with %v or %s", keys, must(ChooseLastKey(in, ring, now)))
	}
}

// TestKitLosesOnlyDestroyedKeys, and no copy has a key that was ordered destroyed.
func TestKitLosesOnlyDestroyedKeys(t *testing.T) {
	t.Parallel()
	p := &kitPlan{ids: []string{"a"}}
	if checkNoKeyLost(p, &kit.Locked{KeyIDs: []string{"a", "b"}}) == nil {
		t.Error("a leader that lacks a key may replace the kit")
	}
	p.in.Destructions = map[string]*ledger.KeyDestruction{"b": {}}
	if err := checkNoKeyLost(p, &kit.Locked{KeyIDs: []string{"a", "b"}}); err != nil {
		t.Error(err)
	}
	if _, err := new(Keeper).copyKeys(&p.in, []string{"a", "b"}); !isWait(err) {
		t.Errorf("a key that was ordered destroyed is copied: %v", err)
	}
}

// TestKeysAreAcceptedOnce: only for a key that the receiver has named, and only in a region with upkeep.
func TestKeysAreAcceptedOnce(t *testing.T) {
	t.Parallel()
	suite, from := emm.New(), keyfile.NewMemory(emm.New())
	id := must(from.Generate(crypto.UseData))
	keys := must(kit.CopyKeys(from))
	l, publisher, err := ledger.New(ledger.Config{Self: "110000", Hash: suite.Sum})
	if err != nil {
		t.Fatal(err)
	}
	k := &Keeper{Deps: Deps{
		Ledger: l, Suite: suite, Ring: keyfile.NewMemory(suite), MayWrite: func() bool { return true },
	}}
	ask := func(q question) answer {
		var a answer
		if text, _ := k.Answer(must(json.Marshal(q))); json.Unmarshal(text, &a) != nil {
			t.Fatalf("%q", text)
		}
		return a
	}
	send := func(to []byte) answer {
		secret := must(papers.Enclose(suite, to, sharePurpose, keys.Secret))
		return ask(question{Ask: askTake, To: to, Secret: secret, Copied: keys.Copied})
	}
	if a := ask(question{Ask: askReceiver}); a.Problem == "" || a.Receiver != nil {
		t.Errorf("without upkeep: %+v", a)
	}
	publisher.SetInForce(&ledger.InForce{Upkeep: &access.UpkeepRecord{}})
	to := ask(question{Ask: askReceiver}).Receiver
	if send(must(suite.Generate()).Public()).Problem == "" || !send(to).Keys.has(id, nil) || send(to).Problem == "" {
		t.Error("the keys must be accepted exactly once")
	}
}

func TestPeersAreReplacedInPlace(t *testing.T) {
	t.Parallel()
	const (
		before = "# top\nregion: \"110000\" # code\n\n# the nodes\npeers: # all\n" +
			"  - {id: a, addr: \"a:1\", api: \"http://a\"} # first\n"
		after = "\n# about the folder\ndata_dir:    data\n"
	)
	peers := []config.Peer{{ID: "a", Addr: "a:1", API: "http://a"}, {ID: "c", Addr: "c:1", API: "http://c"}}
	for _, ending := range []string{"\n", "\r\n"} {
		path := filepath.Join(t.TempDir(), "gateway.yaml")
		text := strings.ReplaceAll(before+"  - id: b\n    addr: b:1\n"+after, "\n", ending)
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		err := writePeers(path, peers)
		want := strings.ReplaceAll(before+"  - {id: c, addr: 'c:1', api: 'http://c'}\n"+after, "\n", ending)
		if got := string(must(os.ReadFile(path))); err != nil || got != want {
			t.Errorf("%v:\n%q", err, got)
		}
	}
	path, oneLine := filepath.Join(t.TempDir(), "gateway.yaml"), `{"peers": [], "region": "110000"}`
	if os.WriteFile(path, []byte(oneLine), 0o600) != nil || writePeers(path, peers) == nil ||
		string(must(os.ReadFile(path))) != oneLine {
		t.Error("a file that cannot be edited must stay as it is")
	}
}

// TestCopyOfARegionDoesNothing: a practice restore and superseded nodes have the real keys and target. This
// Keeper has neither, so any step would panic.
func TestCopyOfARegionDoesNothing(t *testing.T) {
	t.Parallel()
	l, publisher, err := ledger.New(ledger.Config{Self: "110000", Hash: emm.New().Sum})
	if err != nil {
		t.Fatal(err)
	}
	publisher.SetInForce(listing("110000", listedKey("a", federation.UseSign, began, 1)))
	k := must(New(Deps{
		Ledger: l, MayWrite: func() bool { return false }, Now: time.Now, Registerer: prometheus.NewRegistry(),
	}))
	if err = k.CatchUp(t.Context()); err != nil || len(k.ListFindings()) > 0 {
		t.Errorf("%v, %v", err, k.ListFindings())
	}
}
