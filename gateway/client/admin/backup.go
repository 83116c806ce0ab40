package admin

import "time"

// Backup is the last whole backup that was made of the node that answers; other nodes may know of newer ones.
type Backup struct {
	At      time.Time `json:"at"`       // when it was made
	StateAt time.Time `json:"state_at"` // it has all that the region did before this time
	Target  string    `json:"target"`   // a folder, or s3://bucket/prefix
}
