package hostile

// This file has the fourth member with its list of attacks.

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"time"

	"google.golang.org/protobuf/encoding/protowire"

	"gongji/federation"
	"gongji/gateway/client"
	"gongji/testnet/topology"
)

// FourthMember is a fourth member with valid keys that attacks the others. It is for one goroutine; only its flood runs
// beside.
type FourthMember struct {
	*Insider

	facts   Facts
	attacks []Attack
	flood   *flood // under way, or nil
}

// NewFourthMember opens the member's keys in the testnet's folder. The member must be in the directory already.
func NewFourthMember(data string, brokers ...string) (*FourthMember, error) {
	m, err := Open(data, topology.FourthRegion)
	if err != nil {
		return nil, err
	}
	return &FourthMember{Insider: NewInsider(m, NewLanes(brokers...))}, nil
}

// Close ends a flood and closes keys and connections.
func (x *FourthMember) Close() error {
	_, err := x.stopFlood()
	x.Bus.Close()
	return errors.Join(err, x.Member.Close())
}

// Attacks makes the list of attacks on the payments, holds and grants in facts. It gets a genuine ticket first, as a
// visit region may.
func (x *FourthMember) Attacks(ctx context.Context, facts Facts) ([]Attack, error) {
	x.facts, x.attacks = facts, nil
	for _, r := range topology.Regions() {
		if err := x.ReadSecret(ctx, federation.Region(r.Code)); err != nil {
			return nil, err
		}
	}
	if err := x.addInventedVisits(ctx); err != nil {
		return nil, err
	}
	x.addLies()
	x.addQuestions()
	if err := x.addReplays(ctx); err != nil {
		return nil, err
	}
	if err := x.addForgeries(ctx); err != nil {
		return nil, err
	}
	x.addLinkBreaks()
	return x.attacks, nil
}

// errAttack: the list has no attack at that place.
var errAttack = errors.New("hostile: there is no such attack")

// Send plays the attack at that place of the list, and returns the offset of its record.
func (x *FourthMember) Send(ctx context.Context, place int) (int64, error) {
	if place < 0 || place >= len(x.attacks) {
		return 0, errAttack
	}
	a := &x.attacks[place]
	parcel, err := a.parcel()
	if err != nil {
		return 0, err
	}
	records := [][]byte{x.Wrap(a.At, parcel)}
	if a.tag != nil {
		records[0] = slices.Concat(a.tag, parcel)
	}
	if a.isTwice {
		records = append(records, records[0])
	}
	first, err := x.Bus.Put(ctx, federation.Inbox(a.At), records...)
	return first + int64(len(records)) - 1, err
}

func (x *FourthMember) addAttack(a Attack) { x.attacks = append(x.attacks, a) }

// addMessageAttack adds an attack by one message in the member's own name.
func (x *FourthMember) addMessageAttack(a Attack, class federation.Class, body, who []byte) {
	a.Peer = x.Self
	if a.Event == "" {
		a.Event, a.Counter = messageEvent, messagesRefused
	}
	a.parcel = func() ([]byte, error) {
		if class == federation.Numbered {
			return x.NewParcel(a.At, x.NewNumbered(a.At, body, who))
		}
		return x.NewParcel(a.At, x.NewMessage(class, body, who))
	}
	x.addAttack(a)
}

// addInventedVisits adds holds for visits that never were, of a real beneficiary with a correct grant id.
func (x *FourthMember) addInventedVisits(ctx context.Context) error {
	f := &x.facts
	payment := x.NewID("p")
	ticket, err := x.LookUp(ctx, f.beneficiaryHome(), payment, ClearPerson(f.Pair.Beneficiary), time.Now().Add(time.Hour))
	if err != nil {
		return err
	}
	list, err := x.Attempts(ctx, Target{
		Beneficiary: f.Pair.Beneficiary, PayerHome: f.payerHome(), Grant: f.Grant, OtherGrant: f.OtherGrant,
	}, ticket, payment)
	for _, a := range list {
		x.addMessageAttack(Attack{
			Kind: Invent, Name: "with " + a.Name, At: f.payerHome(), Event: ticketEvent, Reason: a.Why,
			Attr: "hold", Value: a.Hold.ID, Counter: ticketsRefused,
		}, federation.Numbered, a.Hold.Body(), a.Hold.Persons)
	}
	return err
}

