package rounds

// This file verifies the signatures of rounds and confirmations, also after their keys were replaced.
//
// A retired key verifies what it signed while it was valid. A revoked key may be in other hands, so its signature needs
// another witness that the text is older than the revocation. What is stored here is never verified again.

import (
	"slices"

	"gongji/federation"
	"gongji/gateway/internal/fsm/ledger"
)

// isSignedBy verifies a signature that was just made, against the directory in force.
func (c *Clearer) isSignedBy(region federation.Region, text string, by ledger.DaySignature) bool {
	dir := c.Ledger.InForce().Directory
	if dir == nil {
		return false
	}
	key, ok := dir.Key(region, by.KeyID)
	return ok && key.Use == federation.UseSign && !key.Revoked && key.ValidAt(by.At) &&
		c.Sealer.Verify(key.Public, []byte(text), by.Value) == nil
}

// isFresh reports whether a round is dated now. Its date decides later whether it is older than a revocation.
func (c *Clearer) isFresh(r *ledger.Round) bool {
	now, dir := c.Now(), c.Ledger.InForce().Directory
	return now.Sub(r.At).Abs() <= signWithin && dir != nil && (!r.At.Before(dir.Issued()) || dir.Issued().After(now))
}

// isTrusted reports whether a key was valid when it signed, and was neither expired nor revoked at the round's time.
func isTrusted(k *ledger.KnownKey, r *ledger.Round, by ledger.DaySignature) bool {
	return k.Key.ValidAt(by.At) && r.At.Before(k.Key.NotAfter.Add(signWithin)) &&
		(k.Revoked.IsZero() || r.At.Before(k.Revoked))
}

// verifyRound reports whether all signatures of a round are trusted. It returns ErrSignature if one is forged, and
// false without an error if a key is unknown or was not trusted at the round's time.
func (c *Clearer) verifyRound(v ledger.View, r *ledger.Round) (bool, error) {
	pledge, err := v.Pledge()
	if err != nil {
		return false, err
	}
	text, trusted, revoked := []byte(c.FormatConfirmation(r)), true, false
	witnessed := pledge.ID == r.ID
	for i, party := range r.ListParties() {
		by := r.Signatures[i]
		k, failed := c.Ledger.FindKey(v, party, by.KeyID)
		switch {
		case failed != nil:
			return false, failed
		case len(by.Value) == 0 || k.Directory != nil && c.Sealer.Verify(k.Key.Public, text, by.Value) != nil:
			return false, ErrSignature
		}
		trusted = trusted && isTrusted(&k, r, by)
		revoked = revoked || !k.Revoked.IsZero()
		// This region signs only rounds that are dated now, so its own signature proves the date.
		witnessed = witnessed || party == c.Self && k.Revoked.IsZero()
	}
	return trusted && (witnessed || !revoked), nil
}

// listGenuine returns the confirmations that verify. One with a revoked key counts only if its signer hands it in.
func (c *Clearer) listGenuine(
	v ledger.View, from federation.Region, r *ledger.Round, marks []ledger.TransferMark,
) ([]ledger.TransferMark, error) {
	var err error
	genuine := slices.DeleteFunc(marks, func(m ledger.TransferMark) bool {
		if m.Transfer < 0 || m.Transfer >= len(r.Transfers) || !ledger.IsSerial(m.Reference) || err != nil {
			return true
		}
		by, text := FormatMark(r, &m)
		var k ledger.KnownKey
		k, err = c.Ledger.FindKey(v, by, m.By.KeyID)
		return !k.Key.ValidAt(m.By.At) || !k.Revoked.IsZero() && (from != by || !m.By.At.Before(k.Revoked)) ||
			c.Sealer.Verify(k.Key.Public, []byte(text), m.By.Value) != nil
	})
	return genuine, err
}
