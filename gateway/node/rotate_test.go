package node_test

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"gongji/crypto"
	"gongji/crypto/cert"
	"gongji/crypto/sm/emm"
	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/config"
)

// certIssuer is the authority that issues the regions' certificates.
type certIssuer struct {
	t      testing.TB
	f      *testbed
	issuer *cert.Issuer
	terms  cert.Terms
}

func (f *testbed) newCertIssuer() *certIssuer {
	f.t.Helper()
	now := time.Now().UTC().Truncate(time.Second)
	a := &certIssuer{t: f.t, f: f, terms: cert.Terms{NotBefore: now.AddDate(-2, 0, 0), NotAfter: now.AddDate(3, 0, 0)}}
	key, err := emm.New().Generate()
	if err != nil {
		f.t.Fatal(err)
	}
	der, err := cert.NewRoot(key, cert.Name{Common: "test root"}, a.terms, 0)
	if err != nil {
		f.t.Fatal(err)
	}
	if a.issuer, err = cert.NewIssuer(der, key); err != nil {
		f.t.Fatal(err)
	}
	return a
}

// certifyKeys gives every key of the directory its certificate.
func (a *certIssuer) certifyKeys(data *federation.DirectoryData) {
	a.t.Helper()
	data.Authorities = [][]byte{a.issuer.Certificate().Raw}
	for i := range data.Members {
		m := &data.Members[i]
		m.Keys = slices.Clone(m.Keys)
		for j := range m.Keys {
			a.certifyKey(m, &m.Keys[j])
		}
	}
}

func (a *certIssuer) certifyKey(m *federation.Member, k *federation.Key) {
	a.t.Helper()
	ring := a.f.keys.Regions[m.Code].Ring
	id := k.ID
	if k.Use == federation.UseSeal {
		id = m.Keys[slices.IndexFunc(m.Keys, func(k federation.Key) bool { return k.Use == federation.UseSign })].ID
	}
	signer, err := cert.RingSigner(ring, id)
	if err != nil {
		a.t.Fatal(err)
	}
	der, err := cert.NewRequest(signer, cert.Name{Common: string(m.Code)}, nil)
	if err != nil {
		a.t.Fatal(err)
	}
	request, err := cert.ParseRequest(emm.New(), der)
	if err != nil {
		a.t.Fatal(err)
	}
	if k.Use == federation.UseSign {
		k.Certificate, err = a.issuer.Sign(request, a.terms)
	} else {
		k.Certificate, err = a.issuer.Seal(request, k.Public, a.terms)
	}
	if err != nil {
		a.t.Fatal(err)
	}
}

// readStatus returns the version of the directory and the number of expiries, from the operators' status.
func (p *testNode) readStatus() (uint64, int) {
	code, body := p.askAdmin(http.MethodGet, "/admin/v1/status")
	var s struct {
		Directory struct {
			Version uint64 `json:"version"`
		} `json:"directory"`
		Expiries []struct {
			DaysLeft int `json:"days_left"`
		} `json:"expiries"`
	}
	if err := json.Unmarshal(body, &s); code != http.StatusOK || err != nil {
		p.f.t.Fatalf("status: %d %s", code, body)
	}
	return s.Directory.Version, len(s.Expiries)
}

// publishDirectory publishes the next version of the directory, and waits until all nodes have it.
func (f *testbed) publishDirectory(change func(*federation.DirectoryData), places ...*testNode) {
	f.t.Helper()
	digest := f.keys.Directory.Digest()
	f.keys.Data.Version, f.keys.Data.Previous = f.keys.Data.Version+1, hex.EncodeToString(digest[:])
	change(&f.keys.Data)
	f.writeDirectory(places[0], func(*federation.DirectoryData) {}, f.keys.Root.Sign)
	signed, err := federation.SignDirectory(f.keys.Data, f.keys.Root.Sign)
	if err == nil {
		f.keys.Directory, err = federation.ReadDirectory(f.keys.Root, f.keys.Roots, signed, nil)
	}
	if err != nil {
		f.t.Fatal(err)
	}
	until(f.t, fmt.Sprintf("version %d is everywhere", f.keys.Data.Version), func() bool {
		return !slices.ContainsFunc(places, func(p *testNode) bool {
			version, _ := p.readStatus()
			return version != f.keys.Data.Version
		})
	})
}

// paymentLoop makes payments one after another until stop; each must be held and captured.
type paymentLoop struct {
	done atomic.Int64
	stop func() // waits
}

