package machine_test

import "gongji/gateway/internal/simtest/ledgertest"

// Short names for the regions of the tests.
const (
	beijing  = ledgertest.Beijing
	shanghai = ledgertest.Shanghai
	fuzhou   = ledgertest.Fuzhou
)
