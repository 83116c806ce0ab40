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
	isRoutine := s.Ledger.InForce().Format >= ledger.FormatRoutine
	// A newborn often gets a name together with the first identity card.
	e.Replaced = isRoutine && (next.Name.Equal(who.Name) || who.IDType != person.IDTypeResident)
	if s.Core != nil {
		f, _, failed := s.coreFacts(ctx, *next)
		if failed != nil {
			return e, failed
		}
		// Two insured people with different numbers and different names are not the same person.
		other := e.InCore && known.Facts.Status != adapters.StatusTerminated && !next.Name.Equal(who.Name)
		e.Confirmed = f.Known && (!other || kind == ledger.LifeNewName)
		if isRoutine && e.Confirmed {
			e.Facts = &f
		}
		_, reason, failed := s.coreFacts(ctx, who)
		if failed != nil {
			return e, failed
		}
		e.Replaced = e.Replaced && reason == adapters.ReasonUnknownPerson
		e.MayBeLost = isRoutine && reason != "" && s.Ledger.InForce().History.MayLackEvents(s.Now())
	}
	renumbered, err := s.Vault.Person(*next, s.Vault.NewPersonNumber())
	if err != nil {
		return e, err
	}
	e.New = &renumbered
	e.Persons, err = s.Vault.SealBundle(*next)
	return e, err
}

// confirmName replaces the stored name by one that the core system has just confirmed. If that fails, the person's next
// request tries again.
func (s *Exchange) confirmName(ctx context.Context, who person.Person) error {
	if s.Ledger.InForce().Format < ledger.FormatRoutine {
		return nil
	}
	c := new(ledger.ConfirmName)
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
