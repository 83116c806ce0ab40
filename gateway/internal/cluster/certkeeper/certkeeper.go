// Package certkeeper runs a region's online CAs on one node. It renews the node's own TLS certificates and those of
// platforms, remembers when the platforms' certificates expire, and reports rejected handshakes. It writes nothing to
// the replicated log except audit events, so a node whose certificate has expired needs no leader to repair it.
package certkeeper

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"gongji/consensus"
	"gongji/crypto"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/formats/tlsca"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/support/telemetry"
	"gongji/gateway/internal/support/textfile"
	"gongji/gateway/trust"
)

const (
	lookEvery = time.Second // for a new online CA, which costs one comparison
	workEvery = time.Minute // for the files, and for what the other members have seen

	// issuerFile is a copy of the encrypted online CAs. The state on disk may be as old as the last snapshot, and a node
	// applies the rest of its log only when there is a leader.
	issuerFile = "online-ca.json"
)

// Log is the part of the replicated log that a Keeper uses.
type Log interface {
	Status() consensus.Status
	Leadership() (consensus.Leadership, <-chan struct{})
	Members() []consensus.Member
	AskNode(ctx context.Context, addr string, request []byte) ([]byte, error)
}

// Deps are what a Keeper works with.
type Deps struct {
	Log     Log
	InForce func() ledger.InForce
	Ring    crypto.KeyRing
	// PeerFile is tls.cert_file, and CAFile is tls.ca_file. OtherFiles are the certificates of the other listeners.
	// Empty names are ignored.
	PeerFile, CAFile string
	OtherFiles       []string
	// ChecksPlatforms says that the platform API requires client certificates.
	ChecksPlatforms bool
	DataDir         string      // empty: nothing is stored
	DoubtsClock     func() bool // true while the node has a reason not to trust its clock
	Now             func() time.Time
	Audit           func(event string, attrs ...slog.Attr)
	Logger          *slog.Logger
	Registerer      prometheus.Registerer
}

// Keeper is safe for concurrent use.
type Keeper struct {
	Deps
	seen     *seenList
	issues   allowance // by platform key
	reports  allowance // of rejected handshakes, by subject
	rejected *prometheus.CounterVec
	findings atomic.Pointer[[]admin.Finding]
	opened   atomic.Pointer[openedIssuer]

	working sync.Mutex
	copied  issuerCopy
}

// issuerCopy is the content of issuerFile. Its position in the log shows whether it is newer than the state.
type issuerCopy struct {
	access.SealedSecret

	Generation uint64 `json:"generation"`
	Index      uint64 `json:"index"`
}

type openedIssuer struct {
	tlsca.Issuer

	sealed []byte
}

// New reads what the node has stored, and starts nothing. A corrupted file is logged, and later replaced.
func New(d Deps) (*Keeper, error) {
	k := &Keeper{
		Deps: d, seen: newSeenList(), issues: allowance{period: time.Hour, each: issuesPerHour, total: recordsMax},
		reports: allowance{period: time.Minute, each: 1, total: reportsPerMinute},
	}
	k.findings.Store(new([]admin.Finding))
	var stored []record
	if err := errors.Join(readJSON(d.DataDir, seenFile, &stored), readJSON(d.DataDir, issuerFile, &k.copied)); err != nil {
		d.Logger.Warn("failed to read a file about certificates; it will be rebuilt", slog.Any("error", err))
	}
	k.seen.merge(stored)
	set := telemetry.NewMetricSet(d.Registerer)
	k.registerRejections(set)
	return k, set.Err()
}

// Run works until ctx ends.
func (k *Keeper) Run(ctx context.Context) error {
	if k.PeerFile == "" && !slices.ContainsFunc(k.OtherFiles, func(f string) bool { return f != "" }) {
		return nil
	}
	var workedAt time.Time
	var issuer []byte
	for mayRenew := false; ctx.Err() == nil; leader.Pause(ctx, lookEvery) {
		now, sealed, may := k.Now(), k.findIssuer().Sealed, k.mayRenew()
		if now.Sub(workedAt).Abs() >= workEvery || may != mayRenew || !bytes.Equal(sealed, issuer) {
			workedAt, issuer, mayRenew = now, sealed, may
			_ = k.CatchUp(ctx) // It reports its failures as findings.
		} else if k.seen.takeNews() {
			k.storeNow()
		}
	}
	k.storeNow()
	return nil
}

// storeNow leaves it to the next CatchUp to report a failure.
func (k *Keeper) storeNow() {
	k.working.Lock()
	defer k.working.Unlock()
	_ = k.store()
}

// CatchUp does the work that is due now. Its error is also among the findings.
func (k *Keeper) CatchUp(ctx context.Context) error {
	k.working.Lock()
	defer k.working.Unlock()
	found, err := k.renewFiles()
	k.askMembers(ctx)
	if k.seen.prune(k.InForce().Platforms, k.Now()) {
		found = append(found, newFinding(
			"there are too many platform certificates, so some of those that expire last are not tracked",
			"平台证书过多，最晚到期的部分证书未被跟踪", "",
			"Revoke the platform keys that are no longer used.", "请吊销不再使用的平台密钥。"))
	}
	if failed := k.store(); failed != nil {
		err = errors.Join(err, failed)
		found = append(found, newFinding("the node cannot store its records of certificates", "无法保存证书记录", failed.Error(),
			"Check the permissions and the free space of data_dir.", "请检查 data_dir 的权限和剩余空间。"))
	}
	before := *k.findings.Swap(&found)
	for _, f := range found {
		if !slices.ContainsFunc(before, func(old admin.Finding) bool { return old.What == f.What }) {
			k.Logger.WarnContext(ctx, "failed to maintain the certificates; retrying", slog.String("reason", f.What.EN),
				slog.String("seen", f.Seen), slog.String("fix", f.Fix.EN))
		}
	}
	return err
}

