// Package visit applies what happens in the region where a patient is treated or a premium is collected: payments,
// refunds and premiums. It builds on package payer.
//
// It writes the tables of payments, bills and their indexes, refunds, premiums and their register, seasons, and mandate
// notices. After a restore, it writes the history and the indexes by which a retry is recognized, and adds the visit to
// a recovered hold.
package visit
