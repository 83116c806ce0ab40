package exchange

// This file prepares life events for the log, with what an external core system says about their persons.

import (
	"context"

	"gongji/adapters"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/person"
	"gongji/gateway/internal/fsm/ledger"
)

// PrepareLifeEvent seals the persons of an event. next is the new identity for a new number or name, and otherwise nil.
// It returns adapters.ErrUnavailable or adapters.ErrUnknown if the core system does not respond.
func (s *Exchange) PrepareLifeEvent(
	ctx context.Context, number string, kind ledger.LifeKind, who person.Person, next *person.Person,
) (ledger.LifeEvent, error) {
	e := ledger.LifeEvent{Number: number, Kind: kind}
	known, err := s.FindInsured(ctx, who)
	if err != nil {
		return e, err
	}
	e.InCore = s.Core != nil && known.Facts.Known
	if e.Person, err = s.Vault.Person(known.Who, s.Vault.NewPersonNumber()); err != nil || next == nil {
		return e, err
	}
	if kind == ledger.LifeNewName && next.HasOtherForms() && next.SameDocument(known.Who) {
		renamed := known.Who // The document keeps the form that the core system knows.
		renamed.Name = next.Name
		next = &renamed
	}
	// A newborn often gets a name together with the first identity card.
	e.Replaced = person.SameName(next.Name.Clear(), who.Name.Clear()) || who.IDType != person.IDTypeResident
	if s.Core != nil {
		if err = s.confirmEvent(ctx, &e, known, *next); err != nil {
			return e, err
		}
	}
	renumbered, err := s.Vault.Person(*next, s.Vault.NewPersonNumber())
	if err != nil {
		return e, err
	}
	e.New = &renumbered
	e.Persons, err = s.Vault.SealBundle(*next)
	return e, err
}

// confirmEvent adds what the core system says about the old and the new identity.
func (s *Exchange) confirmEvent(ctx context.Context, e *ledger.LifeEvent, old InsuredPerson, next person.Person) error {
	f, _, err := s.coreFacts(ctx, next)
	if err != nil {
		return err
	}
	// Two insured people with different numbers and different names are not the same person.
	other := e.InCore && old.Facts.Status != adapters.StatusTerminated &&
		!person.SameName(next.Name.Clear(), old.Who.Name.Clear())
	e.Confirmed = f.Known && (!other || e.Kind == ledger.LifeNewName)
	if e.Confirmed {
		e.Facts = &f
	}
	_, reason, err := s.coreFacts(ctx, old.Who)
	e.Replaced = e.Replaced && reason == adapters.ReasonUnknownPerson
	e.MayBeLost = reason != "" && s.Ledger.InForce().History.MayLackEvents(s.Now())
	return err
}

// confirmName stores the identity that the core system has just confirmed. It has a new name, or is another form of the
// stored identity. If that fails, the person's next request tries again.
func (s *Exchange) confirmName(ctx context.Context, who person.Person, otherForm bool) error {
	c := &ledger.ConfirmName{OtherForm: otherForm}
	who, err := s.Ledger.InForce().Rules.NameDocument(who, date.Of(s.Now()))
	if err == nil {
		c.Person, err = s.Vault.Person(who, s.Vault.NewPersonNumber())
	}
	if err == nil {
		c.Persons, err = s.Vault.SealBundle(who)
	}
	if err == nil {
		_, _ = s.Vault.Propose(ctx, s.Log, c)
	}
	return err
}
