package evidence

// This file has the part of a bundle that leads from a payment to the bank, and collects it.

import (
	"errors"
	"slices"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/fsm/ledger"
)

const (
	clearingItemsMax = 1 << 14 // of each list
	// laterMax is how many later settlements a bundle includes to reach the newest votes.
	laterMax = 12
)

// Clearing has the signed texts behind a payment's clearing. It has totals of regions, and no other payment.
type Clearing struct {
	Movements   []Movement   `json:"movements"`
	Days        []Day        `json:"days,omitempty"`
	Settlements []Settlement `json:"settlements,omitempty"`
}

// Movement is the region's own word that a capture or refund counts in a day.
type Movement struct {
	ID        string `json:"id"`
	Peer      string `json:"peer"`
	Day       string `json:"day"`
	BelongsTo string `json:"belongs_to"`
	Fen       int64  `json:"fen"`
}

// Signed is a text with signatures.
type Signed struct {
	Text       string      `json:"text"`
	Signatures []Signature `json:"signatures"`
}

// Signature is one region's signature of a text.
type Signature struct {
	Region string    `json:"region"`
	KeyID  string    `json:"key_id"`
	At     time.Time `json:"at"`
	Value  []byte    `json:"value"`
}

// Day is a business day that both regions have signed.
type Day struct {
	Signed

	Receipt    *Signed `json:"receipt,omitempty"`
	Settlement int     `json:"settlement,omitempty"` // the number of the bundle's settlement that has it
	// Rounds is the region's own word. It names the rounds, and those settlements that the bundle cannot prove.
	Rounds []string `json:"rounds,omitempty"`
}

// Settlement has a settlement of the center, the region's lines, and what is known about its transfers.
type Settlement struct {
	Head  Signed   `json:"head"` // has the digest of Text
	Text  string   `json:"text"`
	Lines string   `json:"lines"`
	Later []string `json:"later,omitempty"` // the texts of the next settlements, up to the one that Votes covers
	Votes *Signed  `json:"votes,omitempty"`
	Marks []Signed `json:"marks,omitempty"`
	// Fault and Entries are the region's own word.
	Fault   string      `json:"fault,omitempty"`
	Entries []BankEntry `json:"entries,omitempty"`
}

// BankEntry is a row of a bank statement, without accounts.
type BankEntry struct {
	Transfer string `json:"transfer"`
	Serial   string `json:"serial"`
	Day      string `json:"day"`
	Incoming bool   `json:"incoming"`
	Fen      int64  `json:"fen"`
}

func newSigned(text string, region federation.Region, by ledger.DaySignature) *Signed {
	s := &Signed{Text: text}
	s.add(region, by)
	return s
}

func (s *Signed) add(region federation.Region, by ledger.DaySignature) {
	s.Signatures = append(s.Signatures, Signature{string(region), by.KeyID, by.At.UTC(), by.Value})
}

// clearingCollector is one run of CollectClearing.
type clearingCollector struct {
	v      ledger.View
	ledger *ledger.Ledger
	sealer federation.Sealer
	self   federation.Region
	out    *Clearing
	days   []*ledger.PairDay // those of out.Days
	proven []bool            // the center has the same version of that day
}

// CollectClearing adds the clearing of a payment that has moved money between this region and another one. If a payment
// archive with its days is unavailable, the bundle lists the clearing as missing.
func (b *Bundle) CollectClearing(v ledger.View, l *ledger.Ledger, sealer federation.Sealer) error {
	if err := v.TakeArchiveError(); err != nil {
		return err
	}
	c := &clearingCollector{v: v, ledger: l, sealer: sealer, self: federation.Region(b.Region), out: new(Clearing)}
	err := c.collect(b.Subject)
	if v.TakeArchiveError() != nil {
		b.Missing = append(b.Missing, "payments (clearing)")
		return nil //nolint:nilerr // the bundle names what it lacks
	}
	if len(c.out.Movements) > 0 {
		b.Clearing = c.out
	}
	return err
}

func (c *clearingCollector) collect(paymentID string) error {
	trails, err := c.v.ListTrails(c.self, paymentID)
	for i := range trails {
		t, d := &trails[i], &trails[i].PairDay
		c.out.Movements = append(c.out.Movements,
			Movement{t.ID, string(d.Peer), t.Day.String(), t.Of.String(), t.Amount.Fen()})
		if d.Closed != nil &&
			!slices.ContainsFunc(c.days, func(x *ledger.PairDay) bool { return x.Peer == d.Peer && x.Day == d.Day }) {
			err = errors.Join(err, c.addDay(d))
		}
	}
	if err != nil || len(c.days) == 0 {
		return err
	}
	clearings, err := c.v.Live().ListClearings(0)
	for i := range clearings {
		err = errors.Join(err, c.addClearing(&clearings[i]))
	}
	return err
}

