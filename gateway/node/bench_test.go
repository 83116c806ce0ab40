package node_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"gongji/consensus"
	"gongji/consensus/raftlog"
	"gongji/gateway/client"
	"gongji/gateway/client/admin"
	"gongji/gateway/config"
	"gongji/gateway/internal/simtest/regiontest"
)

// Sizes of the benchmarks.
const (
	benchPersons  = 20_000
	benchPayers   = 32 // platforms that pay at the same time
	benchTime     = 3 * time.Second
	benchPayments = 400
)

// setTuning gives a node the tuning of a real region, without the short logs and snapshots of the tests.
func setTuning(p *testNode) *testNode {
	p.deps.Tuning = raftlog.Tuning{}
	p.cfg.Log.Level = "error"
	p.cfg.Rotation.RecordsPerSecond = 100_000
	return p
}

// newFamilies returns families of one region, in which every second person is a payer and the next one the beneficiary.
func newFamilies(n int) []config.Person {
	var out []config.Person
	for i := range n {
		p := newInsured(shanghai, i%1000, fmt.Sprintf("郑%05d", i), "50000.00")
		if i%2 == 1 {
			p.Scheme, p.Balance, p.YearOpening = "390", "0.00", "0.00"
		}
		p.IDNumber = regiontest.IdentityNumber(fmt.Sprintf("31%04d", i/1000), i%1000)
		out = append(out, p)
	}
	return out
}

// BenchmarkRotation prints what a rotation costs a region: one node with 20,000 persons, payments inside the
// region by 32 platforms at a time. "records/s" is the rate at which the token key's and the data key's records are
// made anew while payments flow and nothing holds the walk back, "payments/s" what is paid without a rotation,
// "records/payment" their ratio, and "paid-meanwhile" the payments' rate during the rotations against the one before.
func BenchmarkRotation(b *testing.B) {
	f := newTestbed(b, beijing, shanghai)
	people := newFamilies(benchPersons)
	p := setTuning(f.newNodes(shanghai, 1, people...)[0])
	startAll(b, p)
	m := &household{sh: dial(b, p)}
	var families []*household
	for i := range benchPayers {
		h := &household{
			sh: m.sh, bj: m.sh, payer: personOf(shanghai, people[2*i]), child: personOf(shanghai, people[2*i+1]),
		}
		h.createGrant(b, h.sh, h.payer)
		families = append(families, h)
	}
	for b.Loop() {
		before := payDuring(b, families, func() { <-time.After(benchTime) })
		var records int64
		began := time.Now()
		during := payDuring(b, families, func() {
			records = p.rotateKey(b, "token") + p.rotateKey(b, "data")
		})
		rate := float64(records) / time.Since(began).Seconds()
		b.ReportMetric(rate, "records/s")
		b.ReportMetric(before, "payments/s")
		b.ReportMetric(rate/before, "records/payment")
		b.ReportMetric(during/before, "paid-meanwhile")
	}
}

// rotateKey rotates a key and returns how many records were changed.
func (p *testNode) rotateKey(b *testing.B, use string) int64 {
	b.Helper()
	if code := p.postAdmin("/admin/v1/keys/rotate", `{"use":"`+use+`","operator":"li"}`); code != http.StatusOK {
		b.Fatalf("rotation: %d", code)
	}
	var at admin.KeysAtRest
	until(b, "the rotation has ended", func() bool {
		_, answer := p.askAdmin(http.MethodGet, "/admin/v1/keys/rotation")
		return json.Unmarshal(answer, &at) == nil && at.Rotation != nil && at.Rotation.Stage == "done" &&
			at.Rotation.Use == use
	})
	return at.Rotation.Changed
}

// payDuring lets every family pay one bill after another while act runs, and returns the captured payments per second.
func payDuring(b *testing.B, families []*household, act func()) float64 {
	b.Helper()
	var paid atomic.Int64
	stop := make(chan struct{})
	var group sync.WaitGroup
	began := time.Now()
	for _, h := range families {
		group.Go(func() {
			for {
				select {
				case <-stop:
					return
				default:
				}
				h.payBill(b)
				paid.Add(1)
			}
		})
	}
	act()
	rate := float64(paid.Load()) / time.Since(began).Seconds()
	close(stop)
	group.Wait()
	return rate
}

