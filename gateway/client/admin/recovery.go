package admin

// This file has the types of the recovery after a restore. Any role may read it, also without a leader:
//
//	GET /admin/v1/recovery   → Recovery
//
// The steps need the role operator and a second person. They respond 202 with a PendingAct:
//
//	POST /admin/v1/recovery/begin
//	POST /admin/v1/recovery/finish
//	POST /admin/v1/links/{peer}/ignore
//	POST /admin/v1/holds/{id}/attribute   Attribution
//	POST /admin/v1/recovery/attribute     Attributions

import "time"

// The stages of a recovery.
const (
	RecoveryNone      = "none"      // the region has never been restored
	RecoveryRestored  = "restored"  // it is restored, and the recovery has not begun
	RecoveryComparing = "comparing" // the recovery has begun
	RecoveryFinished  = "finished"  // the region takes payments again
)

// The states of a peer or the core system in a recovery. Later versions may add states.
const (
	SourceDifferences = "differences" // this region's operators have to accept its differences
	SourceOperators   = "operators"   // the peer's operators have to resume the link
	SourceUnreachable = "unreachable"
	SourceReading     = "reading"
	SourceComparing   = "comparing"
	SourceDone        = "done"
)

// RecoveryState is how far the region's last recovery has come.
type RecoveryState struct {
	Stage      string `json:"stage"`
	Practice   bool   `json:"practice,omitempty"` // the recovery of a practice restore cannot be finished
	Generation uint64 `json:"generation"`
	// LostFrom and LostUntil bound the changes that may be lost. LostUntil is zero until the recovery begins.
	LostFrom  time.Time `json:"lost_from,omitzero"`
	LostUntil time.Time `json:"lost_until,omitzero"`
	Finished  time.Time `json:"finished,omitzero"`
	MayFinish bool      `json:"may_finish"`
	// Uncompared counts the peers that have not been read and compared, or whose differences are not accepted.
	Uncompared int `json:"uncompared"`
}

// Recovery is the report on the region's last recovery. It names no insured person.
type Recovery struct {
	Region  string           `json:"region"`
	State   RecoveryState    `json:"state"`
	Summary Words            `json:"summary"`
	Core    *RecoverySource  `json:"core,omitempty"` // nil until the recovery begins
	Peers   []RecoverySource `json:"peers"`          // those with problems first
	Rebuilt RebuiltCounts    `json:"rebuilt"`        // from all sources
	Tasks   []RecoveryTask   `json:"tasks"`
	// Alarms lists the oldest open money alarms of the kinds that a recovery raises. AlarmCount counts all of them.
	Alarms     []WorkItem `json:"alarms"`
	AlarmCount int        `json:"alarm_count"`
	AsOf       time.Time  `json:"as_of"`
	Stale      bool       `json:"stale"` // no leader responded, so this is the node's own state
}

// RecoverySource is a peer or the core system, from which lost records are rebuilt.
type RecoverySource struct {
	Region      string        `json:"region"`
	Name        string        `json:"name,omitempty"`
	State       string        `json:"state"`
	Status      Judgement     `json:"status"` // the state in words
	Rebuilt     RebuiltCounts `json:"rebuilt"`
	Differences int           `json:"differences"`
	Unproven    bool          `json:"unproven,omitempty"` // its release cannot return signed messages
	// BlocksAll is set while the peer might have paid any request, so that all requests of the lost interval's days wait.
	BlocksAll bool `json:"blocks_all,omitempty"`
	Rejected  int  `json:"rejected,omitempty"` // messages that failed verification or were missing
}

// RebuiltCounts counts the records that a recovery has created or changed.
type RebuiltCounts struct {
	Holds   int `json:"holds"`
	Legs    int `json:"legs"`
	Refunds int `json:"refunds"`
	Grants  int `json:"grants"`
}

// RecoveryTask is something that needs a person.
type RecoveryTask struct {
	Code     string   `json:"code"`
	What     Words    `json:"what"`
	Regions  []string `json:"regions,omitempty"`  // the peers that it concerns
	Commands []string `json:"commands,omitempty"` // to run in this region, without --admin
}

// Attribution names the grant under which a recovered hold was placed.
type Attribution struct {
	GrantID string `json:"grant_id"`
}

// Attributions names the grants of several recovered holds in one approval request.
type Attributions struct {
	Holds []HoldGrant `json:"holds"`
}

// HoldGrant is one item of Attributions.
type HoldGrant struct {
	HoldID  string `json:"hold_id"`
	GrantID string `json:"grant_id"`
}