// ListFindings returns what keeps this node from maintaining its certificates. The slice is shared.
func (k *Keeper) ListFindings() []admin.Finding { return *k.findings.Load() }

func newFinding(en, zh, seen, fixEN, fixZH string) admin.Finding {
	return admin.Finding{
		Step: "certificates", What: admin.Words{ZH: zh, EN: en}, Seen: seen, Fix: admin.Words{ZH: fixZH, EN: fixEN},
	}
}

// findIssuer returns the encrypted online CAs of the state. They are empty if the region has none.
func (k *Keeper) findIssuer() access.SealedSecret {
	if u := k.InForce().Upkeep; u != nil {
		return u.Issuer
	}
	return access.SealedSecret{}
}

// openIssuer returns nil for an empty secret.
func (k *Keeper) openIssuer(s access.SealedSecret) (*tlsca.Issuer, error) {
	if len(s.Sealed) == 0 {
		return nil, nil //nolint:nilnil // The region has no online CA.
	}
	if o := k.opened.Load(); o != nil && bytes.Equal(o.sealed, s.Sealed) {
		return &o.Issuer, nil
	}
	issuer, err := tlsca.OpenIssuer(k.Ring, s.Key, s.Sealed)
	if err != nil {
		return nil, err
	}
	k.opened.Store(&openedIssuer{issuer, s.Sealed})
	return &issuer, nil
}

// Expiries lists the online CAs, their roots, and the platform certificates that expire first.
func (k *Keeper) Expiries() []trust.Expiry {
	inForce := k.InForce()
	all := k.seen.listExpiries(inForce, k.Now())
	issuer, _ := k.openIssuer(k.findIssuer()) // A failure is a finding.
	if issuer == nil {
		return all
	}
	add := func(kind trust.Kind, text []byte) {
		if c, err := tlsca.ParseChain(text); err == nil {
			all = append(all, trust.Expiry{Kind: kind, Region: inForce.Self, Name: c[0].Subject.String(), At: c[0].NotAfter})
		}
	}
	for _, ca := range []tlsca.CA{issuer.Nodes, issuer.Platforms} {
		if add(trust.KindRootCA, ca.Root); !ca.IsRoot() {
			add(trust.KindOnlineCA, ca.Certificate)
		}
	}
	return all
}

// findNewest returns the online CAs of the state, or those of issuerFile while the node has not replayed its log up to
// them. The caller holds working.
func (k *Keeper) findNewest() issuerCopy {
	// The position is read first, so that it is not ahead of the CAs.
	c := issuerCopy{Index: k.Log.Status().AppliedIndex, Generation: k.InForce().History.Generation}
	if cmp.Or(cmp.Compare(c.Generation, k.copied.Generation), cmp.Compare(c.Index, k.copied.Index)) < 0 {
		return k.copied
	}
	c.SealedSecret = k.findIssuer()
	return c
}

// store writes the files that have changed. The caller holds working.
func (k *Keeper) store() error {
	if c := k.findNewest(); !bytes.Equal(c.Sealed, k.copied.Sealed) {
		if err := writeJSON(k.DataDir, issuerFile, c); err != nil {
			return err
		}
		k.copied = c
	}
	return k.seen.store(k.DataDir)
}

// readJSON accepts a missing file.
func readJSON(dir, name string, into any) error {
	if dir == "" {
		return nil
	}
	text, err := textfile.Read(filepath.Join(dir, name), 2*consensus.AskMax)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err == nil {
		err = json.Unmarshal(text, into)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	return nil
}

func writeJSON(dir, name string, value any) error {
	text, err := json.Marshal(value)
	if err != nil || dir == "" {
		return err
	}
	if err = os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	return replaceFile(filepath.Join(dir, name), text, 0o600)
}

// replaceFile leaves the old or the new content, also after a power failure.
func replaceFile(path string, content []byte, mode os.FileMode) error {
	f, err := os.CreateTemp(filepath.Dir(path), "."+filepath.Base(path)+".*")
	if err != nil {
		return err
	}
	_, err = f.Write(content)
	if err = errors.Join(err, f.Chmod(mode), f.Sync(), f.Close()); err == nil {
		err = os.Rename(f.Name(), path)
	}
	if err != nil {
		return errors.Join(err, os.Remove(f.Name()))
	}
	return nil
}

// allowance limits events in fixed periods, for each name and in total.
type allowance struct {
	period      time.Duration
	each, total int

	mu     sync.Mutex
	since  time.Time
	counts map[string]int
	sum    int
}

func (a *allowance) take(name string, now time.Time) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	if now.Sub(a.since).Abs() >= a.period {
		a.since, a.counts, a.sum = now, map[string]int{}, 0
	}
	if a.counts[name] >= a.each || a.sum >= a.total {
		return false
	}
	a.counts[name]++
	a.sum++
	return true
}
