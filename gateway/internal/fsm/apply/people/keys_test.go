package people_test

import (
	"bytes"
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/ledgertest"
	"gongji/gateway/internal/support/record"
)

// tokenUnder are the tokens of somebody under a key.
func tokenUnder(key string, s ledgertest.Someone) ledger.PersonToken {
	return ledger.PersonToken{
		Key: key, Token: ledgertest.Hash([]byte(key), []byte(s.Number)),
		Name: ledgertest.Hash([]byte(key), []byte(s.Number), []byte(s.Name)),
	}
}

// personUnder is a person as a leader prepares them that knows the keys k.
func personUnder(k *ledger.KeysRecord, s ledgertest.Someone, no string) ledger.Person {
	p := ledger.Person{
		Number: no, MaskedNumber: "1***", MaskedName: "x*", Region: string(s.Home),
		Sealed: record.Encode(&ledger.Envelope{Key: k.Data, Sealed: s.Clear()}),
	}
	tokens := ledger.Tokens{tokenUnder(k.Token, s)}
	if other, _ := k.OtherToken(); other != "" {
		tokens = append(tokens, tokenUnder(other, s))
	}
	p.SetTokens(tokens)
	return p
}

// rotationModel tests rotations of a region's keys. Commands come from leaders that know any earlier state of the keys.
type rotationModel struct {
	*ledgertest.Federation

	humans  []ledgertest.Someone
	numbers map[string]string    // of those taken in
	views   []ledger.KeysRecord  // what leaders have seen; commands are made by any of them
	pages   []*ledger.RotatePage // pages that were made; any of them may come at any time
	keys    int
}

func (u *rotationModel) see() ledger.KeysRecord {
	k, err := u.View(beijing).Keys()
	if err != nil {
		u.T.Fatal(err)
	}
	u.views = append(u.views, k)
	return k
}

// takeIn proposes somebody, as made by a leader of any age.
func (u *rotationModel) takeIn(t *rapid.T) {
	s := rapid.SampledFrom(u.humans).Draw(t, "who")
	k := rapid.SampledFrom(u.views).Draw(t, "made by")
	p := personUnder(&k, s, u.ID("n", beijing))
	out := u.Apply(beijing, &ledger.OpenAccounts{Accounts: []ledger.NewAccount{{Person: p, Facts: ledgertest.Resident()}}})
	switch {
	case out.Code == ledger.CodeStaleKeys:
	case out.Code != "":
		t.Fatalf("%+v", out)
	case u.numbers[s.Number] == "":
		u.numbers[s.Number] = p.Number
	}
}

func (u *rotationModel) start(t *rapid.T) {
	u.keys++
	use := rapid.SampledFrom([]ledger.KeyUse{ledger.KeyToken, ledger.KeyToken, ledger.KeyData}).Draw(t, "use")
	u.Apply(beijing, &ledger.StartRotation{Use: use, New: fmt.Sprintf("%s-%d", use, u.keys+1), Operator: "li"})
}

func (u *rotationModel) confirm(t *rapid.T) {
	k := u.see()
	u.Apply(beijing, &ledger.ConfirmKey{
		Rotation: k.Rotation.Number, Node: rapid.SampledFrom([]string{"a", "b"}).Draw(t, "node"),
	})
}

func (u *rotationModel) stage(t *rapid.T) {
	k := rapid.SampledFrom(u.views).Draw(t, "seen")
	out := u.Apply(beijing, &ledger.StageRotation{
		Rotation: k.Rotation.Number, Nodes: []string{"a", "b"}, Cancel: rapid.IntRange(0, 9).Draw(t, "cancel") == 0,
	})
	now := u.see()
	if out.Code == "" && now.Rotation.Stage == ledger.RotationMoving &&
		!slices.Contains(now.Rotation.Confirmed, "a") {
		t.Fatal("a key came into force that a node does not have")
	}
}

