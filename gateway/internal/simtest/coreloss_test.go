package simtest_test

// This file lets a core system lose data, and checks the stop and the repair that must follow. The steps and the
// repair drill share it.

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"time"

	"gongji/adapters"
	"gongji/adapters/adaptertest"
	"gongji/gateway/client"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/fsm/ledger"
)

const (
	shardLossMax = 30 * time.Second // how much the failover of a shard may lose
	noticeMax    = time.Minute      // until the status has to fail
)

// coreLoss is one loss of a region's core system.
type coreLoss struct {
	*world

	region    *region
	backup    adaptertest.SimBackup
	isInShard func(idNumber string) bool // nil if the whole database is restored
	// known has the holds at the time of the gateway's backup, if the gateway is lost too.
	known map[string]adapters.Hold

	at       time.Time
	accounts []adaptertest.SimAccount       // as they were before the loss
	credits  map[string][]adapters.Movement // the agency's lost ones, by identity number
	holds    map[string]adapters.Hold       // those that the loss has changed, as they were before it
	premiums map[premiumKey]string          // the references of the lost registrations
}

type premiumKey struct {
	person adapters.Person
	year   int
}

func (w *world) backUpCore(r *region) *coreLoss {
	w.events.addEvent("FAULT", "", "the core system of %s is copied", r.code)
	return &coreLoss{world: w, region: r, backup: r.core.Backup()}
}

// chooseShard limits the loss to about half of the accounts.
func (l *coreLoss) chooseShard(dice *rand.Rand) {
	numbers := map[string]bool{}
	for _, a := range l.region.core.Accounts() {
		numbers[a.Person.Number] = dice.IntN(2) == 0
	}
	l.isInShard = func(number string) bool { return numbers[number] }
}

// restore loses the data without an outage, so that nothing announces the loss. The agency enters its statuses and
// opening balances again immediately. Names and numbers are in personTable, which loses nothing.
func (l *coreLoss) restore() {
	core, now := l.region.core, time.Now()
	l.region.hasLostData.Store(true)
	l.at, l.accounts = now, core.Accounts()
	l.credits, l.holds, l.premiums = l.readCredits(), readCoreHolds(core), l.readPremiums()
	if l.isInShard == nil {
		core.Restore(l.backup)
	} else {
		core.RestoreShard(l.backup, l.isInShard)
	}
	for _, a := range l.accounts {
		account := a.Account.InYear(adapters.BusinessYear(now))
		account.Provisional = false
		core.AddPerson(a.Person, account)
	}
	for number, kept := range l.readCredits() {
		l.credits[number] = l.credits[number][len(kept):]
	}
	dropUnchanged(l.holds, readCoreHolds(core))
	dropUnchanged(l.premiums, l.readPremiums())
	l.events.addEvent("FAULT", "", "the core system of %s (one shard: %t) loses %+v and the premiums %v", l.region.code,
		l.isInShard != nil, l.holds, l.premiums)
}

func dropUnchanged[K, V comparable](before, after map[K]V) {
	for key, value := range after {
		if before[key] == value {
			delete(before, key)
		}
	}
}

func readCoreHolds(core *adaptertest.SimCore) map[string]adapters.Hold {
	all := map[string]adapters.Hold{}
	for _, h := range core.Holds() {
		all[h.Ref] = h.Hold
	}
	return all
}

func (l *coreLoss) readCredits() map[string][]adapters.Movement {
	all := map[string][]adapters.Movement{}
	for _, a := range l.accounts {
		all[a.Person.Number] = slices.DeleteFunc(l.region.core.Movements(a.Person.Number), func(m adapters.Movement) bool {
			return m.Kind != adapters.KindCredit || m.Ref == pharmacyRef
		})
	}
	return all
}

func (l *coreLoss) readPremiums() map[premiumKey]string {
	all := map[premiumKey]string{}
	for _, a := range l.accounts {
		for year := l.plan.start.Year(); year <= l.at.Year()+1 && len(l.citizens) > 0; year++ {
			if ref := l.region.core.PremiumRef(a.Person, adapters.PremiumResident, year); ref != "" {
				all[premiumKey{a.Person, year}] = ref
			}
		}
	}
	return all
}

