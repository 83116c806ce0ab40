package ledger

// This file lets a person's new home find a premium that was paid before a move. Neither home knows the
// other, so the former one sends every member a hint, which names nobody. A region that has a premium with the same
// hint queries the sender. Nothing but the hint is stored, so a refund needs no further message.

import (
	"errors"
	"strconv"

	"gongji/federation"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/grant"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/state"
)

const (
	hintBytes = 4
	// HintPersonsMax is how many people with the same hint are compared. Even two are rare.
	HintPersonsMax = 8
	// PeerHintsMax is how many hints of one peer are stored for a purpose and an insured year.
	PeerHintsMax = 20_000
)

// listRecentPremiums names the premiums of a person that can still be requested.
func (x *tx) listRecentPremiums(no string) []string {
	var keys []string
	for _, p := range policy.PremiumPurposes() {
		for year := date.YearOf(x.Now) - 1; year <= date.YearOf(x.Now)+yearsAhead; year++ {
			keys = append(keys, premiumKey(p, year, no))
		}
	}
	return keys
}

// withPerson names the premium of the same purpose and year for another person.
func withPerson(premium, no string) string {
	return state.JoinKey(append(state.SplitKey([]byte(premium))[:3], no)...)
}

func (v View) listUnder(kind, key string, limit int) []string {
	parts := state.Keys(v.State, registerKey(kind, key), "", limit)
	for i := range parts {
		parts[i] = lastPart(parts[i])
	}
	return parts
}

// hintOf is the key of a premium with a digest of the person's masks in place of the person number.
func (v View) hintOf(premium string, p *PersonRecord) string {
	return withPerson(premium, v.digestMasks(p, hintBytes))
}

func (x *tx) hintOf(premium string) string {
	return x.view().hintOf(premium, x.persons.Get(lastPart(premium)))
}

func encodeHint(hint string) *wirepb.PremiumHint {
	parts := state.SplitKey([]byte(hint))
	return &wirepb.PremiumHint{Purpose: parts[1], InsuredYear: WireYear(parsePeriod(parts[2])), Masks: parts[3]}
}

// decodeHint returns "" for an invalid hint.
func decodeHint(m *wirepb.PremiumHint) string {
	if p := policy.Purpose(m.GetPurpose()); p.Premium() && len(m.GetMasks()) == 2*hintBytes {
		return premiumKey(p, int(m.GetInsuredYear()), m.GetMasks())
	}
	return ""
}

// indexPremium lets a premium be found by its hint, which it returns.
func (x *tx) indexPremium(premium string) string {
	hint := x.hintOf(premium)
	x.Set(registerKey(keyHintPerson, hint, lastPart(premium)), nil)
	return hint
}

func (x *tx) hasHint(premium string) bool {
	return x.Format >= FormatRoutine && x.hasKey(registerKey(keyHintSender, x.hintOf(premium)))
}

// compareWithHints follows a payment that has entered the register. A hint may have arrived since its look-up, or its
// own person may have left.
func (x *tx) compareWithHints(premium string) {
	if x.Format < FormatRoutine {
		return
	}
	for _, sender := range x.view().listUnder(keyHintSender, x.indexPremium(premium), federation.MembersMax) {
		x.queuePeerCheck(sender, premium)
	}
	if no := lastPart(premium); x.departureEvent(no) == grant.EventMovedOut {
		x.announcePremiums(no, x.Self, grant.EventMovedOut)
	}
}

// announcePremiums sends the hints of a person whose insurance at a home has ended. A payer's region does that in
// place of a home that has sent none, because it runs an earlier release.
func (x *tx) announcePremiums(no string, home federation.Region, e grant.Event) {
	if x.Format < FormatRoutine || e == grant.EventDied || x.Directory == nil {
		return
	}
	for _, premium := range x.listRecentPremiums(no) {
		if !x.isPremiumTaken(premium) && !x.hasKey(registerKey(keyPremiumHold, premium)) {
			continue
		}
		hint := x.indexPremium(premium)
		if x.hasKey(registerKey(keyHintSender, hint, string(home))) || x.hasKey(registerKey(keyHintSent, hint)) {
			continue
		}
		x.Set(registerKey(keyHintSent, hint), nil)
		x.keepHint(x.Self, hint)
		for _, m := range x.Directory.Members() {
			if x.IsActivePeer(m.Code) {
				x.sendHint(m.Code, hint)
			}
		}
	}
}