// make keeps the rotation's next page, to be proposed now or later.
func (u *rotationModel) make(t *rapid.T) {
	k := u.see()
	if k.Rotation.Stage != ledger.RotationMoving {
		return
	}
	page, err := u.View(beijing).WalkPage(&k, rapid.IntRange(1, 4).Draw(t, "limit"))
	if err != nil {
		t.Fatal(err)
	}
	c := &ledger.RotatePage{
		Rotation: k.Rotation.Number, Step: k.Rotation.Step, After: k.Rotation.After, Next: page.Next, Last: page.Last,
		Seen: page.Seen,
	}
	open := func(sealed []byte) ledgertest.Someone {
		var e ledger.Envelope
		if err := record.Decode(sealed, &e); err != nil {
			t.Fatal(err)
		}
		return ledgertest.ParsePerson(u.T, e.Sealed)
	}
	for _, i := range page.Tokens {
		fresh := tokenUnder(k.Rotation.New, open(i.Sealed))
		c.Tokens = append(c.Tokens, ledger.TokenReplacement{Old: i.Token, New: fresh.Token, Name: fresh.Name})
	}
	for _, i := range page.Sealed {
		c.Sealed = append(c.Sealed, ledger.SealReplacement{
			Key: i.Key, Place: i.Place, Old: ledgertest.Hash(i.Sealed),
			New: record.Encode(&ledger.Envelope{Key: k.Rotation.New, Sealed: open(i.Sealed).Clear()}),
		})
	}
	u.pages = append(u.pages, c)
}

// turn proposes a page: the newest mostly, any that was ever made sometimes.
func (u *rotationModel) turn(t *rapid.T) {
	u.make(t)
	if len(u.pages) == 0 {
		return
	}
	c := u.pages[len(u.pages)-1]
	if rapid.IntRange(0, 3).Draw(t, "late") == 0 {
		c = rapid.SampledFrom(u.pages).Draw(t, "page")
	}
	u.Apply(beijing, c)
}

// check: one human has one number, which every leader of now finds, and no token of a key that is gone stands anywhere.
func (u *rotationModel) check(t *rapid.T) {
	k := u.see()
	persons, left := 0, 0
	n := u.Regions[beijing].Nodes[0]
	var old [][]byte
	under, on := k.ActiveRotation()
	for i := 1; i <= u.keys+1; i++ {
		key := fmt.Sprintf("token-%d", i)
		if key == k.Token || on && key == under.Old {
			continue
		}
		for _, s := range u.humans {
			tokens := tokenUnder(key, s)
			old = append(old, tokens.Token[:], tokens.Name[:])
		}
	}
	n.Txn.Scan(nil, nil, func(key, value []byte) bool {
		if key[0] == 'n' {
			persons++
		}
		whole := slices.Concat(key, value)
		for _, x := range old {
			if bytes.Contains(whole, x) {
				left++
			}
		}
		return true
	})
	if persons != len(u.numbers) {
		t.Fatalf("%d humans are %d persons", len(u.numbers), persons)
	}
	if left > 0 {
		t.Fatalf("%d old tokens are left (%+v)", left, k)
	}
	for _, s := range u.humans {
		asked := personUnder(&k, s, "")
		f, err := u.View(beijing).FindPerson(asked.Tokens())
		if err != nil || f.No != u.numbers[s.Number] || f.NameMatches != (f.No != "") {
			t.Fatalf("%s is %+v (%v), want %q", s.Number, f, err, u.numbers[s.Number])
		}
	}
}

// TestOneHumanOneNumber: commands of leaders of any age, made with the keys of their time, and pages of any walk
// come in any order around rotations of the token key and the data key. At every moment one human has one number.
func TestOneHumanOneNumber(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(rt *rapid.T) {
		u := &rotationModel{Federation: ledgertest.New(t, beijing), numbers: map[string]string{}}
		for i := range 6 {
			u.humans = append(u.humans, ledgertest.Someone{Number: fmt.Sprint("11010119900101", i), Name: "name", Home: beijing})
		}
		u.keys = 0
		u.Must(beijing, &ledger.NameKeys{Token: "token-1", Data: "data-1", Evidence: "evidence-1"})
		u.see()
		rt.Repeat(map[string]func(*rapid.T){
			"": u.check, "take in": u.takeIn, "take in too": u.takeIn, "start": u.start, "confirm": u.confirm,
			"confirm too": u.confirm, "stage": u.stage, "turn": u.turn, "turn too": u.turn, "make": u.make,
		})
	})
}

