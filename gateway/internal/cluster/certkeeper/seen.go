package certkeeper

// This file remembers the certificates of platforms. The nodes merge their lists, so all of them warn alike.

import (
	"cmp"
	"context"
	"crypto/x509"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"gongji/gateway/internal/formats/tlsca"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/trust"
)

// Question asks another node for its list.
const Question = `{"ask":"platform_certificates"}`

const (
	seenFile    = "platform-certificates.json"
	recordsMax  = 6144 // above the number of platform keys, and the list still fits into one response of a node
	listedMax   = 100  // series of the metrics, and rows of the status
	digestChars = 16   // of a TLS key's digest; it decides only about warnings
	askMax      = 5 * time.Second

	// In seconds, like the times of a record.
	noteEvery = 6 * 3600  // how exact the time of the last use is
	switchMax = 24 * 3600 // how long a platform may take to switch to its new certificate
	idleMax   = 7 * 24 * 3600
)

type certificateID struct {
	Key    string `json:"k"` // of the platform
	Digest string `json:"d"`
	Until  int64  `json:"u"`
}

// record has Unix times. First and Last are 0 for a certificate that was issued, but that no request has presented.
type record struct {
	ID    certificateID `json:"i"`
	First int64         `json:"f,omitempty"`
	Last  int64         `json:"l,omitempty"`
}

func identify(key string, leaf *x509.Certificate) certificateID {
	return certificateID{key, digestOf(leaf.RawSubjectPublicKeyInfo)[:digestChars], leaf.NotAfter.Unix()}
}

// replaces reports whether r ends the warning about another certificate of its platform key or its TLS key. It does not
// while the platform has only fetched it, or while another of the platform's machines still uses the old one.
func (r record) replaces(old record, now int64) bool {
	if old.Last == 0 {
		return r.ID.Until > old.ID.Until
	}
	return r.ID.Until > old.ID.Until && r.Last != 0 && (old.Last <= r.First+switchMax || now-old.Last > idleMax)
}

type seenList struct {
	mu      sync.RWMutex
	records map[certificateID]record
	noted   map[certificateID]int64 // the last use since the last pruning, with any key
	news    bool                    // a record should be stored soon
	stored  []record
}

func newSeenList() *seenList {
	return &seenList{records: map[certificateID]record{}, noted: map[certificateID]int64{}}
}

// NoteUse records that an authenticated request has presented a certificate. It is cheap enough for every request.
func (k *Keeper) NoteUse(keyID string, leaf *x509.Certificate) {
	s, id, now := k.seen, identify(keyID, leaf), k.Now().Unix()
	anyKey := certificateID{Digest: id.Digest, Until: id.Until}
	s.mu.RLock()
	r, noted := s.records[id], s.noted[anyKey]
	s.mu.RUnlock()
	if now-r.Last < noteEvery && noted != 0 {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.noted) < recordsMax {
		s.noted[anyKey] = now
	}
	if now-r.Last >= noteEvery {
		s.mergeLocked(record{ID: id, First: now, Last: now})
	}
}

// IsNoted reports whether NoteUse has had the certificate in about the last minute, with any key.
func (k *Keeper) IsNoted(leaf *x509.Certificate) bool {
	id := identify("", leaf)
	k.seen.mu.RLock()
	defer k.seen.mu.RUnlock()
	return k.seen.noted[id] != 0
}

// Seed tells a node that is not running about a platform's certificate, which is PEM. It can be repeated.
func Seed(dataDir, keyID string, certificate []byte) error {
	chain, err := tlsca.ParseChain(certificate)
	if err != nil {
		return err
	}
	var stored []record
	if err = readJSON(dataDir, seenFile, &stored); err != nil {
		return err
	}
	s := newSeenList()
	s.merge(append(stored, record{ID: identify(keyID, chain[0])}))
	return s.store(dataDir)
}

func (s *seenList) merge(all []record) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range all {
		s.mergeLocked(r)
	}
}

func (s *seenList) mergeLocked(r record) {
	known, ok := s.records[r.ID]
	if !ok && len(s.records) >= 2*recordsMax { // prune reports it
		return
	}
	if known.First != 0 && (r.First == 0 || known.First < r.First) {
		r.First = known.First
	}
	r.Last = max(r.Last, known.Last)
	s.records[r.ID], s.news = r, s.news || !ok || known.Last == 0 && r.Last != 0
}

func (s *seenList) takeNews() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	news := s.news
	s.news = false
	return news
}