func (x *tx) sendHint(to federation.Region, hint string) {
	x.sendTo(to, &wirepb.Body{Kind: &wirepb.Body_EnquiryAnswer{
		EnquiryAnswer: &wirepb.EnquiryAnswer{Moved: encodeHint(hint)},
	}}, nil, nil)
}

func (x *tx) handleHint(peer federation.Region, m *wirepb.PremiumHint) {
	switch hint, year := decodeHint(m), int(m.GetInsuredYear()); {
	case m == nil || x.Format < FormatRoutine:
	case hint == "" || x.acceptYear(year) == 0:
		x.reportViolation(peer, ViolationImpossible, strconv.Itoa(year))
	case year < date.YearOf(x.Now)-1: // that premium cannot be requested anymore
		x.countPeerCost(peer)
	case x.hasKey(registerKey(keyHintSender, hint, string(peer))) || x.countHint(peer, hint):
		x.keepHint(peer, hint)
	}
}

// countHint reports whether a peer's new hint is within PeerHintsMax. If it is not, an alarm names the peer.
func (x *tx) countHint(peer federation.Region, hint string) bool {
	row := registerKey(keyHintCount, withPerson(hint, ""), string(peer))
	stored, _ := x.Get(row)
	count, _ := strconv.Atoi(string(stored)) // no row is zero
	if count >= PeerHintsMax {
		x.countPeerCost(peer)
		x.raiseAlarmForRest(AlarmPremiumClaimed, peer)
		return false
	}
	x.Set(row, []byte(strconv.Itoa(count+1)))
	return true
}

func (x *tx) keepHint(sender federation.Region, hint string) {
	x.Set(registerKey(keyHintSender, hint, string(sender)), nil)
	for _, no := range x.view().listUnder(keyHintPerson, hint, HintPersonsMax) {
		if premium := withPerson(hint, no); x.isPremiumTaken(premium) {
			x.queuePeerCheck(string(sender), premium)
		}
	}
}

// FindHint returns the hint of a person's premium, and the regions that have sent it.
func (v View) FindHint(p policy.Purpose, year int, no string) (*wirepb.PremiumHint, []string, error) {
	rec, err := v.Person(no)
	hint := v.hintOf(premiumKey(p, year, no), rec)
	return encodeHint(hint), v.listUnder(keyHintSender, hint, federation.MembersMax), err
}

// HintedPayment is a payment that counts as a premium, with the sealed identity of its beneficiary.
type HintedPayment struct {
	ID     string
	Sealed []byte
}

// FindHintedPayments lists the payments for an announced hint at other homes than the asking region.
func (v View) FindHintedPayments(m *wirepb.PremiumHint, asker federation.Region) ([]HintedPayment, error) {
	hint := decodeHint(m)
	if len(v.listUnder(keyHintSender, hint, 1)) == 0 {
		return nil, nil
	}
	var found []HintedPayment
	for _, no := range v.listUnder(keyHintPerson, hint, HintPersonsMax) {
		id, err := v.findPaymentElsewhere(withPerson(hint, no), asker)
		p, unread := v.Person(no)
		if err = errors.Join(err, unread); err != nil {
			return nil, err
		}
		if id != "" && p != nil {
			found = append(found, HintedPayment{id, p.Sealed})
		}
	}
	return found, nil
}

func (v View) findPaymentElsewhere(premium string, asker federation.Region) (string, error) {
	if id := findPremiumPayment(v.State, premium); id != "" && asker != v.self {
		return id, nil
	}
	for _, id := range v.listUnder(keyPremiumHold, premium, PageMax) {
		home, _ := v.State.Get(registerKey(keyPremiumHold, premium, id))
		h, err := v.Hold(id)
		if err != nil || h != nil && h.UsedAmount() > 0 && string(home) != string(asker) {
			return paymentOfHold(id), err
		}
	}
	return "", nil
}
