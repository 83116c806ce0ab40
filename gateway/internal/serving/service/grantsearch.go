package service

// This file searches grants: by payer or beneficiary, at the home of either.

import (
	"cmp"
	"context"
	"slices"

	"gongji/gateway/client"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/grant"
	"gongji/gateway/internal/domain/person"
	"gongji/gateway/internal/fsm/ledger"
)

// SearchGrants lists the grants of a payer, or those to a beneficiary as far as this region knows them: at the
// beneficiary's home from its index of the grants of all regions, elsewhere those of this region's payers.
func (s *Service) SearchGrants(
	ctx context.Context, who person.Person, role string, limit int, cursor string,
) ([]client.Grant, string, error) {
	find := ledger.View.GrantsOfBeneficiary
	if role == client.RolePayer {
		if err := s.checkHome(who.Region, "/payer/region"); err != nil {
			return nil, "", err
		}
		find = ledger.View.GrantsOfPayer
	}
	out, next := []client.Grant{}, ""
	no, failed := s.findNamed(ctx, who, role)
	if no == "" {
		return out, "", failed
	}
	failed = s.readState(ctx, func(v ledger.View) error {
		if role == client.RoleBeneficiary && who.Region == string(s.Self) {
			index, err := v.Index(no)
			if err != nil {
				return err
			}
			index, next = cutPage(index, func(x ledger.IndexRecord) grant.Entry { return x.Entry }, limit, cursor)
			out, err = showAll(index, func(x ledger.IndexRecord) (client.Grant, error) { return s.clientIndexedGrant(v, &x) })
			return err
		}
		found, err := find(v, no, grantsReadMax)
		if err != nil {
			return err
		}
		found, next = cutPage(found, (*ledger.GrantRecord).Entry, limit, cursor)
		out, err = showAll(found, func(g *ledger.GrantRecord) (client.Grant, error) { return s.clientGrant(v, g) })
		return err
	})
	return out, next, failed
}

// grantsReadMax is how many of a person's grants one search reads at most.
const grantsReadMax = 10_000

// cutPage sorts grants as they were made, and cuts out the page behind a cursor, which is the id of a grant. An unknown
// one gives an empty page.
func cutPage[T any](all []T, entry func(T) grant.Entry, limit int, cursor string) ([]T, string) {
	slices.SortStableFunc(all, func(a, b T) int {
		x, y := entry(a), entry(b)
		return cmp.Or(x.CreatedAt.Compare(y.CreatedAt), cmp.Compare(x.ID, y.ID))
	})
	if cursor != "" {
		at := slices.IndexFunc(all, func(g T) bool { return entry(g).ID == cursor })
		if at < 0 {
			return nil, ""
		}
		all = all[at+1:]
	}
	if len(all) <= limit {
		return all, ""
	}
	return all[:limit], entry(all[limit-1]).ID
}

func showAll[T any](list []T, show func(T) (client.Grant, error)) ([]client.Grant, error) {
	out := make([]client.Grant, 0, len(list))
	for _, x := range list {
		g, err := show(x)
		if err != nil {
			return nil, err
		}
		out = append(out, g)
	}
	return out, nil
}

// findNamed returns a person's number. A wrong name looks like an unknown person, for whom the number is empty.
func (s *Service) findNamed(ctx context.Context, who person.Person, role string) (string, error) {
	f, err := s.findStored(ctx, who)
	switch isHome := who.Region == string(s.Self); {
	case err != nil:
		return "", err
	case f.replaced && isHome:
		return "", code.Refuse(code.IdentityMismatch, "/"+role)
	case f.nameMatches:
		return f.no, nil
	case f.no == "" || !isHome:
		return "", nil
	}
	_, facts, err := s.Exchange.PersonFacts(ctx, who) // the name may have changed
	if err != nil {
		return "", s.queryError(err, s.Self)
	}
	if !facts.Known {
		return "", nil
	}
	return f.no, nil
}

// clientIndexedGrant is an entry of the index as the API shows a grant; the grant itself if this region keeps it.
func (s *Service) clientIndexedGrant(v ledger.View, x *ledger.IndexRecord) (client.Grant, error) {
	if x.PayerRegion == string(s.Self) {
		g, err := v.Grant(x.Entry.ID)
		if err != nil {
			return client.Grant{}, err
		}
		if g != nil {
			return s.clientGrant(v, g)
		}
	}
	beneficiary, err := readPerson(v, x.Beneficiary)
	if err != nil {
		return client.Grant{}, err
	}
	beneficiary.Region = string(s.Self) // the record of a person who moved here names their earlier region
	return withEndCause(client.Grant{
		GrantID: x.Entry.ID, Status: string(x.Entry.EffectiveStatus(s.today())),
		Hotline:     x.Hotline,
		Payer:       client.MaskedPerson{IDNumber: x.Payer, Name: x.PayerName, Region: x.PayerRegion},
		Beneficiary: beneficiary, Relation: x.Relation, Channel: x.Channel, Proofs: []client.Proof{},
		ValidFrom: x.Entry.ValidFrom.String(), ValidUntil: x.Entry.ValidUntil.String(),
		PerPaymentLimit: LimitText(x.PerPayment), AnnualLimit: LimitText(x.Annual), Funding: x.Funding,
		Limit: walletText(x.Funding, x.Limit), MonthlyLimit: LimitText(x.Monthly),
	}, x.Entry.Status, x.Cause), nil
}
