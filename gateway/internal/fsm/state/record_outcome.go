package state

import (
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/support/record"
)

// Outcome is what Propose returns for a command: a refusal with its code, or the id of what was made or found.
//
// An approval request stores the Outcome of its command in the replicated state. The texts of a command under dual
// control may therefore change only with the effects version, or nodes of different releases would diverge.
type Outcome struct {
	Code     code.Code // empty: done
	Replay   bool      // the request had been done before; ID names what it made
	ID       string
	Field    string // JSON pointer, where one field is to blame
	Detail   string
	DetailZH string
	Parts    []Part `record:"rare"` // of a command with many parts, in their order
}

// Part is what became of one part of a command.
type Part struct {
	Refused string       // why; empty: done
	Replay  bool         // it had been done before
	Moved   int64        // fen
	Why     *Explanation `record:"rare"`
}

// Explanation has the details of a rejected part, as an Outcome has those of a command.
type Explanation struct{ Field, Detail, DetailZH string }

// Accept is the outcome of a command that has created or changed what an ID names.
func Accept(id string) Outcome { return Outcome{ID: id} }

// RefuseField is Refuse for one field of a request.
func RefuseField(c code.Code, field string) Outcome { return Outcome{Code: c, Field: field} }

// Refuse is the outcome of a command that was refused.
func Refuse(code code.Code) Outcome { return Outcome{Code: code} }

// DecodeOutcome reads what Propose handed back.
func DecodeOutcome(data []byte) (Outcome, error) {
	var o Outcome
	err := record.Decode(data, &o)
	return o, err
}