func (c *clearingCollector) addDay(d *ledger.PairDay) error {
	closed := d.Closed
	own, err := c.v.OwnDeposit(d.Peer, ledger.DepositID{Day: d.Day})
	same := own != nil && own.Deposit.Text() == closed.Text()
	day := Day{Signed: *newSigned(closed.Text(), closed.A, closed.ByA)}
	if day.add(closed.B, closed.ByB); same && len(own.Receipt.By.Value) > 0 {
		day.Receipt = newSigned(own.Receipt.Text(&own.Deposit), own.Receipt.Center, own.Receipt.By)
	}
	c.out.Days, c.days, c.proven = append(c.out.Days, day), append(c.days, d), append(c.proven, same)
	return err
}

func (c *clearingCollector) addClearing(r *ledger.Clearing) error {
	var signed ledger.SignedHead
	var err error
	if r.Settlement != nil && r.Settlement.Matched {
		signed, err = c.v.SignedHead(r.Settlement.Head.Number)
	}
	var peers []federation.Region
	for i, d := range c.days {
		switch day := &c.out.Days[i]; {
		case !r.HasDay(c.self, d):
		case len(signed.By.Value) > 0 && c.proven[i] && day.Settlement == 0 &&
			ledger.HasDeposit(r.Lines, c.self, d.Peer, ledger.DepositID{Day: d.Day}):
			day.Settlement, peers = signed.Number, append(peers, d.Peer)
		default:
			day.Rounds = append(day.Rounds, r.ID)
		}
	}
	if len(peers) == 0 {
		return err
	}
	s := Settlement{
		Head: *newSigned(signed.Text(), signed.Center, signed.By), Text: r.Settlement.Head.Text(),
		Lines: string(ledger.AppendLines(nil, r.Lines)), Fault: r.Settlement.Fault,
	}
	err = errors.Join(err, c.addVotes(&s, signed.Number), c.addTransfers(&s, r, peers))
	c.out.Settlements = append(c.out.Settlements, s)
	return err
}

// addVotes leaves out invalid votes. A certificate is stored if its valid ones are a majority.
func (c *clearingCollector) addVotes(s *Settlement, number int) error {
	certificate, err := c.v.Certificate()
	if err != nil || certificate.Number < number || certificate.Number > number+laterMax {
		return err
	}
	for n := number + 1; n <= certificate.Number; n++ {
		later, unread := c.v.Settlement(n)
		if later == nil {
			s.Later = nil
			return unread
		}
		s.Later = append(s.Later, later.Head.Text())
	}
	s.Votes = &Signed{Text: certificate.Text(), Signatures: []Signature{}}
	for _, vote := range certificate.Votes {
		k, unread := c.ledger.FindKey(c.v, vote.Region, vote.By.KeyID)
		if unread != nil {
			return unread
		}
		if k.Directory != nil && k.Key.ValidAt(vote.By.At) && (k.Revoked.IsZero() || vote.By.At.Before(k.Revoked)) &&
			c.sealer.Verify(k.Key.Public, []byte(s.Votes.Text), vote.By.Value) == nil {
			s.Votes.add(vote.Region, vote.By)
		}
	}
	return nil
}

func (c *clearingCollector) addTransfers(s *Settlement, r *ledger.Clearing, peers []federation.Region) error {
	carrying := r.Settlement.Head.ListTransfersWith(c.self, peers)
	all, err := c.v.Live().ListOwnTransfers(c.ledger.InForce(), []ledger.Clearing{*r})
	for _, t := range all {
		if !slices.Contains(carrying, t.Transfer) {
			continue
		}
		for _, m := range []*ledger.BankMark{t.Paid, t.Received} {
			if m != nil {
				s.Marks = append(s.Marks, *newSigned(m.Text(t.Transfer), m.Signer, m.By))
			}
		}
		for _, e := range t.ListShares() {
			if !e.Void {
				s.Entries = append(s.Entries, BankEntry{t.Reference, e.Serial, e.Day.String(), e.Incoming, e.Amount.Fen()})
			}
		}
	}
	return err
}
