package auditlog

// This file has the records of the audit log.

import "time"

// Attr is one named word of a line.
type Attr struct {
	Name  string `json:"name"`
	Value string `json:"value"`
}

// Line is one event: who did what to what, when, and what came of it.
type Line struct {
	At       time.Time // the stamp of the entry that brought it into the log
	SeenAt   time.Time // when its node saw it, by that node's clock
	Node     string
	Event    string // a stable name: parcel_refused, rules_set
	Operator string // whoever did it; empty where no operator had a hand in it
	Object   string // what it was done to
	Result   string
	Count    int // how many equal events within a second this line stands for
	Attrs    []Attr
}

// Entry is a line with its place in the chain.
type Entry struct {
	Number uint64 // from 1, without a gap
	Digest Digest
	Line   Line
}

// Checkpoint is the region's signed word that its chain stood at Digest with Number lines.
type Checkpoint struct {
	Region    string
	Number    uint64
	Digest    Digest
	At        time.Time // of the signature, in microseconds
	KeyID     string
	Signature []byte
}
