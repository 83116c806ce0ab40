package simtest_test

// This file replaces the keys of a region whose nodes have their own key rings, and interrupts each replacement.

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"gongji/consensus"
	"gongji/crypto"
	"gongji/crypto/keyfile"
	"gongji/crypto/sm/emm"
	"gongji/gateway/internal/cluster/kit"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/ledger"
)

const (
	useRenewal = "renewal" // in place of the use of a key at rest
	// keyStepsLength is about how long a new key takes to reach all nodes and the kit.
	keyStepsLength = 2 * time.Second
)

// separateRings leaves the region's ring to the first machine. Keys that a step generates there must reach the others.
func (d *drill) separateRings() error {
	r := d.subject
	r.target = filepath.Join(d.dir, "backup")
	keys, err := kit.CopyKeys(r.ring)
	for _, m := range r.machines[1:] {
		m.ownRing = keyfile.NewMemory(emm.New(), keyfile.WithClock(time.Now))
		d.ownRings = append(d.ownRings, m.ownRing)
		_, failed := m.ownRing.CopyIn(keys.Copied, keys.Secret)
		err = errors.Join(err, failed)
	}
	return err
}

func (d *drill) playKeyChanges() error {
	if err := newSwarm(d.world).replaceRecoveryKeys(d.subject); err != nil {
		return err
	}
	// A thief may have copied a spare key, so changeKey requires a newer one.
	if _, err := d.subject.ring.Generate(crypto.UseData); err != nil {
		return err
	}
	time.Sleep(2 * keyStepsLength)
	err := d.playRound(func() error {
		uses := []string{"data", "token", useRenewal}
		for _, i := range d.rng.Perm(len(uses)) {
			if err := d.changeKey(uses[i], d.interruptKeyChange); err != nil {
				return err
			}
		}
		return nil
	}, kindLane)
	if err == nil && len(d.plan.steps) == 0 { // the faults of the steps need three members
		err = d.changeKey("evidence", d.loseWithKey)
		d.subject.machines = slices.DeleteFunc(d.subject.machines, func(m *machine) bool { return m.isLost.Load() })
	}
	if err != nil {
		return err
	}
	return d.checkRest()
}

// loseWithKey destroys a leader that has just generated a key, and so usually has the only copy.
func (d *drill) loseWithKey(m *machine) error {
	d.cutPower(m)
	m.isLost.Store(true)
	return d.repeatAct(d.subject, "/members/"+m.id+"/remove")
}

// interruptKeyChange takes a machine away for some seconds. That is usually the leader, which has generated the key.
func (d *drill) interruptKeyChange(m *machine) error {
	time.Sleep(time.Duration(d.rng.Int64N(int64(keyStepsLength))))
	if d.rng.IntN(3) == 0 {
		m = pickOne(d.rng, d.subject.machines)
	}
	f := &fault{
		kind: pickOne(d.rng, []faultKind{kindCrash, kindCrash, kindIsolate, kindOutage}), region: d.subject,
		node: slices.Index(d.subject.machines, m), length: roundLength / 2, rng: d.newRandom(),
	}
	d.injectFault(f)
	return nil
}

// changeKey orders a new key at the leader. It must come into use, but only when all members and the kit have it.
func (d *drill) changeKey(use string, interrupt func(leader *machine) error) error {
	path, body := "/admin/v1/keys/rotate", fmt.Sprintf(`{"use":%q,"operator":"officer"}`, use)
	if use == useRenewal {
		path, body = "/admin/v1/keys/renewal", ""
	}
	var m *machine
	old := d.subject.ring.Infos()
	if err := d.repeatStep("a new key is ordered: "+use, func() error {
		m = (&fault{region: d.subject}).leaderMachine()
		return m.askAdmin(http.MethodPost, path, body, nil)
	}); err != nil {
		return err
	}
	check := func() error {
		ids, isDone := (&fault{region: d.subject}).leaderMachine().readKeysInUse(use)
		// A node that has just started may have an older state.
		isNew := len(ids) > 0 && ids[0] != "" && !hasInfo(old, ids[0])
		if isNew {
			d.checkKeysAreSafe(ids)
		}
		if !isNew || !isDone {
			return fmt.Errorf("R-37 the change has not ended, and the keys are %v", ids)
		}
		return nil
	}
	defer d.watchInvariant(func() { _ = check() })()
	if err := interrupt(m); err != nil {
		return err
	}
	return d.repeatStep("the new key is in use", check)
}

// readKeysInUse returns the active key of a use, or the requested keys of the renewal. It returns false during a
// rotation.
func (m *machine) readKeysInUse(use string) ([]string, bool) {
	run := m.currentRun()
	var keys ledger.KeysRecord
	var u *access.UpkeepRecord
	if run == nil || run.node.Log().ReadStale(func(state consensus.Reader) error {
		var failed [2]error
		v := ledger.View{View: access.View{State: state}}
		keys, failed[0] = v.Keys()
		u, failed[1] = v.Upkeep()
		return errors.Join(failed[:]...)
	}) != nil || use == useRenewal && (u == nil || len(u.Renewal.Request) == 0) {
		return nil, false
	}
	if use == useRenewal {
		return []string{u.Renewal.Sign, u.Renewal.Seal}, true
	}
	_, rotates := keys.ActiveRotation()
	return []string{keys.InForce(ledger.KeyUse(use))}, !rotates
}

func hasInfo(keys []keyfile.Info, id string) bool {
	return slices.ContainsFunc(keys, func(i keyfile.Info) bool { return i.ID == id })
}

func (d *drill) checkKeysAreSafe(ids []string) {
	if d.shouldStop() {
		return
	}
	stored, err := d.readKitKeys()
	for _, id := range ids {
		if !slices.Contains(stored, id) {
			d.events.reportFailure("R-28 %s is in use, but the kit has only %v: %v", id, stored, err)
		}
		for _, m := range d.subject.machines {
			if !m.isLost.Load() && !hasInfo(m.keyRing().Infos(), id) {
				d.events.reportFailure("R-28 %s is in use, but %s lacks it", id, m.id)
			}
		}
	}
}

// readKitKeys returns the keys of the newest kit.
func (d *drill) readKitKeys() ([]string, error) {
	digits := strings.Repeat("[0-9]", 20)
	files, err := filepath.Glob(filepath.Join(d.subject.target, "kits", digits+"-"+digits))
	if len(files) == 0 {
		return nil, err
	}
	var l kit.Locked
	text, err := os.ReadFile(slices.Max(files))
	if errors.Is(err, os.ErrNotExist) { // the leader has just replaced it
		return d.readKitKeys()
	}
	if err == nil {
		err = json.Unmarshal(text, &l)
	}
	return l.KeyIDs, err
}
