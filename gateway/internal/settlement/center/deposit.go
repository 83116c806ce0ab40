package center

// This file verifies deposits, accepts them at the center, and hands signed days to those who lack them.

import (
	"cmp"
	"context"
	"slices"

	"gongji/federation"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
)

const (
	depositPage = 64      // deposits in one message, and in one log entry
	depositDays = 3 * 366 // the age up to which the center accepts a day
	// dayMax bounds each total of a day, so that two colluding members cannot make a position overflow.
	dayMax = money.Max / 100
)

func isDaySound(c *ledger.ClosedDay) bool {
	sound := c.ViaCenter && c.A.Valid() && c.B.Valid() && c.A < c.B && c.Day.Valid() && len(c.Chain) == federation.HashSize
	for _, t := range []ledger.DayTotals{c.Sum.AToB, c.Sum.BToA} {
		sound = sound && t.Count >= 0 && min(t.Captured, t.Refunded, t.Corrections) >= -dayMax &&
			max(t.Captured, t.Refunded, t.Corrections) <= dayMax
	}
	return sound
}

// mayApprove reports whether a region of the pair gains nothing from a correction. Both regions have signed both
// versions, so the approval of the one that pays is enough.
func mayApprove(region federation.Region, d *ledger.Deposit) bool {
	p := ledger.SumPosition(region, []ledger.ClearingLine{d.Line()})
	return d.FindPeer(region) != "" && p.Payable >= p.Receivable
}

func isSound(d *ledger.Deposit) bool {
	c := d.Correction
	if c == nil {
		return isDaySound(&d.Day) && d.Day.Sum.Count() > 0
	}
	return isDaySound(&d.Day) && isDaySound(&c.Replaces) && c.Replaces.A == d.Day.A && c.Replaces.B == d.Day.B &&
		c.Replaces.Day == d.Day.Day && mayApprove(c.Approver, d)
}

// ListSignatures returns the signed texts of a deposit: both regions' of the day, and the approval of a correction.
func ListSignatures(d *ledger.Deposit) []ledger.SignedText {
	text := d.Day.Text()
	all := []ledger.SignedText{{Text: text, Region: d.Day.A, By: d.Day.ByA}, {Text: text, Region: d.Day.B, By: d.Day.ByB}}
	if c := d.Correction; c != nil {
		all = append(all, ledger.SignedText{Text: d.Text(), Region: c.Approver, By: c.By})
	}
	return all
}

func (m *Member) isGenuine(v ledger.View, d *ledger.Deposit, t trust) bool {
	return isSound(d) && !slices.ContainsFunc(ListSignatures(d), func(s ledger.SignedText) bool {
		return date.Of(s.By.At) <= d.Day.Day || !m.isSigned(v, s, t)
	})
}

// renewSignatures signs one of this region's deposits again if the directory no longer lists the key as trusted.
func (m *Member) renewSignatures(d *ledger.Deposit) error {
	renew := func(by *ledger.DaySignature, text string) error {
		var err error
		if key, listed := m.Ledger.InForce().Directory.Key(m.Self, by.KeyID); !listed || key.Revoked {
			*by, err = m.sign(text)
		}
		return err
	}
	err := renew(d.Day.SignatureOf(m.Self), d.Day.Text())
	if c := d.Correction; c != nil && c.Approver == m.Self && err == nil {
		err = renew(&c.By, d.Text())
	}
	return err
}

// actsFor reports whether a member is one of some regions, or the successor of one.
func (m *Member) actsFor(member federation.Region, regions ...federation.Region) bool {
	return slices.ContainsFunc(regions, func(r federation.Region) bool {
		return r == member || m.Ledger.InForce().Successor(r) == member
	})
}

// addDeposits stores the deposits of a member that are new and genuine. It returns why each of the others is rejected.
func (m *Member) addDeposits(
	ctx context.Context, from federation.Region, book *ledger.CenterBook, deposits []ledger.Deposit,
) ([]ledger.DepositResult, error) {
	if len(deposits) > depositPage {
		return nil, ErrForm
	}
	results, today := make([]ledger.DepositResult, len(deposits)), date.Of(m.Now())
	add, err := read(ctx, m, func(v ledger.View) (*ledger.AddDeposits, error) {
		c := &ledger.AddDeposits{Epoch: book.Epoch}
		for i, d := range deposits {
			orphan := m.Ledger.InForce().IsClosed(d.Day.A) && m.Ledger.InForce().IsClosed(d.Day.B)
			if !isSound(&d) || !orphan && !m.actsFor(from, d.Day.A, d.Day.B) || d.Day.Day >= today ||
				d.Day.Day < today.AddDays(-depositDays) {
				results[i].Refusal = string(ErrForm)
				continue
			}
			switch in, known, err := v.FindSettlementOf(book, d.Line(), today); {
			case err != nil:
				return nil, err
			case in != 0:
			case !known:
				results[i].Refusal = string(ErrLate)
			case !m.isGenuine(v, &d, m.hasEarlierReceipt(v, &d)):
				results[i].Refusal = string(ErrSignature)
			default:
				c.Deposits = append(c.Deposits, trimDeposit(d))
			}
		}
		return c, nil
	})
	if err == nil && len(add.Deposits) > 0 {
		err = m.propose(ctx, add)
	}
	return results, err
}

