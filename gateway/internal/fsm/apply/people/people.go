// Package people applies what a region's office enters: accounts, entries, life events, institutions, rules and the
// keys that protect persons. It builds on package payer.
//
// It writes persons and their tokens, the accounts and entries of the Book, life events, institutions, rules, and the
// records of key rotation and destruction. It deletes old requests. A new identity number also rewrites the grants,
// indexes, mandate notices, holds, statements and limits of that person. A rotation rewrites the encrypted fields of
// persons, payments, grants and outbox messages.
package people
