package ledger

// This file rotates the keys that protect stored persons. The state says which key is in force. A rotation is prepared
// until every node has the new key, then one entry puts it in force, and the leader goes through the records to replace
// what was made with the old key. Commands made before that entry and applied after it are refused as stale
// (tokens.go).

import (
	"bytes"
	"slices"
	"time"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/support/record"
)

// nodesMax bounds the nodes that confirm a key: more than a group ever has.
const nodesMax = 64

func (x *tx) keepKeys(k KeysRecord) {
	x.Keys, x.inForceChanged = k, true
	x.Store(state.KeyKeysRecord, "", &k)
}

func (x *tx) nameKeys(_ time.Time, c *NameKeys) state.Outcome {
	k := x.Keys.clone()
	for _, n := range []struct {
		use KeyUse
		id  string
	}{{KeyToken, c.Token}, {KeyData, c.Data}, {KeyEvidence, c.Evidence}} {
		if k.InForce(n.use) == "" && areWithin(idMax, n.id) && x.Destructions[n.id] == nil {
			*k.idOf(n.use) = n.id
		}
	}
	x.keepKeys(k)
	return state.Outcome{}
}

func (x *tx) startRotation(now time.Time, c *StartRotation) state.Outcome {
	k := x.Keys.clone()
	if _, on := k.ActiveRotation(); on {
		return state.Refuse(code.WrongState)
	}
	old := k.InForce(c.Use)
	if !c.Use.IsValid() || c.New == "" || c.New == old || old == "" || !areWithin(idMax, c.New) ||
		x.Destructions[c.New] != nil {
		return state.Refuse(code.InvalidRequest)
	}
	k.Rotation = RotationRecord{
		Number: k.Rotation.Number + 1, Use: c.Use, Old: old, New: c.New, Probe: c.Probe, Operator: c.Operator,
		Stage: RotationPreparing, Started: now,
	}
	x.keepKeys(k)
	return state.Outcome{ID: c.New}
}

// rotationInStage is the rotation that a command names, if it is in that stage.
func (x *tx) rotationInStage(number uint64, stage RotationStage) (KeysRecord, bool) {
	k := x.Keys.clone()
	return k, k.Rotation.Number == number && k.Rotation.Stage == stage
}

func (x *tx) confirmKey(_ time.Time, c *ConfirmKey) state.Outcome {
	k, ok := x.rotationInStage(c.Rotation, RotationPreparing)
	if !ok {
		return state.Refuse(code.WrongState)
	}
	if slices.Contains(k.Rotation.Confirmed, c.Node) {
		return state.Outcome{Replay: true}
	}
	if len(k.Rotation.Confirmed) >= nodesMax || !areWithin(idMax, c.Node) {
		return state.Refuse(code.InvalidRequest)
	}
	k.Rotation.Confirmed = append(k.Rotation.Confirmed, c.Node)
	x.keepKeys(k)
	return state.Outcome{}
}

func (x *tx) stageRotation(now time.Time, c *StageRotation) state.Outcome {
	k, ok := x.rotationInStage(c.Rotation, RotationPreparing)
	if !ok {
		return state.Refuse(code.WrongState)
	}
	r := &k.Rotation
	if c.Cancel {
		r.Stage, r.Ended = RotationCancelled, now
		x.keepKeys(k)
		return state.Outcome{}
	}
	if len(c.Nodes) == 0 || slices.ContainsFunc(c.Nodes, func(n string) bool { return !slices.Contains(r.Confirmed, n) }) {
		return state.Refuse(code.WrongState)
	}
	*k.idOf(r.Use) = r.New
	r.Stage, r.Begun, r.Moved = RotationMoving, now, now
	switch r.Use {
	case KeyToken:
		k.Generation++
		r.Step = StepTokens
	case KeyData:
		k.Resealed = false
		r.Step = StepPersons
	case KeyEvidence: // what was salted with the old key stays as it is
		r.Stage, r.Ended = RotationDone, now
	}
	x.keepKeys(k)
	return state.Outcome{}
}

// rotatePage applies one page of the leader's walk through the records.
func (x *tx) rotatePage(now time.Time, c *RotatePage) state.Outcome {
	k, ok := x.rotationInStage(c.Rotation, RotationMoving)
	r := &k.Rotation
	goesOn := c.Last || bytes.Compare(c.Next, c.After) > 0
	if !ok || c.Step != r.Step || !bytes.Equal(c.After, r.After) || !goesOn {
		return state.Refuse(code.WrongState)
	}
	for i := range c.Tokens {
		if x.moveToken(&k, &c.Tokens[i]) {
			r.Changed++
		}
	}
	for i := range c.Sealed {
		if x.resealPerson(r, &c.Sealed[i]) {
			r.Changed++
		}
	}
	r.Seen += c.Seen
	r.Moved, r.After = now, c.Next
	if c.Last {
		x.advanceRotation(now, &k)
	}
	x.keepKeys(k)
	return state.Outcome{}
}