func startPayments(t testing.TB, sh *client.Client, bill func(visit string) client.PaymentRequest) *paymentLoop {
	t.Helper()
	p := &paymentLoop{}
	stopping := make(chan struct{})
	var work sync.WaitGroup
	work.Go(func() {
		for i := 0; ; i++ {
			select {
			case <-stopping:
				return
			default:
			}
			b := bill(fmt.Sprint("rotation-", i))
			b.Amount = "1.00"
			held, err := sh.CreatePayment(t.Context(), b)
			if err == nil && held.Status == client.PaymentHeld {
				done := client.Confirmation{RequestID: client.NewRequestID()}
				held, err = sh.Confirm(t.Context(), held.PaymentID, done, 30*time.Second)
			}
			if err != nil || held.Status != client.PaymentCaptured {
				t.Errorf("payment %d: %+v, %v", i, held, err)
				return
			}
			p.done.Add(1)
		}
	})
	p.stop = sync.OnceFunc(func() {
		close(stopping)
		work.Wait()
	})
	t.Cleanup(p.stop)
	return p
}

// waitForMore waits for n more payments.
func (p *paymentLoop) waitForMore(t testing.TB, n int64) {
	t.Helper()
	from := p.done.Load()
	until(t, fmt.Sprintf("%d more payments are made", n), func() bool { return t.Failed() || p.done.Load() >= from+n })
}

// addKeys lists the newest keys of every ring beside those that are there.
func (f *testbed) addKeys(data *federation.DirectoryData, from time.Time) {
	f.t.Helper()
	for i := range data.Members {
		m := &data.Members[i]
		for _, use := range []struct {
			ring crypto.Use
			as   federation.KeyUse
		}{{crypto.UseSign, federation.UseSign}, {crypto.UseDecrypt, federation.UseSeal}} {
			ring := f.keys.Regions[m.Code].Ring
			id, err := ring.Current(use.ring)
			if err != nil {
				f.t.Fatal(err)
			}
			public, err := ring.Public(id)
			if err != nil {
				f.t.Fatal(err)
			}
			m.Keys = append(slices.Clip(m.Keys), federation.Key{
				ID: id, Use: use.as, Public: public, NotBefore: from, NotAfter: from.AddDate(1, 0, 0),
			})
		}
	}
}

// TestCertificatesRequired: as it is configured out of the box a node takes no directory without certificates,
// not even its first one, says why, and takes the next one that has them.
func TestCertificatesRequired(t *testing.T) {
	t.Parallel()
	f := newTestbed(t, beijing, shanghai)
	p := f.newNodes(shanghai, 1)[0]
	p.cfg.Directory.RequireCertificates = config.Default().Directory.RequireCertificates
	p.start()
	until(t, "it is refused", func() bool { return bytes.Contains(f.log.bytes(), []byte("certificates_required")) })
	if version, _ := p.readStatus(); version != 0 {
		t.Errorf("version %d is in force", version)
	}
	if code := p.postAdmin("/admin/v1/directory", string(f.keys.Directory.Signed())); code != http.StatusBadRequest {
		t.Errorf("brought in by hand: %d", code)
	}
	a := f.newCertIssuer()
	f.publishDirectory(a.certifyKeys, p)
}

// TestCertificatesJudged: a node refuses a directory that the root has signed and whose certificates are wrong,
// or gone, and audits why.
func TestCertificatesJudged(t *testing.T) {
	t.Parallel()
	f := newTestbed(t, beijing, shanghai)
	p := f.newNodes(shanghai, 1)[0]
	startAll(t, p)
	a := f.newCertIssuer()
	f.publishDirectory(a.certifyKeys, p)
	genuine := f.keys.Data
	for reason, spoil := range map[string]func(d *federation.DirectoryData){
		"certificates_dropped": func(d *federation.DirectoryData) { d.Authorities = nil },
		"missing":              func(d *federation.DirectoryData) { d.Members[0].Keys[0].Certificate = nil },
		"issuer_unknown": func(d *federation.DirectoryData) {
			d.Authorities = [][]byte{f.newCertIssuer().issuer.Certificate().Raw}
		},
	} {
		digest := f.keys.Directory.Digest()
		f.writeDirectory(p, func(d *federation.DirectoryData) {
			d.Version, d.Previous = 3, hex.EncodeToString(digest[:])
			d.Members = slices.Clone(genuine.Members)
			for i := range d.Members {
				d.Members[i].Keys = slices.Clone(genuine.Members[i].Keys)
				if reason == "certificates_dropped" {
					for j := range d.Members[i].Keys {
						d.Members[i].Keys[j].Certificate = nil
					}
				}
			}
			spoil(d)
		}, f.keys.Root.Sign)
		until(t, "a directory is refused for "+reason, func() bool { return bytes.Contains(f.log.bytes(), []byte(reason)) })
		if version, _ := p.readStatus(); version != 2 {
			t.Errorf("%s: version %d is in force", reason, version)
		}
	}
}
