package overapi_test

import (
	"testing"

	"gongji/consensus"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/serving/search"
)

// paymentScans counts the scans of payments' records.
type paymentScans struct {
	consensus.Reader

	count int
}

func (s *paymentScans) Scan(lo, hi []byte, visit func(key, value []byte) bool) {
	if lo[0] == state.KeyPayment {
		s.count++
	}
	s.Reader.Scan(lo, hi, visit)
}

func (c *cashier) scansPayments(word string) bool {
	c.t.Helper()
	s, scans := c.Regions[c.at].Service, new(paymentScans)
	_, _, err := s.ReadAnyState(c.t.Context(), func(v ledger.View) error {
		scans.Reader, v.State = v.State, scans
		self := string(c.at)
		f := search.Finder{View: v, Vault: s.Vault, Self: self, Asker: self, Now: s.Now(), Ask: &wirepb.Search{Word: word}}
		_, failed := f.Find(c.t.Context())
		return failed
	})
	if err != nil {
		c.t.Fatal(err)
	}
	return scans.count > 0
}

// TestRejectedRequestIsFoundWithoutAScan: many IDs also have the form of a passport's number.
func TestRejectedRequestIsFoundWithoutAScan(t *testing.T) {
	t.Parallel()
	withCashier(t, func(c *cashier) {
		bill := changed(withBillID(c.withWrongPatient(c.newBill()), "B20270001"), "request_id", "R20270001")
		c.wantShown(c.want("settle", bill, wrongCredential))
		for word, want := range map[string]bool{"B20270001": false, "R20270001": false, "E20270001": true} {
			if got := c.scansPayments(word); got != want {
				t.Errorf("%s scans the payments: %t, want %t", word, got, want)
			}
		}
	})
}
