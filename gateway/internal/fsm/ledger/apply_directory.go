package ledger

// This file puts versions of the federation's directory in force, and refuses what was signed with keys that the
// directory has revoked or does not list.

import (
	"errors"
	"time"

	"gongji/consensus"
	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/state"
)

func readDirectory(r consensus.Reader, h federation.Hash) (*federation.Directory, error) {
	signed, ok := r.Get(state.Key(state.KeyMeta, metaDirectory))
	if !ok {
		return nil, nil //nolint:nilnil // a region without a directory is one that has not been told yet
	}
	return federation.LoadDirectory(h, signed)
}

// setDirectory puts a newer directory in force. The leader has verified the root's signatures. What depends on the time
// is checked here, by the entry's time stamp and against the directory in force: an older one changes nothing, a forked
// or expired one is refused, with the reason in Detail.
func (x *tx) setDirectory(now time.Time, c *SetDirectory) state.Outcome {
	d, err := federation.LoadDirectory(x.cfg.Hash, c.Signed)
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
	x.putHoldsInDoubt(now, x.Directory, d)
	x.keepDirectory(x.Directory, d)
	x.forgetSecrets(x.Directory, d)
	x.Directory, x.inForceChanged = d, true
	x.Set(state.Key(state.KeyMeta, metaDirectory), c.Signed)
	return state.Outcome{}
}

func refusalReason(err error) string {
	if r, ok := errors.AsType[*federation.RefusedError](err); ok {
		return string(r.Why)
	}
	return err.Error()
}

// UntrustedParcel is a parcel whose signing key was valid when it was received, and revoked or removed when its entry
// was applied. It is ignored as if it had never arrived.
type UntrustedParcel struct {
	Peer federation.Region
	Why  federation.Refusal
}

// keyRefusal returns why signatures with a region's key are refused now; empty: they are accepted. So a parcel that was
// received before a revocation and applied after it moves no money.
func (x *tx) keyRefusal(region federation.Region, key string) federation.Refusal {
	if x.Directory == nil {
		return ""
	}
	if _, ok := x.Directory.Member(region); !ok {
		return federation.RefusedSenderUnknown
	}
	switch k, ok := x.Directory.Key(region, key); {
	case !ok || k.Use != federation.UseSign:
		return federation.RefusedKeyUnknown
	case k.Revoked:
		return federation.RefusedKeyRevoked
	}
	return ""
}

// rejectUntrusted reports whether a parcel is refused for its key. Old log entries do not name the key: then only the
// leader has checked it.
func (x *tx) rejectUntrusted(peer federation.Region, p *Parcel) bool {
	if p.SignKey == "" {
		return false
	}
	why := x.keyRefusal(peer, p.SignKey)
	if why == "" {
		return false
	}
	x.effects.Untrusted = appendOnce(x.effects.Untrusted, UntrustedParcel{Peer: peer, Why: why})
	return true
}

// isTicketUntrusted reports whether the key that a ticket was signed with is refused now. Everything else about a
// ticket was checked by the leader that proposed the command.
func (x *tx) isTicketUntrusted(ticket []byte) bool {
	if len(ticket) == 0 {
		return false
	}
	proof, err := federation.DecodeProof(ticket)
	if err != nil {
		return false // the leader has refused it, and the message says so
	}
	h, err := federation.DecodeHeader(proof.Header)
	return err == nil && x.keyRefusal(h.From, h.SignKey) != ""
}
