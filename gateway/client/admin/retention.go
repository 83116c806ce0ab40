package admin

// This file has the types of retention:
//
//	GET  /admin/v1/retention         Retention
//	GET  /admin/v1/retention/plan    DeletionPlan
//	POST /admin/v1/retention/delete  dual control

import "time"

// RetentionPath is the common beginning of the endpoints.
const RetentionPath = "/admin/v1/retention"

// ArchiveMarks has the last archive of each series. For the audit log, it has the last line.
type ArchiveMarks struct {
	Payments uint64 `json:"payments"`
	Evidence uint64 `json:"evidence"`
	Audit    uint64 `json:"audit"`
}

// Retention is the node's setting and the region's newest deletion.
type Retention struct {
	Years     int       `json:"years"`     // 0: nothing expires
	Offloaded uint64    `json:"offloaded"` // the payment archives up to this number need not be on the nodes
	Deletion  *Deletion `json:"deletion,omitempty"`
}

// Deletion is an approved order and its progress.
type Deletion struct {
	Ordered  time.Time       `json:"ordered"`
	Before   time.Time       `json:"before"`
	Officers []string        `json:"officers"`
	Through  ArchiveMarks    `json:"through"`
	Persons  int             `json:"persons"`
	Grants   int             `json:"grants"`
	Finished *time.Time      `json:"identities_finished,omitempty"`
	Places   []DeletionPlace `json:"places"`
	Done     bool            `json:"done"` // the identities are deleted, and every place is done
}

// The states of a DeletionPlace.
const (
	DeletionWaiting = "waiting" // the place has not reported yet
	DeletionDone    = "done"
	DeletionFailed  = "failed"
)

// DeletionPlace is a node or a backup store.
type DeletionPlace struct {
	Name    string   `json:"name"`
	Store   bool     `json:"store"`
	State   string   `json:"state"`
	Left    int      `json:"left"`            // expired files that could not be deleted
	Files   []string `json:"files,omitempty"` // the first 100 of them
	Backups int      `json:"older_backups"`   // backups that may still contain the deleted identities
	Problem string   `json:"problem,omitempty"`
}

// DeletionPlan says what an order would delete now: the archives after From, up to Through, and some identities.
type DeletionPlan struct {
	Before  time.Time    `json:"before"`
	From    ArchiveMarks `json:"from"`
	Through ArchiveMarks `json:"through"`
	Persons int          `json:"persons"` // at most, among those that were checked
	Checked int          `json:"persons_checked"`
	Partial bool         `json:"partial"` // the region has more identities than were checked
	Summary *ActSummary  `json:"summary"` // as the second officer sees it
}
