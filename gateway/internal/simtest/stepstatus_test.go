package simtest_test

// This file plays a wrong status in a core system, and its correction.

import (
	"cmp"
	"maps"
	"net/http"
	"slices"
	"strings"

	"gongji/adapters"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/fsm/ledger"
)

// terminateByMistake gives no grant a reason to end. Refunds become suspense items meanwhile.
func (s *swarm) terminateByMistake(c *citizen) error {
	c.isSuspended = true
	s.later("endSuspension", func() error {
		c.isSuspended = false
		return s.reopenAccount(c)
	})
	return cmp.Or(s.setStatus(c, adapters.StatusTerminated), s.stir(s.createRefund, s.createRefund))
}

// reopenAccount corrects a status. Careless operators then order the return of every suspense item twice, even if its
// account is still closed. The invariants compare the accounts with the items that count as returned.
func (s *swarm) reopenAccount(c *citizen) error {
	if err := s.setStatus(c, adapters.StatusNormal); err != nil {
		return err
	}
	books := s.books.readRegion(c.home)
	if books == nil {
		return nil
	}
	for _, id := range slices.Sorted(maps.Keys(books.holds)) {
		for _, r := range books.holds[id].Returns {
			item := id + "/" + r.RefundID[strings.LastIndexByte(r.RefundID, '-')+1:]
			order := s.encode(admin.Settlement{ID: item, As: ledger.EndReturned, Reference: "DECISION-1"})
			for i := 0; r.Suspense && i < 2; i++ {
				s.tell("return of %s: %v", item, c.home.askAnyAdmin(http.MethodPost, "/clearing/settle", order, nil))
			}
		}
	}
	return nil
}
