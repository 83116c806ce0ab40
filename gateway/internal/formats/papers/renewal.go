package papers

// This file has the papers that a running region sends to the federation authority.

import (
	"encoding/json"
	"time"
)

// VetoPeriod is the time between the publication of a renewed key and the start of its validity.
const VetoPeriod = 14 * 24 * time.Hour

// Report is a record of federation.OfficeInbox. A region's leader sends one every day, signed with the current key.
type Report struct {
	Region string    `json:"region"`
	Made   time.Time `json:"made"`
	// Release is the leader's version. Effects is the region's effects version, which all of its nodes support.
	Release string `json:"release"`
	Effects int    `json:"effects"`
	Upkeep  bool   `json:"upkeep"` // the region renews its keys automatically
	// Subjects means that the leader accepts certificates with a name that the directory states.
	Subjects bool `json:"subjects,omitempty"`

	Renewal json.RawMessage `json:"renewal,omitempty"` // a whole paper, until the directory lists its keys
	Vetoes  []string        `json:"vetoes,omitempty"`  // IDs of keys that must not become valid
}

// Kind implements Body.
func (Report) Kind() string { return "report" }

// Renewal asks for new keys in the directory. It is signed with the region's current key. If no listed key is valid any
// more, it is signed with the new key, and the authority accepts it only with a typed fingerprint.
type Renewal struct {
	Region   string    `json:"region"`
	Made     time.Time `json:"made"`
	Sign     string    `json:"sign"`               // the ID of the new signing key
	Seal     string    `json:"seal"`               // the ID of the new encryption key
	CSR      []byte    `json:"csr"`                // DER; it has both public keys
	Officers []string  `json:"officers,omitempty"` // the two who ordered it; empty if it was due
}

// Kind implements Body.
func (Renewal) Kind() string { return "renewal" }
