package visit_test

import (
	"testing"

	"gongji/federation"
	"gongji/gateway/internal/formats/wire"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/ledgertest"
)

// TestPeerReportsOnlyItsOwnPremiums: a region can neither take nor free a premium with another region's
// payment, and the replay of a log of release 0.2.0 ignores the message, as that release did.
func TestPeerReportsOnlyItsOwnPremiums(t *testing.T) {
	t.Parallel()
	f, g := ledgertest.PairOf(ledgertest.AtFormat(t, ledger.FormatCovers))
	home, payment := f.Mother.Home, f.ID("p", shanghai)
	report := func(from federation.Region, grantID, use, want string) {
		t.Helper()
		f.Says(from, home, &wirepb.Body{Kind: &wirepb.Body_PremiumUse{PremiumUse: &wirepb.PremiumUse{
			PaymentId: payment, GrantId: grantID, Purpose: string(ledgertest.Premium), State: use,
			Created: ledgertest.Begins.UnixMicro(),
		}}})
		index, err := f.View(home).IndexRecord(g)
		if err != nil {
			t.Fatal(err)
		}
		if got, failed := f.View(home).PremiumStatus(ledgertest.Premium, 2027, index.Beneficiary); failed != nil ||
			got.PaymentID != want {
			t.Errorf("after %s from %s: %+v, %v", use, from, got, failed)
		}
	}
	report(shanghai, g, "taken", "")
	f.Upgrade()
	report(beijing, g, "taken", "")
	report(shanghai, "g-110000-unknown", "taken", "")
	report(shanghai, g, "stolen", "")
	report(shanghai, g, "taken", payment)
	report(beijing, g, "released", payment)
	report(shanghai, g, "released", "")
}

// TestNewFieldsDoNotChangeOldMessage: release 0.2.0 applied these captures, so a replay must.
func TestNewFieldsDoNotChangeOldMessage(t *testing.T) {
	t.Parallel()
	for name, around := range map[string][2]string{
		"empty PremiumUse":          {"", "\xe2\x01\x00"},
		"malformed PremiumAnswer":   {"\xea\x01\x01\xff", ""},
		"invalid text in a look-up": {"\xc2\x02\x03\x52\x01\xff", ""},
		"invalid text in a ticket":  {"\xca\x02\x03\x4a\x01\xff", ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := ledgertest.Family(ledgertest.AtFormat(t, ledger.FormatCovers))
			p := f.Pays(shanghai, f.Mother, "100.00")
			body := wire.Encode(&wirepb.Body{Kind: &wirepb.Body_Capture{Capture: &wirepb.Capture{
				HoldId: f.Payment(p.ID).Legs[0].HoldID, PaymentId: p.ID, ActId: "a", Amount: 10000,
			}}})
			f.Raw(shanghai, beijing, []byte(around[0]+string(body)+around[1]), nil)
			f.WantAccount(f.Son, "100.00", "0.00")
		})
	}
}
