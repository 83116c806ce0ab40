// Package ledgertest is a federation of ledgers in memory, for the tests of the packages that apply commands. It has no
// log, network or clock. A test applies each command and carries each message itself.
package ledgertest
