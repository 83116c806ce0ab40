package adapters

import (
	"context"
	"fmt"
)

// Premiums is an optional extension of a Core, declared in Capabilities.Premiums. The core system knows which premiums
// of the region's insured persons are paid, and it registers a payment that the gateway reports. It does not move the
// money, which is held and captured in the payers' regions.
//
// The premium for a person, purpose and year is paid at most once, regardless of who pays. Premiums have their own
// namespace of references, and the rules of Core apply to them, including for rejections. A rejection must be
// remembered even if RemembersRefusals is false, because the gateway returns the money after a rejection. The errors
// are those of Core. The conformance test checks all of this if a core system declares the capability.
type Premiums interface {
	// PremiumPaid reports whether anyone has paid a premium. It changes nothing. purpose is resident_premium or
	// ltc_premium, and year is the insured year. Rejections: ReasonUnknownPerson, ReasonIdentity, ReasonInvalid (any
	// other purpose, or a year outside 1900 to 9999).
	PremiumPaid(ctx context.Context, p Person, purpose string, year int) (bool, error)
	// PayPremium registers a premium of amount fen as paid, under the reference of the call.
	//
	// The first rejection that applies is returned:
	//   - ReasonInvalid, as for PremiumPaid, and for an amount outside 1 to AmountMax
	//   - ReasonConflict
	//   - ReasonLate
	//   - ReasonUnknownPerson
	//   - ReasonIdentity
	//   - ReasonPaid, if the premium was paid under another reference
	//   - ReasonStatus, if the person is not insured, so that no premium is due
	//   - ReasonScheme, for a resident_premium of a person in another scheme
	PayPremium(ctx context.Context, c Call, p Person, purpose string, year int, amount int64) error
}

// PremiumFinder is an optional extension of Premiums, for a core system that knows what each person owes. The gateway
// calls it in place of PremiumPaid.
type PremiumFinder interface {
	// FindPremium changes nothing, and has the rejections of PremiumPaid. It returns ErrPremiumDue if the core system
	// responds with an amount that cannot be used.
	FindPremium(ctx context.Context, p Person, purpose string, year int) (Premium, error)
}

// Premium is what a core system knows about the premium of one person, purpose and insured year.
type Premium struct {
	Paid bool
	// HasDue is false if the core system states no amount, so that the region's rules apply.
	HasDue bool
	// Due is what the person owes after subsidies, from 0 to AmountMax fen. It is ignored if the premium is paid.
	Due int64
}

// ErrPremiumDue is an ErrUnavailable that concerns only one person's premium.
var ErrPremiumDue = fmt.Errorf("%w: the amount of a premium is not valid / 应缴保费金额无效", ErrUnavailable)

// FindPremium reads a premium from a core system, which need not be a PremiumFinder. The result has an amount only if
// the premium is unpaid and the amount is valid.
func FindPremium(ctx context.Context, core Premiums, p Person, purpose string, year int) (Premium, error) {
	finder, ok := core.(PremiumFinder)
	if !ok {
		paid, err := core.PremiumPaid(ctx, p, purpose, year)
		return Premium{Paid: paid}, err
	}
	found, err := finder.FindPremium(ctx, p, purpose, year)
	switch {
	case err != nil:
		return Premium{}, err
	case found.Paid || !found.HasDue:
		return Premium{Paid: found.Paid}, nil
	case found.Due < 0 || found.Due > AmountMax:
		return Premium{}, fmt.Errorf("%w: return 0 to %d fen / 请返回 0 至 %[2]d 分", ErrPremiumDue, int64(AmountMax))
	}
	return found, nil
}

// The purposes of premiums.
const (
	PremiumResident = "resident_premium"
	PremiumLTC      = "ltc_premium" // long-term care
)

// Limits for the year of a premium.
const (
	PremiumYearMin = 1900
	PremiumYearMax = 9999
)

// ValidPremium reports whether purpose and year are valid for a premium.
func ValidPremium(purpose string, year int) bool {
	return (purpose == PremiumResident || purpose == PremiumLTC) && year >= PremiumYearMin && year <= PremiumYearMax
}
