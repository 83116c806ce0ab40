package recovery

import (
	"testing"

	"gongji/federation"
	"gongji/federation/federationtest"
	"gongji/gateway/internal/formats/wire"
	"gongji/gateway/internal/formats/wire/wirepb"
)

// TestOfferOfAnOlderHomeMayBeAWallet: release 0.2.0 has wallets, but does not mark their offers.
func TestOfferOfAnOlderHomeMayBeAWallet(t *testing.T) {
	t.Parallel()
	const home = federation.Region("350100")
	f, err := federationtest.NewFederation()
	if err != nil {
		t.Fatal(err)
	}
	dir, err := f.Directory()
	if err != nil {
		t.Fatal(err)
	}
	unmarked := wire.Encode(&wirepb.Body{Kind: &wirepb.Body_Ticket{
		Ticket: &wirepb.Ticket{Offers: []*wirepb.Offer{{GrantId: "g-1", Region: "110000"}}},
	}})
	sealer := f.Sealers[home]
	message := federation.Message{
		Class: federation.Answer, ID: [federation.IDSize]byte{1}, Body: unmarked,
		PersonsDigest: federation.PersonsDigest(sealer.Hash, [federation.SaltSize]byte{}, nil),
	}
	homes := map[uint16]string{federation.ProtocolWallet - 1: string(home), federation.ProtocolWallet: ""}
	for protocol, want := range homes {
		ticket, err := federation.SignSingle(dir, sealer, home, federation.Content{
			To: "310000", Time: federationtest.Start(), ParcelID: [federation.IDSize]byte{1}, Protocol: protocol,
			Messages: []federation.Message{message},
		})
		if err != nil {
			t.Fatal(err)
		}
		request := &wirepb.HoldRequest{GrantId: "g-1", Ticket: federation.EncodeProof(ticket)}
		if got := newPeerRequest(&wirepb.Body{Kind: &wirepb.Body_HoldRequest{HoldRequest: request}}); got.walletHome != want {
			t.Errorf("with protocol %d, the wallet's home is %q; want %q", protocol, got.walletHome, want)
		}
	}
}
