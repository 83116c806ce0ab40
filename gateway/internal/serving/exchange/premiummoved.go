package exchange

// This file asks other regions whether a premium was paid before a move, and responds to them.

import (
	"bytes"
	"context"
	"errors"
	"slices"

	"gongji/adapters"
	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/person"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
)

// checkFormerHomes rejects a premium that the sender of its hint has as paid, or may have. Operators can pause a sender
// that stays unreachable. The ledger then has it queried afterward.
func (t *term) checkFormerHomes(
	ctx context.Context, purpose policy.Purpose, year int, i InsuredPerson, ticket *wirepb.Ticket,
) error {
	var hint *wirepb.PremiumHint
	var senders []string
	err := t.s.readState(ctx, func(v ledger.View) error {
		var failed error
		hint, senders, failed = v.FindHint(purpose, year, i.No)
		return failed
	})
	if err != nil {
		return err
	}
	for _, sender := range senders {
		region, in := federation.Region(sender), t.s.Ledger.InForce()
		if region != t.s.Self && (!in.IsActivePeer(region) || in.IsPaused(region)) {
			continue
		}
		switch id, failed := t.s.FindPaidPremium(ctx, region, hint, i.Who); {
		case failed != nil:
			ticket.Code = string(code.RegionUnreachable)
		case id != "":
			ticket.Code = string(code.PremiumPaid)
			return t.verifyClaim(ctx, hint, i, &ledger.RaiseAlarm{What: ledger.AlarmPremiumClaimed, ID: id, Peer: region})
		}
	}
	return nil
}

// verifyClaim raises the alarm unless the regions of all present payers know of the payment themselves. A false claim
// would let the person's insurance lapse.
func (t *term) verifyClaim(ctx context.Context, hint *wirepb.PremiumHint, i InsuredPerson, a *ledger.RaiseAlarm) error {
	grants, err := leader.ReadState(ctx, t.s.Log, t.s.Ledger, func(v ledger.View) ([]ledger.IndexRecord, error) {
		if known, failed := v.Alarm(a.What, a.ID); known != nil || failed != nil {
			return nil, failed
		}
		return v.UsableGrants(i.No, date.Of(t.s.Now()))
	})
	if slices.ContainsFunc(grants, func(g ledger.IndexRecord) bool {
		id, _ := t.s.FindPaidPremium(ctx, federation.Region(g.PayerRegion), hint, i.Who)
		return id == ""
	}) {
		err = errors.Join(err, t.propose(ctx, a))
	}
	return err
}

// FindPaidPremium returns the payment that a region knows for a person's premium at another home, or "". The region
// does not learn who the person is. The errors are those of Ask.
func (s *Exchange) FindPaidPremium(
	ctx context.Context, at federation.Region, hint *wirepb.PremiumHint, who person.Person,
) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, s.Timing.Query/2) // the look-up that waits for it is a query too
	defer cancel()
	question := &wirepb.Body{Kind: &wirepb.Body_CheckPerson{CheckPerson: &wirepb.CheckPerson{Moved: hint}}}
	got, err := s.Ask(ctx, at, question, person.Person{})
	list := got.Body.GetCheckPersonAnswer().GetPaid()
	written, general := s.digestIdentity(who)
	for _, paid := range list[:min(len(list), 2*ledger.HintPersonsMax)] {
		isSame := bytes.Equal(paid.GetCheck(), written) || bytes.Equal(paid.GetCheck(), general)
		if isSame && adapters.ValidRef(paid.GetPaymentId()) {
			return paid.GetPaymentId(), nil
		}
	}
	return "", err
}

// digestIdentity distinguishes people with the same masks. It is too short to reveal what the masks hide. The
// first digest is that of the written form, and the second is equal for all forms. Release 0.3.0 knows only the first.
// It announces the current protocol, so without that digest a premium could be paid twice.
func (s *Exchange) digestIdentity(who person.Person) ([]byte, []byte) {
	written := s.Vault.Hash([]byte(who.Number.Clear()), []byte(who.Name.Clear()))
	general := s.Vault.Hash([]byte(who.WithoutRenewals().Number.Clear()), []byte(person.NameKey(who.Name.Clear())))
	return written[:2], general[:2]
}

func (t *term) answerHint(
	ctx context.Context, from federation.Region, hint *wirepb.PremiumHint,
) (*wirepb.CheckPersonAnswer, error) {
	if t.s.Ledger.InForce().History.InRecovery() { // the register is incomplete
		return nil, ErrUnreachable
	}
	found, err := leader.ReadState(ctx, t.s.Log, t.s.Ledger, func(v ledger.View) ([]ledger.HintedPayment, error) {
		return v.FindHintedPayments(hint, from)
	})
	a := new(wirepb.CheckPersonAnswer)
	for _, p := range found {
		who, failed := t.s.Vault.Open(p.Sealed)
		if failed != nil {
			return nil, failed
		}
		written, general := t.s.digestIdentity(who)
		a.Paid = append(a.Paid, &wirepb.PaidPremium{PaymentId: p.ID, Check: written})
		if !bytes.Equal(general, written) {
			a.Paid = append(a.Paid, &wirepb.PaidPremium{PaymentId: p.ID, Check: general})
		}
	}
	return a, err
}
