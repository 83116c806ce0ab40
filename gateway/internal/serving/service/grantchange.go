package service

// This file changes grants at the payer's home, and what the beneficiary may decide at the beneficiary's: consent,
// renunciation, order of use.

import (
	"context"

	"gongji/gateway/client"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/grant"
	"gongji/gateway/internal/domain/person"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/support/lists"
)

// PatchGrant changes a grant.
func (s *Service) PatchGrant(
	ctx context.Context, key ledger.Request, id string, p grant.Patch,
) (client.Grant, bool, error) {
	if err := s.checkGrantHome(id); err != nil {
		return client.Grant{}, false, err
	}
	return s.changeGrant(ctx, ledger.NewChangeGrant(key, id, p))
}

func (s *Service) changeGrant(ctx context.Context, c state.Command) (client.Grant, bool, error) {
	o, err := s.propose(ctx, c)
	if err != nil {
		return client.Grant{}, false, err
	}
	g, err := s.Grant(ctx, o.ID)
	if err == nil && !o.Replay {
		s.awaitNotice(ctx, g.Beneficiary.Region)
	}
	return g, o.Replay, err
}

// RevokeGrant ends a grant.
func (s *Service) RevokeGrant(ctx context.Context, key ledger.Request, id string) (client.Grant, bool, error) {
	if err := s.checkGrantHome(id); err != nil {
		return client.Grant{}, false, err
	}
	return s.changeGrant(ctx, &ledger.RevokeGrant{Request: key, GrantID: id})
}

// AcceptGrant is the beneficiary's consent, at the beneficiary's home.
func (s *Service) AcceptGrant(ctx context.Context, key ledger.Request, id string) (client.Grant, bool, error) {
	if homeOf(id) == "" {
		return client.Grant{}, false, s.newRefusal(code.NotFound)
	}
	g, replay, err := s.changeAtBeneficiary(ctx, id, &ledger.AcceptGrant{Request: key, GrantID: id})
	if err != nil || g.Status != client.GrantPendingBeneficiary {
		return g, replay, err
	}
	g, err = s.awaitAcceptance(ctx, id, g)
	return g, replay, err
}

// awaitAcceptance waits a short while until a grant's home has told that it is pending no more, and returns the grant
// as it is then.
func (s *Service) awaitAcceptance(ctx context.Context, id string, g client.Grant) (client.Grant, error) {
	wait, cancel := context.WithTimeout(ctx, noticeWait)
	defer cancel()
	err := s.Exchange.WaitForChange(wait, id, func() (bool, error) {
		failed := s.readState(ctx, func(v ledger.View) error {
			x, missing := v.IndexRecord(id)
			if missing != nil || x == nil {
				return missing
			}
			g, missing = s.clientIndexedGrant(v, x)
			return missing
		})
		return g.Status != client.GrantPendingBeneficiary, failed
	})
	return g, err
}

// RenounceGrant ends a grant by the beneficiary's will, at the beneficiary's home.
func (s *Service) RenounceGrant(ctx context.Context, key ledger.Request, id string) (client.Grant, bool, error) {
	if homeOf(id) == "" {
		return client.Grant{}, false, s.newRefusal(code.NotFound)
	}
	return s.changeAtBeneficiary(ctx, id, &ledger.RenounceGrant{Request: key, GrantID: id})
}

// changeAtBeneficiary carries out what the beneficiary says of a grant, and shows it as this region knows it.
func (s *Service) changeAtBeneficiary(ctx context.Context, id string, c state.Command) (client.Grant, bool,
	error,
) {
	o, err := s.propose(ctx, c)
	if err != nil {
		return client.Grant{}, false, err
	}
	out, err := read(ctx, s, func(v ledger.View) (client.Grant, error) {
		x, failed := orNotFound(v.IndexRecord(id))
		if failed != nil {
			return client.Grant{}, failed
		}
		return s.clientIndexedGrant(v, x)
	})
	return out, o.Replay, err
}

// SetOrder sets the order of use at the beneficiary's home.
func (s *Service) SetOrder(
	ctx context.Context, key ledger.Request, beneficiary person.Person, grants []string,
) (client.Order, bool, error) {
	if err := s.checkHome(beneficiary.Region, "/beneficiary/region"); err != nil {
		return client.Order{}, false, err
	}
	known, err := s.Exchange.FindInsured(ctx, beneficiary)
	if err != nil {
		return client.Order{}, false, s.queryError(err, s.Self)
	}
	c := &ledger.SetOrder{Request: key, Facts: &known.Facts, Grants: grants}
	if c.Beneficiary, err = s.Vault.Person(known.Who, s.Vault.NewPersonNumber()); err != nil {
		return client.Order{}, false, err
	}
	o, err := s.propose(ctx, c)
	if err != nil {
		return client.Order{}, false, err
	}
	usable, err := read(ctx, s, func(v ledger.View) ([]string, error) { return s.usableGrants(v, o.ID) })
	return client.Order{Beneficiary: maskPerson(beneficiary), Grants: usable}, o.Replay, err
}

// usableGrants are the ids of a beneficiary's usable grants in the order in force.
func (s *Service) usableGrants(v ledger.View, beneficiary string) ([]string, error) {
	day := s.today()
	ordered, err := v.UsableGrants(beneficiary, day)
	entries := lists.Map(ordered, func(x ledger.IndexRecord) grant.Entry { return x.Entry })
	return grant.UsableIDs(entries, day), err
}
