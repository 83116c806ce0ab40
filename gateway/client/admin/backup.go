package admin

import "time"

// Backup is the last whole backup that was made of the node that answers; other nodes may know of newer ones.
type Backup struct {
	At      time.Time `json:"at"`       // when it was made
	StateAt time.Time `json:"state_at"` // it has all that the region did before this time
	Target  string    `json:"target"`   // a folder, or s3://bucket/prefix
	// EndedKey is the region's signing key if it had expired or is revoked, so that a restore rejects the backup.
	EndedKey string `json:"ended_key,omitempty"`
}

// ContinuousBackup is how the leader's backup to backup.target is doing.
type ContinuousBackup struct {
	Target  string `json:"target"`
	Index   uint64 `json:"index"`             // a restore would reach this entry; 0 if that is not known yet
	LagMS   int64  `json:"lag_ms"`            // a restore would lose this much time
	Problem string `json:"problem,omitempty"` // why the last attempt failed

	Plaintext *Plaintext `json:"plaintext,omitempty"` // nil if the target has none, and until the encryption begins
	// PlaintextInSecond says that backup.second_target still has unencrypted files.
	PlaintextInSecond bool `json:"plaintext_in_second_target,omitempty"`
}

// Plaintext says that a backup target still has unencrypted backups from before an upgrade.
type Plaintext struct {
	Until time.Time `json:"until,omitzero"` // when they expire; zero if an operator must remove them
}
