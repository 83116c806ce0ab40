package service

// This file prepares imported grants with the checks of any binding.

import (
	"context"

	"gongji/gateway/internal/domain/grant"
	"gongji/gateway/internal/domain/person"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
)

// PrepareImport completes a row that has its request and terms, by asking both homes. platform manages the grant. The
// errors are those of CreateGrant.
func (s *Service) PrepareImport(
	ctx context.Context, row *ledger.ImportRow, platform string, payer, beneficiary person.Person,
) error {
	key := row.Grant.Request
	c, err := s.grantCommand(ctx, key, grant.Request{Payer: payer, Beneficiary: beneficiary, Terms: row.Grant.Terms})
	if err != nil {
		return err
	}
	c.GrantID = s.newGrantID(key, platform)
	row.Grant = *c
	for i := range row.Mandates {
		row.Mandates[i].ID = s.Vault.ID("m-" + string(s.Self))
	}
	return nil
}

// PrepareFormerPayer adds the payer to the command of a binding that is over.
func (s *Service) PrepareFormerPayer(ctx context.Context, c *ledger.MakeGrant, payer person.Person) error {
	known, err := s.Exchange.FindInsured(ctx, payer)
	if err != nil {
		return s.queryError(err, s.Self)
	}
	c.PayerFacts = &known.Facts
	c.Payer, err = s.Vault.Person(known.Who, s.Vault.NewPersonNumber())
	return err
}

// AwaitImportedWallet waits until the core system has responded about a wallet's first hold, or until ctx ends. It
// reports whether the wallet is held.
func (s *Service) AwaitImportedWallet(ctx context.Context, grantID string) (bool, error) {
	var c *ledger.Cover
	var err error
	hasResponse := func() (bool, error) {
		c, err = leader.ReadOwnState(s.Log, s.Ledger, func(v ledger.View) (*ledger.Cover, error) { return v.Cover(grantID) })
		return c == nil || c.Short || c.Call == 0 || c.Number > 1, err
	}
	done, _ := hasResponse()
	if !done && s.Exchange.WaitForChange(ctx, grantID, hasResponse) != nil {
		return false, err
	}
	return c == nil || !c.Short, err
}
