package overview

// This file has what is known before it is judged.

import (
	"time"

	"gongji/consensus"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/trust"
)

// Facts are all that one node has found out.
type Facts struct {
	Node    string // that has asked; it is among Members, with a Report
	Now     time.Time
	InForce ledger.InForce
	Members []Member
	Counts  Counts

	BackupEvery time.Duration // backup.snapshot_every; 0 for the default
}

// Member is a node with its answer.
type Member struct {
	admin.Member

	Report *Report // nil if it gave none
}

// Report is what a node tells the others. Nodes of several versions read it, so no field changes its meaning.
type Report struct {
	Leads    bool             `json:"leads"`
	Leader   string           `json:"leader"`
	Log      consensus.Status `json:"log"`
	Facts    admin.NodeFacts  `json:"facts"`
	Signs    Signs            `json:"signs"`
	NotReady []string         `json:"not_ready"`
	Links    []admin.Link     `json:"links"` // only the leader knows who answers
	Core     admin.Core       `json:"core"`  // on the leader; without a state until it has been tried
	Backup   *admin.Backup    `json:"backup"`
	Expiries []trust.Expiry   `json:"expiries"`
	// MissingKeys are those of the directory.
	MissingKeys admin.MissingKeys `json:"missing_keys,omitzero"`
	// LostArchives names the first archives that the node cannot read.
	LostArchives []string `json:"lost_archives,omitempty"`
	// Rejections has today's counts, without the minutes.
	Rejections *Rejections `json:"rejections,omitempty"`
	// Findings are those of the node's status that need no walk through the open work. Warnings are those of /readyz
	// that no other field shows. Continuous is set on the leader.
	Findings   []admin.Finding         `json:"findings,omitempty"`
	Warnings   []string                `json:"warnings,omitempty"`
	Continuous *admin.ContinuousBackup `json:"continuous,omitempty"`
	// Since has for each lasting condition when this node first saw it.
	Since map[string]time.Time `json:"since"`
}

// LostArchivesMax limits Report.LostArchives.
const LostArchivesMax = 10

// Signs are what a node knows without asking anybody.
type Signs struct {
	Kafka    []string `json:"kafka"` // what is wrong with it
	DiskFree uint64   `json:"disk_free"`
	DiskLow  bool     `json:"disk_low"`
	NoRoom   bool     `json:"no_room"` // on any node that could lead

	AwaitsClock bool `json:"awaits_clock,omitempty"` // it is elected, but its clock is not confirmed
	CoreAway    bool `json:"-"`                      // Other nodes read Report.Core.
}

// Counts are read from the state of the node that asks. The maps are by region.
type Counts struct {
	Err                error // why the state could not be read
	Open, Overdue      int
	Acts               int      // that wait for a second person
	Requested          []string // the paths of the first of them
	Alarms             int      // that are open
	OldestAlarms       []admin.WorkItem
	HeldHere, HeldAway map[string]money.Amount
	Traffic            map[string]admin.Traffic
	Newest             map[string]Response // of the last two slots
	Sampled, HeldCut   bool
}

// Keys of Report.Since.
const (
	sinceNoLeader = "no_leader"
	sinceLeads    = "leads"
	sinceKafka    = "kafka"
	sinceCore     = "core"
	sinceNoRoom   = "no_room"
	sinceAway     = "away/" // and a node's id
)
