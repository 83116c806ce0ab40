package overapi_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"gongji/consensus"
	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/simtest/regiontest"
)

func hospitalRecord(code string) ledger.InstitutionRecord {
	return ledger.InstitutionRecord{
		Code: code, Name: "示例医院", Kind: policy.KindHospital, Purposes: []policy.Purpose{policy.PurposeOutpatient},
	}
}

// fillTable puts the hospitals T0, T1 and so on into a region's table.
func fillTable(tb testing.TB, r *regiontest.Region, n int) {
	tb.Helper()
	all := make([]ledger.InstitutionRecord, n)
	for i := range all {
		all[i] = hospitalRecord(fmt.Sprint("T", i))
	}
	for batch := range slices.Chunk(all, ledger.InstitutionBatchMax) {
		if _, err := r.Put(tb.Context(), &ledger.SetInstitutions{Put: batch}); err != nil {
			tb.Fatal(err)
		}
	}
}

// bindInBeijing returns a patient who has a grant.
func (w *world) bindInBeijing() regiontest.Person {
	w.t.Helper()
	payer, patient := regiontest.NewEmployee("110000", "张一", 1, 900_000), regiontest.NewResident("110000", "张二", 2)
	w.openAccounts(payer, patient)
	w.makeGrant(payer, patient)
	return patient
}

// payInstitution returns the status of a payment in Beijing, or its error code.
func (w *world) payInstitution(patient regiontest.Person, code string) string {
	w.t.Helper()
	body := w.paymentBody(regiontest.Beijing, patient, "1.00")
	body["institution"] = object{"code": code, "kind": "hospital"}
	_, p, refusal := postJSON[client.Payment](w, regiontest.Beijing, "/v1/payments", body)
	return p.Status + refusal
}

// TestTableOfInstitutions: an entry counts from its first to its last day and takes precedence over the rules.
func TestTableOfInstitutions(t *testing.T) {
	t.Parallel()
	withFederation(t, regiontest.Config{Codes: []federation.Region{regiontest.Beijing}}, func(w *world) {
		const inRules, refused = "H11000000001", "institution_not_designated"
		r, patient, today := w.Regions[regiontest.Beijing], w.bindInBeijing(), date.Of(time.Now())
		for _, c := range []struct {
			code   string
			change func(*ledger.InstitutionRecord)
			want   string
		}{
			{"H1", func(i *ledger.InstitutionRecord) { i.From, i.Until = today, today }, "held"},
			{"H1", func(i *ledger.InstitutionRecord) { i.From = today + 1 }, refused},
			{"H1", func(i *ledger.InstitutionRecord) { i.Until = today - 1 }, refused},
			{"H1", func(i *ledger.InstitutionRecord) { i.Kind = policy.KindPharmacy }, refused},
			{"H1", func(i *ledger.InstitutionRecord) { i.Purposes[0] = policy.PurposeDrug }, refused},
			{"H1", func(*ledger.InstitutionRecord) {}, "held"},
			{inRules, func(i *ledger.InstitutionRecord) { i.Until = today - 1 }, refused},
		} {
			entry := hospitalRecord(c.code)
			c.change(&entry)
			_, err := r.Put(w.t.Context(), &ledger.SetInstitutions{Put: []ledger.InstitutionRecord{entry}})
			if got := w.payInstitution(patient, c.code); err != nil || got != c.want {
				w.t.Errorf("%+v: %s, %v", entry, got, err)
			}
		}
		_, err := r.Put(w.t.Context(), &ledger.SetInstitutions{Remove: []string{"H1", inRules}})
		if err != nil || w.payInstitution(patient, "H1") != refused || w.payInstitution(patient, inRules) != "held" {
			w.t.Errorf("after the removal, only the rules must apply: %v", err)
		}
	})
}

// TestTaxOfficeOfTheTable: a premium goes to a tax office of the table only if the rules have no valid one.
func TestTaxOfficeOfTheTable(t *testing.T) {
	t.Parallel()
	withFederation(t, regiontest.Config{Codes: []federation.Region{regiontest.Beijing}}, func(w *world) {
		r, today := w.Regions[regiontest.Beijing], date.Of(time.Now())
		rules := &policy.Rules{Institutions: []policy.Institution{
			{Code: "Z", Kind: policy.KindTax, Purposes: policy.PremiumPurposes()},
		}}
		office := func(code string, until date.Date) ledger.InstitutionRecord {
			return ledger.InstitutionRecord{
				Code: code, Name: "示例税务局", Kind: policy.KindTax, Purposes: policy.PremiumPurposes(), Until: until,
			}
		}
		check := func(want string, entries ...ledger.InstitutionRecord) {
			_, err := r.Put(w.t.Context(), &ledger.SetInstitutions{Put: entries})
			var got string
			err = errors.Join(err, r.ReadState(func(v ledger.View) error {
				var failed error
				got, failed = v.TaxOffice(rules, policy.PurposeResidentPremium, today)
				return failed
			}))
			if err != nil || got != want {
				w.t.Errorf("got %q, want %q: %v", got, want, err)
			}
		}
		check("Z", office("A", today-1), office("B", 0))
		check("B", office("Z", today-1))
		check("", hospitalRecord("B"))
	})
}

