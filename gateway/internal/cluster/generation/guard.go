package generation

// This file names the region's history, and holds back a cluster that started empty although the region has one.

import (
	"context"
	"encoding/hex"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"time"

	"gongji/adapters"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/internal/bilingual"
)

const (
	// ackDelay is how long a parcel that was heard may take to reach the log.
	ackDelay = 500 * time.Millisecond
	idBytes  = 16
)

// guard is what a node remembers between two checks.
type guard struct {
	passed  bool                // no place shows an earlier history, or operators have declared a fresh start
	name    *ledger.NameHistory // for a region that has passed
	listens time.Time           // until when a new region listens to its peers; zero before it knows them
	clean   bool                // the marker is known to be absent
	failing bool                // the last survey failed, and that is logged
}

// facts are what a state shows.
type facts struct {
	ledger.History

	blank bool
	// knownBy is a peer that has acknowledged messages which this blank region never sent. A peer cannot stop a region
	// that has done business, or one that was started afresh on purpose.
	knownBy string
}

func (k *Keeper) readFacts(v ledger.View) (facts, error) {
	var s facts
	var err, failed error
	s.History, err = v.History()
	s.blank, failed = v.IsBlank()
	in := k.Ledger.InForce()
	if err = errors.Join(err, failed); err != nil || !s.blank || s.Generation > 0 || in.Directory == nil {
		return s, err
	}
	for _, peer := range in.Peers() {
		link, unread := v.Link(peer)
		if unread != nil {
			return s, unread
		}
		if link.Differs() {
			s.knownBy = string(peer)
			break
		}
	}
	return s, nil
}

// isStillTrue reports whether the region's newest state has the same facts. An empty node that rejoins its cluster
// learns here that only its own state is blank.
func (k *Keeper) isStillTrue(ctx context.Context, s facts) bool {
	ctx, cancel := context.WithTimeout(ctx, lookEvery)
	defer cancel()
	newest, err := leader.ReadState(ctx, k.Log, k.Ledger, k.readFacts)
	return err == nil && newest.blank && newest.ID == s.ID && newest.knownBy == s.knownBy
}

// judgeBlank is the guard. Its verdict has no reason if the node may continue.
func (k *Keeper) judgeBlank(ctx context.Context, s facts) verdict {
	unnamed := s.blank && s.ID == ""
	if v := k.findObjection(ctx, s); !v.serves() {
		if v.alarm {
			k.guard.clean = false
			k.setMarker(ctx, awaitingFile, v.reason.Join())
		}
		return v
	}
	if !k.guard.clean {
		if err := k.Markers.remove(awaitingFile); err != nil {
			return objectTo(err)
		}
		k.guard.clean = true
	}
	if unnamed && k.isListening() {
		return verdict{works: true, reason: listening()}
	}
	if unnamed && leader.Leads(k.Log) {
		k.proposeName(ctx, k.guard.name)
	}
	return verdict{}
}

func (k *Keeper) findObjection(ctx context.Context, s facts) verdict {
	knownByPeer := s.knownBy != "" && !k.FreshStart()
	if !knownByPeer && (!s.blank || s.ID != "" || k.guard.passed) {
		return verdict{}
	}
	if !k.isStillTrue(ctx, s) {
		return verdict{reason: starting()}
	}
	if knownByPeer {
		peer := bilingual.Format("the peer %s", "统筹区 %s ", s.knownBy)
		return verdict{reason: describeDiscardable(peer), alarm: true}
	}
	name, objection := k.survey(ctx)
	switch {
	case objection.EN == "":
		k.guard.passed, k.guard.name = true, name
		return verdict{}
	case !k.isStillTrue(ctx, s): // the traces may be those of this cluster's leader
		return verdict{reason: starting()}
	}
	return verdict{reason: objection, alarm: true}
}

// survey looks for an earlier history at all places. It returns the name for a new one, or an objection.
//
// A fresh start continues the core system's history with a higher generation, which stops the old nodes. It never
// overrides the backup target, because new backups would displace the only copies of the old state.
func (k *Keeper) survey(ctx context.Context) (*ledger.NameHistory, bilingual.Text) {
	name, fresh := &ledger.NameHistory{ID: k.newID()}, k.FreshStart()
	if fresh {
		name.Generation = 1
	}
	objection, failing := bilingual.Text{}, false
	for _, p := range k.Places {
		g, used, err := p.findTraces(ctx)
		switch {
		case err != nil:
			if failing = true; !k.guard.failing && ctx.Err() == nil {
				k.logFailure(ctx, p, err)
			}
			objection = p.describeUnchecked()
		case used && p.IsTarget:
			return nil, describeEarlierHistory(p.name())
		case used && !fresh:
			return nil, describeDiscardable(p.name())
		case g.History != "":
			name = &ledger.NameHistory{ID: g.History, Generation: g.Number + 1}
		}
	}
	k.guard.failing = failing
	return name, objection
}