// list returns the records, the nearest expiry first.
func (s *seenList) list() []record {
	s.mu.RLock()
	all := slices.Collect(maps.Values(s.records))
	s.mu.RUnlock()
	slices.SortFunc(all, func(a, b record) int {
		return cmp.Or(cmp.Compare(a.ID.Until, b.ID.Until), cmp.Compare(a.ID.Key, b.ID.Key),
			cmp.Compare(a.ID.Digest, b.ID.Digest))
	})
	return all
}

// isDropped reports whether a key can no longer be used with a certificate. An unknown key may not be imported yet.
func isDropped(key *access.PlatformKey, id certificateID) bool {
	return key != nil && (!key.Revoked.IsZero() || key.CertDigest != "" && !strings.HasPrefix(key.CertDigest, id.Digest))
}

// filterRecords returns the records that can cause a warning. Both lists have the nearest expiry first.
func filterRecords(all []record, keys map[string]*access.PlatformKey, now time.Time) []record {
	type group struct {
		key, digest string
		used        bool
	}
	newest := map[group]record{}
	var kept []record
	for _, r := range slices.Backward(all) {
		id := r.ID
		groups := []group{{id.Key, "", true}, {"", id.Digest, true}, {id.Key, "", false}, {"", id.Digest, false}}
		if isDropped(keys[id.Key], id) ||
			slices.ContainsFunc(groups, func(g group) bool { return newest[g].replaces(r, now.Unix()) }) {
			continue
		}
		for _, g := range groups {
			if _, taken := newest[g]; !taken && g.used == (r.Last != 0) {
				newest[g] = r
			}
		}
		kept = append(kept, r)
	}
	slices.Reverse(kept)
	return kept
}

// prune drops the records that can cause no warning, and reports whether it had to drop others too.
func (s *seenList) prune(keys map[string]*access.PlatformKey, now time.Time) bool {
	all := s.list()
	kept := filterRecords(all, keys, now)
	stays := map[certificateID]bool{}
	for _, r := range kept[:min(len(kept), recordsMax)] {
		stays[r.ID] = true
	}
	for _, r := range all { // A node that replays its log may not know the key's newest binding yet.
		key := keys[r.ID.Key]
		if isDropped(key, r.ID) && key.Revoked.IsZero() && now.Unix() < r.ID.Until && len(stays) < recordsMax {
			stays[r.ID] = true
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range all {
		if !stays[r.ID] {
			delete(s.records, r.ID)
		}
	}
	clear(s.noted)
	return len(kept) > recordsMax
}

// store must not be called concurrently.
func (s *seenList) store(dir string) error {
	all := s.list()
	if slices.Equal(all, s.stored) {
		return nil
	}
	err := writeJSON(dir, seenFile, all)
	if err == nil {
		s.stored = all
	}
	return err
}

// listExpiries has the first expiry of each key, unless the key itself expires before it.
func (s *seenList) listExpiries(f ledger.InForce, now time.Time) []trust.Expiry {
	var out []trust.Expiry
	listed := map[string]bool{}
	for _, r := range filterRecords(s.list(), f.Platforms, now) {
		key, at := f.Platforms[r.ID.Key], time.Unix(r.ID.Until, 0).UTC()
		if key == nil || listed[key.ID] || !key.Until.IsZero() && !key.Until.After(at) {
			continue
		}
		listed[key.ID] = true
		out = append(out, trust.Expiry{Kind: trust.KindPlatform, Region: f.Self, Name: key.ID, At: at})
	}
	return out[:min(len(out), listedMax)]
}

// Answer responds to Question.
func (k *Keeper) Answer() []byte {
	all := k.seen.list()
	text, err := json.Marshal(all[:min(len(all), recordsMax)])
	if err != nil {
		return nil
	}
	return text
}

// askMembers skips a member that is unavailable. The status reports those.
func (k *Keeper) askMembers(ctx context.Context) {
	if lead, _ := k.Log.Leadership(); !k.ChecksPlatforms || lead.LeaderID == "" {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, askMax)
	defer cancel()
	var asking sync.WaitGroup
	for _, m := range k.Log.Members() {
		asking.Go(func() {
			var theirs []record
			if text, err := k.Log.AskNode(ctx, m.Addr, []byte(Question)); err == nil &&
				json.Unmarshal(text, &theirs) == nil {
				k.seen.merge(theirs)
			}
		})
	}
	asking.Wait()
}
