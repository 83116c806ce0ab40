// Package refmodel is a reference model of the family sharing rules. It is as simple as possible: it uses tables of
// strings and whole fen, and loops over the complete history. It follows the requirements and the
// API documentation. It imports only the standard library and shares no code with the gateway. It has no running
// totals, protocol states or clock. Every result can be checked by hand.
//
// Only tests use it. situations_test.go compares it with the domain packages in random situations. The tests of package
// ledger compare it with whole histories of the replicated state, and package overapi compares it with the API's
// responses.
package refmodel
