package admin

// This file has the types of the calls about the region: its status, its links, its rules and its people.

import (
	"encoding/json"
	"time"

	"gongji/consensus"
)

// Status is how a node and its region are.
type Status struct {
	Directory Directory        `json:"directory"`
	Expiries  []Expiry         `json:"expiries"`
	Log       consensus.Status `json:"log"`
	Peers     []Link           `json:"peers"`
	Leader    string           `json:"leader"` // empty while this node knows none
	Core      Core             `json:"core"`
	Backup    *Backup          `json:"backup,omitempty"` // nil if this node knows of none
	Members   []Member         `json:"members"`
	Version   string           `json:"version"` // of the node's program

	Paused bool `json:"paused,omitempty"` // operators have paused the whole region

	MissingKeys MissingKeys `json:"missing_keys,omitzero"` // on this node

	ContinuousBackup *ContinuousBackup `json:"continuous_backup,omitempty"` // on the leader, with backup.target

	Recovery *RecoveryState `json:"recovery,omitempty"` // nil if the region has never been restored

	Now time.Time `json:"now,omitzero"` // the node's clock

	// Only a request with core=ask returns these four.
	Readiness *Readiness `json:"readiness,omitempty"`
	Findings  []Finding  `json:"findings,omitempty"`
	Keys      []OwnKey   `json:"keys,omitempty"`
	Jobs      []Job      `json:"jobs,omitempty"`

	// Only a request with nodes=all returns this.
	Health *Health `json:"health,omitempty"`
	// HasHealthCheck says that Findings includes the test of whether the node could lead. Commands of 0.6.0 read it.
	HasHealthCheck bool `json:"has_health_check,omitempty"`
}

// Job is long work that a node is doing, and how many records it has handled.
type Job struct {
	Name  Words `json:"name"`
	Done  int64 `json:"done"`
	Total int64 `json:"total,omitempty"` // 0 if it is unknown
}

// OwnKey is a key that the directory lists for the region, and that has neither expired nor been revoked.
type OwnKey struct {
	ID        string    `json:"id"`
	NotBefore time.Time `json:"not_before"`
}

// Health is what a node has collected from all nodes of its region. The console shows the same problems and dates.
type Health struct {
	Others   []Status  `json:"others,omitempty"` // of the other nodes that have responded
	Kafka    Judgement `json:"kafka"`
	Troubles []Trouble `json:"troubles"`
	Ends     []End     `json:"ends"` // soonest first
}

// ObserverTokenFile is the file in a node's data_dir with a token that opens that node's status and support bundle.
const ObserverTokenFile = "observer.token"

// BundleMissing is the file in a node's folder of a support bundle that says why its other files are missing.
const BundleMissing = "missing.txt"

// Readiness is the response of /readyz.
type Readiness struct {
	Ready    bool     `json:"ready"`
	Reasons  []string `json:"reasons"`
	Warnings []string `json:"warnings"`
}

// Finding is a problem that a node has found, and that no other field of Status shows.
type Finding struct {
	Step   string `json:"step"`   // what was checked, such as money or clock; later versions may add steps
	Failed bool   `json:"failed"` // false for a warning
	What   Words  `json:"what"`
	Seen   string `json:"seen,omitempty"` // details, which are the same in both languages
	Fix    Words  `json:"fix"`
	Node   string `json:"node,omitempty"` // is set if the finding is from that node's own health check
}

// StepMoney is the Step of the findings about money alarms and overdue work.
const StepMoney = "money"

// Directory is the federation's directory in force.
type Directory struct {
	Version uint64    `json:"version"` // 0 while there is none
	Expires time.Time `json:"expires"`

	// This node accepts a directory that Threshold of its Roots root keys have signed.
	Threshold int `json:"threshold,omitempty"`
	Roots     int `json:"roots,omitempty"`
}

// Expiry is when a key, an authority or a revocation list of the directory ends.
type Expiry struct {
	Kind     string    `json:"kind"`
	Member   string    `json:"member,omitempty"`
	Name     string    `json:"name"`
	Use      string    `json:"use,omitempty"`
	NotAfter time.Time `json:"not_after"`
	DaysLeft int       `json:"days_left"` // whole days, below zero when it has ended
}

// Digests are those of a node's state, by the index of the entry after which they were taken.
type Digests struct {
	Applied uint64            `json:"applied"`
	Digests map[string]string `json:"digests"`
}

// Links are the links with the other regions.
type Links struct {
	Links []Link `json:"links"`
	// FromLeader: only the leader hears other regions, so without it Reachable and Heard say nothing.
	FromLeader bool `json:"from_leader"`
}

// FewPeersMax is the number of peers up to which commands and the console show every peer, and a search queries every
// peer. With more peers, they summarize, and a search may need Search.Region.
const FewPeersMax = 32

