//go:build integration && unix

package main_test

import (
	"testing"
	"time"

	"gongji/gateway/client"
	"gongji/testnet/topology"
)

// useWallets tops up a wallet in each kind of core system, pays from it, and leaves it with money. The
// caller's check then compares the wallets with the core systems' own tables.
func useWallets(t *testing.T, s topology.Session, pairs []topology.Pair) {
	t.Helper()
	_, mother := topology.WalletPeople()
	used := map[string]bool{}
	for _, pair := range pairs {
		if !used[pair.Payer.Region] {
			used[pair.Payer.Region], pair.Beneficiary = true, mother
			useWallet(t, s, pair)
		}
	}
	if len(used) != len(s.Regions) {
		t.Fatalf("wallets were used only in %v", used)
	}
}

func useWallet(t *testing.T, s topology.Session, pair topology.Pair) {
	t.Helper()
	ctx, home := t.Context(), newClient(t, apiAddresses(s, pair.Payer.Region, "")...)
	text, err := home.Commitment(ctx)
	must(t, err)
	g, err := home.CreateGrant(ctx, client.GrantRequest{
		RequestID: client.NewRequestID(), Payer: pair.Payer.ForAPI(), Beneficiary: pair.Beneficiary.ForAPI(),
		Relation: "parent", Channel: "portal", ValidFrom: "2020-01-01", Funding: client.FundingVirtualLimit,
		Consent: client.Consent{Version: text.Version, Digest: text.Digest, Signature: "c3ludGhldGlj"},
	})
	must(t, err)
	for _, id := range []string{"first", "second", "first"} {
		for made := (client.TopUp{Status: client.TopUpRequested}); made.Status == client.TopUpRequested; {
			made, err = home.CreateTopUp(ctx, g.GrantID, client.TopUpRequest{RequestID: id, Amount: "50.00"})
			must(t, err)
		}
	}
	var paid client.Payment
	for until := time.Now().Add(time.Minute); paid.Status != client.PaymentCaptured; <-time.After(50 * time.Millisecond) {
		visit := newClient(t, apiAddresses(s, pair.Visit, "")...)
		if paid.Status == client.PaymentCapturing {
			paid, err = visit.Payment(ctx, paid.PaymentID)
		} else { // the patient's home may not know the grant yet
			request := paymentRequest(pair)
			request.Grants, request.Confirm = []string{g.GrantID}, client.ConfirmAuto
			paid, err = visit.CreatePayment(ctx, request)
		}
		if err != nil || time.Now().After(until) {
			t.Fatalf("%+v, %v", paid, err)
		}
	}
	if g, err = home.Grant(ctx, g.GrantID); err != nil || g.Limit != "100.00" || g.LimitLeft != "20.00" {
		t.Fatalf("the wallet in %s has %s of %s: %v", pair.Payer.Region, g.LimitLeft, g.Limit, err)
	}
}
