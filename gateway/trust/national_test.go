//go:build integration

package trust_test

import (
	"crypto/rand"
	"errors"
	"fmt"
	"math/big"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"gongji/crypto"
	"gongji/crypto/cert"
	"gongji/crypto/keyfile"
	"gongji/crypto/sm/emm"
	"gongji/federation"
	"gongji/federation/federationtest"
	"gongji/federation/root"
	"gongji/gateway/trust"
)

// nation is the federation authority of 512 members.
type nation struct {
	t       *testing.T
	data    federation.DirectoryData
	issuer  *cert.Issuer
	real    bool // whether new keys are SM2 keys with certificates, or random bytes that compress no better
	revoked []cert.Entry
}

func randomBytes(n int) []byte {
	b := make([]byte, n)
	_, _ = rand.Read(b)
	return b
}

func (n *nation) check(err error) {
	n.t.Helper()
	if err != nil {
		n.t.Fatalf("%s: %v", n.data.Issued.Format(time.DateOnly), err)
	}
}

func (n *nation) addAuthority(name string, years int) {
	ring := keyfile.NewMemory(emm.New())
	key := must[cert.Signer](n.t)(cert.RingSigner(ring, must[string](n.t)(ring.Generate(crypto.UseSign))))
	terms := cert.Terms{NotBefore: n.data.Issued.AddDate(0, 0, -1), NotAfter: n.data.Issued.AddDate(years, 0, 0)}
	der := must[[]byte](n.t)(cert.NewRoot(key, cert.Name{Country: "CN", Common: name}, terms, 0))
	n.issuer = must[*cert.Issuer](n.t)(cert.NewIssuer(der, key))
	root.Trust(&n.data, [][]byte{der}, nil)
}

func (n *nation) makeKeys(m federation.Member) []federation.Key {
	from := n.data.Issued.Add(-time.Duration(randomBytes(1)[0]) * 97 * time.Second)
	terms := cert.Terms{NotBefore: from, NotAfter: from.AddDate(2, 0, 0)}
	var keys []federation.Key
	for _, use := range []federation.KeyUse{federation.UseSign, federation.UseSeal} {
		keys = append(keys, federation.Key{
			ID: fmt.Sprintf("%s-%s-%x", use, from.Format("200601"), randomBytes(8)), Use: use, Public: randomBytes(65),
			NotBefore: terms.NotBefore, NotAfter: terms.NotAfter, Certificate: randomBytes(280),
		})
	}
	if !n.real {
		return keys
	}
	ring := keyfile.NewMemory(emm.New())
	signer := must[cert.Signer](n.t)(cert.RingSigner(ring, must[string](n.t)(ring.Generate(crypto.UseSign))))
	seal := must[crypto.Public](n.t)(ring.Public(must[string](n.t)(ring.Generate(crypto.UseDecrypt))))
	name := cert.Name{Country: "CN", Organization: m.Name + "医疗保障局", Common: string(m.Code)}
	der := must[[]byte](n.t)(cert.NewRequest(signer, name, seal))
	request := must[*cert.Request](n.t)(cert.ParseRequest(emm.New(), der))
	keys[0].Public, keys[0].Certificate = request.Public, must[[]byte](n.t)(n.issuer.Sign(request, terms))
	keys[1].Public, keys[1].Certificate = seal, must[[]byte](n.t)(n.issuer.Seal(request, nil, terms))
	return keys
}

func (n *nation) rotate(m federation.Member) {
	n.check(root.Rotate(&n.data, m.Code, n.makeKeys(m), n.data.Issued.AddDate(0, 0, 30)))
}

// passMonth replaces the keys of a twelfth of the members, and revokes all keys of two of them first.
func (n *nation) passMonth(month int) {
	n.data.Issued = now.AddDate(0, month, 0)
	n.data.Expires = n.data.Issued.AddDate(0, 6, 0)
	for i := month % 12; i < len(n.data.Members); i += 12 {
		m := n.data.Members[i]
		if i/24 == month/12 {
			n.check(root.Revoke(&n.data, m.Code, ""))
			for range 2 {
				n.revoked = append(n.revoked, cert.Entry{Serial: fmt.Sprintf("4f%x", randomBytes(15)), Since: n.data.Issued})
			}
		}
		n.rotate(m)
	}
	list := must[[]byte](n.t)(n.issuer.List(n.revoked, big.NewInt(int64(month)), n.data.Issued, n.data.Expires))
	root.Trust(&n.data, nil, [][]byte{list})
	trust.DropOldLists(emm.New(), &n.data)
	root.DropExpiredKeys(&n.data)
	trust.DropExpiredAuthorities(emm.New(), &n.data)
}

