package papers

// This file has the papers by which a region joins the federation, and a platform joins a region.

import (
	"encoding/json"
	"time"

	"gongji/federation"
)

// Invitation is signed with the key of the federation's CA. A region trusts it by its fingerprint.
type Invitation struct {
	Region    string           `json:"region"`
	Name      string           `json:"name"` // of the region
	Issued    time.Time        `json:"issued"`
	Expires   time.Time        `json:"expires"`
	Roots     federation.Roots `json:"roots"`
	Authority []byte           `json:"authority"` // the CA's certificate, DER
	Kafka     Kafka            `json:"kafka"`

	// Replaces has the IDs of all keys of a member that is invited again. DiscardsHistory allows that even if it has run.
	Replaces        []string `json:"replaces,omitempty"`
	DiscardsHistory bool     `json:"discards_history,omitempty"`
}

// Kind implements Body.
func (Invitation) Kind() string { return "invitation" }

// Kafka says how a region reaches the brokers.
type Kafka struct {
	Brokers    []string `json:"brokers"`
	CA         string   `json:"ca,omitempty"` // PEM; empty without TLS
	ServerName string   `json:"server_name,omitempty"`
}

// JoinRequest is signed with the first key of its offer, which is the region's signing key.
type JoinRequest struct {
	Invitation json.RawMessage        `json:"invitation"` // the whole paper
	Offer      federation.Member      `json:"offer"`
	CSR        []byte                 `json:"csr"` // DER
	Bank       federation.BankAccount `json:"bank,omitzero"`
}

// Kind implements Body.
func (JoinRequest) Kind() string { return "join_request" }

// Admission is signed with the key of the federation's CA.
type Admission struct {
	Region  string `json:"region"`
	Request string `json:"request"` // the fingerprint of the JoinRequest

	// The region's Kafka login. All three are empty if the brokers need none.
	Mechanism string   `json:"mechanism,omitempty"`
	User      string   `json:"user,omitempty"`
	Password  Envelope `json:"password,omitzero"` // for the region's encryption key, with PasswordPurpose
}

// Kind implements Body.
func (Admission) Kind() string { return "admission" }

// PasswordPurpose is the purpose of the envelope in an Admission.
const PasswordPurpose = "gongji kafka login v1"

// Reply is the file that a region gets when the directory that lists it is published. Each part has its own signatures.
type Reply struct {
	Admission json.RawMessage `json:"admission"` // the whole paper
	Directory json.RawMessage `json:"directory"` // Compact it before it is verified.
}

// PlatformRequest is signed with the platform's signing key.
type PlatformRequest struct {
	Name   string `json:"name"`   // of the platform, and the ID of its key
	Public []byte `json:"public"` // SM2
	CSR    []byte `json:"csr"`    // PKCS #10 of its TLS key, DER
}

// Kind implements Body.
func (PlatformRequest) Kind() string { return "platform_request" }
