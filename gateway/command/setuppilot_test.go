package command_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"gongji/crypto/keyfile"
	"gongji/crypto/sm/emm"
	"gongji/federation"
	"gongji/gateway/internal/domain/operator"
	"gongji/gateway/internal/formats/papers"
)

// TestSharedBankAccountNeedsConfirmation: a region that has copied another one's bank account is admitted only
// with --shared-account, whether it comes in the same command or later. The signers see that the account is shared.
func TestSharedBankAccountNeedsConfirmation(t *testing.T) {
	t.Parallel()
	f, ring := newFounding(t), keyfile.NewMemory(emm.New())
	fingerprints := map[string]string{}
	for _, code := range []string{"110000", "310000"} {
		f.must("office invite " + code + " --name R --out @invite" + asAuthority + f.brokers)
		keys := f.newKeys(ring, code)
		text := keys.sign(papers.JoinRequest{
			Invitation: f.readFile("invite"), CSR: keys.csr,
			Offer: federation.Member{Code: federation.Region(code), Name: "R", Keys: keys.keys},
			Bank:  federation.BankAccount{Number: "62001111", Holder: "Fund " + code, Bank: "Bank"},
		})
		paper, err := papers.Read[papers.JoinRequest](text)
		f.check(err)
		f.write(code, string(text))
		fingerprints[code] = paper.Fingerprint(emm.New())
	}
	admit := func(codes ...string) string {
		line := "office admit --with all --make --replicas 1" + asAuthority + f.brokers
		for _, code := range codes {
			line += " --fingerprint " + fingerprints[code]
		}
		return line + " @" + strings.Join(codes, " @")
	}
	const refusal = `110000 and 310000 would have the same bank account "62001111".*--shared-account`
	f.mustRefuse(admit("110000", "310000"), refusal)
	if out := f.must(admit("110000")); strings.Contains(out, "no clearing transfer") {
		t.Errorf("the region has a bank account: %s", out)
	}
	f.mustRefuse(admit("310000"), refusal)
	if strings.Contains(f.read("office/draft.json"), "310000") {
		t.Error("the draft has the rejected region")
	}
	f.must(admit("310000") + " --shared-account")
	f.must(signAs("a"), `110000 and 310000 SHARE THE BANK ACCOUNT "62001111"`)
}

// TestAdmissionWithoutBankAccountNamesTheConsequence: the authority learns what is missing, and how to add it.
func TestAdmissionWithoutBankAccountNamesTheConsequence(t *testing.T) {
	t.Parallel()
	f := newFounding(t)
	f.must("office invite 110000 --name R --out @invite" + asAuthority + f.brokers)
	keys := f.newKeys(keyfile.NewMemory(emm.New()), "110000")
	text := keys.sign(papers.JoinRequest{
		Invitation: f.readFile("invite"), CSR: keys.csr,
		Offer: federation.Member{Code: "110000", Name: "R", Keys: keys.keys},
	})
	paper, err := papers.Read[papers.JoinRequest](text)
	f.check(err)
	f.write("request", string(text))
	f.must("office admit @request --make --replicas 1 --fingerprint "+paper.Fingerprint(emm.New())+asAuthority+f.brokers,
		"110000: no clearing transfer can reach .* gateway directory alias")
}

// TestFingerprintCoversTheCard: another passphrase or recovery key changes a card's fingerprint. A card of
// release 0.6.0 keeps the fingerprint that its owner has noted.
func TestFingerprintCoversTheCard(t *testing.T) {
	t.Parallel()
	f := &founding{trial: &trial{t: t, dir: t.TempDir()}}
	f.copyOfficers(&officersOfSetup)
	f.write("three", "the third passphrase")
	enrolled := lastFingerprint(f.mustAs("chen", "operators enroll --name chen --key @chen --out @again.card "+
		"--passphrase-file @three "+officersOfSetup.flags))
	var cards [3]operator.Card
	for i, name := range []string{"chen.card", "again.card", "lin.card"} {
		f.check(json.Unmarshal(f.readFile(name), &cards[i]))
	}
	first, again, swapped := cards[0], cards[1], cards[1]
	swapped.Recovery = cards[2].Recovery
	fingerprintOf := func(c operator.Card) string { return papers.Fingerprint(emm.New(), c.Identity(emm.New().Sum)) }
	if enrolled != fingerprintOf(again) || enrolled == fingerprintOf(first) || enrolled == fingerprintOf(swapped) {
		t.Errorf("%s is not the fingerprint of the whole card", enrolled)
	}
	first.Salt = []byte("sixteen old byte")
	if fingerprintOf(first) != papers.Fingerprint(emm.New(), first.Public) {
		t.Error("an older card has a new fingerprint")
	}
	if said, _ := f.as("lin", "operators add @again.card --role auditor"); !strings.Contains(said, "without --officer") {
		t.Errorf("an officer's card is accepted for another role: %s", said)
	}
}

// TestApprovalSavesTheCA: an officer sees the fingerprints of the cards, and gets the region's CA to pass on.
// Another region's ca.crt is neither replaced nor recommended.
func TestApprovalSavesTheCA(t *testing.T) {
	t.Parallel()
	f := newFounding(t)
	f.copyChanged("region.yaml", "region.yaml", ", n2=127.0.0.1", "")
	own := lastFingerprint(f.must("region create @region.yaml --dir @n1"))
	f.start("n1", 0)
	f.awaitFounder()
	approve := fmt.Sprintf("region approve --fingerprint %s,%s", f.invitation, own)
	said := f.mustAs("chen", approve)
	if !strings.Contains(said, f.path("ca.crt")) || f.read("ca.crt") != f.read("safe/authority/ca.crt") {
		t.Errorf("the CA is not saved: %s", said)
	}
	var card operator.Card
	f.check(json.Unmarshal(f.readFile("lin.card"), &card))
	if !strings.Contains(said, papers.Fingerprint(emm.New(), card.Identity(emm.New().Sum))) {
		t.Errorf("the plan lacks the fingerprint of a card: %s", said)
	}
	f.write("ca.crt", "another region")
	if said = f.mustAs("lin", approve); !strings.Contains(said, "lin-ca.crt") || f.read("ca.crt") != "another region" {
		t.Errorf("the other CA is replaced or recommended: %s", said)
	}
}
