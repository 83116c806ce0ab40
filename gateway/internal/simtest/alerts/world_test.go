//go:build integration

package alerts_test

// This file has two regions and their load: a child of Beijing sees doctors there, and a parent in Shanghai pays.

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"gongji/adapters"
	"gongji/adapters/adaptertest"
	"gongji/consensus/raftlog"
	"gongji/crypto"
	"gongji/crypto/sm/emm"
	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/config"
	"gongji/gateway/internal/cluster/backup"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/simtest/regiontest"
	"gongji/gateway/node"
)

const (
	beijing  = regiontest.Beijing
	shanghai = regiontest.Shanghai
	day      = 24 * time.Hour
)

type world struct {
	recording

	t        *testing.T
	fed      *regiontest.Federation
	core     *adaptertest.SimCore // Shanghai's
	machines []*machine           // Beijing's, then Shanghai's one
	bj, sh   *machine             // where platforms call
	grant    string

	paying    bool // three bills come each minute
	noBackups bool
	manyPeers bool
}

func must[T any](v T, err error) T {
	check(err)
	return v
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func makePerson(home federation.Region) client.Person {
	return client.Person{
		IDType: client.IDTypeResident, IDNumber: regiontest.IdentityNumber(string(home), 1), Name: "张一", Region: string(home),
	}
}

// newWorld begins on 1 June, with so many nodes in Beijing. Directory and keys end on 25 December.
func newWorld(t *testing.T, nodes int) *world {
	time.Sleep(time.Until(time.Date(2026, time.June, 1, 2, 0, 0, 0, time.UTC)))
	w := &world{t: t, core: adaptertest.NewCore(1, time.Now, adaptertest.Faults{})}
	w.series = map[string][]string{}
	w.fed = must(regiontest.New(regiontest.Config{
		ListsPairs: true,
		Absent:     []federation.Region{beijing, shanghai}, Directory: func(d *federation.DirectoryData) {
			d.Expires = d.Issued.Add(208 * day)
			for _, m := range d.Members {
				for i := range m.Keys {
					m.Keys[i].NotAfter = d.Expires
				}
			}
		},
	}))
	w.bj, w.sh = w.addRegion(beijing, nodes), w.addRegion(shanghai, 1)
	w.sh.deps.Core, w.sh.cfg.Adapter.PeopleFile = w.core, ""
	payer := makePerson(shanghai)
	w.core.AddPerson(adapters.Person{IDType: payer.IDType, Number: payer.IDNumber, Name: payer.Name}, adapters.Account{
		Scheme: adapters.SchemeEmployee, Status: adapters.StatusNormal, Balance: 40000, Year: 2026, Opening: 40000,
	})
	t.Cleanup(func() {
		w.stop()
		w.core.Close()
		check(w.fed.Bus.Close())
		time.Sleep(time.Minute) // for what Raft leaves waiting
	})
	return w
}

// addRegion returns the region's first machine. Raft's heartbeats are rare, since they are most of what an hour costs.
func (w *world) addRegion(code federation.Region, nodes int) *machine {
	c, root, insured := config.Default(), w.fed.Roots.Keys[0], makePerson(code)
	c.Region, c.Unsigned, c.Operators.None, c.Notices.AllowLocal = string(code), true, true, true
	c.Directory.Roots = []config.Root{{ID: root.ID, Public: base64.StdEncoding.EncodeToString(root.Public)}}
	c.Directory.RequireCertificates = false
	c.Timing.ResendAfter = 10 * time.Second
	c.Adapter.PeopleFile = filepath.Join(w.t.TempDir(), "people.json")
	check(os.WriteFile(c.Adapter.PeopleFile, must(json.Marshal(config.People{People: []config.Person{{
		IDNumber: insured.IDNumber, Name: insured.Name, Scheme: "390", Status: "1", Balance: "0.00", YearOpening: "0.00",
	}}})), 0o600))
	for i := range nodes {
		id := fmt.Sprintf("%s-%d", code, i+1)
		c.Peers = append(c.Peers, config.Peer{ID: id, Addr: id + ":1", API: "http://" + id})
	}
	for _, p := range c.Peers {
		c.NodeID, c.Listen.Peer, c.DataDir = p.ID, p.Addr, w.t.TempDir()
		m := &machine{w: w, cfg: c, disk: vfs.NewMem(), keys: keyModule{KeyKeeper: w.fed.Regions[code].Ring}}
		m.deps = node.Deps{
			FS: m.disk, Bus: w.fed.Bus, Directory: w.fed.Directory.Signed(), Silent: true, Tuning: raftlog.Tuning{
				Heartbeat: 5 * time.Second, CommitInterval: 400 * time.Millisecond, SegmentSize: 256 << 10,
				MemTableSize: 256 << 10, CacheSize: 1 << 20,
			},
		}
		m.fillDisk(50)
		w.machines = append(w.machines, m)
	}
	return w.machines[len(w.machines)-nodes]
}

// useRealDisk gives a machine archives and snapshots by the clock, which a node in memory does not have.
func (m *machine) useRealDisk() {
	m.deps.FS, m.deps.Tuning.DiskReserve, m.deps.ArchiveEvery = nil, 1, 20*time.Second
}

// start starts all nodes that are down, and makes the grant the first time.
func (w *world) start() {
	for _, m := range w.machines {
		if m.node == nil {
			m.start()
		}
	}
	for _, m := range w.machines {
		select {
		case <-m.node.Ready():
		case <-time.After(5 * time.Minute):
			w.t.Fatalf("not ready: %s", m.askAdmin(http.MethodGet, "/readyz", ""))
		}
	}
	time.Sleep(3 * time.Second) // a node looks for peers every two seconds
	if w.grant != "" {
		return
	}
	text := must(w.sh.newClient().Commitment(w.t.Context()))
	w.grant = must(w.sh.newClient().CreateGrant(w.t.Context(), client.GrantRequest{
		RequestID: client.NewRequestID(), Payer: makePerson(shanghai), Beneficiary: makePerson(beijing),
		Relation: "child", Channel: "portal", Proofs: []client.Proof{}, ValidFrom: "2026-06-01",
		Consent: client.Consent{Version: text.Version, Digest: text.Digest, Signature: "c2lnbmF0dXJl"},
	})).GrantID
	w.expectAfter(1)
}

func (w *world) stop() {
	for _, m := range w.machines {
		m.stop()
	}
}

// skip lets time pass with all nodes switched off, which costs nothing. The recording leaves it out.
func (w *world) skip(d time.Duration) {
	w.stop()
	time.Sleep(d)
	w.start()
}

// findNode returns a node of Beijing that leads, or one that does not.
func (w *world) findNode(leads bool) *machine {
	for _, m := range w.machines[:len(w.machines)-1] {
		if l, _ := m.node.Log().Leadership(); l.Leader == leads {
			return m
		}
	}
	panic("Beijing has no such node")
}

func (m *machine) newClient() *client.Client {
	return must(client.New(client.Options{
		Nodes: []string{"http://" + m.cfg.NodeID}, HTTP: &http.Client{Transport: m}, Patience: 15 * time.Second,
		AllowPlaintext: true,
	}))
}

func (m *machine) askAdmin(method, path, body string) string {
	answer := httptest.NewRecorder()
	request := httptest.NewRequest(method, path, strings.NewReader(body))
	request.Header.Set("Content-Type", "application/json")
	request.Header.Set("Gongji-Reason", "a test")
	m.node.Admin().ServeHTTP(answer, request)
	if method == http.MethodPost && answer.Code >= http.StatusBadRequest {
		m.w.t.Fatalf("%s: %d %s", path, answer.Code, answer.Body)
	}
	return answer.Body.String()
}

func makeBill(confirm string) client.PaymentRequest {
	id, child := client.NewRequestID(), makePerson(beijing)
	return client.PaymentRequest{
		RequestID: id, Beneficiary: child, VisitID: id, VisitDate: date.Of(time.Now()).String(), Amount: "1.00",
		Credential:  client.Credential{Type: client.CredentialECredential, HolderIDNumber: child.IDNumber},
		Institution: client.Institution{Code: "H11000000001", Kind: "hospital"}, Purpose: "outpatient", Confirm: confirm,
		Bill: client.Bill{ID: id, Total: "1.00", FundPaid: "0.00", SelfBorne: "1.00"},
	}
}

func (w *world) pay(bill client.PaymentRequest) client.Payment {
	return must(w.bj.newClient().CreatePayment(w.t.Context(), bill))
}

// nodeSealer encrypts in a form that a real node can open.
type nodeSealer struct{ *regiontest.Sealer }

func (nodeSealer) Seal(public, content, additional []byte) ([]byte, []byte, error) {
	suite, key := emm.New(), make([]byte, crypto.KeySize)
	wrapped, err := must(suite.Wrapper(public)).Wrap(key)
	return wrapped, must(suite.AEAD(key)).Seal(nil, make([]byte, crypto.NonceSize), content, additional), err
}

// makeNonsense returns an authentic record of Shanghai with a query that Beijing must reject.
func (w *world) makeNonsense() []byte {
	sent := w.fed.Bus.Records(toBeijing)
	parcel := must(federation.Pack(w.fed.Directory, nodeSealer{w.fed.Regions[shanghai].Sealer}, shanghai,
		federation.Content{
			Time: time.Now(), ParcelID: [federation.IDSize]byte{1}, Protocol: federation.ProtocolInbox,
			To: beijing, Epoch: must(federation.ReadInboxRecord(sent[len(sent)-1].Value)).Header.Epoch,
			Messages: []federation.Message{{Class: federation.Query, Body: []byte("no query")}},
		}))
	return append(make([]byte, federation.TagSize), parcel...)
}

// passMinute brings the load, leaves the note that the backup's job leaves, and scrapes at the minute's end.
func (w *world) passMinute() {
	end := time.Now().Add(time.Minute)
	for i := 0; w.paying && i < 3; i++ {
		_, _ = w.bj.newClient().CreatePayment(w.t.Context(), makeBill(client.ConfirmAuto)) // the metrics say how it went
	}
	time.Sleep(time.Until(end))
	for _, m := range w.machines {
		if last := backup.Last(m.cfg.DataDir); !w.noBackups && (last == nil || time.Since(last.At) >= time.Hour) {
			check(new(backup.Target).Record(m.cfg, &backup.Manifest{At: end, StateAt: end}))
		}
		w.scrape(m)
	}
	w.minutes++
}
