// Package closing closes the business days of each pair of regions, and keeps the settlements and rounds that pay them.
// It builds on package visit.
//
// It writes the days with their reports, movements and revisions, and the tables of clearing: deposits, settlements,
// the center's book, bank entries, pledges, rounds, verdicts, transfer marks, cleared amounts and the ends of irregular
// items. It also notes in a link that the days are compared, and stores a payment whose capture it sends again.
package closing
