package sandbox

// This file has the people for the calls in "Wallets and other calls" of docs/sandbox.md. They have no grants at first.

import "gongji/testnet/topology"

// walletPayer is a payer whose core system may fail for top-ups.
type walletPayer struct {
	name, home string
	fault      fault
}

var walletPayers = []walletPayer{
	{"沙钱包", beijing, noFault},
	{"沙等待", fuzhou, lateHold},
	{"沙不足", fuzhou, shortHold},
}

// firstWalletPlace keeps the identity numbers apart from those of the bills.
const firstWalletPlace = 500

func (w walletPayer) person(i int) topology.Person {
	p := newPerson(w.name, w.home, "19800101", firstWalletPlace+i)
	p.Scheme, p.Balance, p.YearOpening = topology.Employee, plenty, plenty
	return p
}

// WalletPeople returns the people who belong to no bill: three payers, two adults and a newborn.
func WalletPeople() []topology.Person {
	newborn := newPerson("沙新生", shanghai, "20260101", 0)
	newborn.IDType, newborn.IDNumber = topology.BirthCertificateType, "S310000001"
	people := []topology.Person{
		newPerson("沙母亲", shanghai, "19500101", firstWalletPlace), newPerson("沙父亲", fuzhou, "19500101", firstWalletPlace),
		newborn,
	}
	for i, w := range walletPayers {
		people = append(people, w.person(i))
	}
	return people
}