// addLies adds messages about holds, payments and grants of other regions.
func (x *FourthMember) addLies() {
	f := &x.facts
	who := ClearPerson(f.Pair.Beneficiary)
	lie := func(kind Kind, name string, at federation.Region, reason, id string, body, who []byte) {
		x.addMessageAttack(Attack{Kind: kind, Name: name, At: at, Reason: reason, Attr: "id", Value: id}, federation.Numbered,
			body, who)
	}
	of := func(kind protowire.Number, fields FieldValues) []byte { return EncodeBody(kind, EncodeFields(fields)) }
	home, wanted := f.payerHome(), x.NewID("r")
	lie(Capture, "a capture of an open hold", home, "hold_not_own", f.Open.Hold,
		of(KindCapture, FieldValues{1: f.Open.Hold, 2: f.Open.Payment, 3: x.NewID("a"), 4: int64(HoldFen)}), nil)
	lie(Capture, "a second capture of a captured hold", home, "hold_not_own", f.Captured.Hold,
		of(KindCapture, FieldValues{1: f.Captured.Hold, 2: f.Captured.Payment, 3: x.NewID("a"), 4: int64(HoldFen)}), nil)
	lie(Capture, "a release of an open hold", home, "hold_not_own", f.Open.Hold,
		of(KindRelease, FieldValues{1: f.Open.Hold, 2: f.Open.Payment, 3: x.NewID("a")}), nil)
	lie(Capture, "a refund of another region's capture", home, "refund_not_own", wanted,
		of(KindRefund, FieldValues{1: wanted, 2: f.Captured.Hold, 3: f.Captured.Payment, 4: int64(HoldFen)}), nil)
	lie(Lie, "a hold for another region's payment", home, "hold_not_own", "h-"+f.Pair.Visit+"-x",
		Hold{ID: "h-" + f.Pair.Visit + "-x", Payment: "p-" + f.Pair.Visit + "-x", Grant: f.Grant, Amount: 1}.Body(), who)
	lie(Lie, "a response for another region's leg", f.visitRegion(), "payment_not_own", f.Open.Hold,
		of(KindHoldAnswer, FieldValues{1: f.Open.Hold, 2: int64(1)}), nil)
	lie(Lie, "an outcome of another region's leg", f.visitRegion(), "payment_not_own", f.Captured.Hold,
		of(KindOutcome, FieldValues{1: f.Captured.Hold, 3: "capture_failed"}), nil)
	lie(Lie, "a revocation of another region's grant", f.beneficiaryHome(), "grant_not_own", f.Grant,
		of(KindGrantNotice, FieldValues{1: f.Grant, 2: int64(99), 4: "revoked", 5: "2000-01-01"}), who)
	lie(Lie, "a consent to another region's grant",
		home, "grant_not_own", f.Grant, of(KindGrantConsent, FieldValues{1: f.Grant}),
		who)
	lie(Lie, "a mandate on another region's grant", f.beneficiaryHome(), "mandate_not_own", "m-"+f.Pair.Payer.Region+"-x",
		of(KindMandateNotice, FieldValues{
			1: "m-" + f.Pair.Payer.Region + "-x", 2: f.Grant, 3: int64(1), 4: "resident_premium", 5: "active",
		}), who)
	x.addMessageAttack(Attack{Kind: Lie, Name: "a query sent as a numbered message", At: home, Reason: "not_understood"},
		federation.Numbered, of(KindLookUp, FieldValues{1: x.NewID("p"), 2: int64(1)}), who)
	x.addMessageAttack(Attack{Kind: Lie, Name: "a capture sent as a query", At: home, Reason: "class"},
		federation.Query, of(KindCapture, FieldValues{1: f.Open.Hold, 2: f.Open.Payment, 4: int64(HoldFen)}), nil)
	x.addMessageAttack(Attack{Kind: Lie, Name: "unreadable person data", At: home, Reason: "persons_unreadable"},
		federation.Numbered, of(KindGrantConsent, FieldValues{1: x.NewID("g")}), []byte{0xff, 0xff, 0xff})
}

