package rest

// This file is the adapters.Core over HTTP, for a core system that has holds of its own.

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"gongji/adapters"
	"gongji/internal/bilingual"
)

// Core is a core system with holds of its own behind a Client.
type Core struct {
	client   *Client
	promises promises
	offers   atomic.Pointer[optionalCalls] // nil until the core system was asked
}

var (
	_ adapters.Core          = (*Core)(nil)
	_ adapters.Premiums      = (*Core)(nil)
	_ adapters.PremiumFinder = (*Core)(nil)
)

// NewCore returns the Core that can do what can says, so that a gateway starts while its core system is away. Before
// the first call that changes something the core system is asked whether it promises as much.
func NewCore(c *Client, can adapters.Capabilities) *Core {
	return &Core{client: c, promises: promises{wanted: can}}
}

// Person checks the identity and returns the account.
func (c *Client) Person(ctx context.Context, p adapters.Person) (adapters.Account, error) {
	var account adapters.Account
	var a accountBody
	err := c.callContract(ctx, "person", question{Person: bodyOf(p)}, &a, func() error {
		var err error
		account, err = a.toAccount()
		return err
	})
	return account, err
}

// toAccount reads what the core said. A core that does not know the opening of the year leaves year and opening out.
func (a accountBody) toAccount() (adapters.Account, error) {
	scheme, err := strconv.ParseUint(a.Scheme, 10, 16)
	if err != nil {
		return adapters.Account{}, contractError("scheme must be a code, such as 310")
	}
	status, err := strconv.ParseUint(a.Status, 10, 8)
	if err != nil {
		return adapters.Account{}, contractError("status must be a code, such as 1")
	}
	if a.Balance == nil || a.Held == nil {
		return adapters.Account{}, contractError("balance and held are required")
	}
	if (a.Year == 0) != (a.Opening == nil) {
		return adapters.Account{}, contractError("year and opening must be both present or both absent")
	}
	account := adapters.Account{
		Scheme: int(scheme), Status: int(status), Balance: int64(*a.Balance), Held: int64(*a.Held), Year: a.Year,
		Provisional: a.Provisional, OmitsCredited: a.Opening != nil && a.Credited == nil, ID: a.Account,
	}
	if a.Opening != nil {
		account.Opening = int64(*a.Opening)
	}
	if a.Credited != nil {
		account.Credited = int64(*a.Credited)
	}
	return account, nil
}

// Capabilities is what NewCore was told.
func (c *Core) Capabilities() adapters.Capabilities { return c.promises.wanted }

// callConfirmed makes a call that changes something.
func (c *Core) callConfirmed(ctx context.Context, path string, q question, out any, check func() error) error {
	if err := c.promises.confirmOnce(ctx, c.client); err != nil {
		return err
	}
	return c.client.callContract(ctx, path, q, out, check)
}

// Person checks the identity and returns the account.
func (c *Core) Person(ctx context.Context, p adapters.Person) (adapters.Account, error) {
	return c.client.Person(ctx, p)
}

// Bad arguments are refused here: they are told by the arguments alone.
func invalidRefusal() error { return &adapters.RefusedError{Reason: adapters.ReasonInvalid} }

// Hold places up to amount above floor.
func (c *Core) Hold(ctx context.Context, call adapters.Call, p adapters.Person, amount, floor int64) (int64, error) {
	if !adapters.ValidRef(call.Ref) || !adapters.ValidAmount(amount) || floor < 0 || floor > adapters.AmountMax {
		return 0, invalidRefusal()
	}
	q := newQuestion(call)
	q.Person, q.Amount, q.Floor = bodyOf(p), new(yuan(amount)), new(yuan(floor))
	var a struct {
		Held *yuan `json:"held"`
	}
	err := c.callConfirmed(ctx, "hold", q, &a, func() error {
		if a.Held == nil || *a.Held < 1 || int64(*a.Held) > amount {
			return contractError("held is required, and must be above zero and at most the requested amount")
		}
		return nil
	})
	if err != nil {
		return 0, err
	}
	return int64(*a.Held), nil
}

// Capture takes amount of a hold and frees the rest.
func (c *Core) Capture(ctx context.Context, call adapters.Call, hold string, amount int64) error {
	return c.moveMoney(ctx, "capture", call, hold, amount)
}

func (c *Core) moveMoney(ctx context.Context, path string, call adapters.Call, hold string, amount int64) error {
	if !adapters.ValidRef(call.Ref, hold) || !adapters.ValidAmount(amount) {
		return invalidRefusal()
	}
	q := newQuestion(call)
	q.Hold, q.Amount = hold, new(yuan(amount))
	return c.callConfirmed(ctx, path, q, nil, nil)
}

// Release frees a hold and makes its reference dead.
func (c *Core) Release(ctx context.Context, call adapters.Call, hold string) error {
	if !adapters.ValidRef(call.Ref, hold) {
		return invalidRefusal()
	}
	q := newQuestion(call)
	q.Hold = hold
	return c.callConfirmed(ctx, "release", q, nil, nil)
}

// Refund gives amount back from a captured hold.
func (c *Core) Refund(ctx context.Context, call adapters.Call, hold string, amount int64) error {
	return c.moveMoney(ctx, "refund", call, hold, amount)
}

