// Package admin has the JSON request and response types of the admin API (the paths under /admin/v1). The gateway
// serves these types, and its commands read them.
//
// Amounts are strings in yuan with two decimal places. Dates are YYYY-MM-DD. The types for platform keys and for the
// lines of GET /admin/v1/audit are in package client.
package admin

import (
	"time"

	"gongji/gateway/internal/domain/operator"
)

// Challenge is what an operator signs to log in. It is good for one login at the node that gave it.
type Challenge struct {
	Challenge []byte `json:"challenge"`
	Node      string `json:"node"`
	Region    string `json:"region"`
	// ChecksCertificates says that the node has operators.ca_file.
	ChecksCertificates bool `json:"checks_certificates,omitempty"`
}

// Login is the answer to a Challenge.
type Login struct {
	Name       string `json:"name"`
	Challenge  []byte `json:"challenge"`
	Signature  []byte `json:"signature"`
	Passphrase string `json:"passphrase"`
	// Certificate is the signing certificate of the operator's token, in DER.
	Certificate []byte `json:"certificate,omitempty"`
}

// Session is a session that has begun. Its token goes with every call.
type Session struct {
	EndsInSeconds int    `json:"ends_in_seconds"`
	IdleSeconds   int    `json:"idle_seconds"`
	Operator      string `json:"operator"`
	Role          string `json:"role"`
	Token         string `json:"token"`
}

// Caller says whose session it is.
type Caller struct {
	Node     string `json:"node"`
	Operator string `json:"operator"`
	Region   string `json:"region"`
	Role     string `json:"role"`
}

// Enrollment takes somebody in as an operator, or gives an operator another role, key or passphrase.
type Enrollment struct {
	Registration operator.Registration `json:"registration"`
	Role         operator.Role         `json:"role"`
	// Recovery is the recovery key on a security officer's card, if it has one.
	Recovery *operator.RecoveryKey `json:"recovery,omitempty"`
	// Certificate is the certificate on the card of a token, in DER. It is checked, but not stored.
	Certificate []byte `json:"certificate,omitempty"`
}

// Operator is an operator of the region.
type Operator struct {
	Name        string     `json:"name"`
	Role        string     `json:"role"`
	State       string     `json:"state"`
	LockedUntil *time.Time `json:"locked_until,omitempty"`
	Sessions    int        `json:"sessions"`
	Changed     time.Time  `json:"changed"`
	By          string     `json:"by,omitempty"`
	Token       bool       `json:"token,omitempty"` // enrolled with a token's certificate
}

// Operators are all operators.
type Operators struct {
	Operators []Operator `json:"operators"`
	// ChecksCertificates says that the node has operators.ca_file.
	ChecksCertificates bool `json:"checks_certificates,omitempty"`
}

// Act is a call that two persons agree on.
type Act struct {
	ID          string     `json:"id"`
	State       string     `json:"state"`
	Method      string     `json:"method"`
	Target      string     `json:"target"`
	ContentType string     `json:"content_type,omitempty"`
	Body        string     `json:"body"` // in a list only its beginning
	BodyBytes   int        `json:"body_bytes"`
	Digest      string     `json:"digest"`
	Needs       string     `json:"needs"`
	By          string     `json:"by"`
	Second      string     `json:"second,omitempty"`
	Proposed    time.Time  `json:"proposed"`
	Expires     *time.Time `json:"expires,omitempty"`
	Decided     *time.Time `json:"decided,omitempty"`
	Status      int        `json:"status,omitempty"` // of the call, as in HTTP
	Result      string     `json:"result,omitempty"` // the beginning of the call's answer
	Reason      string     `json:"reason,omitempty"` // of the first person
	Words       Words      `json:"words"`            // who wants what, and why

	Summary *ActSummary `json:"summary,omitempty"` // in a list only while the act waits
}

// ActSummary says what an act does. The gateway derives it from the command that an approval applies.
type ActSummary struct {
	Title        Words   `json:"title"`
	Count        int     `json:"count,omitempty"` // of entries, movements or other items
	Sum          string  `json:"sum,omitempty"`   // of their amounts, whatever their direction
	Facts        []Words `json:"facts,omitempty"`
	Items        []Words `json:"items,omitempty"`   // in a list only the first five
	Heading      *Words  `json:"heading,omitempty"` // says how the items are ordered; without it, the largest come first
	More         int     `json:"more,omitempty"`    // items that are left out
	Irreversible Words   `json:"irreversible"`      // what cannot be undone
	Result       []Words `json:"result,omitempty"`  // after the approval, where items can be rejected one by one
	// OnlyPermits means that the approval changes nothing, but lets the requester repeat the import.
	OnlyPermits bool `json:"only_permits,omitempty"`
}

// Acts are those that wait, then those that are over.
type Acts struct {
	Acts []Act `json:"acts"`
}

// PendingAct is the answer to a call that now waits for a second person.
type PendingAct struct {
	Digest           string `json:"digest"`
	ExpiresInSeconds int    `json:"expires_in_seconds"`
	ID               string `json:"id"`
}

// Decision approves or rejects an act. The digest says which content was decided on.
type Decision struct {
	Digest string `json:"digest"`
}

// Reason is why something is done; it stands in the audit log.
type Reason struct {
	Reason string `json:"reason"`
}

// FieldProblem is one thing that is wrong with a document or a list.
type FieldProblem struct {
	Line     int    `json:"line"`
	Field    string `json:"field"`
	Reason   string `json:"reason"`
	ReasonZH string `json:"reason_zh"`
}

// Problems are all things that are wrong with it.
type Problems struct {
	Problems []FieldProblem `json:"problems"`
	Question *FileQuestion  `json:"question,omitempty"` // about an uploaded file, if an answer can help
}
