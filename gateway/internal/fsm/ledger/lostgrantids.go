package ledger

// This file finds a grant by the ID that it had before a restore lost it. Its request creates it again with the
// same tag and other random letters.

import (
	"time"

	"gongji/federation"
	"gongji/gateway/internal/fsm/state"
)

// MayHaveLostGrant reports whether a platform may still send the request of a lost grant with this ID again.
func (f InForce) MayHaveLostGrant(now time.Time, self federation.Region, id string) bool {
	return f.tracksDoubts() && isIDOf("g", id, self) && f.History.hasGrantTag(id) &&
		now.Sub(f.History.Began) < RequestDays*24*time.Hour
}

// HaveSameGrantTag reports whether two IDs of one region's grants were made from the same request.
func HaveSameGrantTag(a, b string) bool {
	isTagged := func(id string) bool { return isIDOf("g", id, regionOfID(a)) && History{}.hasGrantTag(id) }
	return isTagged(a) && isTagged(b) && grantTagOf(a) == grantTagOf(b)
}

func grantByTagKey(id string) []byte {
	return state.Key(state.KeyRecovery, partGrantByTag+string(regionOfID(id))+grantTagOf(id))
}

// keepGrantTag lets CurrentGrantID find a new grant, which may repeat a lost one.
func (x *tx) keepGrantTag(id string) {
	if x.MayHaveLostGrant(x.Now, x.Self, id) {
		x.Set(grantByTagKey(id), []byte(id))
	}
}

// CurrentGrantID returns the ID under which this region has created a lost grant again. It returns any other ID
// unchanged.
func (v View) CurrentGrantID(id string) (string, error) {
	again, found := v.State.Get(grantByTagKey(id))
	if !found {
		return id, nil
	}
	if g, err := v.Grant(id); g != nil || err != nil {
		return id, err
	}
	return string(again), nil
}

func (x *tx) currentGrantID(id string) string {
	if !x.tracksDoubts() {
		return id
	}
	current, err := x.view().CurrentGrantID(id)
	x.Fail(err)
	return current
}
