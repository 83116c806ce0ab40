package machine

// This file puts versions of the federation's directory in force. It keeps the old versions, so that a key still
// verifies what it signed while it was valid.

import (
	"errors"
	"time"

	"gongji/consensus"
	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/apply/closing"
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

func readDirectory(r consensus.Reader, h federation.Hash) (*federation.Directory, error) {
	signed, ok := r.Get(state.Key(state.KeyMeta, ledger.MetaDirectory))
	if !ok {
		return nil, nil //nolint:nilnil // a region without a directory is one that has not been told yet
	}
	return federation.LoadDirectory(h, signed)
}

// setDirectory puts a newer directory in force. The leader has verified the root's signatures. What depends on the time
// is checked here, by the entry's time stamp and against the directory in force: an older one changes nothing, a forked
// or expired one is refused, with the reason in Detail.
func setDirectory(x *journal.Tx, now time.Time, c *ledger.SetDirectory) state.Outcome {
	d, err := federation.LoadDirectory(x.Config.Hash, c.Signed)
	if err != nil {
		return state.Outcome{Code: code.InvalidRequest, Detail: err.Error()}
	}
	if x.Directory != nil && d.Version() < x.Directory.Version() {
		return state.Outcome{}
	}
	switch err := d.Follows(x.Directory); {
	case err != nil:
		return state.Outcome{Code: code.Conflict, Detail: refusalReason(err)}
	case x.Directory != nil && d.Version() == x.Directory.Version():
		return state.Outcome{}
	case d.Expired(now):
		return state.Outcome{Code: code.Expired, Detail: string(federation.RefusedDirExpired)}
	}
	putHoldsInDoubt(x, now, x.Directory, d)
	keepDirectory(x, x.Directory, d)
	forgetSecrets(x, x.Directory, d)
	closing.KeepFormerAccounts(x, x.Directory, d)
	x.Directory, x.InForceChanged = d, true
	x.Set(state.Key(state.KeyMeta, ledger.MetaDirectory), c.Signed)
	return state.Outcome{}
}

func refusalReason(err error) string {
	if r, ok := errors.AsType[*federation.RefusedError](err); ok {
		return string(r.Why)
	}
	return err.Error()
}

// rejectUntrusted reports whether a parcel is refused for its key. Old log entries do not name the key: then only the
// leader has checked it.
func rejectUntrusted(x *journal.Tx, peer federation.Region, p *ledger.Parcel) bool {
	if p.SignKey == "" {
		return false
	}
	why := x.KeyRefusal(peer, p.SignKey)
	if why == "" {
		return false
	}
	x.Effects.Untrusted = ledger.AppendOnce(x.Effects.Untrusted, ledger.UntrustedParcel{Peer: peer, Why: why})
	return true
}

// keepDirectory stores the version that next replaces, and notes each signing key that ends with it.
func keepDirectory(x *journal.Tx, old, next *federation.Directory) {
	if old == nil || x.ReplaysBefore(ledger.FormatAlarms) {
		return
	}
	x.Set(ledger.DirectoryKey(old.Version()), old.Signed())
	if old.Version() > ledger.DirectoriesMax {
		x.Delete(ledger.DirectoryKey(old.Version() - ledger.DirectoriesMax))
	}
	for _, d := range []*federation.Directory{old, next} {
		for _, m := range d.Members() {
			for _, k := range m.Keys {
				if k.Use == federation.UseSign {
					noteKey(x, old, next, m.Code, k.ID)
				}
			}
		}
	}
}

func noteKey(x *journal.Tx, old, next *federation.Directory, region federation.Region, id string) {
	before, was := old.Key(region, id)
	after, is := next.Key(region, id)
	if is && !after.Revoked {
		return
	}
	h := state.Load[ledger.KeyHistory](x.State, state.KeyDirectory, ledger.HistoryKey(region, id))
	if h == nil {
		h = new(ledger.KeyHistory)
	}
	if was && (!before.Revoked || h.Version == 0) {
		h.Version = old.Version()
	}
	if was && !before.Revoked && !x.ReplaysBefore(ledger.FormatInbox) {
		h.Public, h.NotBefore, h.NotAfter = before.Public, before.NotBefore.Unix(), before.NotAfter.Unix()
	}
	switch {
	case !h.Revoked.IsZero():
	case before.Revoked: // before any version was kept
		h.Revoked = old.Issued()
	case after.Revoked || before.NotAfter.After(next.Issued()): // removing a key that is still valid revokes it
		h.Revoked = next.Issued()
	}
	x.Store(state.KeyDirectory, ledger.HistoryKey(region, id), h)
}