// findTraces returns a place's generation, and whether a gateway has worked with the place.
func (p Place) findTraces(ctx context.Context) (adapters.Generation, bool, error) {
	g, err := p.readGeneration(ctx)
	used := g.History != ""
	if !used && p.WasUsed != nil && (err == nil || errors.Is(err, adapters.ErrUnsupported)) {
		asking, cancel := context.WithTimeout(ctx, callMax)
		defer cancel()
		used, err = p.WasUsed(asking)
	}
	if errors.Is(err, adapters.ErrUnsupported) {
		err = nil
	}
	return g, used, err
}

// ClaimRef is the reference of the release with which ClaimCore reserves a core system.
const ClaimRef = adapters.CheckRefPrefix + "region"

// The rejections of ClaimCore.
var (
	ErrCoreUsed    = errors.New("generation: the core system already serves a region")
	ErrCoreClaimed = errors.New("generation: the core system is reserved for another region")
)

// ClaimCore reserves a core system for a new region. A region that discards its history may keep its system.
//
// A region that has not started yet has left no history. So the claim is the release of a hold that does not exist:
// it moves no money, and every core system rejects the same reference for another hold as a conflict. The claim ends
// when the core system's administrator deletes that release. Errors: ErrCoreUsed, ErrCoreClaimed, the core system's.
func ClaimCore(ctx context.Context, core adapters.Core, region string, discardsHistory bool) error {
	_, used, err := CorePlace(core).findTraces(ctx)
	if err != nil {
		return err
	}
	if used && !discardsHistory {
		return ErrCoreUsed
	}
	err = core.Release(ctx, adapters.Call{Ref: ClaimRef}, ClaimRef+"-"+region)
	switch reason := adapters.ReasonOf(err); {
	case reason == adapters.ReasonConflict:
		return ErrCoreClaimed
	case reason != "":
		return nil
	}
	return err
}

// hasGatewayHold reports whether a core system has an open hold that does not come from `gateway core check`.
func hasGatewayHold(ctx context.Context, core adapters.Core) (bool, error) {
	found := errors.New("found")
	err := adapters.WalkOpenHolds(ctx, core, func(page []adapters.OpenHold) error {
		if slices.ContainsFunc(page, func(h adapters.OpenHold) bool {
			return !strings.HasPrefix(h.Ref, adapters.CheckRefPrefix)
		}) {
			return found
		}
		return nil
	})
	if errors.Is(err, found) {
		return true, nil
	}
	return false, err
}

// isListening reports whether a new region still waits for its peers' acknowledgements.
func (k *Keeper) isListening() bool {
	in := k.Ledger.InForce()
	switch {
	case k.PeerWait == 0:
		return false
	case in.Directory == nil: // no peer can be heard yet
		return true
	case len(in.Directory.Peers(in.Self)) == 0:
		return false
	case k.guard.listens.IsZero():
		k.guard.listens = time.Now().Add(k.PeerWait)
	case time.Until(k.guard.listens) > ackDelay && k.HeardAll():
		k.guard.listens = time.Now().Add(ackDelay)
	}
	return time.Now().Before(k.guard.listens)
}

// nameOldHistory names a history that began before there were names. It takes the name that the core system has, and
// after a restore that of the target, so it waits until they respond.
func (k *Keeper) nameOldHistory(ctx context.Context, s facts) {
	if !leader.Leads(k.Log) {
		return
	}
	id := k.newID()
	for _, p := range k.Places {
		if p.IsTarget && s.LostFrom.IsZero() {
			continue // a wrong backup.target must not make this cluster part of another history
		}
		g, err := p.readGeneration(ctx)
		if err != nil && !errors.Is(err, adapters.ErrUnsupported) {
			if !k.guard.failing && ctx.Err() == nil {
				k.logFailure(ctx, p, err)
			}
			k.guard.failing = true
			return
		}
		if g.History != "" && p.Records != nil && k.CheckCore(ctx) != nil {
			return // the name would make another core system pass for the right one
		}
		if g.History != "" {
			id = g.History
			break
		}
	}
	k.proposeName(ctx, &ledger.NameHistory{ID: id})
}

func (k *Keeper) proposeName(ctx context.Context, c *ledger.NameHistory) {
	ctx, cancel := context.WithTimeout(ctx, callMax)
	defer cancel()
	if out, err := leader.Propose(ctx, k.Log, c); err == nil && out.Code == "" && !out.Replay {
		k.Logger.InfoContext(ctx, "assigned an ID to the region's history", slog.String("history", c.ID),
			slog.Uint64("generation", c.Generation))
	}
}

func (k *Keeper) newID() string {
	id := make([]byte, idBytes)
	k.Random(id)
	return hex.EncodeToString(id)
}