// listWrong describes, by reference, what the core system still lacks of the lost writes. It leaves out a write that
// the log does not have, one that a retry has repeated, and writes that cancel out.
func (l *coreLoss) listWrong(books *regionAudit) map[string]string {
	wrong, holds := map[string]string{}, readCoreHolds(l.region.core)
	for ref, before := range l.holds {
		now := holds[ref]
		id, _, isBacking := strings.Cut(ref, "/")
		isWrong := books.holds[ref] != nil && contradicts(now, books.holds[ref])
		// A wallet retries its calls for as long as its account is failing.
		if g := books.grants[id]; isBacking && g.Reserve != g.Reserved && !l.region.table.isFailing(ref) {
			wasKnown := l.known == nil || l.known[ref].State == adapters.HoldOpen
			isGone := wasKnown && before.State == adapters.HoldOpen && now.State == adapters.HoldNone
			isWrong = isGone && g.Reserved < g.Reserve ||
				before.State == adapters.HoldReleased && now.State == adapters.HoldOpen && g.Reserved > g.Reserve
		}
		if isWrong {
			wrong[ref] = fmt.Sprintf("was %+v and is %+v", before, now)
		}
	}
	for key, ref := range l.premiums {
		p := books.payments[ref]
		if p != nil && p.Captured > 0 && p.Refunded == 0 &&
			l.region.core.PremiumRef(key.person, adapters.PremiumResident, key.year) == "" {
			wrong[ref] = "is not registered"
		}
	}
	return wrong
}

// contradicts reports whether an account is wrong because of one hold.
func contradicts(found adapters.Hold, h *client.AuditHold) bool {
	switch {
	case h.State == "placed" || h.State == "in_doubt":
		return found.State == adapters.HoldNone
	case !isFinal(h.State):
		return false
	}
	taken, due := found.Captured-found.Refunded, h.Captured-h.Refunded+h.Suspense()
	return found.State == adapters.HoldOpen || taken > due || taken < due-h.Refunding
}

// awaitStop waits until the status fails for the loss. It may pass for longer than noticeMax only if no account is
// wrong. The time counts from the loss, or from the end of another fault. It reports whether the status has failed.
func (l *coreLoss) awaitStop(from time.Time) (bool, error) {
	for r := l.region; ; time.Sleep(min(5*time.Second, noticeMax-time.Since(from))) {
		if r.findLossInStatus() {
			l.events.addEvent("operator", "", "the status of %s fails after %v", r.code, time.Since(from))
			return true, nil
		}
		if time.Since(from) < noticeMax {
			continue
		}
		books := l.books.readRegion(r)
		if books == nil {
			return false, errDown
		}
		wrong := l.listWrong(books)
		for key, ref := range l.premiums { // The gateway cannot ask about a person whom the core system does not know.
			if r.table.isUnknown(key.person) {
				delete(wrong, ref)
			}
		}
		if len(wrong) > 0 {
			return false, fmt.Errorf("R-46 the status of %s shows no loss after %v, but %v", r.code, noticeMax, wrong)
		}
		return false, nil
	}
}

func (r *region) findLossInStatus() bool {
	return slices.ContainsFunc(r.machines, func(m *machine) bool {
		var status admin.Status
		return m.askAdmin(http.MethodGet, "/admin/v1/status?core=ask", "", &status) == nil &&
			status.Core.State == admin.CoreAway && strings.Contains(status.Core.Cause, "lacks this region's earlier holds")
	})
}

// beginRepair follows the manual. The agency enters its lost credits again, and operators give no time.
func (l *coreLoss) beginRepair() error {
	for _, a := range l.accounts {
		for _, m := range l.credits[a.Person.Number] {
			l.region.core.Credit(a.Person, m.Ref, m.Amount)
		}
	}
	l.credits, l.outside.federation.RepairedCores[l.region.code] = nil, l.outside.federation.Now()
	l.events.addEvent("operator", "", "the repair of %s begins", l.region.code)
	return l.eventually(func() error {
		// The comparison can take longer than askAdmin waits.
		status, text, err := (&fault{region: l.region}).leaderMachine().
			callNode(context.Background(), true, http.MethodPost, "/admin/v1/core/repair", "{}")
		if err == nil && status >= http.StatusMultipleChoices {
			return fmt.Errorf("R-46 %s rejects the repair: %d %s", l.region.code, status, text)
		}
		return err
	})
}

