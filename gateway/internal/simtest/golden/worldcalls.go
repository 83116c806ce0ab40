package golden

// This file has the commands of scenarios that do not call the API: they change the federation or read its state.

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"gongji/adapters"
	"gongji/adapters/adaptertest"
	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/date"
	amounts "gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
)

// worldCommands are the commands that do not call the API: they change the federation or its surroundings, or read its
// state.
func (w *world) worldCommands() map[string]func([]string) ([]string, error) {
	return map[string]func([]string) ([]string, error){
		"clock":   w.moveClock,
		"region":  w.addRegion,
		"person":  w.addPerson,
		"status":  w.setStatus,
		"account": w.showAccount,
		"rules":   w.setRules,
		"pair":    w.setPair,
		"core":    w.setCore,
		"cut":     w.cutLanes(true),
		"mend":    w.cutLanes(false),
		"audits":  w.listAudits,
	}
}

// moveClock plays a time in Beijing, or a wait such as +90s or +36h. A wait such as +30d has a daily check on each day.
func (w *world) moveClock(words []string) ([]string, error) {
	text := firstWord(words)
	var days int
	if _, err := fmt.Sscanf(text, "+%dd", &days); err == nil {
		const check = 15 * time.Second
		for ; days > 0 && err == nil; days-- {
			if err = w.advanceClock(w.now().Add(24*time.Hour - check)); err == nil {
				err = w.advanceClock(w.now().Add(check))
			}
		}
		return nil, err
	}
	if rest, ok := strings.CutPrefix(text, "+"); ok {
		d, err := time.ParseDuration(rest)
		if err != nil {
			return nil, fmt.Errorf("%w: %w", ErrScript, err)
		}
		return nil, w.advanceClock(w.now().Add(d))
	}
	return nil, w.setClock(text)
}

// addPerson plays person NAME CHINESE-NAME REGION SCHEME [balance=] [opening=] [status=].
func (w *world) addPerson(words []string) ([]string, error) {
	given, rest := splitPairs(words)
	if len(rest) != 4 || w.people[rest[0]] != nil {
		return nil, fmt.Errorf("%w: person NAME CHINESE-NAME REGION 310|390, once", ErrScript)
	}
	scheme, err := strconv.Atoi(rest[3])
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrScript, err)
	}
	p := &situationPerson{alias: rest[0], Person: regiontest.Person{
		Person: client.Person{
			IDType: client.IDTypeResident, IDNumber: regiontest.IdentityNumber(rest[2], 10+len(w.people)), Name: rest[1],
			Region: rest[2],
		},
		Facts: ledger.Facts{Known: true, Scheme: scheme, Status: adapters.StatusNormal},
	}}
	opened := false
	for _, kv := range given {
		switch kv[0] {
		case "balance":
			p.Facts.Balance, err = amounts.Parse(kv[1])
		case "opening":
			p.Facts.Opening, err = amounts.Parse(kv[1])
			opened = true
		case "status":
			p.Facts.Status, err = strconv.Atoi(kv[1])
		default:
			err = fmt.Errorf("%w: a person has no %s", ErrScript, kv[0])
		}
		if err != nil {
			return nil, err
		}
	}
	if !opened {
		p.Facts.Opening = p.Facts.Balance
	}
	w.people[p.alias] = p
	w.aliases = append(w.aliases, p.alias)
	return nil, w.openAccount(w.t.Context(), p)
}

// setStatus plays PERSON 1|2|4 [SCHEME]: the person's insurance from now on.
func (w *world) setStatus(words []string) ([]string, error) {
	p, err := w.findPerson(firstWord(words))
	if err != nil {
		return nil, err
	}
	if len(words) < 2 {
		return nil, fmt.Errorf("%w: status PERSON 1|2|4", ErrScript)
	}
	if p.Facts.Status, err = strconv.Atoi(words[1]); err == nil && len(words) > 2 {
		p.Facts.Scheme, err = strconv.Atoi(words[2])
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrScript, err)
	}
	r, err := w.findRegion(p.Region)
	if err != nil || w.cores[r.Code] != nil {
		return nil, errors.Join(err, w.openAccount(w.t.Context(), p))
	}
	who, err := r.Vault.Person(p.Identity(), r.Vault.NewPersonNumber())
	if err != nil {
		return nil, err
	}
	_, err = r.Put(w.t.Context(), &ledger.SetStanding{
		Person: who, Scheme: policy.Scheme(p.Facts.Scheme), Status: policy.InsuredStatus(p.Facts.Status),
	})
	return nil, err
}

