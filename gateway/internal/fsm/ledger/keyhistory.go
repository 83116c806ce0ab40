package ledger

// This file keeps old versions of the directory, so that a key still verifies what it signed while it was valid.

import (
	"strconv"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/fsm/state"
)

// directoriesMax is how many old versions of the directory are kept.
const directoriesMax = 1024

func directoryKey(version uint64) []byte {
	return state.Key(state.KeyDirectory, "v"+strconv.FormatUint(version, 10))
}

func historyKey(region federation.Region, id string) string { return "k" + string(region) + id }

// keepDirectory stores the version that next replaces, and notes each signing key that ends with it.
func (x *tx) keepDirectory(old, next *federation.Directory) {
	if old == nil || x.Format < FormatAlarms {
		return
	}
	x.Set(directoryKey(old.Version()), old.Signed())
	if old.Version() > directoriesMax {
		x.Delete(directoryKey(old.Version() - directoriesMax))
	}
	for _, d := range []*federation.Directory{old, next} {
		for _, m := range d.Members() {
			for _, k := range m.Keys {
				if k.Use == federation.UseSign {
					x.noteKey(old, next, m.Code, k.ID)
				}
			}
		}
	}
}

func (x *tx) noteKey(old, next *federation.Directory, region federation.Region, id string) {
	before, was := old.Key(region, id)
	after, is := next.Key(region, id)
	if is && !after.Revoked {
		return
	}
	h := state.Load[keyHistory](x.Tx, state.KeyDirectory, historyKey(region, id))
	if h == nil {
		h = new(keyHistory)
	}
	if was && (!before.Revoked || h.Version == 0) {
		h.Version = old.Version()
	}
	if was && !before.Revoked && x.Format >= FormatInbox {
		h.Public, h.NotBefore, h.NotAfter = before.Public, before.NotBefore.Unix(), before.NotAfter.Unix()
	}
	switch {
	case !h.Revoked.IsZero():
	case before.Revoked: // before any version was kept
		h.Revoked = old.Issued()
	case after.Revoked || before.NotAfter.After(next.Issued()): // removing a key that is still valid revokes it
		h.Revoked = next.Issued()
	}
	x.Store(state.KeyDirectory, historyKey(region, id), h)
}

// Directory reads a version of the directory that was in force in this region. It returns nil for any other.
func (l *Ledger) Directory(v View, version uint64) (*federation.Directory, error) {
	if d := l.InForce().Directory; d != nil && d.Version() == version {
		return d, nil
	}
	signed, has := v.State.Get(directoryKey(version))
	if !has {
		return nil, nil //nolint:nilnil // like other records that do not exist
	}
	return federation.LoadDirectory(l.x.cfg.Hash, append([]byte(nil), signed...))
}

// KnownKey is a signing key of the present or the past.
type KnownKey struct {
	Key       federation.Key
	Directory *federation.Directory // the newest version that trusted the key, or its excerpt; nil if it is unknown
	Revoked   time.Time             // zero if the key is valid or only retired
}

// FindKey looks for a region's signing key in the directory in force and in the older versions.
func (l *Ledger) FindKey(v View, region federation.Region, id string) (KnownKey, error) {
	var found KnownKey
	if d := l.InForce().Directory; d != nil {
		if k, listed := d.Key(region, id); listed && k.Use == federation.UseSign {
			if found = (KnownKey{Key: k, Directory: d}); !k.Revoked {
				return found, nil
			}
			found.Revoked = d.Issued()
		}
	}
	h, err := state.Read[keyHistory](v.State, state.KeyDirectory, historyKey(region, id))
	if h == nil {
		return found, err
	}
	if len(h.Public) > 0 {
		k := federation.Key{
			ID: id, Use: federation.UseSign, Public: h.Public,
			NotBefore: time.Unix(h.NotBefore, 0).UTC(), NotAfter: time.Unix(h.NotAfter, 0).UTC(),
		}
		return KnownKey{Key: k, Directory: federation.DirectoryOfKey(h.Version, region, k), Revoked: h.Revoked}, nil
	}
	d, err := l.Directory(v, h.Version)
	if found.Revoked = h.Revoked; d != nil {
		found.Directory = d
		found.Key, _ = d.Key(region, id)
	}
	return found, err
}
