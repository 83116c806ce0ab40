package simtest_test

// This file plays the supervisor of a family's region, who follows the feed by cursor. In the end the supervisor's copy
// must have every movement of the region exactly once.

import (
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"

	"gongji/gateway/client"
)

const feedPath = "/v1/supervision/movements?limit=64"

// supervisor has what one reader of a feed has read so far.
type supervisor struct {
	cursor     string
	movements  []client.Movement
	wasRewound bool
}

// readFeed reads to the end of the feed. If a restore has replaced movements that were read, it drops them.
func (f *family) readFeed(rng *rand.Rand) error {
	s := &f.supervisor
	for {
		got, err := f.w.requestUntilAnswered(rng, f.home, "", http.MethodGet, s.nextPath(), nil)
		var page client.MovementList
		switch {
		case err != nil:
			return err
		case got.problem.Code == "wrong_state" && !s.wasRewound:
			if err = f.w.askPlatformAPI(rng, f.home, http.MethodGet, feedPath, nil, &page); len(page.Restores) == 0 {
				return errors.Join(err, errors.New("the feed has no restore, but rejects a cursor: "+got.body))
			}
			s.rewind(page.Restores[0])
			continue
		case got.problem.Code != "" || json.Unmarshal([]byte(got.body), &page) != nil:
			return errors.New("the feed cannot be read: " + got.body)
		}
		if s.movements, s.cursor = append(s.movements, page.Movements...), page.NextCursor; !page.More {
			return nil
		}
	}
}

func (s *supervisor) nextPath() string {
	if s.cursor == "" {
		return feedPath
	}
	return feedPath + "&cursor=" + s.cursor
}

func (s *supervisor) rewind(to client.FeedRestore) {
	s.movements = slices.DeleteFunc(s.movements, func(m client.Movement) bool { return m.Number > to.LastNumber })
	s.cursor, s.wasRewound = to.Cursor, true
}

// movementKey identifies a movement by its kind, and by its hold, refund or top-up.
func movementKey(parts ...string) string {
	return strings.Join(slices.DeleteFunc(parts, func(p string) bool { return p == "" }), " ")
}

// listMovements returns the amounts of the movements that a region's accounts have made, and of those that its
// payments have made in other regions.
func listMovements(books *regionAudit, done []client.TopUp) map[string]int64 {
	all := map[string]int64{}
	for _, t := range done {
		all[movementKey("top_up", t.TopUpID)] = parseFen(t.Amount)
	}
	for id, h := range books.holds {
		if !h.PlacedAt.IsZero() {
			all[movementKey("hold", id)] = h.Amount
		}
		if !h.PlacedAt.IsZero() && isFinal(h.State) {
			all[movementKey("capture", id)], all[movementKey("release", id)] = h.Captured, h.Amount-h.Captured
		}
		for _, r := range h.Returns {
			if r.Suspense {
				all[movementKey("suspense", id, r.RefundID)] = r.Amount
			} else if r.State == client.RefundDone {
				all[movementKey("refund", id, r.RefundID)] = r.Amount
			}
		}
	}
	for _, p := range books.payments {
		for _, l := range p.Legs {
			if l.Region != books.region {
				all[movementKey("hold", l.HoldID)], all[movementKey("capture", l.HoldID)] = l.Amount, l.Captured
				all[movementKey("release", l.HoldID)], all[movementKey("refund", l.HoldID)] = l.Amount-l.Captured, l.Refunded
			}
		}
	}
	return all
}

// checkFeed compares the supervisor's copy with the audit. Refunds to other regions are compared by their sum for each
// leg, because the audit has no more.
func (f *family) checkFeed(done []client.TopUp, books *regionAudit) error {
	err := f.readFeed(f.rng)
	missing, seen, returned := listMovements(books, done), map[string]bool{}, map[string]int64{}
	for _, m := range f.supervisor.movements {
		key := movementKey(m.Kind, m.HoldID, m.RefundID, m.TopUpID)
		if m.Kind == "wallet_return" {
			returned[m.GrantID] += parseFen(m.Amount)
			continue
		}
		if seen[key] {
			err = errors.Join(err, fmt.Errorf("the feed has %s twice", key))
		}
		if seen[key] = true; m.Side == client.SideVisit {
			key = movementKey(m.Kind, m.HoldID)
		}
		missing[key] -= parseFen(m.Amount)
	}
	f.cancelAbandonedLegs(missing, books)
	for key, amount := range missing {
		if amount != 0 {
			err = errors.Join(err, fmt.Errorf("the feed lacks %d fen of %s", amount, key))
		}
	}
	if err = errors.Join(err, f.checkReturns(returned, done, books)); err != nil {
		return fmt.Errorf("R-27 %w", err)
	}
	return nil
}

// checkReturns checks that an ended wallet has returned what it has not spent. Only refunds before its end count.
func (f *family) checkReturns(returned map[string]int64, done []client.TopUp, books *regionAudit) error {
	for _, g := range f.grants {
		var least, most int64
		if captured, refunded := sumSpent(g.id, books); g.isWallet && g != f.lasting {
			own := slices.DeleteFunc(slices.Clone(done), func(t client.TopUp) bool { return t.GrantID != g.id })
			least = sumTopUps(own) - captured
			most = max(0, least+refunded)
		}
		if got := returned[g.id]; got < least || got > most {
			return fmt.Errorf("in the feed, grant %s returns %d fen instead of %d to %d", g.id, got, least, most)
		}
	}
	return nil
}

// cancelAbandonedLegs accepts a hold with an equal release for a leg that a recovery has found, and then given up.
func (f *family) cancelAbandonedLegs(missing map[string]int64, books *regionAudit) {
	for _, p := range books.payments {
		for _, l := range p.Legs {
			hold, release := movementKey("hold", l.HoldID), movementKey("release", l.HoldID)
			if l.Region != books.region && l.Amount == 0 && f.home.wasRestored() && missing[hold] == missing[release] {
				missing[hold], missing[release] = 0, 0
			}
		}
	}
}
