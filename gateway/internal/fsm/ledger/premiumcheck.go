package ledger

// This file queues the questions about premiums that the leader repeats until another region responds.

import (
	"bytes"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/state"
)

// PeerCheck is a queued question: whether a region has also collected a premium, or cannot serve a mandate.
type PeerCheck struct {
	Key     string
	Region  federation.Region
	GrantID string              // of the mandate
	Hint    *wirepb.PremiumHint // of the premium
	Sealed  []byte              // the person of the premium
}

// queuePeerCheck takes the key of a premium, or the id of a mandate.
func (x *tx) queuePeerCheck(region, subject string) {
	x.Set(registerKey(keyPeerCheck, region, subject), nil)
}

// PeerChecks lists a page of the questions behind a key. One whose subject is gone has neither a grant nor a hint.
func (v View) PeerChecks(after string) ([]PeerCheck, error) {
	var checks []PeerCheck
	for _, key := range state.Keys(v.State, registerKey(keyPeerCheck), after, PageMax) {
		region, subject := federation.Region(state.SplitKey([]byte(key))[1]), lastPart(key)
		c := PeerCheck{Key: key, Region: region, GrantID: v.GrantOfMandate(subject)}
		if findPremiumPayment(v.State, subject) != "" {
			p, err := v.Person(lastPart(subject))
			if err != nil {
				return nil, err
			}
			if p != nil {
				c.Hint, c.Sealed = encodeHint(v.hintOf(subject, p)), p.Sealed
			}
		}
		checks = append(checks, c)
	}
	return checks, nil
}

func (x *tx) endPeerCheck(now time.Time, c *EndPeerCheck) state.Outcome {
	row := state.Key(state.KeyPremium, c.Key)
	if _, queued := x.Get(row); !queued || !bytes.HasPrefix(row, registerKey(keyPeerCheck)) {
		return state.Outcome{Replay: true}
	}
	if x.Delete(row); !c.Found {
		return state.Outcome{}
	}
	parts := state.SplitKey([]byte(c.Key))
	region, subject := federation.Region(parts[1]), parts[2]
	if g := x.grants.Get(x.view().GrantOfMandate(subject)); g != nil {
		x.endMandatesOf(now, g, subject)
	} else if id := findPremiumPayment(x.Txn, subject); id != "" {
		x.raiseFoundAlarm(now, &RaiseAlarm{What: AlarmPremiumTwice, ID: id, Peer: region})
	}
	return state.Outcome{}
}
