// Package accounts has the commands about insured persons and their money: gateway people, grants, institutions, book,
// reconcile and clearing.
package accounts