func (n *nation) copyData() federation.DirectoryData {
	d := n.data
	d.Members = slices.Clone(d.Members)
	for i := range d.Members {
		d.Members[i].Keys = slices.Clone(d.Members[i].Keys)
	}
	return d
}

func (n *nation) sign() *federation.Directory {
	s := must[*federationtest.Sealer](n.t)(federationtest.NewSealer("root"))
	signed := must[[]byte](n.t)(federation.SignDirectory(n.data, s.Sign))
	n.t.Logf("%s: %d of %d KiB", n.data.Issued.Format(time.DateOnly), len(signed)>>10, federation.DirectoryMax>>10)
	return must[*federation.Directory](n.t)(federation.LoadDirectory(s.Hash, signed))
}

func newNation(t *testing.T) *nation {
	t.Helper()
	n := &nation{t: t, data: root.Begin(now, now.AddDate(0, 6, 0))}
	n.addAuthority("First CA", 7)
	for i := range federation.MembersMax {
		m := federation.Member{
			Code: federation.Region(fmt.Sprint(110000 + 1031*i)), Name: fmt.Sprintf("%c%c市", 0x4e00+37*i, 0x9000-29*i),
			State: federation.MemberOpen, Protocol: federation.ProtocolInbox,
		}
		m.Aliases, m.Keys = []string{string(m.Code[:4]) + "**"}, n.makeKeys(m)
		n.check(root.AddRegion(&n.data, m))
	}
	return n
}

// TestNationalDirectoryLastsTenYears: 512 members replace their keys every year with an overlap of 30 days, 24
// of them lose all their keys each year, and the CA is replaced. The directory always has room. When it is then filled
// with rotations until they are refused, a key can still be revoked and replaced, and so can the keys of all members.
func TestNationalDirectoryLastsTenYears(t *testing.T) {
	t.Parallel()
	n := newNation(t)
	for month := 1; month <= 120; month++ {
		if month == 60 {
			n.addAuthority("Second CA", 20)
		}
		n.real = month > 104 // all keys that remain at the end
		before := n.copyData()
		n.passMonth(month)
		if month%12 == 0 {
			n.check(errors.Join(root.CheckRoom(before, n.data), root.CheckRevocations(before, n.data)))
		}
	}
	d := n.sign()
	n.check(trust.Refused(trust.CheckDirectory(emm.New(), d.Data(), nil, d.Issued())))
	last := d.Members()[federation.MembersMax-1]
	if len(n.data.Pairs) != 0 || len(n.data.Authorities) != 1 || len(n.data.RevocationLists) != 1 ||
		!d.PairOpen("110000", last.Code, d.Issued()) || len(d.Signed()) > federation.DirectoryMax*8/10 {
		t.Errorf("%d pairs, %d authorities, %d lists, %d bytes", len(n.data.Pairs), len(n.data.Authorities),
			len(n.data.RevocationLists), len(d.Signed()))
	}
	if lines := root.Changes(federation.DirectoryData{}, n.data); len(lines) > 10*federation.MembersMax ||
		!strings.Contains(fmt.Sprint(lines), "read an inbox (130816)") {
		t.Errorf("the description has %d lines", len(lines))
	}
	checkNationalWatch(t, d)
	n.fillAndRevoke()
}

// checkNationalWatch checks that a region lists its peers' keys only when they expire soon, and not all of them.
func checkNationalWatch(t *testing.T, d *federation.Directory) {
	t.Helper()
	clock := d.Issued()
	w := must[*trust.Watch](t)(trust.NewWatch(trust.WatchConfig{
		Self: "110000", Directory: func() *federation.Directory { return d }, Now: func() time.Time { return clock },
	}, prometheus.NewRegistry()))
	for _, want := range []int{4, 4 + 64} { // two own keys, the CA and its list
		if got := len(w.Expiries()); got != want {
			t.Errorf("%d expiries in %d, want %d", got, clock.Year(), want)
		}
		clock = clock.AddDate(2, 0, 0)
	}
}

func (n *nation) fillAndRevoke() {
	n.real = false
	for i := 0; ; i += 32 {
		before := n.copyData()
		for _, m := range n.data.Members[i : i+32] {
			n.rotate(m)
		}
		if err := root.CheckRoom(before, n.data); errors.Is(err, root.ErrDraft) {
			n.t.Logf("%d members could rotate at the same time, and then: %v", i, err)
			n.data = before
			break
		}
	}
	before := n.copyData()
	n.check(root.Revoke(&n.data, "110000", ""))
	n.check(root.CheckRoom(before, n.data))
	n.rotate(n.data.Members[0])
	n.check(root.CheckRoom(before, n.data))
	n.sign()
	for _, m := range n.data.Members {
		n.check(root.Revoke(&n.data, m.Code, ""))
	}
	n.sign()
	for _, m := range n.data.Members {
		n.rotate(m)
	}
	n.sign()
}