// countingLog counts the entries of the table that are read.
type countingLog struct {
	consensus.Log

	reads *atomic.Int64
}

func (l countingLog) Read(ctx context.Context, view func(consensus.Reader) error) error {
	return l.Log.Read(ctx, func(r consensus.Reader) error { return view(countingReader{r, l.reads}) })
}

func (l countingLog) ReadStale(view func(consensus.Reader) error) error {
	return l.Log.ReadStale(func(r consensus.Reader) error { return view(countingReader{r, l.reads}) })
}

type countingReader struct {
	state consensus.Reader
	reads *atomic.Int64
}

func (r countingReader) count(key []byte) {
	if key[0] == state.KeyInstitution {
		r.reads.Add(1)
	}
}

func (r countingReader) Get(key []byte) ([]byte, bool) {
	r.count(key)
	return r.state.Get(key)
}

func (r countingReader) Scan(lo, hi []byte, visit func(key, value []byte) bool) {
	r.state.Scan(lo, hi, func(key, value []byte) bool {
		r.count(key)
		return visit(key, value)
	})
}

// TestPaymentReadsOneInstitution: a full table costs a payment no more reads than a small one, and it accepts a
// new entry only in place of another.
func TestPaymentReadsOneInstitution(t *testing.T) {
	t.Parallel()
	var reads atomic.Int64
	c := regiontest.Config{
		Codes: []federation.Region{regiontest.Beijing},
		Log:   func(_ federation.Region, l consensus.Log) consensus.Log { return countingLog{l, &reads} },
	}
	withFederation(t, c, func(w *world) {
		r, patient := w.Regions[regiontest.Beijing], w.bindInBeijing()
		for _, size := range []int{10, policy.DesignationsMax} {
			fillTable(w.t, r, size)
			reads.Store(0)
			if got := w.payInstitution(patient, "T7"); got != "held" || reads.Load() != 1 {
				w.t.Errorf("%d institutions: %s after %d reads", size, got, reads.Load())
			}
		}
		another := &ledger.SetInstitutions{Put: []ledger.InstitutionRecord{hospitalRecord("H1")}}
		if _, err := r.Put(w.t.Context(), another); !errors.Is(err, regiontest.ErrRefused) {
			w.t.Errorf("an entry above the limit: %v", err)
		}
		another.Remove = []string{"T7"}
		if _, err := r.Put(w.t.Context(), another); err != nil {
			w.t.Errorf("an entry in place of another: %v", err)
		}
	})
}

// BenchmarkQuoteByInstitutions uses quotes, which run all checks of a payment and write nothing. Writes would measure
// the test log, whose state is a sorted slice.
func BenchmarkQuoteByInstitutions(b *testing.B) {
	for _, size := range []int{10, policy.DesignationsMax} {
		b.Run(fmt.Sprint(size), func(b *testing.B) {
			f, err := regiontest.New(regiontest.Config{Codes: []federation.Region{regiontest.Beijing}})
			if err != nil {
				b.Fatal(err)
			}
			f.Start(b)
			r := f.Regions[regiontest.Beijing]
			fillTable(b, r, size)
			payer, patient := regiontest.NewEmployee("110000", "张一", 1, 90_000_000), regiontest.NewResident("110000", "张二", 2)
			if err = r.OpenAccounts(b.Context(), payer, patient); err == nil {
				_, err = r.MakeGrant(b.Context(), payer, patient)
			}
			if err != nil {
				b.Fatal(err)
			}
			for n := 0; b.Loop(); n++ {
				q := r.PaymentRequest(patient, "visit", "0.01")
				q.Institution.Code = fmt.Sprint("T", n%size)
				if p, err := r.Service.Quote(b.Context(), q); err != nil || p.Status != "held" {
					b.Fatalf("%+v, %v", p, err)
				}
			}
		})
	}
}