// Link is what this region knows of its link with one other.
type Link struct {
	Region    string    `json:"region"`
	Reachable bool      `json:"reachable"`
	Heard     time.Time `json:"heard"`
	Sent      uint64    `json:"sent"`    // newest number published
	Acked     uint64    `json:"acked"`   // in the peer's log
	Waiting   uint64    `json:"waiting"` // in the outbox
	Applied   uint64    `json:"applied"` // of the peer's numbers, in this log
	Forked    bool      `json:"forked"`
	NewEpoch  uint64    `json:"new_epoch"`
	// OutEpoch and InEpoch are the present epochs of both directions.
	OutEpoch uint64 `json:"out_epoch"`
	InEpoch  uint64 `json:"in_epoch"`
	// Stopped is why no new holds are agreed with the peer; empty while they are.
	Stopped  string        `json:"stopped"`
	Recovery *LinkRecovery `json:"reunion,omitempty"`
	Closed   bool          `json:"closed,omitempty"` // for new payments: by directory, rules or a pause
	Paused   bool          `json:"paused,omitempty"` // by this region's operators
	// Obstacle is why the peer declines this region's bills, as it has told a recent probe. It is empty without one.
	Obstacle string `json:"obstacle,omitempty"`
	// Route is RouteInbox, or RouteNone while the directory gives one of the two regions no inbox.
	Route string `json:"route,omitempty"`
	Name  string `json:"name,omitempty"` // from the directory; only in Links
	// Retired says that the peer is a closed member for which nothing waits. Its gateway may be switched off.
	Retired bool `json:"retired,omitempty"`
	// ReachabilityUnknown says that Reachable and Heard mean nothing, because only the leader knows them; only in Status.
	ReachabilityUnknown bool `json:"reachability_unknown,omitempty"`
}

// EvidenceLasts is how long a peer's response counts as evidence of its state.
const EvidenceLasts = 30 * time.Second

// Why a peer declines this region's bills.
const (
	ObstacleNone     = "none"
	ObstacleUnstated = "unstated" // the peer has responded, but its release does not say
	ObstacleStopped  = "stopped"  // it has stopped the link
	ObstaclePaused   = "paused"
	ObstacleClosed   = "closed" // by its directory or its rules
	ObstacleRecovery = "recovery"
	ObstacleDisk     = "disk"
	ObstacleCore     = "core"
)

// StopsBills reports whether an obstacle is a known reason for declining bills.
func StopsBills(obstacle string) bool {
	switch obstacle {
	case ObstacleStopped, ObstaclePaused, ObstacleClosed, ObstacleRecovery, ObstacleDisk, ObstacleCore:
		return true
	}
	return false
}

// The routes of a Link.
const (
	RouteInbox = "inbox"
	RouteNone  = "none"
)

// LinkRecovery is how far a link is that has begun anew after a restore.
type LinkRecovery struct {
	Since        time.Time `json:"since"`
	Restored     bool      `json:"restored"`       // this side was restored from a backup
	OldOutLast   uint64    `json:"old_out_last"`   // sent in the epoch before
	OldOutAcked  uint64    `json:"old_out_acked"`  // of it, acked by the peer
	OldInApplied uint64    `json:"old_in_applied"` // applied of the peer's epoch before
	Compared     bool      `json:"compared"`
	PeerCompared bool      `json:"peer_compared"`
	Differences  int       `json:"differences"`
	Accepted     bool      `json:"accepted"`
	Ended        time.Time `json:"ended"` // zero: no new holds are agreed yet
}

// Differences are what this region and a peer do not know alike, without identities.
type Differences struct {
	Peer        string       `json:"peer"`
	Found       int          `json:"found"` // of all; an answer may have fewer
	Compared    bool         `json:"compared"`
	Differences []Difference `json:"differences"`
}

// Difference is a hold, leg or refund that both regions have in different states. The state is empty on a side that
// does not know it.
type Difference struct {
	Kind        string `json:"kind"` // leg, hold, refund or return, as this region has it
	ID          string `json:"id"`
	Here        string `json:"here"`
	There       string `json:"there"`
	AmountHere  string `json:"amount_here"`
	AmountThere string `json:"amount_there"`
}

// HoldsInDoubt wait for the origin's decision, or for two operators.
type HoldsInDoubt struct {
	Holds []HoldInDoubt `json:"holds"`
	More  bool          `json:"more,omitempty"` // the list is cut
}

// HoldInDoubt is one of them. The payer's name is masked.
type HoldInDoubt struct {
	HoldID    string    `json:"hold_id"`
	PaymentID string    `json:"payment_id"`
	Origin    string    `json:"origin"`
	Payer     string    `json:"payer"`
	Amount    string    `json:"amount"`
	Placed    time.Time `json:"placed"`
	DecideBy  time.Time `json:"decide_by"`
	Forced    []string  `json:"forced,omitempty"`
}

// RulesVersions are the versions of the region's rules.
type RulesVersions struct {
	Region   string         `json:"region"`
	Versions []RulesVersion `json:"versions"`
}

