package evidence_test

import (
	"errors"
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/audit/evidence"
	"gongji/gateway/internal/domain/person"
	"gongji/gateway/internal/formats/wire"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/vault"
	"gongji/gateway/internal/simtest/regiontest"
)

// The visit is in Beijing, the beneficiary's home is Fuzhou, the payer's home is Shanghai.
const (
	visit = regiontest.Beijing
	payer = regiontest.Shanghai
	home  = regiontest.Fuzhou
)

// ticketCase is a hold request with its ticket and the circumstances of the check; each case changes one thing of a
// good one.
type ticketCase struct {
	f       *regiontest.Federation
	dir     *federation.Directory
	signer  federation.Region // of the ticket
	to      federation.Region // whom it was signed for
	class   federation.Class
	ticket  *wirepb.Ticket
	other   *wirepb.Body // in the ticket's place
	spoil   func(*federation.Proof)
	raw     []byte // instead of all of these
	request *wirepb.HoldRequest
	who     person.Person             // whom the request is for
	salt    [federation.SaltSize]byte // of the request's own commitment to them
	origin  federation.Region
	at      time.Time
}

func goodTicket(f *regiontest.Federation) *ticketCase {
	expires := time.Now().Add(time.Minute).Truncate(time.Microsecond)
	return &ticketCase{
		f: f, dir: f.Directory, signer: home, to: visit, class: federation.Answer,
		ticket: &wirepb.Ticket{
			PaymentId: "p-110000-1", VisitRegion: string(visit), Amount: 100, Expires: expires.UnixMicro(),
			Offers: []*wirepb.Offer{
				{GrantId: "g-110000-0", Region: string(visit)},
				{GrantId: "g-310000-1", Region: string(payer)},
			},
		},
		request: &wirepb.HoldRequest{HoldId: "h-110000-1-1", PaymentId: "p-110000-1", GrantId: "g-310000-1", Amount: 100},
		who:     patient(), origin: visit, at: expires,
	}
}

func patient() person.Person { return regiontest.NewResident(string(home), "林秀兰", 1).Identity() }

// signTicket makes the proof of the ticket.
func (s *ticketCase) signTicket(t *testing.T) []byte {
	t.Helper()
	if s.raw != nil {
		return s.raw
	}
	body := s.other
	if body == nil {
		body = &wirepb.Body{Kind: &wirepb.Body_Ticket{Ticket: s.ticket}}
	}
	m := federation.Message{Class: s.class, Body: wire.Encode(body), Persons: vault.EncodeClear(patient())}
	m.Salt[0], m.PersonsSalt[0] = 1, 1
	if s.class == federation.Numbered {
		m.Number, m.Chain[0] = 1, 1
	} else {
		m.ID[0] = 1
	}
	sealer := s.f.Regions[s.signer].Sealer
	m.PersonsDigest = federation.PersonsDigest(sealer.Hash, m.PersonsSalt, m.Persons)
	c := federation.Content{To: s.to, Time: time.Now(), Messages: []federation.Message{m}, Protocol: federation.Version}
	c.ParcelID[0] = 1
	proof, err := federation.SignSingle(s.f.Directory, sealer, s.signer, c)
	if err != nil {
		t.Fatal(err)
	}
	if s.spoil != nil {
		s.spoil(&proof)
	}
	return federation.EncodeProof(proof)
}

func (s *ticketCase) checkTicket(t *testing.T) error {
	t.Helper()
	s.request.Ticket = s.signTicket(t)
	tickets := evidence.NewTickets(payer, s.f.Regions[payer].Sealer)
	return tickets.Check(s.dir, s.origin, s.request, s.beneficiary(), s.at)
}

func (s *ticketCase) beneficiary() evidence.Beneficiary {
	return evidence.Beneficiary{Who: s.who, Salt: s.salt}
}

func federationOf(t *testing.T) *regiontest.Federation {
	t.Helper()
	f, err := regiontest.New(regiontest.Config{
		Codes: []federation.Region{payer}, Absent: []federation.Region{visit, home},
	})
	if err != nil {
		t.Fatal(err)
	}
	return f
}

