// Package people applies what a region's office enters: accounts, entries, life events, institutions, rules and the
// keys that protect persons. It builds on package payer.
//
// It writes persons and their tokens, the accounts and entries of the Book, life events, institutions, rules, and the
// records of key rotation and destruction. It deletes old requests. A new identity number also rewrites the grants,
// indexes, mandate notices, holds, statements and limits of that person. A rotation rewrites the encrypted fields of
// persons, payments, grants and outbox messages.
package people

import "gongji/gateway/internal/fsm/apply/payer"

// Tx is the transaction of one command, with the methods of this package added to those of package payer.
type Tx struct {
	*payer.Tx

	// MergePremiums is the method of package visit with that name. Package machine sets it.
	MergePremiums func(from, to string)
}
