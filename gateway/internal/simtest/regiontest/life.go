package regiontest

// This file enters life events as the admin API does in a region without operators.

import (
	"context"
	"fmt"

	"gongji/gateway/internal/domain/person"
	"gongji/gateway/internal/fsm/ledger"
)

// EnterLifeEvent enters one event at this region. next is the new identity for ledger.LifeNewNumber, and otherwise
// nil. A rejection is an ErrRefused that ends with its reason. The peers' protocol versions are not checked.
func (r *Region) EnterLifeEvent(
	ctx context.Context, number string, kind ledger.LifeKind, who Person, next *Person,
) error {
	var identity *person.Person
	if next != nil {
		identity = new(next.Identity())
	}
	e, err := r.Exchange.PrepareLifeEvent(ctx, number, kind, who.Identity(), identity)
	if err != nil {
		return err
	}
	o, err := r.Put(ctx, &ledger.EnterLifeEvents{Events: []ledger.LifeEvent{e}})
	if err == nil && o.Parts[0].Refused != "" {
		return fmt.Errorf("%w: %s", ErrRefused, o.Parts[0].Refused)
	}
	return err
}
