package exchange

// This file finds the form in which an external core system has a person's name and document (R-38, ADR 28). That form
// is stored, so every later call about the person's money uses it.

import (
	"context"
	"time"

	"gongji/adapters"
	"gongji/gateway/internal/domain/person"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
)

// coreMatch is the core system's response about one form of a person.
type coreMatch struct {
	who    person.Person
	facts  ledger.Facts
	reason adapters.Reason // why the facts are empty
}

// findCoreForm queries the core system with the stored form of a person, and then with the other forms of the
// document. no is the person's number, or empty. For a person who is not stored, stored equals written.
func (s *Exchange) findCoreForm(ctx context.Context, no string, stored, written person.Person) (coreMatch, error) {
	first, err := s.askWithNames(ctx, stored, written.Name)
	if err != nil || !mayHaveOtherForm(stored, first.reason) {
		return first, err
	}
	// A slow core system must not turn an unknown person into a timeout.
	searchEnds := time.Now().Add(min(s.Timing.CoreCall, s.Timing.Query) / 2)
	for form := range written.Forms {
		if form.IDType == stored.IDType && form.Number.Equal(stored.Number) {
			continue
		}
		form.Name = stored.Name
		m, failed := s.askWithNames(ctx, form, written.Name)
		if failed == nil && !mayHaveOtherForm(form, m.reason) {
			var usable bool
			if usable, failed = s.leadsTo(form, no); usable {
				return m, nil
			}
		}
		if failed != nil || time.Now().After(searchEnds) {
			return first, failed
		}
	}
	return first, nil
}

// mayHaveOtherForm reports whether a rejection can be due to the form of the document. Some core systems report another
// document type as a wrong identity.
func mayHaveOtherForm(who person.Person, reason adapters.Reason) bool {
	return (reason == adapters.ReasonUnknownPerson || reason == adapters.ReasonIdentity && !who.HasPermit()) &&
		who.HasOtherForms()
}

// askWithNames repeats a query with another form of the name if the core system rejects the first.
func (s *Exchange) askWithNames(ctx context.Context, who person.Person, other person.Name) (coreMatch, error) {
	f, reason, err := s.coreFacts(ctx, who)
	if reason == adapters.ReasonIdentity && !other.Equal(who.Name) {
		who.Name = other
		f, reason, err = s.coreFacts(ctx, who)
	}
	return coreMatch{who, f, reason}, err
}

// leadsTo reports whether a form of a document finds the stored person with this number, if there is one.
// A form that belongs to a duplicate must not be used, because both people would have a quota on the same account.
func (s *Exchange) leadsTo(form person.Person, no string) (bool, error) {
	return leader.ReadOwnState(s.Log, s.Ledger, func(v ledger.View) (bool, error) {
		found, err := s.Vault.Find(v, form)
		return err == nil && (found.No == no || no == ""), err
	})
}

// storedFacts is coreFacts for a stored identity. It follows a document that the core system now has in another form.
func (s *Exchange) storedFacts(ctx context.Context, who person.Person) (ledger.Facts, adapters.Reason, error) {
	f, reason, err := s.coreFacts(ctx, who)
	if !mayHaveOtherForm(who, reason) {
		return f, reason, err
	}
	i, err := s.FindInsured(ctx, who)
	if i.Facts.Known || err != nil {
		reason = ""
	}
	return i.Facts, reason, err
}
