package ledger

// This file reads mandates and premiums for answers, and for the leader's collection.

import (
	"fmt"
	"strconv"
	"time"

	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/grant"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/support/lists"
)

// PremiumsOpenMax is how many attempts of one purpose may be under way: it bounds what piles up while a core does not
// answer.
const PremiumsOpenMax = 256

// PremiumPlatform stands for the platform in requests that the collection makes. No platform can have this name.
const PremiumPlatform = "gongji/premium"

// PremiumRequest names the payment of a premium's present attempt. It is the same for every leader, so that one attempt
// makes one payment.
func PremiumRequest(p *PremiumRecord) Request {
	return Request{
		Platform: PremiumPlatform, ID: fmt.Sprintf("%s-%d-%s-%d", p.Purpose, p.Year, p.Person, p.Attempt),
	}
}

// PremiumKey is the key of a person's PremiumRecord for a year under state.KeyPremium.
func PremiumKey(p policy.Purpose, year int, no string) string {
	return premiumPrefix(p, year) + state.JoinKey(no)
}

func premiumPrefix(p policy.Purpose, year int) string {
	return state.JoinKey("r", string(p), strconv.Itoa(year))
}

// SeasonKey is the key of a SeasonRecord under state.KeyPremium.
func SeasonKey(p policy.Purpose) string { return state.JoinKey("s", string(p)) }

// Mandates reads the mandates of a grant that this region keeps; nil when it never had one.
func (v View) Mandates(grantID string) (*MandatesRecord, error) {
	return state.Read[MandatesRecord](v.State, state.KeyMandate, GrantMandatesKey(grantID))
}

// GrantOfMandate is the grant that a mandate of this region belongs to; empty for none.
func (v View) GrantOfMandate(mandateID string) string {
	id, _ := v.State.Get(MandateKey(mandateID))
	return string(id)
}

// Season reads how far the collection of a purpose has come.
func (v View) Season(p policy.Purpose) (*SeasonRecord, error) {
	return state.Read[SeasonRecord](v.State, state.KeyPremium, SeasonKey(p))
}

// Premium reads a premium by its key.
func (v View) Premium(key string) (*PremiumRecord, error) {
	return state.Read[PremiumRecord](v.State, state.KeyPremium, key)
}

// Premiums visits the premiums of a purpose and year, in the order of the persons' numbers, until visit returns false.
func (v View) Premiums(p policy.Purpose, year int, visit func(*PremiumRecord) bool) error {
	return state.Each(v.State, state.Key(state.KeyPremium, premiumPrefix(p, year)), visit)
}

// PremiumGrants are the grants by which a premium may be paid on a day, in the person's order of use.
func (v View) PremiumGrants(p policy.Purpose, no string, now time.Time) ([]string, error) {
	index, err := v.Index(no)
	if err != nil {
		return nil, err
	}
	listed, err := v.Order(no)
	if err != nil {
		return nil, err
	}
	entries := make([]grant.Entry, 0, len(index))
	for _, indexed := range index {
		e := indexed.Entry
		d, err := state.Read[MandateNoticeRecord](v.State, state.KeyMandateNotice, MandateNoticeKey(p, no, e.ID))
		if err != nil {
			return nil, err
		}
		if d != nil && d.Active && !e.EffectiveStatus(date.Of(now)).Final() {
			entries = append(entries, e)
		}
	}
	ids := lists.Map(grant.Arrange(listed, entries), func(e grant.Entry) string { return e.ID })
	return ids[:min(len(ids), grant.OrderMax)], nil
}

// DuePremiums lists the premiums that wait for the leader, at most as many as can be under way.
func (v View) DuePremiums() []string {
	var keys []string
	_ = state.EachDeadline(v.State, false, func(d state.Deadline) bool { // a damaged one stops the node elsewhere
		if d.Kind == state.DuePremium {
			keys = append(keys, d.ID)
		}
		return len(keys) < PremiumsOpenMax*len(policy.PremiumPurposes())
	})
	return keys
}

// HasMoney reports whether the premium is paid by a mandate, or its payment is under way. The receiver may be nil.
func (p *PremiumRecord) HasMoney() bool {
	return p != nil && (p.State == StatePaid || p.State.IsOpen() && p.State != StateAsking)
}