// payBill makes one small payment and waits until it is captured.
func (m *household) payBill(b *testing.B) {
	b.Helper()
	f := m.newBill(client.NewRequestID())
	f.Amount, f.Confirm = "0.10", client.ConfirmAuto
	p, err := m.sh.CreatePayment(b.Context(), f)
	for err == nil && (p.Status == client.PaymentCapturing || p.Status == client.PaymentHeld) {
		p, err = m.sh.Payment(b.Context(), p.PaymentID)
	}
	if err == nil && p.Status != client.PaymentCaptured {
		err = fmt.Errorf("%s: %+v", p.Status, p.Declines)
	}
	if err != nil {
		b.Error(err)
	}
}

// BenchmarkEvidence prints what receipts and evidence cost: one payment after another, between two regions,
// which keep what the other one signed, and inside one region, where nobody else signs anything. "evidence-B" are the
// bytes of evidence in the state of both regions for each payment, "archive-B" those of the archives' files, "other-B"
// what else the payment leaves in both states, and "time-ratio" the time of a payment between the regions against one
// inside. That ratio has the way over the bus in it, too: without evidence there is no such payment to measure.
func BenchmarkEvidence(b *testing.B) {
	f := newTestbed(b, beijing, shanghai)
	payer, child := newInsured(beijing, 901, "欧阳甲", "50000.00"), newInsured(shanghai, 902, "司徒乙", "0.00")
	local, near := newInsured(shanghai, 903, "上官丙", "50000.00"), newInsured(shanghai, 904, "诸葛丁", "0.00")
	child.Scheme, near.Scheme = "390", "390"
	sh, bj := setTuning(f.newNodes(shanghai, 1, local, child, near)[0]), setTuning(f.newNodes(beijing, 1, payer)[0])
	both := []*testNode{sh, bj}
	for _, p := range both {
		p.cfg.Evidence.ArchiveMessages, p.deps.ArchiveEvery = 1, 100*time.Millisecond
	}
	startAll(b, both...)
	far := &household{sh: dial(b, sh), bj: dial(b, bj), payer: personOf(beijing, payer), child: personOf(shanghai, child)}
	home := &household{sh: far.sh, payer: personOf(shanghai, local), child: personOf(shanghai, near)}
	far.createGrant(b, far.bj, far.payer)
	home.createGrant(b, home.sh, home.payer)
	for b.Loop() {
		inside := timePayments(b, home)
		evidence, other := stateBytes(b, both)
		archived := archiveBytes(b, both)
		outside := timePayments(b, far)
		until(b, "the archives stand still", func() bool {
			before := archiveBytes(b, both)
			<-time.After(time.Second)
			return archiveBytes(b, both) == before
		})
		after, rest := stateBytes(b, both)
		b.ReportMetric(float64(after-evidence)/benchPayments, "evidence-B")
		b.ReportMetric(float64(rest-other)/benchPayments, "other-B")
		b.ReportMetric(float64(archiveBytes(b, both)-archived)/benchPayments, "archive-B")
		b.ReportMetric(outside.Seconds()/inside.Seconds(), "time-ratio")
	}
}

func timePayments(b *testing.B, m *household) time.Duration {
	b.Helper()
	began := time.Now()
	for range benchPayments {
		m.payBill(b)
	}
	return time.Since(began)
}

// stateBytes returns the bytes of keys and values in the states of some nodes: those of evidence, and all others.
func stateBytes(b *testing.B, places []*testNode) (int64, int64) {
	b.Helper()
	var evidence, other int64
	for _, p := range places {
		err := p.node.Log().ReadStale(func(r consensus.Reader) error {
			r.Scan(nil, nil, func(key, value []byte) bool {
				switch key[0] {
				case 'e', 'V', 'I', 'o', 'W', 'E': // parcels, receipts, index, sent messages, requests, archives and salts
					evidence += int64(len(key) + len(value))
				default:
					other += int64(len(key) + len(value))
				}
				return true
			})
			return nil
		})
		if err != nil {
			b.Fatal(err)
		}
	}
	return evidence, other
}

// archiveBytes returns the bytes of the files of evidence.
func archiveBytes(b *testing.B, places []*testNode) int64 {
	b.Helper()
	var sum int64
	for _, p := range places {
		found, err := filepath.Glob(filepath.Join(p.cfg.DataDir, "evidence", "*"))
		if err != nil {
			b.Fatal(err)
		}
		for _, path := range found {
			if info, err := os.Stat(path); err == nil {
				sum += info.Size()
			}
		}
	}
	return sum
}