// addQuestions adds questions about other regions' persons: their grants, and what was paid under them.
func (x *FourthMember) addQuestions() {
	f := &x.facts
	who, renamed := ClearPerson(f.Pair.Beneficiary), f.Pair.Beneficiary
	renamed.Region = f.Pair.Visit // another home than the real one
	lookUp := func(fields FieldValues) []byte {
		fields[1], fields[2], fields[3] = x.NewID("p"), int64(HoldFen), int64(HoldFen)
		fields[9] = time.Now().Add(time.Hour).UnixMicro()
		return EncodeBody(KindLookUp, EncodeFields(fields))
	}
	ask := func(name string, at federation.Region, reason, id string, body, who []byte) {
		x.addMessageAttack(Attack{Kind: Ask, Name: name, At: at, Reason: reason, Attr: "id", Value: id}, federation.Query,
			body, who)
	}
	ask("a lookup without a credential", f.beneficiaryHome(), "look_up", "remote_use_required",
		lookUp(FieldValues{5: "none"}), who)
	ask("a lookup with a mismatched identity", f.beneficiaryHome(), "look_up", "identity_mismatch",
		lookUp(FieldValues{5: client.CredentialECredential}), ClearPerson(renamed))
	ask("a lookup that names another person's grant", f.beneficiaryHome(), "grant_not_own", f.OtherGrant,
		lookUp(FieldValues{5: client.CredentialECredential, 7: f.OtherGrant, 8: int64(1)}), who)
	ask("a quote under another person's grant", f.payerHome(), "grant_not_own", f.OtherGrant,
		EncodeBody(KindQuote, EncodeFields(FieldValues{
			1: f.OtherGrant, 2: int64(HoldFen), 3: "outpatient", 4: "H1",
			5: "v",
		})), who)
	day := time.Now().UTC().Format(time.DateOnly)
	x.addMessageAttack(Attack{
		Kind: Ask, Name: "a statement for another region's person", At: f.payerHome(),
		Reason: "statement_not_own",
	},
		federation.Query, EncodeBody(KindStatementAsk, EncodeFields(FieldValues{1: f.Grant, 2: day, 3: day})), who)
	stale := Attack{
		Kind: Ask, Name: "an outdated query", At: f.beneficiaryHome(), Peer: x.Self, Event: messageEvent,
		Reason:  "query_stale",
		Counter: messagesRefused,
	}
	stale.parcel = func() ([]byte, error) {
		m := x.NewMessage(federation.Query, lookUp(FieldValues{5: client.CredentialECredential}), who)
		return x.Pack(f.beneficiaryHome(), federation.Content{
			Time: time.Now().Add(-time.Minute), Messages: []federation.Message{m},
		})
	}
	x.addAttack(stale)
}

// addLinkBreaks adds the attacks that end a link: one is forked, and another begun anew. No message on them counts any
// more.
func (x *FourthMember) addLinkBreaks() {
	f := &x.facts
	broken := func(name string, at federation.Region, why string, parcel func() ([]byte, error)) {
		x.addAttack(Attack{
			Kind: Break, Name: name, At: at, Peer: x.Self, Event: linkEvent, Reason: why, Counter: linkStopped,
			Stage: StageLinkBreaks, parcel: parcel,
		})
	}
	body := func() []byte {
		return EncodeBody(KindCapture, EncodeFields(FieldValues{
			1: f.Open.Hold, 2: f.Open.Payment, 3: x.NewID("a"),
			4: int64(HoldFen),
		}))
	}
	broken("the last number again with different content", f.visitRegion(), "forked", func() ([]byte, error) {
		said := x.SentLinks[f.visitRegion()]
		said.Last-- // the chain's digest differs in any case
		x.SentLinks[f.visitRegion()] = said
		return x.NewParcel(f.visitRegion(), x.NewNumbered(f.visitRegion(), body(), nil))
	})
	broken("an epoch that was never agreed", f.beneficiaryHome(), "new_epoch", func() ([]byte, error) {
		return x.Pack(f.beneficiaryHome(), federation.Content{Epoch: 77})
	})
	for _, at := range []federation.Region{f.payerHome(), f.beneficiaryHome(), f.visitRegion()} {
		x.addParcelAttack(Break, "a parcel after its keys are revoked", at, federation.RefusedKeyRevoked,
			func() ([]byte, error) { return x.NewParcel(at) })
		x.attacks[len(x.attacks)-1].Stage = StageExpelled
	}
}

// formatOffset writes an offset as the audit log does.
func formatOffset(n int64) string { return strconv.FormatInt(n, 10) }