// Void makes the reference of a refund dead.
func (c *Core) Void(ctx context.Context, call adapters.Call, ref string) error {
	if !adapters.ValidRef(call.Ref, ref) {
		return invalidRefusal()
	}
	q := newQuestion(call)
	q.Refund = ref
	return c.callConfirmed(ctx, "void", q, nil, nil)
}

// Status returns what the core knows of a hold. A page that says "not found" is an unknown outcome, not HoldNone.
func (c *Core) Status(ctx context.Context, hold string) (adapters.Hold, error) {
	if !adapters.ValidRef(hold) {
		return adapters.Hold{}, invalidRefusal()
	}
	var found adapters.Hold
	var a holdStatusBody
	err := c.client.callContract(ctx, "status", question{Ref: hold}, &a, func() error {
		states := []adapters.HoldState{
			adapters.HoldNone, adapters.HoldOpen, adapters.HoldCaptured, adapters.HoldReleased, adapters.HoldRefused,
		}
		i := slices.IndexFunc(states, func(s adapters.HoldState) bool { return s.String() == a.State })
		if i < 0 {
			return contractError("state must be none, open, captured, released or refused")
		}
		if a.Captured > a.Held || a.Refunded > a.Captured {
			return contractError("refunded exceeds captured, or captured exceeds held")
		}
		found = adapters.Hold{
			State: states[i], Held: int64(a.Held), Captured: int64(a.Captured), Refunded: int64(a.Refunded), Reason: a.Reason,
		}
		return nil
	})
	return found, err
}

// Entries returns a page of a Beijing day's movements.
func (c *Core) Entries(ctx context.Context, day time.Time, cursor string) ([]adapters.Movement, string, error) {
	var page []adapters.Movement
	var a entriesBody
	q := question{Day: day.In(adapters.Beijing()).Format(dayForm), Cursor: cursor}
	err := c.client.callContract(ctx, "entries", q, &a, func() error {
		if a.Entries == nil || len(a.Entries) > adapters.EntriesMax {
			return contractError("entries must be a list of at most %d items", adapters.EntriesMax)
		}
		page = make([]adapters.Movement, len(a.Entries))
		for i, e := range a.Entries {
			if e.Seq == 0 || e.Ref == "" || !isKnownKind(e.Kind) || e.Amount == nil || e.Balance == nil || e.Held == nil {
				return contractError("entry %d lacks a field, or has a kind that the contract does not define", i+1)
			}
			page[i] = adapters.Movement{
				Seq: e.Seq, At: e.Time.UTC(), Kind: e.Kind, Ref: e.Ref, Amount: int64(*e.Amount), Balance: int64(*e.Balance),
				Held: int64(*e.Held),
			}
		}
		return nil
	})
	if err != nil {
		return nil, "", err
	}
	return page, a.Next, nil
}

func isKnownKind(k adapters.Kind) bool {
	return slices.Contains([]adapters.Kind{
		adapters.KindHold, adapters.KindCapture, adapters.KindRelease, adapters.KindRefund, adapters.KindCredit,
	}, k)
}

// PremiumPaid reports whether a premium is paid.
func (c *Core) PremiumPaid(ctx context.Context, p adapters.Person, purpose string, year int) (bool, error) {
	found, err := c.FindPremium(ctx, p, purpose, year)
	return found.Paid, err
}

// FindPremium is PremiumPaid with the amount that the core system returns in premium_due.
func (c *Core) FindPremium(ctx context.Context, p adapters.Person, purpose string, year int) (adapters.Premium, error) {
	if !adapters.ValidPremium(purpose, year) {
		return adapters.Premium{}, invalidRefusal()
	}
	var a struct {
		Paid *bool `json:"paid"`
		Due  any   `json:"premium_due"` // parsed below, so that one person's amount does not count as an outage
	}
	q := question{Person: bodyOf(p), Purpose: purpose, Year: year}
	err := c.client.callContract(ctx, "premiums/find", q, &a, func() error {
		if a.Paid == nil {
			return contractError("paid is required")
		}
		return nil
	})
	if err != nil || *a.Paid || a.Due == nil {
		return adapters.Premium{Paid: err == nil && *a.Paid}, err
	}
	var due yuan
	if text, _ := a.Due.(string); due.UnmarshalText([]byte(text)) != nil {
		return adapters.Premium{}, bilingual.Errorf(`%w: return premium_due as a string in yuan, such as "430.00"`,
			`premium_due 应为以元为单位的字符串，如 "430.00"`, adapters.ErrPremiumDue)
	}
	return adapters.Premium{HasDue: true, Due: int64(due)}, nil
}

// PayPremium registers a premium as paid.
func (c *Core) PayPremium(
	ctx context.Context, call adapters.Call, p adapters.Person, purpose string, year int, amount int64,
) error {
	if !adapters.ValidRef(call.Ref) || !adapters.ValidPremium(purpose, year) || !adapters.ValidAmount(amount) {
		return invalidRefusal()
	}
	q := newQuestion(call)
	q.Person, q.Purpose, q.Year, q.Amount = bodyOf(p), purpose, year, new(yuan(amount))
	return c.callConfirmed(ctx, "premiums/pay", q, nil, nil)
}

// String names the core system without its secrets.
func (c *Core) String() string { return fmt.Sprintf("rest(%s)", c.client.base) }
