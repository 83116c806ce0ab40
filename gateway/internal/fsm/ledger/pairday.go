package ledger

// This file sums, signs and reads the business days of a pair of regions.
//
// A movement stands in its day at a place that the hash of its id gives. So both regions cut a day into the same
// ranges, whatever the order in which they learned of its movements.

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"math/bits"
	"strings"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/fsm/state"
	"gongji/internal/bilingual"
)

// Places and their ranges. These are protocol.
const (
	PlaceDigits = "0123456789abcdef"
	PlaceLength = 8
)

// The parts of state.KeyPairDay. Each is followed by the peer and the day.
const (
	PartDay      = "d" // → PairDay
	PartOpen     = "o" // → a copy of the PairDay while it is open, from FormatInbox on
	PartSum      = "s" // range → DaySum
	PartMovement = "m" // place, id → PairMovement without its id
	PartReport   = "r" // → ReportDay
	PartRevision = "v" // → DayRevision
	PartChains   = "c" // followed by the peer alone → nothing: the peer signs hash chains
)

// PairDayKey is the key of one part of the day with a peer under state.KeyPairDay.
func PairDayKey(part string, peer federation.Region, day date.Date) string {
	return part + string(binary.BigEndian.AppendUint32([]byte(peer), uint32(day)))
}

// HoldID names the movement's leg.
func (m *PairMovement) HoldID() string {
	id, _, _ := strings.Cut(m.ID, "/")
	return id
}

// PaymentID names the movement's payment.
func (m *PairMovement) PaymentID() string {
	id, _ := payment.OfHold(m.HoldID())
	return id
}

// Origin is the region in which the bill was paid; the other one of the pair is the payer's home.
func (m *PairMovement) Origin() federation.Region { return RegionOfID(m.ID) }

// IsRefund reports whether money went back to the payer.
func (m *PairMovement) IsRefund() bool { return strings.Contains(m.ID, "/") }

// Owed is what the home owes the origin for it: negative for a refund.
func (m *PairMovement) Owed() money.Amount {
	if m.IsRefund() {
		return -m.Amount
	}
	return m.Amount
}

// IsValid reports whether it has the form of a movement between two regions, or of the lack of one.
func (m *PairMovement) IsValid(a, b federation.Region) bool {
	return len(m.ID) <= IDMax+len("/256") && (IsIDOf("h", m.ID, a) || IsIDOf("h", m.ID, b)) &&
		(m.Amount == 0 || m.Amount > 0 && m.Amount <= money.Max && m.Day.Valid() && m.Of.Valid() && m.Of <= m.Day)
}

// Place is where it stands in its day.
func (m *PairMovement) Place(hash federation.Hash) string {
	sum := hash([]byte(m.ID))
	var place [PlaceLength]byte
	for i := range place {
		place[i] = PlaceDigits[sum[i]>>4]
	}
	return string(place[:])
}

// Digest covers all but the day in which it counts.
func (m *PairMovement) Digest(hash federation.Hash) RangeDigest {
	text := binary.BigEndian.AppendUint64(make([]byte, 0, 64), uint64(m.Amount))
	return RangeDigest{hash(append(binary.BigEndian.AppendUint32(text, uint32(m.Of)), m.ID...)), 1}
}

// Add adds other movements.
func (r *RangeDigest) Add(other RangeDigest) {
	AddDigest(&r.Digest, other.Digest, 1)
	r.Count += other.Count
}

// AddDigest adds modulo 2^256, or subtracts with a negative sign.
func AddDigest(sum *[32]byte, other [32]byte, sign int) {
	var flip, carry, word uint64
	if sign < 0 {
		flip, carry = ^flip, 1
	}
	for i := 24; i >= 0; i -= 8 {
		word, carry = bits.Add64(binary.BigEndian.Uint64(sum[i:]), binary.BigEndian.Uint64(other[i:])^flip, carry)
		binary.BigEndian.PutUint64(sum[i:], word)
	}
}

