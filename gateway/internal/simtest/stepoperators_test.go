package simtest_test

// This file plays operators. They know only their own entries, what the admin API shows, and what hospitals were told.

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"gongji/crypto"
	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/formats/rulebook"
	"gongji/gateway/node"
)

// operatorEntry is a change that operators have to enter again if a restore loses it.
type operatorEntry struct {
	at   *region
	send func() error
}

func (s *swarm) enter(at *region, send func() error) error {
	s.entries = append(s.entries, operatorEntry{at, send})
	return s.eventually(send)
}

func (s *swarm) order(at *region, path string) error {
	return s.eventually(func() error { return at.askAnyAdmin(http.MethodPost, path, "", nil) })
}

// rotateKey starts the rotation of a key for stored data. It continues during the next steps.
func (s *swarm) rotateKey() error {
	r, use := pickOne(s.dice, s.regions), pickOne(s.dice, []string{"token", "data", "evidence"})
	r.hasNewTokenKey = r.hasNewTokenKey || use == "token"
	err := r.askAnyAdmin(http.MethodPost, "/keys/rotate", s.encode(admin.RotationOrder{Use: use, Operator: "officer"}), nil)
	if s.tell("%s key of %s: %v", use, r.code, err); err != nil {
		return errNoEffect
	}
	return nil
}

// rotateSigningKey lists a new key in the directory, and lets the old one expire an hour later.
func (s *swarm) rotateSigningKey() error {
	i, now := s.dice.IntN(len(s.regions)), time.Now().UTC().Truncate(time.Second)
	r := s.regions[i]
	id, err := r.ring.Generate(crypto.UseSign)
	if s.tell("%s", r.code); err != nil {
		return err
	}
	s.issueDirectory(s.newDice(), "lists a new key", func(data *federation.DirectoryData) error {
		public, failed := r.ring.Public(id)
		keys := slices.Clone(data.Members[i].Keys)
		for k := range keys {
			if keys[k].Use == federation.UseSign {
				keys[k].NotAfter = now.Add(time.Hour)
			}
		}
		keys = append(keys, federation.Key{
			ID: id, Use: federation.UseSign, Public: public, NotBefore: now, NotAfter: data.Expires,
		})
		data.Members[i].Keys = keys
		return failed
	})
	return nil
}

// writeFirstRules writes the rules with which a region starts.
func (r *region) writeFirstRules(p regionPlan) error {
	var err error
	if r.rules, err = rulebook.LoadBuiltIn(r.code); err != nil {
		return err
	}
	r.rules.Premiums[0].InsuredYear = currentDay().Year() + 1
	if p.julyYear {
		r.rules.YearStarts = 701
		r.rules.Sources = append(r.rules.Sources, policy.Source{Figure: "year_starts", Text: "invented for the simulation"})
	}
	if p.bothConsent {
		r.rules.Consent = "both"
	}
	doc, err := rulebook.Write(r.rules.Normalize())
	return errors.Join(err, os.WriteFile(r.rulesFile, doc, 0o600))
}

// changeRules changes the annual share, the consent and the end of the premium season from tomorrow.
func (s *swarm) changeRules() error {
	r := pickOne(s.dice, s.regions)
	rules := r.rules
	share, err := money.ParseShare(pickOne(s.dice, []string{"0.20", "0.50", "0.90"}))
	if err != nil {
		return err
	}
	rules.AnnualShare, rules.Consent = share, pickOne(s.dice, []policy.Consent{"payer", "payer", "both"})
	rules.Premiums = slices.Clone(rules.Premiums)
	rules.Premiums[0].SeasonTo = pickOne(s.dice, []int{1031, 1231, 228})
	rules.Premiums[0].InsuredYear = currentDay().Year() + 1
	s.tell("%s: share %s, consent %s, season to %d", r.code, share, rules.Consent, rules.Premiums[0].SeasonTo)
	return s.enter(r, func() error {
		rules.EffectiveFrom = currentDay().AddDays(1)
		doc, failed := rulebook.Write(rules.Normalize())
		return errors.Join(failed, r.askAnyAdmin(http.MethodPost, "/rules", string(doc), nil))
	})
}