// showAccount describes a person's account in the book or core system.
func (w *world) showAccount(words []string) ([]string, error) {
	p, err := w.findPerson(firstWord(words))
	if err != nil {
		return nil, err
	}
	m, err := w.readAccount(p)
	if err != nil {
		return nil, err
	}
	if !m.known {
		return []string{"no account"}, nil
	}
	return []string{fmt.Sprintf("balance %s, %s held, %s at the year's opening", m.balance, m.held, m.opened)}, nil
}

// addRegion plays region CODE like PILOT: a fourth region with a pilot's rules, before the federation starts.
func (w *world) addRegion(words []string) ([]string, error) {
	if w.fed != nil || len(words) != 3 || words[1] != "like" {
		return nil, fmt.Errorf("%w: region REGION like PILOT, first of all", ErrScript)
	}
	if w.config.Like == nil {
		w.config.Like = map[federation.Region]federation.Region{}
		w.config.Codes = []federation.Region{regiontest.Beijing, regiontest.Shanghai, regiontest.Fuzhou}
	}
	code := federation.Region(words[0])
	w.config.Codes = append(w.config.Codes, code)
	w.config.Like[code] = federation.Region(words[2])
	return nil, nil
}

// setCore plays REGION, before the federation starts: its accounts are kept by a core system. Afterwards REGION down or
// up makes that system unreachable, or reachable again.
func (w *world) setCore(words []string) ([]string, error) {
	code := federation.Region(firstWord(words))
	if w.fed == nil && len(words) == 1 {
		w.cores[code] = adaptertest.NewCore(1, w.now, adaptertest.Faults{})
		return nil, nil
	}
	if w.cores[code] == nil || len(words) != 2 || (words[1] != "up" && words[1] != "down") {
		return nil, fmt.Errorf("%w: core REGION, first of all; then core REGION down|up", ErrScript)
	}
	w.cores[code].SetFaults(adaptertest.Faults{Down: words[1] == "down"})
	return nil, nil
}

// cutLanes plays A-B: no message passes between the two regions, or all do again.
func (w *world) cutLanes(cutLanes bool) func([]string) ([]string, error) {
	return func(words []string) ([]string, error) {
		a, b, ok := strings.Cut(firstWord(words), "-")
		if !ok {
			return nil, fmt.Errorf("%w: cut A-B", ErrScript)
		}
		if err := w.startFederation(); err != nil {
			return nil, err
		}
		one, other := federation.Region(a), federation.Region(b)
		for _, lane := range []federation.Lane{{From: one, To: other}, {From: other, To: one}} {
			if cutLanes {
				w.fed.Bus.Cut(lane)
			} else {
				w.fed.Bus.Mend(lane)
			}
		}
		return nil, nil
	}
}

// setPair plays A-B closed, or from=DATE until=DATE. Without it every pair of regions is open.
func (w *world) setPair(words []string) ([]string, error) {
	a, b, ok := strings.Cut(firstWord(words), "-")
	if !ok || a >= b {
		return nil, fmt.Errorf("%w: pair A-B closed|from=|until=, A before B", ErrScript)
	}
	given, rest := splitPairs(words[1:])
	change := func(d *federation.DirectoryData) {
		d.Pairs = slices.DeleteFunc(slices.Clone(d.Pairs), func(p federation.Pair) bool {
			return p.A == federation.Region(a) && p.B == federation.Region(b)
		})
		p := federation.Pair{A: federation.Region(a), B: federation.Region(b), From: "1999-01-01"}
		if slices.Contains(rest, "closed") {
			p.From, p.Until = federation.NeverOpen, federation.NeverOpen
		}
		for _, kv := range given {
			switch kv[0] {
			case "from":
				p.From = w.parseDay(kv[1])
			case "until":
				p.Until = w.parseDay(kv[1])
			}
		}
		d.Pairs = append(d.Pairs, p)
		slices.SortFunc(d.Pairs, func(x, y federation.Pair) int {
			return strings.Compare(string(x.A+x.B), string(y.A+y.B))
		})
	}
	if w.fed == nil {
		w.pairChanges = append(w.pairChanges, change)
		return nil, nil
	}
	change(&w.fed.Data)
	return nil, w.fed.UpdateDirectory(w.t.Context())
}