// Owed is what the payers' region owes for the day. Corrections can make it negative.
func (t *DayTotals) Owed() money.Amount { return t.Captured - t.Refunded + t.Corrections }

func (t *DayTotals) add(o DayTotals) {
	*t = DayTotals{t.Count + o.Count, t.Captured + o.Captured, t.Refunded + o.Refunded, t.Corrections + o.Corrections}
}

// Text is what both regions sign. Amounts are in fen.
func (c *ClosedDay) Text() string {
	line := func(from, to federation.Region, t DayTotals) string {
		return fmt.Sprintf("%s owes %s: movements %d captured %d refunded %d corrections %d\n", from, to, t.Count,
			t.Captured.Fen(), t.Refunded.Fen(), t.Corrections.Fen())
	}
	version, digest := 2, c.Chain
	if len(digest) == 0 {
		version, digest = 1, c.Sum.Digest[:]
	}
	route := ""
	if c.ViaCenter {
		version, route = 3, "route center\n"
	}
	return fmt.Sprintf("gongji closed day %d\nday %s\n%s%sdigest %x\n%s", version, c.Day, line(c.A, c.B, c.Sum.AToB),
		line(c.B, c.A, c.Sum.BToA), digest, route)
}

// SignatureOf is where the signature of one of the two regions stands.
func (c *ClosedDay) SignatureOf(region federation.Region) *DaySignature {
	if region == c.A {
		return &c.ByA
	}
	return &c.ByB
}

// Sign adds this region's signature.
func (c *ClosedDay) Sign(self federation.Region, s federation.Sealer, now time.Time) error {
	id, value, err := s.Sign([]byte(c.Text()))
	*c.SignatureOf(self) = DaySignature{id, now, value}
	return err
}

// ErrDaySignature: a signature of a day is wrong, or its key is not trusted.
var ErrDaySignature = bilingual.Parenthesized.Errorf(
	"ledger: the day's signature does not verify: compare both regions' directories", "日终签名验证失败，请核对双方的目录")

// Verify checks both signatures against the directory, or returns ErrDaySignature. A key that has expired since
// counts; one that is revoked or no longer listed does not.
func (c *ClosedDay) Verify(dir *federation.Directory, s federation.Sealer) error {
	if dir == nil || c.A >= c.B {
		return ErrDaySignature
	}
	for _, region := range []federation.Region{c.A, c.B} {
		by := c.SignatureOf(region)
		key, ok := dir.Key(region, by.KeyID)
		if !ok || key.Use != federation.UseSign || key.Revoked || !key.ValidAt(by.At) || date.Of(by.At) <= c.Day ||
			s.Verify(key.Public, []byte(c.Text()), by.Value) != nil {
			return fmt.Errorf("%w: %s", ErrDaySignature, region)
		}
	}
	return nil
}

// The states of a day.
const (
	DayOpen      = "open"
	DayDiffering = "differing" // disputed: the last comparison left differences
	DayClosed    = "closed"
)

// State is DayOpen, DayDiffering or DayClosed.
func (d *PairDay) State() string {
	switch {
	case d.Closed != nil:
		return DayClosed
	case d.Differences > 0:
		return DayDiffering
	}
	return DayOpen
}

// PairDay reads one day with a peer. One of which nothing is known is open.
func (v View) PairDay(peer federation.Region, day date.Date) (PairDay, error) {
	d, err := state.Value[PairDay](v.State, state.KeyPairDay, PairDayKey(PartDay, peer, day))
	d.Peer, d.Day = peer, day
	return d, err
}

// PairDays lists the days with a peer from first to last, without those that had neither movement nor comparison.
func (v View) PairDays(peer federation.Region, first, last date.Date) ([]PairDay, error) {
	var days []PairDay
	err := state.EachBetween(v.State, state.Key(state.KeyPairDay, PairDayKey(PartDay, peer, first)),
		state.Key(state.KeyPairDay, PairDayKey(PartDay, peer, max(first, last+1))), func(d *PairDay) bool {
			days = append(days, *d)
			return true
		})
	return days, err
}