// checkRepair waits for the end of the repair. Every account must then be right, or have an alarm. It returns the
// references that have one, and those of listCanceled.
func (l *coreLoss) checkRepair() ([]string, error) {
	var lacking []string
	err := l.eventually(func() error {
		var status admin.Status
		leader := (&fault{region: l.region}).leaderMachine() // A follower may not know yet that the repair has begun.
		if err := leader.askAdmin(http.MethodGet, "/admin/v1/status?core=ask", "", &status); err != nil {
			return err
		}
		books := l.books.readRegion(l.region)
		// The agency's table of persons can be incomplete for other reasons.
		if books == nil || status.Core.State != admin.CoreAnswers && !strings.Contains(status.Core.Cause, "knows nobody") {
			return fmt.Errorf("R-46 %s has not reopened after its repair: %s", l.region.code, status.Core.Cause)
		}
		wrong := l.listWrong(books)
		lacking = l.listCanceled(books)
		for _, a := range books.alarms {
			if a.Open && a.What == ledger.AlarmCoreLacks {
				lacking = append(lacking, a.ID)
				delete(wrong, a.ID)
			}
		}
		if len(wrong) > 0 {
			return fmt.Errorf("R-46 the repair of %s has ended without an alarm, but %v", l.region.code, wrong)
		}
		return nil
	})
	l.events.addEvent("operator", "", "the repair of %s has ended with alarms for %v", l.region.code, lacking)
	return lacking, err
}

// listCanceled returns the lost holds whose missing debit and refunds cancel out. Their accounts are right, so they
// have no alarm, but the invariants need their movements.
func (l *coreLoss) listCanceled(books *regionAudit) []string {
	var refs []string
	holds := readCoreHolds(l.region.core)
	for ref := range l.holds {
		if h := books.holds[ref]; h != nil && holds[ref].Captured < h.Captured && !contradicts(holds[ref], h) {
			refs = append(refs, ref)
		}
	}
	return refs
}

// errAccountsStayWrong ends a run without a failure. The invariants would only report what an alarm already says.
var errAccountsStayWrong = errors.New("no repair can correct the accounts")

// clearAlarms removes every obstacle in the core system for a while, and repairs it again. An alarm may remain only if
// a restore of the gateway has lost a payer.
func (l *coreLoss) clearAlarms() error {
	r := l.region
	r.table.isLenient.Store(true)
	defer r.table.isLenient.Store(false)
	for _, a := range r.core.Accounts() {
		// These people pay no bills. If they were briefly insured, the daily check would rightly ask its operators again.
		if _, isTerminated := r.terminated.Load(a.Person.Number); isTerminated {
			continue
		}
		r.core.AddPerson(a.Person, adapters.Account{Scheme: a.Account.Scheme, Status: adapters.StatusNormal})
		defer r.core.AddPerson(a.Person, adapters.Account{Scheme: a.Account.Scheme, Status: a.Account.Status})
		if a.Account.Scheme == adapters.SchemeEmployee {
			r.core.Credit(a.Person, fmt.Sprintf("credit.%d", time.Now().UnixMilli()), 20_000_00)
		}
	}
	if err := l.beginRepair(); err != nil {
		return err
	}
	lacking, err := l.checkRepair()
	switch {
	case err != nil || len(lacking) == 0:
		return err
	case r.wasRestored():
		return errAccountsStayWrong
	}
	return fmt.Errorf("R-46 nothing hinders the second repair of %s, but it leaves alarms for %v", r.code, lacking)
}

// checkCommand fails the run if a region stops for a loss that has not happened. It reads the log, because such a stop
// can end before any status shows it.
func (m *machine) checkCommand(format int, command []byte) {
	if m.w.plan.hasDrill("upgrade") {
		m.checkFormat(format, command)
	}
	if m.region.core == nil || m.region.hasLostData.Load() || m.isLost.Load() {
		return
	}
	decoded, _ := ledger.DecodeCommand(command) // The node reports a command that it cannot decode.
	if c, ok := decoded.(*ledger.MarkCore); ok && c.Lacks != nil && *c.Lacks != (ledger.CoreMark{}) {
		m.w.events.reportFailure("R-46 the core system of %s has lost nothing, but the region stops for %+v", m.region.code,
			*c.Lacks)
	}
}

// checkLackAlarms fails the run if a region has core_lacks although its core system has lost nothing.
func (b *bookChecker) checkLackAlarms(r *region, books *regionAudit) {
	for _, a := range books.alarms {
		if a.What == ledger.AlarmCoreLacks && !r.hasLostData.Load() {
			b.w.events.reportFailure("R-46 the core system of %s has lost nothing, but %s has core_lacks", r.code, a.ID)
		}
	}
}
