// Package payer applies what happens at the payer's home: grants, mandates, holds, wallets and the return of refunded
// money. It also keeps the index of grants at the beneficiary's home. It builds on package journal.
//
// It writes the tables of holds, returns, grants and their pairs, both indexes of grants, mandates, covers, top-ups,
// the use of limits, calls to the core system and the daily check, and it moves money in the Book. It also resolves
// alarms, renames persons, and writes the hints in the register of premiums. After a restore, it writes the doubts
// about holds and wallets, and names the payer in the leg of a recovered payment.
package payer