// ListPastPeers lists the other regions with which this one has days, whether or not the directory still lists the
// pair.
func (v View) ListPastPeers(self federation.Region) []federation.Region {
	var peers []federation.Region
	prefix := state.Key(state.KeyPairDay, PartDay)
	for after := ""; ; {
		keys := state.Keys(v.State, prefix, after, 1)
		if len(keys) == 0 {
			return peers
		}
		peer := keys[0][len(PartDay) : len(keys[0])-4] // the day takes four bytes
		if after = PartDay + peer + "\xff"; peer != string(self) {
			peers = append(peers, federation.Region(peer))
		}
	}
}

// DayReport reads the last comparison of a day.
func (v View) DayReport(peer federation.Region, day date.Date) (ReportDay, error) {
	return state.Value[ReportDay](v.State, state.KeyPairDay, PairDayKey(PartReport, peer, day))
}

// FindSide returns what this region knows of a movement as a peer has it, in whichever day. What it does not share
// with that peer is unknown.
func (v View) FindSide(peer federation.Region, there PairMovement) (MovementSide, error) {
	m, err := v.PairMovement(peer, there.ID)
	side := MovementSide{Movement: m}
	for _, day := range []date.Date{m.Day, there.Day} {
		d, failed := v.PairDay(peer, day)
		side.Fixed, err = side.Fixed || d.Closed != nil, errors.Join(err, failed)
	}
	o, failed := v.FindObligation(peer, m)
	if o != nil {
		side.State = o.State
	}
	return side, errors.Join(err, failed)
}

// FindObligation returns the hold, leg or refund behind a movement; nil if there is none with that peer.
func (v View) FindObligation(peer federation.Region, m PairMovement) (*Obligation, error) {
	kind, id := ObligationHold, m.ID
	if m.IsRefund() {
		kind, id = ObligationReturn, m.RefundID()+"/"+m.HoldID()
	}
	if m.Origin() != peer {
		kind = counterpartKind(kind)
	}
	return v.Obligation(peer, kind, id)
}

// MovementTimes is when a movement can have happened, according to this region's own records.
type MovementTimes struct {
	From, Ended time.Time // Ended is zero if there is no record
	Repeated    time.Time // when a home whose link was restarted was last asked for the capture
}

// FindTimes reads the times of the hold, payment or refund behind a movement.
func (v View) FindTimes(peer federation.Region, m PairMovement) (MovementTimes, error) {
	switch home := m.Origin() == peer; {
	case home && m.IsRefund():
		r, err := v.Return(ReturnKey(m.HoldID(), m.RefundID()))
		if r == nil {
			return MovementTimes{}, err
		}
		return MovementTimes{From: r.Asked, Ended: r.Ended}, nil
	case home:
		h, err := v.Hold(m.ID)
		if h == nil {
			return MovementTimes{}, err
		}
		return MovementTimes{From: cmp.Or(h.Placed, h.Ended), Ended: h.Ended}, nil
	case m.IsRefund():
		r, err := v.Refund(m.RefundID())
		if r == nil {
			return MovementTimes{}, err
		}
		return MovementTimes{From: r.Created, Ended: LastChange(r.StateChanges, r.Created)}, nil
	}
	p, err := v.Payment(m.PaymentID())
	if p == nil || p.Leg(m.ID) == nil {
		return MovementTimes{}, err
	}
	times := MovementTimes{From: cmp.Or(p.Decided(), p.Created), Ended: LastChange(p.StateChanges, p.Created)}
	link, err := v.Link(peer)
	if r := link.Recovery; r != nil && r.Since.After(times.Ended) && (r.Auto == nil || r.Accepted) { // by two operators
		times.Repeated = p.Leg(m.ID).Resend
	}
	return times, err
}

// RefundID returns the refund that has made the movement.
func (m *PairMovement) RefundID() string {
	_, number, _ := strings.Cut(m.ID, "/")
	return "r" + strings.TrimPrefix(m.PaymentID(), "p") + "-" + number
}
