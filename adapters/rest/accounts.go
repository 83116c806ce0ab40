package rest

import (
	"context"
	"slices"

	"gongji/adapters"
)

// Accounts is a core system without holds behind a Client.
type Accounts struct {
	client   *Client
	promises promises
}

var _ adapters.Accounts = (*Accounts)(nil)

// NewAccounts returns the Accounts that c reaches.
func NewAccounts(c *Client) *Accounts {
	return &Accounts{client: c, promises: promises{wanted: adapters.Capabilities{RemembersRefusals: true}}}
}

// Find checks the identity and returns the account with its name.
func (s *Accounts) Find(ctx context.Context, p adapters.Person) (string, adapters.Account, error) {
	var account adapters.Account
	var a accountBody
	err := s.client.callContract(ctx, "person", question{Person: bodyOf(p)}, &a, func() error {
		if !adapters.ValidRef(a.Account) || a.Account == p.Number {
			return contractError("account must have 1 to %d bytes and must not be the identity number", adapters.RefMax)
		}
		var err error
		account, err = a.toAccount()
		return err
	})
	if err != nil {
		return "", adapters.Account{}, err
	}
	return a.Account, account, nil
}

// Take lowers the balance by the whole amount.
func (s *Accounts) Take(ctx context.Context, t adapters.Transfer) error {
	return s.moveMoney(ctx, "take", t)
}

// Give raises the balance.
func (s *Accounts) Give(ctx context.Context, t adapters.Transfer) error {
	return s.moveMoney(ctx, "give", t)
}

func (s *Accounts) moveMoney(ctx context.Context, path string, t adapters.Transfer) error {
	if !adapters.ValidRef(t.Ref, t.Account) || !adapters.ValidAmount(t.Amount) {
		return invalidRefusal()
	}
	if err := s.promises.confirmOnce(ctx, s.client); err != nil {
		return err
	}
	q := question{Ref: t.Ref, Account: t.Account, Amount: new(yuan(t.Amount))}
	return s.client.callContract(ctx, path, q, nil, nil)
}

// Transferred says what is known of a reference of Take or of Give.
func (s *Accounts) Transferred(
	ctx context.Context, d adapters.Direction, ref string,
) (adapters.TransferState, error) {
	directions := map[adapters.Direction]string{adapters.Taken: "take", adapters.Given: "give"}
	if !adapters.ValidRef(ref) || directions[d] == "" {
		return 0, invalidRefusal()
	}
	var a struct {
		State string `json:"state"`
	}
	state := -1
	err := s.client.callContract(ctx, "transfer", question{Ref: ref, Direction: directions[d]}, &a, func() error {
		state = slices.Index([]string{
			adapters.TransferNone: "none", adapters.TransferDone: resultDone, adapters.TransferRefused: resultRefused,
		}, a.State)
		if state < 0 {
			return contractError("state must be none, done or refused")
		}
		return nil
	})
	if err != nil {
		return 0, err
	}
	return adapters.TransferState(state), nil
}
