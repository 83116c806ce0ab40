package ledger

// This file reads old versions of the directory, so that a key still verifies what it signed while it was valid.

import (
	"strconv"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/fsm/state"
)

// DirectoriesMax is how many old versions of the directory are kept.
const DirectoriesMax = 1024

// DirectoryKey is the key of one version of the directory.
func DirectoryKey(version uint64) []byte {
	return state.Key(state.KeyDirectory, "v"+strconv.FormatUint(version, 10))
}

// HistoryKey is the key of a KeyHistory under state.KeyDirectory.
func HistoryKey(region federation.Region, id string) string { return "k" + string(region) + id }

// Directory reads a version of the directory that was in force in this region. It returns nil for any other.
func (l *Ledger) Directory(v View, version uint64) (*federation.Directory, error) {
	if d := l.InForce().Directory; d != nil && d.Version() == version {
		return d, nil
	}
	signed, has := v.State.Get(DirectoryKey(version))
	if !has {
		return nil, nil //nolint:nilnil // like other records that do not exist
	}
	return federation.LoadDirectory(l.cfg.Hash, append([]byte(nil), signed...))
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
	h, err := state.Read[KeyHistory](v.State, state.KeyDirectory, HistoryKey(region, id))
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
