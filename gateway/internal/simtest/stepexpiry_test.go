package simtest_test

import (
	"net/http"

	"gongji/gateway/client"
)

// expireWallet makes today the last day of a wallet, so that the next midnight ends it.
func (s *swarm) expireWallet() error {
	return withOne(s, s.bindings, func(b *binding) bool { return b.isLive() && b.isWallet }, func(b *binding) error {
		if b.lastDay == 0 || currentDay() < b.lastDay {
			b.lastDay = currentDay()
		}
		form := client.GrantPatch{RequestID: s.newID("patch"), ValidUntil: client.Set(currentDay().String())}
		return s.changeGrant(b, b.payer, http.MethodPatch, "", form)
	})
}
