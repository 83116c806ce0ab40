package code

// This file maps decline codes for regions that speak an earlier protocol.

// ForOlderPeer returns the nearest decline code that a region without the wallet protocol knows.
func (c Code) ForOlderPeer() Code {
	if c == FundingNotAllowed {
		return PurposeNotOpen
	}
	if c == GrantMonthlyLimit {
		return GrantAnnualLimit
	}
	return c
}
