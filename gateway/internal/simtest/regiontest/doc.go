// Package regiontest provides a small federation for component tests. Each region has one or a few nodes, with an
// in-memory log and bus. It uses the real cryptography, ledger, exchange and service, and either the embedded account
// store or a core system that the test supplies. It reads the time only from package time, so it can run in a
// testing/synctest bubble.
//
// A region in Config.Absent is listed in the directory and has keys, but has no nodes. The test itself decrypts and
// creates that region's parcels.
package regiontest