func (s *swarm) pauseRegion() error {
	r := pickOne(s.dice, s.regions)
	s.tell("%s", r.code)
	s.later("reopenRegion", func() error { return s.setPaused(r, false) })
	s.checkDue = true
	return s.setPaused(r, true)
}

func (s *swarm) setPaused(r *region, isPaused bool) error {
	path := "/pauses/" + r.code
	if s.paused[r] = isPaused; !isPaused {
		path += "/reopen"
	}
	return s.enter(r, func() error {
		// The list of pauses cannot tell whether this is needed, because a node without a leader shows its own older state.
		err := r.askAnyAdmin(http.MethodPost, path, "", nil)
		if err != nil && !isPaused && strings.Contains(err.Error(), "wrong_state") { // an earlier attempt has reopened it
			return nil
		}
		return err
	})
}

// backUpAndLose takes a backup of somebody's home. Some steps later, the region is lost and restored from it.
func (s *swarm) backUpAndLose() error {
	c := &lostCluster{region: s.citizens[s.dice.IntN(1+s.dice.IntN(len(s.citizens)))].home}
	if !s.mayBackUp() {
		return errNoEffect
	}
	return s.backUpRegion(c)
}

// mayBackUp excludes the drills whose fourth member would never respond to a recovery.
func (s *swarm) mayBackUp() bool { return s.backedUp == nil && s.plan.hasDrill("", "recovery") }

func (s *swarm) backUpRegion(c *lostCluster) error {
	r := c.region
	s.awaitFaults()
	if err := s.eventually(func() error {
		if err := r.machines[0].askAdmin(http.MethodGet, "/readyz", "", nil); err != nil {
			return err
		}
		return c.takeSnapshot()
	}); err != nil {
		return err
	}
	s.tell("backup of %s", r.code)
	s.backedUp, s.entries, s.losesRepair = r, nil, false
	s.later("loseRegion", func() error { return s.loseAndRecover(c) })
	return s.stir(s.createGrant, s.createTopUp, s.createPayment, s.createPayment, s.createRefund)
}

func (s *swarm) loseAndRecover(c *lostCluster) error {
	r := c.region
	if r.isCoreCutOff() || slices.ContainsFunc(r.table.rows, func(c *citizen) bool { return c.isMissing.Load() }) {
		s.later("loseRegion", func() error { return s.loseAndRecover(c) }) // no event could be entered again
		return errNoEffect
	}
	s.awaitFaults()
	for _, m := range r.machines {
		m.crash(0, s.dice)
		m.wipeDisk()
		_, err := vfs.Clone(c.backup, m.disk, transitFolder, transitFolder)
		if err == nil {
			_, err = node.RestoreWith(m.nodeConfig(), transitFolder, node.RestoreOptions{FS: m.disk, OutsideCore: r.core != nil})
		}
		if err = errors.Join(err, m.disk.RemoveAll(transitFolder)); err != nil {
			return err
		}
	}
	if r.core != nil {
		time.Sleep(coreLateMax) // The manual requires that the old nodes' calls have ended.
	}
	if c.coreLoss != nil {
		c.coreLoss.restore()
		s.outside.federation.LostCores[r.code], s.hasCoreBackup = true, false
	} else if s.losesRepair { // The backup expects backing holds that the repair has replaced, so another one follows.
		c.coreLoss = &coreLoss{world: s.world, region: r}
	}
	r.backupEnd, r.restoredAt, s.awaitsRetries = c.backupEnd, time.Now(), true
	closed := s.forgetLostResults(r)
	if err := s.start(); err != nil {
		return err
	}
	if s.readStatus(r) == "" {
		return fmt.Errorf("R-27 %s waits for its recovery, but its status is ok", r.code)
	}
	if err := s.recoverRegion(c); err != nil {
		return err
	}
	if err := s.repairSite(c); err != nil {
		return err
	}
	if err := s.eventually(func() error { return cmp.Or(s.checkLostFrom(r), s.checkRestoredWallets()) }); err != nil {
		return err
	}
	if err := s.replaceLostWallets(r); err != nil {
		return err
	}
	lost := slices.DeleteFunc(slices.Clone(s.requests), func(sent *request) bool {
		return sent.at != r || !sent.mayBeDone || sent.lastSent.Before(c.backupEnd)
	})
	return errors.Join(
		s.nowOrLater("attributeHolds", func() error { return s.attributeToldHolds(r) }),
		s.nowOrLater("retryLostRequests", func() error {
			for _, sent := range lost {
				sent.isOpen, sent.mayBeLost = true, true
			}
			s.backedUp, s.awaitsRetries, s.checkDue = nil, false, true
			return errors.Join(s.reverseAll(closed), s.retryOpen())
		}))
}

