package ledger

import "gongji/gateway/internal/domain/date"

// SetRules puts a version of the regional rules into the state.
type SetRules struct{ Rules []byte }

// WithdrawRules takes back a version of the regional rules that is not yet in force.
type WithdrawRules struct{ From date.Date }