// TestRotationIsOrdered: a key comes into force only when every member has confirmed it, a page counts once and only
// where the walk stands, and a seal under another key than the new one is not taken.
func TestRotationIsOrdered(t *testing.T) {
	t.Parallel()
	f := ledgertest.New(t, beijing)
	f.Refuses(beijing, &ledger.StartRotation{Use: ledger.KeyToken, New: "token-2"}, "invalid_request")
	f.Must(beijing, &ledger.NameKeys{Token: "token-1", Data: "data-1", Evidence: "evidence-1"})
	f.Must(beijing, &ledger.NameKeys{Token: "token-9", Data: "data-9", Evidence: "evidence-9"})
	k, err := f.View(beijing).Keys()
	if err != nil || k.Token != "token-1" || k.Data != "data-1" || k.Evidence != "evidence-1" {
		t.Fatalf("named twice: %+v, %v", k, err)
	}
	s := ledgertest.Someone{Number: "110101199001010011", Name: "name", Home: beijing}
	f.Must(beijing, &ledger.OpenAccounts{Accounts: []ledger.NewAccount{{
		Person: personUnder(&k, s, "n-1"),
		Facts:  ledgertest.Resident(),
	}}})
	f.Must(beijing, &ledger.StartRotation{Use: ledger.KeyData, New: "data-2"})
	f.Refuses(beijing, &ledger.StartRotation{Use: ledger.KeyToken, New: "token-2"}, "wrong_state")
	stage := &ledger.StageRotation{Rotation: 1, Nodes: []string{"a", "b"}}
	f.Must(beijing, &ledger.ConfirmKey{Rotation: 1, Node: "a"})
	f.Refuses(beijing, stage, "wrong_state")
	f.Refuses(beijing, &ledger.StageRotation{Rotation: 1}, "wrong_state")
	f.Refuses(beijing, &ledger.ConfirmKey{Rotation: 2, Node: "b"}, "wrong_state")
	f.Must(beijing, &ledger.ConfirmKey{Rotation: 1, Node: "b"})
	f.Must(beijing, stage)
	f.Refuses(beijing, stage, "wrong_state")
	f.Refuses(beijing, &ledger.StageRotation{Rotation: 1, Cancel: true}, "wrong_state")
	old := personUnder(&k, s, "n-2")
	f.Refuses(beijing, &ledger.SetStanding{Person: old, Scheme: 390, Status: 1}, ledger.CodeStaleKeys)
	k, err = f.View(beijing).Keys()
	if err != nil {
		t.Fatal(err)
	}
	page, err := f.View(beijing).WalkPage(&k, 10)
	if err != nil || len(page.Sealed) != 1 {
		t.Fatalf("%+v, %v", page, err)
	}
	item := ledger.SealReplacement{
		Key: page.Sealed[0].Key, Old: ledgertest.Hash(page.Sealed[0].Sealed), New: page.Sealed[0].Sealed,
	}
	c := &ledger.RotatePage{
		Rotation: 1, Step: ledger.StepPersons, Next: page.Next, Seen: 1, Sealed: []ledger.SealReplacement{item},
	}
	f.Refuses(beijing, &ledger.RotatePage{Rotation: 1, Step: ledger.StepGrants, Last: true}, "wrong_state")
	f.Refuses(beijing, &ledger.RotatePage{Rotation: 1, Step: ledger.StepPersons}, "wrong_state")
	f.Must(beijing, c) // under the old key: looked at, not taken
	if k, err = f.View(beijing).Keys(); err != nil || k.Rotation.Changed != 0 || k.Rotation.Seen != 1 {
		t.Errorf("%+v, %v", k.Rotation, err)
	}
	f.Refuses(beijing, c, "wrong_state")
}
