package ledger

// The samples of the internal tests, for the external ones.
var (
	SampleCommands = sampleCommands
	SampleTime     = sampleTime
)
