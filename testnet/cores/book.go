package cores

// This file reads the tables of any core system.

import (
	"context"

	"gongji/testnet/books"
	"gongji/testnet/check"
	"gongji/testnet/topology"
)

// The movement with which an account is opened.
const (
	openingKind = "credit"
	openingRef  = "opening"
)

// ReadBook reads a core system's tables.
func ReadBook(ctx context.Context, c topology.SessionCore) (*check.CoreBook, error) {
	if c.Connection() != "" {
		return readDatabase(ctx, c)
	}
	return readServer(ctx, c)
}

// ListAccounts returns a book's accounts in the form of `testnet books`.
func ListAccounts(b *check.CoreBook, region string) []books.Account {
	var out []books.Account
	for number, a := range b.Accounts() {
		out = append(out, books.Account{
			Region: region, IDNumber: number, Opening: topology.Yuan(a.Opening), Balance: topology.Yuan(a.Balance),
			Held: topology.Yuan(a.Held),
		})
	}
	return out
}
