// Package refmodel computes what the rules of family sharing give in the simplest way: tables of strings and
// whole fen, and loops over everything that ever happened. It was written from the requirements and the
// API's page. It imports only the standard library, and shares nothing with the gateway that is compared with it: no
// running totals, no protocol states, no clock. Every figure can be checked by hand.
//
// Only tests use it: situations_test.go compares the domain packages with it on random situations, the tests of
// package ledger compare whole histories of the replicated state, and package overapi the answers of the API.
package refmodel