// setRules plays REGION KEY=VALUE…. Before the federation starts the rules hold from its beginning, afterwards from
// today, or from=DATE.
func (w *world) setRules(words []string) ([]string, error) {
	code := federation.Region(firstWord(words))
	given, rest := splitPairs(words)
	if len(rest) != 1 {
		return nil, fmt.Errorf("%w: rules REGION KEY=VALUE", ErrScript)
	}
	if w.fed == nil {
		var failed error
		change := func(region federation.Region, r *policy.Rules) {
			if region == code {
				failed = w.applyFigures(r, given)
			}
		}
		change(code, &policy.Rules{})
		w.ruleChanges = append(w.ruleChanges, change)
		return nil, failed
	}
	r, err := w.findRegion(string(code))
	if err != nil {
		return nil, err
	}
	now, err := r.Ledger.InForce().Rules.At(date.Of(w.now()))
	if err != nil {
		return nil, err
	}
	next := now.Normalize()
	next.EffectiveFrom = date.Of(w.now())
	if err = w.applyFigures(&next, given); err != nil {
		return nil, err
	}
	next = next.Normalize()
	data, err := policy.EncodeRules(next)
	if err != nil {
		return nil, err
	}
	_, err = r.Put(w.t.Context(), &ledger.SetRules{Rules: data})
	return nil, err
}

// applyFigures sets the figures of a region's rules.
func (w *world) applyFigures(r *policy.Rules, given [][2]string) error {
	for _, kv := range given {
		key, value := kv[0], kv[1]
		name, purpose, _ := strings.Cut(key, ".")
		var err error
		switch name {
		case "from":
			r.EffectiveFrom, err = date.Parse(w.parseDay(value))
		case "annual_share":
			r.AnnualShare, err = amounts.ParseShare(value)
		case "share":
			var s amounts.Share
			s, err = amounts.ParseShare(value)
			r.PurposeShares = append(r.PurposeShares, policy.PurposeShare{Purpose: policy.Purpose(purpose), Share: s})
		case "retained_floor":
			r.RetainedFloor, err = amounts.Parse(value)
		case "visit_limit":
			var l amounts.Amount
			l, err = amounts.Parse(value)
			r.VisitLimits = slices.DeleteFunc(slices.Clone(r.VisitLimits), func(v policy.VisitLimit) bool {
				return v.Purpose == policy.Purpose(purpose)
			})
			r.VisitLimits = append(r.VisitLimits, policy.VisitLimit{Purpose: policy.Purpose(purpose), Limit: l})
		case "relations":
			r.Relations = nil
			for word := range strings.SplitSeq(value, ",") {
				r.Relations = append(r.Relations, policy.Relation(word))
			}
		case "close":
			r.Purposes = slices.DeleteFunc(slices.Clone(r.Purposes), func(p policy.Purpose) bool {
				return p == policy.Purpose(value)
			})
		case "own_account":
			r.OwnAccount = policy.OwnAccount(value)
		case "wallet_first":
			r.WalletFirst = value == "true"
		case "carried_over":
			r.CarriedOver = value == "true"
		case "within": // within.same_province=outpatient,inpatient
			var open []policy.Purpose
			for word := range strings.SplitSeq(value, ",") {
				open = append(open, policy.Purpose(word))
			}
			r.ScopePurposes = append(r.ScopePurposes, policy.ScopePurposes{Scope: policy.Scope(purpose), Purposes: open})
		case "open": // open.310000=2026-12-01
			var from date.Date
			from, err = date.Parse(w.parseDay(value))
			r.Pairs = append(r.Pairs, policy.Pair{Region: purpose, From: from})
		case "consent":
			r.Consent = policy.Consent(value)
		case "commitment":
			r.Commitment.Version = value
		case "emergency_days":
			r.EmergencyDays, err = strconv.Atoi(value)
		case "decide_within_seconds_max":
			r.DecideWithinSecondsMax, err = strconv.Atoi(value)
		default:
			err = fmt.Errorf("%w: no rule %s", ErrScript, key)
		}
		if err != nil {
			return err
		}
	}
	*r = r.Normalize()
	return nil
}

// listAudits plays REGION: all events that the region has written to its audit log so far.
func (w *world) listAudits(words []string) ([]string, error) {
	r, err := w.findRegion(firstWord(words))
	if err != nil {
		return nil, err
	}
	return r.Audits.List(), nil
}