// advanceRotation ends a step, and after the last one the rotation. The old index of tokens must be empty then; if it
// is not, the walk through it begins again.
func (x *tx) advanceRotation(now time.Time, k *KeysRecord) {
	r := &k.Rotation
	r.After = nil
	if r.Step == StepTokens && x.hasOldTokens(k.Generation-1) {
		return
	}
	if r.Step == StepTokens || r.Step == StepOutbox {
		k.Resealed = k.Resealed || r.Use == KeyData
		r.Step, r.Stage, r.Ended = 0, RotationDone, now
		return
	}
	r.Step++
}

// hasOldTokens reports whether the index of a generation still has somebody.
func (x *tx) hasOldTokens(n uint64) bool {
	letter, in := tokenIndexPrefix(n)
	// Those that this very command has moved are still in the state, a page at most.
	for _, key := range state.Keys(x.Txn, state.Key(letter, in), "", PageMax+1) {
		if token := []byte(key[len(in):]); len(token) == 32 && x.personOfToken(n, [32]byte(token)) != "" {
			return true
		}
	}
	return false
}

// moveToken moves one person from the old index to the new one. Somebody who was moved already stays.
func (x *tx) moveToken(k *KeysRecord, m *TokenReplacement) bool {
	no := x.personOfToken(k.Generation-1, m.Old)
	if no == "" {
		return false
	}
	p := x.persons.Get(no)
	if p == nil {
		return false
	}
	table, key := x.tokenIndex(k.Generation, m.New)
	if t := table.Get(key); t != nil && t.Person != no {
		// Cannot happen: nobody in the old index is registered under the new key. The older number wins.
		x.raiseAlarm(AlarmPersonTwice, no)
	}
	table.Put(key, &tokenRecord{Person: no})
	old, oldKey := x.tokenIndex(k.Generation-1, m.Old)
	old.Put(oldKey, nil)
	p.Name = m.Name
	x.persons.Put(no, p)
	return true
}

// resealPerson replaces one sealed person by the same under the new key, if the record has not changed since the leader
// read it.
func (x *tx) resealPerson(r *RotationRecord, c *SealReplacement) bool {
	if EnvelopeKey(c.New) != r.New {
		return false
	}
	swap := func(at *[]byte) bool {
		if len(*at) == 0 || x.cfg.Hash(*at) != c.Old {
			return false
		}
		*at = c.New
		return true
	}
	key := string(c.Key)
	switch r.Step {
	case StepPersons:
		return resealRecord(x.persons, key, c.Place, swap)
	case StepPayments:
		return resealRecord(x.payments, key, c.Place, swap)
	case StepGrants:
		return resealRecord(x.grants, key, c.Place, swap)
	case StepOutbox:
		m := state.Load[OutMessage](x.Tx, state.KeyOut, key)
		if m == nil || m.Persons == nil || !swap(&m.Persons.Sealed) {
			return false // it was acked meanwhile
		}
		x.Store(state.KeyOut, key, m)
		return true
	case StepTokens:
	}
	return false
}

func resealRecord[T any, P interface {
	*T
	sealedRecord
}](t *state.Table[T], key string, place int, swap func(*[]byte) bool) bool {
	v := t.Get(key)
	if v == nil {
		return false
	}
	at := P(v).envelopes()
	if place < 0 || place >= len(at) || !swap(at[place]) {
		return false
	}
	t.Put(key, v)
	return true
}

// sealedRecord is a record that has sealed persons. Their order never changes: commands name them by position.
type sealedRecord interface {
	record.Record
	envelopes() []*[]byte
}

func (p *PersonRecord) envelopes() []*[]byte {
	if p.Renumbered != nil {
		return []*[]byte{&p.Sealed, &p.Renumbered.Persons.Sealed}
	}
	return []*[]byte{&p.Sealed}
}

func (p *PaymentRecord) envelopes() []*[]byte {
	return []*[]byte{&p.Beneficiary.Sealed, &p.Persons.Sealed}
}
func (g *GrantRecord) envelopes() []*[]byte { return []*[]byte{&g.Persons.Sealed} }

func (m *OutMessage) envelopes() []*[]byte {
	if m.Persons == nil {
		return nil
	}
	return []*[]byte{&m.Persons.Sealed}
}
