// Package family describes the synthetic families of the large region. Everything follows from the number of a grant,
// so the program that builds the state and the benchmark that uses it need no list.
package family

import (
	"time"

	"gongji/testnet/topology"
)

// The regions of the families.
const (
	Home = topology.PostgresRegion // the large region, which has all payers
	Away = "310000"
)

// Amounts, in fen.
const (
	Balance = 50_000_00 // of each payer at the start
	Wallet  = 300_00
	Premium = 400_00
	Bill    = 10
)

// GrantsPerPayment is the number of grants for each payment of December 31 that the state already has.
const GrantsPerPayment = 20

// NewYear returns the midnight at which wallets end. It is fixed, so that a state can be used on any later day. It is
// in the future, because a testnet's clock can only be ahead.
func NewYear() time.Time { return time.Date(2051, time.January, 1, 0, 0, 0, 0, topology.Beijing()) }

// Grant is the number of a grant, from 0.
type Grant int

// Spread returns the nth grant of an order that visits each one once, and in which neighbors are far apart.
func Spread(n int64, grants int) Grant {
	const prime = 2_654_435_761
	return Grant(n % int64(grants) * prime % int64(grants))
}

// HasWallet is true for two grants in ten.
func (g Grant) HasWallet() bool { return g%5 == 0 }

// Ends is true for the half of the wallets whose last day is December 31.
func (g Grant) Ends() bool { return g%10 == 0 }

// HasMandate is true for three grants in ten.
func (g Grant) HasMandate() bool { return g%10 >= 1 && g%10 <= 3 }

// IsCrossRegion is true for 12 grants in 100, which include a tenth of the wallets.
func (g Grant) IsCrossRegion() bool { return g%10 == 9 || g.HasWallet() && g%100 >= 90 }

// Account is the payer's key in the core system. Each payer has two grants.
func (g Grant) Account() int { return int(g / 2) }

// Payer returns the grant's payer.
func (g Grant) Payer() topology.Person { return newPerson(Home, "110228", "测试甲", g.Account()) }

// Beneficiary returns the grant's beneficiary, who has no other grant.
func (g Grant) Beneficiary() topology.Person {
	if g.IsCrossRegion() {
		return newPerson(Away, "310230", "测试丙", int(g))
	}
	return newPerson(Home, "110229", "测试乙", int(g))
}

func newPerson(region, district, name string, n int) topology.Person {
	birth := time.Date(1990, time.January, 1+n/1000, 0, 0, 0, 0, time.UTC).Format("20060102")
	return topology.Person{IDNumber: topology.IdentityNumber(district, birth, n), Name: name, Region: region}
}