// RulesVersion is one version.
type RulesVersion struct {
	EffectiveFrom string          `json:"effective_from"`
	State         string          `json:"state"` // past, in_force, to_come, replaced
	Rules         json.RawMessage `json:"rules"`
}

// RulesChange is the result of setting or withdrawing a version.
type RulesChange struct {
	EffectiveFrom string `json:"effective_from"`
	Unchanged     bool   `json:"unchanged"`
}

// Accounts are those of the embedded book.
type Accounts struct {
	Accounts []Account `json:"accounts"`
}

// Account is one account, with its owner's identity number in the clear.
type Account struct {
	Region   string `json:"region"`
	IDNumber string `json:"id_number"`
	Opening  string `json:"opening"`
	Balance  string `json:"balance"`
	Held     string `json:"held"`
}

// RenamedPeople are the persons of a people file who have an account under another name, by their place in the file.
type RenamedPeople struct {
	Renamed  []int           `json:"renamed"`
	Existing *ExistingPeople `json:"existing,omitempty"`
	Part     *PeoplePart     `json:"part,omitempty"`
	// NoOpening has the new accounts with money but without the opening balance that the rules need.
	NoOpening []int `json:"no_opening,omitempty"`
}

// PeopleImportsPath names a list of people, and requests its approval. Its response is a GrantImportState.
const PeopleImportsPath = "/admin/v1/people/imports"

// PeopleImport describes a list of people that is sent in parts.
type PeopleImport struct {
	Parts []PeoplePart `json:"parts"`
}

// PeoplePart describes the people of one call without their identities. Amounts are in fen.
type PeoplePart struct {
	Fingerprint string `json:"fingerprint"`
	Rows        int    `json:"rows"`
	Balance     int64  `json:"balance"`
	Opening     int64  `json:"opening"`
	Largest     int64  `json:"largest"` // balance or opening balance
	// Changes is shown to the second operator. The part is rejected if it would change anything else when it is imported.
	Changes *PeopleChanges `json:"changes,omitempty"`
}

// PeopleChanges counts what the import of some people changes.
type PeopleChanges struct {
	Stopped  int    `json:"stopped"`  // people whose insurance becomes suspended or ended
	Resumed  int    `json:"resumed"`  // people who are insured again
	Restated int    `json:"restated"` // other changes of the scheme
	Digest   string `json:"digest"`   // of whom these three concern, and of their old values; empty for nobody
	Added    int    `json:"added"`    // new accounts
	Balance  int64  `json:"balance"`  // of the new accounts, in fen
}

// ExistingPeople compares the persons of a people file who already have an account with what the region has stored. The
// lists have their places in the file.
type ExistingPeople struct {
	Count         int   `json:"count"`
	OtherBalance  []int `json:"other_balance,omitempty"`  // an import keeps the stored balance
	OtherOpening  []int `json:"other_opening,omitempty"`  // an import keeps this year's published opening balance
	OtherStanding []int `json:"other_standing,omitempty"` // an import changes the scheme or the status

	Corrections []OpeningCorrection `json:"corrections,omitempty"` // one for each item of OtherOpening
}

// OpeningsPath takes Openings, and needs two operators.
const OpeningsPath = "/admin/v1/book/openings"

// Openings has up to 2,000 corrections, as the check of a people file has returned them.
type Openings struct {
	List []OpeningCorrection `json:"openings"`
}

// OpeningCorrection replaces an account's opening balance of the present benefit year. Amounts are in yuan.
type OpeningCorrection struct {
	Account string `json:"account"`
	Year    int    `json:"year"`
	Old     string `json:"old"`
	New     string `json:"new"`

	// The node fills these two, and ignores them in a request.
	Person string `json:"person"` // masked
	Excess string `json:"excess"` // what has already been used above the new quota
}

// Standing sets scheme and insured status of one person. The codes are those of the people file.
type Standing struct {
	IDNumber string `json:"id_number"`
	Name     string `json:"name"`
	Scheme   string `json:"scheme"` // 310 employee, 390 resident
	Status   string `json:"status"` // 1 normal, 2 suspended, 4 terminated
	Operator string `json:"operator"`
	IDType   string `json:"id_type,omitempty"` // the default is 01, the resident identity card
}

// Archives are the archives of evidence, and for each node the newest that it has confirmed to be on its disk.
type Archives struct {
	Archives []Archive         `json:"archives"`
	Nodes    map[string]uint64 `json:"nodes"`
	Next     uint64            `json:"next,omitempty"` // the parameter from for the next page
}

// Archive is one archive.
type Archive struct {
	No      uint64    `json:"no"`
	Since   time.Time `json:"since"`
	Cut     time.Time `json:"cut"`
	Sealed  bool      `json:"sealed"`
	Entries uint64    `json:"entries"`
	Digest  string    `json:"digest"`
	InState bool      `json:"in_state"` // all of it is still in the state
	Here    bool      `json:"here"`     // its file is on this node's disk
}
