package simtest_test

// This file checks the families' wallets. It compares what their platforms were told with the accounts, which come from
// the core system's own tables where the region has one.

import (
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"time"

	"gongji/gateway/client"
)

func (r *region) wasRestored() bool { return !r.backupEnd.IsZero() }

// askPlatformAPI sends a platform's request and decodes the response, which has to be a success.
func (w *world) askPlatformAPI(rng *rand.Rand, r *region, method, path string, body, out any) error {
	got, err := w.requestUntilAnswered(rng, r, "", method, path, body)
	if err != nil || got.problem.Code != "" {
		return errors.Join(err, fmt.Errorf("%s %s at %s: %s", method, path, r.code, got.body))
	}
	return json.Unmarshal([]byte(got.body), out)
}

// checkQuotaWithWallets checks that an account's wallets and holds together never exceed its quota. All of a run's
// top-ups are made in one year.
func (b *bookChecker) checkQuotaWithWallets(p *regionAudit) {
	used := map[string]int64{}
	for _, g := range p.grants {
		used[g.Payer] += g.Reserve
	}
	for _, e := range limitEvents(p.holds) {
		used[e.hold.Account] += e.gain
	}
	for name, a := range p.accounts {
		if quota := quotaOf(ruleAt(p.rules, p.end.Stamp).AnnualShare, a.YearOpening); used[name] > quota {
			b.w.events.reportFailure("I-7 account %s of %s: wallets and holds use %d fen of a quota of %d", name, p.region,
				used[name], quota)
		}
	}
}

// checkFamilies checks the wallets, the supervision feeds and the payments of all families, once nothing is under way.
func (w *world) checkFamilies() {
	w.forFamilies(func(f *family) error {
		books := w.books.readRegion(f.home)
		if books == nil {
			return errDown
		}
		var err error
		var done []client.TopUp
		for _, g := range f.grants {
			list, failed := f.checkTopUps(g)
			done = append(done, list...)
			err = errors.Join(err, failed, f.checkGrant(g, list, books), f.checkHistory(g, list, books))
		}
		for _, v := range f.visits {
			if !v.atRisk {
				v.verifyAnswers()
			}
		}
		return errors.Join(err, f.checkFeed(done, books), f.checkCoverage(books))
	})
}

// checkTopUps compares a wallet's list of top-ups with the responses, and returns the top-ups that are done.
func (f *family) checkTopUps(g *familyGrant) ([]client.TopUp, error) {
	var list client.TopUpList
	if !g.isWallet {
		return nil, nil
	}
	err := f.w.askPlatformAPI(f.rng, f.home, http.MethodGet, "/v1/grants/"+g.id+"/top-ups", nil, &list)
	listed := map[string]client.TopUp{}
	for _, t := range list.TopUps {
		i := slices.IndexFunc(g.topUps, func(sent *topUp) bool {
			return sent.form.RequestID == t.RequestID && sent.form.Amount == t.Amount
		})
		_, isTwice := listed[t.RequestID]
		if i < 0 || isTwice || len(g.topUps[i].responses) == 0 && !g.topUps[i].isUnknown ||
			t.Status == client.TopUpRequested {
			err = errors.Join(err, fmt.Errorf("R-29 top-up %+v is listed twice, was never accepted, or has not ended", t))
		}
		listed[t.RequestID] = t
	}
	for _, t := range g.topUps {
		for _, told := range t.responses {
			now := listed[t.form.RequestID]
			if (told.TopUpID != now.TopUpID || told.Status != now.Status && told.Status != client.TopUpRequested) &&
				!f.home.mayHaveLost(told.at) {
				err = errors.Join(err, fmt.Errorf("R-29 top-up %+v is now %+v", told.TopUp, now))
			}
		}
	}
	return slices.DeleteFunc(list.TopUps, func(t client.TopUp) bool { return t.Status != client.TopUpDone }), err
}

// mayHaveLost reports whether a restore may have lost what the region did at a time.
func (r *region) mayHaveLost(at time.Time) bool {
	return r.wasRestored() && at.After(r.backupEnd.Add(-time.Second)) && at.Before(r.restoredAt)
}

func sumTopUps(list []client.TopUp) int64 {
	var sum int64
	for _, t := range list {
		sum += parseFen(t.Amount)
	}
	return sum
}

// sumSpent returns what the account has paid under a grant, and what has been refunded of that.
func sumSpent(grant string, books *regionAudit) (int64, int64) {
	var captured, refunded int64
	for _, h := range books.holds {
		if h.GrantID == grant {
			captured, refunded = captured+h.CoreCaptured, refunded+h.CoreRefunded+h.Suspense()
		}
	}
	return captured, refunded
}

