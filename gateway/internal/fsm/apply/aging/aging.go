// Package aging moves old records from the state to archives, and deletes what retention no longer allows. It builds on
// package visit.
//
// It writes the records of evidence archives, payment archives and deletions. In the other tables it only deletes:
// evidence, payments, holds, refunds, returns, premiums and the rows that list them once an archive has them, and
// expired persons with their ended grants.
package aging
