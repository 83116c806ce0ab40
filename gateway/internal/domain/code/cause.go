package code

// Cause says why a region that did respond gave RegionUnreachable. The code stays, because platforms and older regions
// act on it. The cause only chooses the message. Its values are stored and sent to peers.
type Cause string

// The causes.
const (
	CauseRecovery  Cause = "recovery"  // one of the two regions was restored
	CauseCore      Cause = "core"      // the region waits for its core system
	CauseDisk      Cause = "disk"      // the disks of its nodes are full
	CauseDirectory Cause = "directory" // the directory has expired
	CauseKey       Cause = "key"       // the visit region has no valid key
)

// Valid reports whether the cause is known.
func (c Cause) Valid() bool {
	return c == CauseRecovery || c == CauseCore || c == CauseDisk || c == CauseDirectory || c == CauseKey
}