// checkGrant checks that both homes have followed the life events, and that the account holds exactly what is left of a
// wallet. Nothing may stay held for a grant that is over.
func (f *family) checkGrant(g *familyGrant, done []client.TopUp, books *regionAudit) error {
	var shown client.Grant
	if err := f.w.askPlatformAPI(f.rng, f.home, http.MethodGet, "/v1/grants/"+g.id, nil, &shown); err != nil {
		return err
	}
	var list client.GrantList
	if err := f.w.askPlatformAPI(f.rng, f.w.findRegion(g.beneficiary.Region), http.MethodPost, "/v1/grants/search",
		client.GrantSearch{Beneficiary: &g.beneficiary.Person}, &list); err != nil {
		return err
	}
	captured, refunded := sumSpent(g.id, books)
	status, left := client.GrantEnded, int64(0)
	if g == f.lasting {
		status, left = client.GrantActive, max(0, sumTopUps(done)-captured+refunded)
	}
	i := slices.IndexFunc(list.Grants, func(x client.Grant) bool { return x.GrantID == g.id })
	switch held := books.grants[g.id].Reserved; {
	case shown.Status != status || i < 0 || list.Grants[i].Status != status:
		return fmt.Errorf("R-32 grant %s must be %s, but it is %s, and the beneficiary has %+v", g.id, status, shown.Status,
			list.Grants)
	case !g.isWallet:
	case held != left || parseFen(shown.LimitLeft) != left:
		return fmt.Errorf("R-29 wallet %s is %s and must have %d fen left, but it shows %s and the account holds %d fen",
			g.id, status, left, shown.LimitLeft, held)
	case parseFen(shown.Limit) != sumTopUps(done):
		return fmt.Errorf("R-29 wallet %s has the limit %s, but top-ups of %d fen", g.id, shown.Limit, sumTopUps(done))
	}
	return nil
}

// checkHistory checks that a grant never gave more than its monthly limit, or more than the top-ups until then.
func (f *family) checkHistory(g *familyGrant, done []client.TopUp, books *regionAudit) error {
	if f.home.wasRestored() { // the order of the lost interval is unknown
		return f.checkSpentAfterRestore(g, books)
	}
	var used int64
	months := map[time.Month]int64{}
	for _, e := range limitEvents(books.holds) {
		if e.hold.GrantID != g.id {
			continue
		}
		month := e.hold.CheckedAt.Add(8 * time.Hour).Month()
		used, months[month] = used+e.gain, months[month]+e.gain
		added := sumTopUps(slices.DeleteFunc(slices.Clone(done), func(t client.TopUp) bool {
			created, err := time.Parse(time.RFC3339, t.Created)
			return err != nil || created.After(e.at)
		}))
		switch {
		case g.isWallet && used > added:
			return fmt.Errorf("R-29 with hold %s, wallet %s has given %d fen of top-ups of %d", e.hold.ID, g.id, used, added)
		case g.monthly > 0 && months[month] > g.monthly:
			return fmt.Errorf("I-7 with hold %s, grant %s has given %d fen in one month", e.hold.ID, g.id, months[month])
		}
	}
	return nil
}

// checkSpentAfterRestore checks that a wallet has paid no more than the top-ups that may have been done, including the
// lost ones.
func (f *family) checkSpentAfterRestore(g *familyGrant, books *regionAudit) error {
	var most int64
	for _, t := range g.topUps {
		if t.isUnknown || len(t.responses) > 0 {
			most += parseFen(t.form.Amount)
		}
	}
	if captured, refunded := sumSpent(g.id, books); g.isWallet && captured-refunded > most {
		return fmt.Errorf("R-29 wallet %s has paid %d fen of top-ups of at most %d", g.id, captured-refunded, most)
	}
	return nil
}

// checkCoverage fails a run in which something has not happened that the checks are about. The life events and the
// payments from wallets are not listed, because bind, finish and checkGrant fail without them.
func (f *family) checkCoverage(books *regionAudit) error {
	seen := map[string]bool{}
	for _, h := range books.holds {
		seen[h.LimitedBy] = true
		seen["suspense item"] = seen["suspense item"] || h.GrantID == f.inherited.id && h.Suspense() > 0
	}
	for _, g := range f.grants {
		for _, t := range g.topUps {
			seen["repeated top-up"] = seen["repeated top-up"] || len(t.responses) > 1
			seen["rejected top-up"] = seen["rejected top-up"] || t.refusal != "" || slices.ContainsFunc(t.responses,
				func(r topUpResponse) bool { return r.Status == client.TopUpFailed })
		}
	}
	for _, what := range []string{"grant_monthly_limit", "suspense item", "repeated top-up", "rejected top-up"} {
		if !seen[what] {
			return f.w.plan.reportGap("the run has no " + what)
		}
	}
	return nil
}
