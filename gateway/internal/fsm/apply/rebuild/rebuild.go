// Package rebuild recovers a region after a restore. It rebuilds what the backup lacks from the facts of peers and of
// the core system, and restarts the links. It builds on package visit.
//
// It writes the history, the sources of a recovery, links and their outboxes, the differences with each peer, and the
// facts that wait for a payment archive. It also writes recovered holds with their statement rows, and mandates.
// Grants, wallets, payments and refunds are rebuilt through packages payer and visit.
package rebuild