// hasEarlierReceipt reports whether an earlier center has vouched for a deposit. A region that has left cannot sign its
// days again when its keys are revoked.
func (m *Member) hasEarlierReceipt(v ledger.View, d *ledger.Deposit) trust {
	r := d.Earlier
	return trust(r != nil && m.wasCenter(r.Center, r.Epoch) &&
		m.isSigned(v, ledger.SignedText{Text: r.Text(d), Region: r.Center, By: r.By}, vouched))
}

// trimDeposit removes what nobody has signed, and what nobody verifies.
func trimDeposit(d ledger.Deposit) ledger.Deposit {
	d.Day.Sum.Digest, d.Earlier = [federation.HashSize]byte{}, nil
	if d.Correction != nil {
		c := *d.Correction
		c.Replaces.Sum.Digest, c.Replaces.ByA, c.Replaces.ByB = d.Day.Sum.Digest, ledger.DaySignature{}, ledger.DaySignature{}
		d.Correction = &c
	}
	return d
}

// answerDeposits signs each receipt when it is requested. The center's log does not need to keep it.
func (m *Member) answerDeposits(
	ctx context.Context, from federation.Region, book *ledger.CenterBook, deposits []ledger.Deposit,
) ([]ledger.DepositResult, error) {
	results, err := m.addDeposits(ctx, from, book, deposits)
	if err != nil {
		return nil, err
	}
	return read(ctx, m, func(v ledger.View) ([]ledger.DepositResult, error) {
		now, err := v.CenterBook()
		if err == nil && now.Epoch != book.Epoch {
			err = ErrEpoch
		}
		for i := 0; i < len(results) && err == nil; i++ {
			if results[i].Refusal == "" {
				results[i], err = m.makeResult(v, &now, &deposits[i])
			}
		}
		return results, err
	})
}

func (m *Member) makeResult(v ledger.View, book *ledger.CenterBook, d *ledger.Deposit) (ledger.DepositResult, error) {
	in, _, err := v.FindSettlementOf(book, d.Line(), date.Of(m.Now()))
	stored, unread := v.CenterDeposit(d.Day.A, d.Day.B, d.ID())
	r := ledger.DepositResult{Receipt: ledger.DepositReceipt{Settlement: in, Center: m.Self, Epoch: book.Epoch}}
	if in == 0 {
		r.Refusal = string(ErrChanged)
	}
	if err = cmp.Or(err, unread); err != nil || in == 0 || stored == nil {
		return r, err
	}
	if stored.Text() != d.Text() {
		r.First = stored
	}
	r.Receipt.By, err = m.sign(r.Receipt.Text(stored))
	return r, err
}

// answerDays returns the signed days of a line, to one of its regions or to a successor. A region responds with its own
// copy, and the center with its copy of any other pair's day, also from an archive.
func (m *Member) answerDays(
	ctx context.Context, from federation.Region, l ledger.ClearingLine,
) ([]ledger.Deposit, error) {
	if !isLineUpTo(l, date.Of(m.Now())) || !m.actsFor(from, l.A, l.B) {
		return nil, ErrForm
	}
	return leader.ReadState(ctx, m.Log, m.Ledger, func(v ledger.View) ([]ledger.Deposit, error) {
		var all []ledger.Deposit
		for _, id := range ledger.ListDepositIDs(l.Month, l.Days) {
			d, err := m.findDeposit(v, &l, id)
			if err != nil {
				return nil, err
			}
			if d != nil {
				all = append(all, *d)
			}
		}
		return all, nil
	})
}

func (m *Member) findDeposit(v ledger.View, l *ledger.ClearingLine, id ledger.DepositID) (*ledger.Deposit, error) {
	d, err := v.CenterDeposit(l.A, l.B, id)
	if peer := l.FindPeer(m.Self); peer != "" && err == nil {
		var own *ledger.OwnDeposit
		if own, err = v.OwnDeposit(peer, id); own != nil && (d == nil || d.Text() == own.Deposit.Text()) {
			return &own.Deposit, m.renewSignatures(&own.Deposit)
		}
	}
	return d, err
}

// fetchDays returns those signed days of a line that a region has and that are genuine.
func (m *Member) fetchDays(
	ctx context.Context, source federation.Region, l ledger.ClearingLine,
) ([]ledger.Deposit, error) {
	tell, err := m.ask(ctx, source, &ledger.CenterAsk{Kind: askDays, Line: l})
	if err != nil {
		return nil, err
	}
	return read(ctx, m, func(v ledger.View) ([]ledger.Deposit, error) {
		var genuine []ledger.Deposit
		left := l.Days
		for _, d := range tell.Deposits {
			if !isSound(&d) {
				continue
			}
			if one := d.Line(); one.A == l.A && one.B == l.B && one.Month == l.Month && one.Days&left != 0 &&
				m.isGenuine(v, &d, vouched) {
				genuine, left = append(genuine, trimDeposit(d)), left&^one.Days
			}
		}
		return genuine, nil
	})
}
