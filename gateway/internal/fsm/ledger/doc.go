// Package ledger declares the region's replicated state: its records and their keys, the commands that change it, and
// the View that reads it. It writes no table. The packages under fsm/apply do that, and package machine describes them.
//
// Package state provides the framework of the state machine. Package access implements the part of the state that is
// independent of payments.
//
// # Files
//
// kinds.go numbers all commands. The command*.go files declare them, and the records*.go files declare the stored
// records. walk_gen.go is generated from both. The view*.go files read the state. Each other file has the keys, pure
// functions and queries of one feature.
package ledger
