// Package threshold is the table of the limits beyond which a region counts as unhealthy. The command gateway status,
// the console's overview and the alert rules all judge by it.
//
// Prometheus cannot read this table, so deploy/monitoring/alerts.yaml repeats some values. If you add or change a limit
// that an alert uses, change both. TestAlertsUseTheThresholds compares them.
package threshold

import (
	"time"

	"gongji/federation"
)

const (
	// BackupAge is the maximum age of the state in the newest backup or snapshot. It is twice their default interval.
	BackupAge = 2 * time.Hour
	// BackupLag is how far continuous backup may be behind. It normally uploads twice a second.
	BackupLag = 30 * time.Second
	// FollowerLag is how many log entries a node may be behind the leader. A busy region writes them in about a second.
	FollowerLag = 512
	// ClockOffset is how far a node's clock may differ from the others. It is a fifth of what a leader is allowed.
	ClockOffset = 100 * time.Millisecond
	// LogAhead is how far the log's time may be ahead of a clock. Healthy nodes differ by less than a second.
	LogAhead = 5 * time.Second
	// DiskDays is for how many days the free disk space must last at the current growth.
	DiskDays = 14
	// PremiumDays is how many days before a season the rules must state the premium for its insured year.
	PremiumDays = 60
	// Expiry is how long before its end a key, a certificate or the directory is reported.
	Expiry = federation.ExpiryWarning
)

// BackupAgeFor returns BackupAge, or twice the configured interval between backups if that is longer. Only a node
// knows that interval, so gateway status and the alert use BackupAge.
func BackupAgeFor(interval time.Duration) time.Duration { return max(BackupAge, 2*interval) }
