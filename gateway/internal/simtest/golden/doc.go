// Package golden runs scenarios from text files against a simulated federation, and compares every response with the
// one in the file. The files are written for the people who are responsible for the business rules.
//
// # File format
//
// A line that begins with "# R-" starts a scenario, and gives the requirements that it demonstrates and a title. Each
// scenario gets a new federation of three regions. They use the real log, ledger, exchange, service and HTTP API, in
// virtual time and with an in-memory bus. The clock starts at 10:00 Beijing time on 20 November 2026. A line that
// begins with "> " is a command. The following lines that are indented by four spaces are its expected response.
// Everything else is prose.
//
//	# R-07 R-16: the payer's limit for one payment is enforced
//	> person son 王建国 110000 310 balance=4084.00
//	> person mother 林秀兰 350100 390
//	> grant son→mother parent per_payment_limit=100.00
//	    201 $grant1 active: son→mother, parent, national_app, from 2026-11-20, 100.00 a payment, hotline 010-12393
//	> pay mother at 310000 hospital outpatient self_borne=286.50
//	    201 $pay1 held: 286.50 asked, 100.00 held, 186.50 cash due, decide by 10:15
//	    leg $grant1 of son at 110000: placed 100.00, limited by payment_limit
//
// To make the output deterministic, IDs are named in order of first appearance ($grant1, $pay1, $hold1). People have
// the names that the file gives them, and times are shown to the minute.
//
// # Commands
//
// These commands are allowed before the first person: clock TIME, region CODE like CODE (adds a region with the rules
// of a pilot region), core REGION (its accounts are kept in a core system), rules and pair.
//
// These commands are allowed at any time: clock +1h or clock TIME, rules REGION KEY=VALUE… (effective today, or
// from=DATE), pair A-B closed or from=DATE until=DATE, cut A-B, mend A-B, core REGION down, core REGION up, person,
// status PERSON 1|2|4, account PERSON (shows the account in the embedded account store or core system) and audits
// REGION.
//
// These commands call the API: grant, accept, change, suspend, resume, revoke, renounce, order, grants, top-up,
// top-ups, summary, pay, quote, confirm, cancel, complete, refund, refunds, show, find, quotas, statement, mandate,
// mandates, end-mandates, commitment and call (for any other path). KEY=VALUE sets a field of the body, with dots for
// nested fields. An empty value omits the field. A command that specifies no payment or grant refers to the most recent
// one. "again" resends the last write request, byte for byte.
package golden