// TestTickets: a good ticket is taken, and each single thing that is wrong with one is refused.
func TestTickets(t *testing.T) {
	t.Parallel()
	f := federationOf(t)
	revoked := f.Data
	revoked.Members = append([]federation.Member(nil), f.Data.Members...)
	for i := range revoked.Members {
		if revoked.Members[i].Code == home {
			keys := append([]federation.Key(nil), revoked.Members[i].Keys...)
			for k := range keys {
				keys[k].Revoked = true
			}
			revoked.Members[i].Keys = keys
		}
	}
	signed, err := federation.SignDirectory(revoked, f.Root.Sign)
	if err != nil {
		t.Fatal(err)
	}
	without, err := federation.LoadDirectory(f.Root.Hash, signed)
	if err != nil {
		t.Fatal(err)
	}
	for name, tc := range map[string]struct {
		change func(*ticketCase)
		taken  bool
	}{
		"good": {func(*ticketCase) {}, true},
		"without its salt, under the request's": {func(s *ticketCase) {
			s.spoil = func(p *federation.Proof) { *p = p.Blind() }
			s.salt[0] = 1
		}, true},
		"without its salt, under another": {func(s *ticketCase) {
			s.spoil = func(p *federation.Proof) { *p = p.Blind() }
			s.salt[0] = 2
		}, false},
		"for less than it allows": {func(s *ticketCase) { s.request.Amount = 1 }, true},
		"none":                    {func(s *ticketCase) { s.raw = []byte{} }, false},
		"no directory":            {func(s *ticketCase) { s.dir = nil }, false},
		"not a proof":             {func(s *ticketCase) { s.raw = []byte("ticket") }, false},
		"another body": {func(s *ticketCase) {
			s.spoil = func(p *federation.Proof) { p.Body = append(p.Body, p.Body...) }
		}, false},
		"another signature": {func(s *ticketCase) {
			s.spoil = func(p *federation.Proof) { p.Signature[len(p.Signature)-1] ^= 1 }
		}, false},
		"a revoked key": {func(s *ticketCase) { s.dir = without }, false},
		"another kind of answer": {func(s *ticketCase) {
			s.other = &wirepb.Body{Kind: &wirepb.Body_QuoteAnswer{QuoteAnswer: &wirepb.QuoteAnswer{Amount: 100}}}
		}, false},
		"a numbered message":         {func(s *ticketCase) { s.class = federation.Numbered }, false},
		"a question":                 {func(s *ticketCase) { s.class = federation.Query }, false},
		"signed by the visit region": {func(s *ticketCase) { s.signer = visit }, false},
		"signed by the payer's home": {func(s *ticketCase) { s.signer = payer }, false},
		"another person": {func(s *ticketCase) {
			s.who = regiontest.NewResident(string(home), "林秀兰", 2).Identity()
		}, false},
		"another name": {func(s *ticketCase) {
			s.who = regiontest.NewResident(string(home), "林秀英", 1).Identity()
		}, false},
		"no person":                 {func(s *ticketCase) { s.who = person.Person{Region: string(home)} }, false},
		"signed for another region": {func(s *ticketCase) { s.to = payer }, false},
		"of a visit elsewhere":      {func(s *ticketCase) { s.ticket.VisitRegion = string(payer) }, false},
		"shown by another region":   {func(s *ticketCase) { s.origin = home }, false},
		"of a refused look-up":      {func(s *ticketCase) { s.ticket.Code = "own_account_first" }, false},
		"another payment":           {func(s *ticketCase) { s.request.PaymentId = "p-110000-2" }, false},
		"of a quote":                {func(s *ticketCase) { s.ticket.PaymentId, s.request.PaymentId = "", "" }, false},
		"more than it allows":       {func(s *ticketCase) { s.request.Amount = 101 }, false},
		"expired":                   {func(s *ticketCase) { s.at = s.at.Add(time.Microsecond) }, false},
		"another grant":             {func(s *ticketCase) { s.request.GrantId = "g-310000-2" }, false},
		"a grant of another region": {func(s *ticketCase) { s.request.GrantId = "g-110000-0" }, false},
		"no offers":                 {func(s *ticketCase) { s.ticket.Offers = nil }, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := goodTicket(f)
			tc.change(s)
			err := s.checkTicket(t)
			if tc.taken && err != nil {
				t.Errorf("refused: %v", err)
			}
			if !tc.taken && !errors.Is(err, evidence.ErrTicket) {
				t.Errorf("got %v", err)
			}
		})
	}
}

// TestRevokedAfterUse: a signature that was remembered as good is refused once its key is revoked.
func TestRevokedAfterUse(t *testing.T) {
	t.Parallel()
	f := federationOf(t)
	s := goodTicket(f)
	s.request.Ticket = s.signTicket(t)
	tickets := evidence.NewTickets(payer, f.Regions[payer].Sealer)
	for range 2 {
		if err := tickets.Check(f.Directory, s.origin, s.request, s.beneficiary(), s.at); err != nil {
			t.Fatal(err)
		}
	}
	for i := range f.Data.Members {
		for k := range f.Data.Members[i].Keys {
			f.Data.Members[i].Keys[k].Revoked = f.Data.Members[i].Code == home
		}
	}
	signed, err := federation.SignDirectory(f.Data, f.Root.Sign)
	if err != nil {
		t.Fatal(err)
	}
	dir, err := federation.LoadDirectory(f.Root.Hash, signed)
	if err != nil {
		t.Fatal(err)
	}
	if err := tickets.Check(dir, s.origin, s.request, s.beneficiary(), s.at); !errors.Is(err, evidence.ErrTicket) {
		t.Errorf("got %v", err)
	}
}

// FuzzTickets: bytes in a ticket's place are refused, whatever they are, and nothing else happens.
func FuzzTickets(f *testing.F) {
	w, err := regiontest.New(regiontest.Config{
		Codes: []federation.Region{payer}, Absent: []federation.Region{visit, home},
	})
	if err != nil {
		f.Fatal(err)
	}
	tickets := evidence.NewTickets(payer, w.Regions[payer].Sealer)
	f.Add([]byte("ticket"))
	f.Add(federation.EncodeProof(federation.Proof{Header: []byte{1}, Signature: []byte{2}, Body: []byte{3}}))
	f.Fuzz(func(t *testing.T, ticket []byte) {
		s := goodTicket(w)
		s.request.Ticket = ticket
		err := tickets.Check(w.Directory, s.origin, s.request, s.beneficiary(), s.at)
		if !errors.Is(err, evidence.ErrTicket) {
			t.Errorf("got %v", err)
		}
	})
}