// recoverRegion follows docs/operations/recovery.md.
func (s *swarm) recoverRegion(c *lostCluster) error {
	r := c.region
	const idleEntriesMax = 300 // far more than heartbeats and old parcels cause
	log := r.machines[0].currentRun().node.Log()
	before := log.Status().LastIndex
	time.Sleep(time.Duration(s.dice.IntN(20_000)) * time.Millisecond)
	if written := log.Status().LastIndex - before; written > idleEntriesMax {
		return fmt.Errorf("R-33 %s has written %d log entries while it waited for its operators", r.code, written)
	}
	err := s.order(r, "/recovery/begin")
	if err == nil {
		err = s.eventually(func() error { return s.followReport(r) })
	}
	for _, e := range s.entries {
		if err == nil && e.at == r {
			err = s.eventually(e.send)
		}
	}
	if err != nil {
		return err
	}
	return errors.Join(s.eventually(r.confirmPayouts), s.order(r, "/recovery/finish"))
}

// followReport does what `gateway recovery show` asks for, and returns an error until all sources are compared.
func (s *swarm) followReport(r *region) error {
	var report admin.Recovery
	err := r.askAnyAdmin(http.MethodGet, "/recovery", "", &report)
	for _, source := range report.Peers {
		peer := s.findRegion(source.Region)
		if source.State == admin.SourceOperators {
			err = errors.Join(err, peer.askAnyAdmin(http.MethodPost, "/links/"+r.code+"/resume", "", nil))
		}
		if here, there := r.listDifferences(peer), peer.listDifferences(r); len(here)+len(there) > 0 {
			s.tell("differences with %s: %+v, and there %+v", peer.code, here, there)
			err = errors.Join(err, r.acceptDifferences(peer), peer.acceptDifferences(r))
		}
		if source.State != admin.SourceDone {
			err = errors.Join(err, fmt.Errorf("R-33 in the recovery of %s, %s is %s", r.code, peer.code, source.State))
		}
	}
	if err == nil && !report.State.MayFinish {
		return fmt.Errorf("R-33 in the recovery of %s, the core system is %+v", r.code, report.Core)
	}
	return err
}

// attributeToldHolds asks the hospitals about the holds without a payer. A grant that was itself lost is rejected.
func (s *swarm) attributeToldHolds(r *region) error {
	var alarms admin.Work
	err := s.eventually(func() error { return r.askAnyAdmin(http.MethodGet, "/alarms", "", &alarms) })
	for _, a := range alarms.Items {
		if grant := s.toldGrants[a.ID]; a.State == "hold_unattributed" && grant != "" {
			grant = cmp.Or(s.replacements[grant], grant)
			s.tell("%s belongs to %s: %v", a.ID, grant,
				r.askAnyAdmin(http.MethodPost, "/holds/"+a.ID+"/attribute", s.encode(admin.Attribution{GrantID: grant}), nil))
		}
	}
	return err
}
