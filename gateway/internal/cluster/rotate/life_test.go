package rotate_test

import (
	"testing"
	"time"

	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
)

// TestNewNumberDuringARotation: a number changes before the rotation has reached the person. Afterward the new
// number works, the old one is still rejected, and nothing remains under the old keys.
func TestNewNumberDuringARotation(t *testing.T) {
	t.Parallel()
	withFamilies(t, 4, regiontest.Config{RotationRate: 1}, func(t *testing.T, w *fixture) {
		r := w.Regions[shanghai]
		r.Group.SetLeader(0)
		passTime(2 * time.Second)
		under := startRotation(t, r, ledger.KeyToken)
		copyKeys(t, r)
		waitUntil(t, "tokens are moving", func() bool { return rotation(t, r).Stage == ledger.RotationMoving })
		var renumbered []regiontest.Person
		for i := 1; i < len(w.people); i += 2 {
			next := w.people[i]
			next.IDNumber = regiontest.IdentityNumber(next.Region, 100+i)
			if err := r.EnterLifeEvent(t.Context(), "e"+string(rune('0'+i)), ledger.LifeNewNumber, w.people[i],
				&next); err != nil {
				t.Fatal(err)
			}
			renumbered = append(renumbered, next)
		}
		waitUntil(t, "the rotation has ended", func() bool { return rotation(t, r).Stage == ledger.RotationDone })
		if left := kindsWith(t, r, tokenBytes(t, r.Vault, under.Old, append(renumbered, w.people...)...)...); len(left) > 0 {
			t.Errorf("old tokens remain in %q", left)
		}
		data := w.rotateKey(r, ledger.KeyData)
		_ = r.ReadState(func(v ledger.View) error {
			k := ledger.KeysRecord{Rotation: ledger.RotationRecord{Step: ledger.StepPersons, New: data.New}}
			if page, err := v.WalkPage(&k, ledger.PageMax); err != nil || len(page.Sealed) > 0 {
				t.Errorf("%d identities remain under the old key: %v", len(page.Sealed), err)
			}
			return nil
		})
		for i, who := range renumbered {
			if err := w.payAndCapture(t.Context(), w.Regions[beijing], who, "new-"+string(rune('0'+i))); err != nil {
				t.Error(err)
			}
		}
		if err := r.OpenAccounts(t.Context(), w.people[1]); err == nil {
			t.Error("the rotation has freed an old number")
		}
	})
}
