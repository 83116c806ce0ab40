package admin

// This file has the business days that a region reconciles with its peers and its core system.

import (
	"time"

	"gongji/gateway/client"
)

// CorePeer stands for the region's own core system where a peer is named.
const CorePeer = "core"

// Days lists days by peer and date.
type Days struct {
	Days []Day `json:"days"`
}

// Day is one business day with one peer.
type Day struct {
	Peer        string          `json:"peer"`
	Day         string          `json:"day"`
	State       string          `json:"state"`   // open, differing, closed
	Overdue     bool            `json:"overdue"` // not closed by noon of the next day
	Compared    time.Time       `json:"compared,omitzero"`
	Payable     DayTotals       `json:"payable,omitzero"`    // this region's payers in the peer's region
	Receivable  DayTotals       `json:"receivable,omitzero"` // the peer's payers here
	Net         string          `json:"net,omitempty"`       // receivable less payable
	Found       int             `json:"found"`               // differences; a single day lists the first of them
	Differences []DayDifference `json:"differences,omitempty"`
	Text        string          `json:"text,omitempty"` // what both regions have signed
	Signatures  []DaySignature  `json:"signatures,omitempty"`
	Irregular   []Irregular     `json:"irregular,omitempty"` // the first 10,000; not part of the signed text
}

// DayTotals is one direction of a day: Owed is Captured less Refunded, with the Corrections of earlier days.
type DayTotals struct {
	Movements   int    `json:"movements"`
	Captured    string `json:"captured"`
	Refunded    string `json:"refunded"`
	Corrections string `json:"corrections"`
	Owed        string `json:"owed"`
}

// DaySignature is a region's SM2 signature of a day's text.
type DaySignature struct {
	Region    string    `json:"region"`
	KeyID     string    `json:"key_id"`
	At        time.Time `json:"at"`
	Signature []byte    `json:"signature"`
}

// DayDifference is a movement that two sides do not know alike.
type DayDifference struct {
	Kind      string  `json:"kind"` // missing_here, missing_there, amount, state, timing, refund; empty: they agree
	ID        string  `json:"id"`
	PaymentID string  `json:"payment_id"`
	Here      DaySide `json:"here"`
	There     DaySide `json:"there"`
}

// DaySide is what one side knows of a movement.
type DaySide struct {
	State    string `json:"state,omitempty"`
	Amount   string `json:"amount"`
	Day      string `json:"day,omitempty"`
	Corrects string `json:"corrects,omitempty"` // an earlier day
}

// DayExplanation is a movement as both sides know it now.
type DayExplanation struct {
	DayDifference
	Advice   string       `json:"advice"`
	AdviceZH string       `json:"advice_zh"`
	Proof    []byte       `json:"proof"`          // a federation.Proof of the peer's answer
	Trace    client.Trace `json:"trace,omitzero"` // of the payment, if this region knows it
}

// DayAcceptance names the movements of which the peer's version is to count.
type DayAcceptance struct {
	IDs []string `json:"ids"`
}

// CoreEntry is a capture or refund in the daily file of a core system.
type CoreEntry struct {
	Ref  string `json:"ref"`
	Kind string `json:"kind"`
	Fen  int64  `json:"fen"`
}
