package nodecmd

// This file has the commands gateway backup verify and gateway restore.

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"time"

	"gongji/consensus"
	"gongji/consensus/raftlog"
	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/command/internal/cli"
	"gongji/gateway/config"
	backups "gongji/gateway/internal/cluster/backup"
	"gongji/gateway/internal/cluster/directorywatch"
	"gongji/gateway/internal/cluster/generation"
	"gongji/gateway/internal/cluster/setup"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/support/textfile"
	"gongji/gateway/trust"
)

// backupChoice names one backup, and how far its log is read.
type backupChoice struct {
	backupSource
	Name      string   `help:"Name from gateway backup list. Default: the newest backup."`
	Index     uint64   `placeholder:"N" help:"Last entry of the backed-up log to use. Default: the newest."`
	Directory []string `placeholder:"FILE" help:"Newer signed directory, which may revoke the signing key."`
	Unsigned  bool     `help:"Accept a backup that is not signed, or whose key is not trusted."`
}

// findBackup checks signatures against the roots of c, unless c is the zero value.
func (b backupChoice) findBackup(ctx context.Context, p *cli.Program, c config.Config) (
	*backups.Target, *backups.Manifest, error,
) {
	target, err := b.openSource(p, c)
	if err == nil && c.Region != "" {
		target.Trust, err = b.readTrust(c)
	}
	if err != nil {
		return nil, nil, err
	}
	m, err := target.FindBefore(ctx, b.Name, b.Index)
	if err == nil && m.Version == 0 && b.Index != 0 {
		err = cli.UsageErrorf("--index: this backup has no log / 该备份不含日志")
	}
	return target, m, err
}

func (b backupChoice) readTrust(c config.Config) (*backups.Trust, error) {
	roots, err := c.Directory.TrustedRoots()
	if err != nil {
		return nil, err
	}
	t := &backups.Trust{
		Region: c.Region, Roots: roots, Checker: trust.NewChecker(),
		NeedsSignature: c.Backup.Target != "", AcceptsUnsigned: b.Unsigned,
	}
	// The node's own directories only add to what the target has, so they may be missing.
	for _, path := range []string{c.Directory.File, directorywatch.CopyPath(c.DataDir)} {
		if signed, failed := textfile.ReadInput(path, federation.DirectoryMax); failed == nil {
			t.Directories = append(t.Directories, bytes.TrimSpace(signed))
		}
	}
	own := len(t.Directories)
	for _, path := range b.Directory {
		signed, failed := textfile.ReadInput(path, federation.DirectoryMax)
		if failed != nil {
			return nil, cli.WithStatus(cli.ErrUsage, failed)
		}
		t.Directories = append(t.Directories, bytes.TrimSpace(signed))
	}
	history := federation.NewRootHistory(t.Checker, roots, t.Directories...)
	for i, path := range b.Directory {
		if _, failed := history.Read(t.Directories[own+i]); failed != nil {
			return nil, cli.UsageErrorf("--directory %s: %w: specify a directory that is signed by the root keys "+
				"/ 请提供根密钥签署的目录", path, failed)
		}
	}
	return t, nil
}

func printBackupWarnings(p *cli.Program, m *backups.Manifest) error {
	var err error
	for _, warning := range m.Warnings {
		err = errors.Join(err, p.Print("warning / 警告: %s\n", p.Out.SayJoined(warning)))
	}
	return err
}

type backupVerify struct{ backupChoice }

// Run verifies a backup and the log after it.
func (b *backupVerify) Run(ctx context.Context, p *cli.Program) error {
	c, err := b.loadOptionalConfig()
	if err != nil {
		return err
	}
	target, m, err := b.findBackup(ctx, p, c)
	if err != nil {
		return err
	}
	var keys keyCheck
	keys.readRing(p, c)
	last, err := target.VerifyWithLog(ctx, m, b.Index, func(dir string) error {
		log, failed := target.OpenLog(ctx, m, b.Index, false)
		if failed == nil && keys.skipped == nil {
			keys.readRestored(ctx, p, c, dir, log)
		}
		return failed
	})
	if err != nil {
		return err
	}
	if err = errors.Join(printBackupWarnings(p, m), keys.report(p)); err != nil {
		return err
	}
	err = p.Print("verified: %s\nA restore reaches entry %d.\n", describeBackup(p.Out, m, p.Now()), last)
	if err == nil && b.Name == "" && b.Index == 0 {
		if err = (&backups.Anchor{Target: target, DataDir: c.DataDir}).CheckNoted(ctx); err != nil {
			return cli.Errorf("%w\nCheck this machine's mount, and run gateway status / 请核对本机的挂载，并执行 gateway status", err)
		}
	}
	return err
}

// Restore fills the folders of a node with a backup.
type Restore struct {
	backupChoice
	Before     string `placeholder:"TIME" help:"Leave out the entries from this time on: now, or an RFC 3339 time."`
	Incomplete bool   `help:"Continue without missing or corrupted archives, and stop at a gap in the log."`
	Practice   bool   `help:"Practice restore: contact no peer or core system, and write no backups."`

	restored     setup.Restore    // selects the same backup and entries again
	hasNewTarget bool             // The officers have approved a new backup target.
	former       []backups.Former // the targets that the new one replaces
	keys         keyCheck         // fillNode sets its state
}

// NewRestore returns the restore that a setup has chosen.
func NewRestore(o *setup.Restore) *Restore {
	r := &Restore{Before: o.Before, Incomplete: o.Incomplete, Practice: o.Practice, hasNewTarget: o.Target != ""}
	r.From, r.Name, r.Index, r.Unsigned, r.former = &o.From, o.Name, o.Index, o.Unsigned, o.Former
	return r
}

// fillNode restores the snapshot in a folder, and replays entries on top of it. It returns the time of the last entry,
// or the zero time if the program's own function has restored the snapshot alone.
func (r *Restore) fillNode(p *cli.Program, c config.Config, dir string, entries iter.Seq2[consensus.Entry, error]) (
	time.Time, error,
) {
	if entries == nil && !r.Practice && p.Restore != nil {
		r.keys.readSnapshot(c, dir)
		_, err := p.Restore(c, dir)
		return time.Time{}, err
	}
	m, err := newMachine(c)
	if err != nil {
		return time.Time{}, err
	}
	replay := raftlog.Replay{
		From: dir, Dir: c.DataDir, Machine: m, Entries: entries,
		Last:    ledger.EncodeCommand(&ledger.Restored{Practice: r.Practice}),
		Markers: generation.ListRestoreMarkers(r.Practice),
	}
	for _, peer := range c.Peers {
		replay.Peers = append(replay.Peers, raftlog.Peer{ID: peer.ID, Addr: peer.Addr})
	}
	saved, err := raftlog.RestoreWith(replay)
	r.keys.state = m.InForce()
	return saved.Stamp, err
}

// compareWithTargets compares a backup with those of the region's targets that it does not come from. A practice
// replaces no region.
func (r *Restore) compareWithTargets(ctx context.Context, p *cli.Program, c config.Config, m *backups.Manifest,
	log *backups.ShippedLog,
) error {
	if r.Practice || r.From == nil && r.S3File == "" {
		return nil
	}
	for _, t := range append([]backups.Former{{Address: c.Backup.Target, S3File: c.Backup.S3File}}, r.former...) {
		if t.Address == "" {
			continue
		}
		other, err := BackupStore{t.S3File}.OpenTarget(p, t.Address)
		if err != nil {
			m.WarnNotCompared(err)
			continue
		}
		other.UseKeys(chooseBackupKeys(p, c))
		err = log.CompareWith(ctx, other)
		if errors.Is(err, backups.ErrNotOfTarget) && t.Address != c.Backup.Target { // The region has lost that place.
			m.WarnNotCompared(err)
		} else if err != nil {
			return err
		}
	}
	return nil
}

// ExplainRestore adds advice to the error of a restore, which may be nil.
func ExplainRestore(err error) error {
	switch {
	case errors.Is(err, raftlog.ErrInUse):
		return cli.Errorf("%w\nStop the node that uses this data_dir / 请先停止使用该 data_dir 的节点", err)
	case err == nil, errors.Is(err, backups.ErrGap), errors.Is(err, backups.ErrDamaged),
		errors.Is(err, backups.ErrUntrusted), errors.Is(err, backups.ErrLocked), errors.Is(err, backups.ErrOutdated):
		return err
	}
	return cli.Errorf("%w\nA restore needs an empty data_dir and enough disk space / 恢复需要空的 data_dir 和足够的空间", err)
}

// RestoreNode fills the node's folders, and returns the backup and the time of the last entry.
func (r *Restore) RestoreNode(
	ctx context.Context, p *cli.Program, c config.Config,
) (*backups.Manifest, time.Time, error) {
	var reached time.Time
	limit, err := r.applyBefore(ctx, p, c)
	if err != nil {
		return nil, reached, err
	}
	target, m, err := r.findBackup(ctx, p, c)
	if err != nil {
		return nil, reached, err
	}
	log, err := target.OpenLog(ctx, m, r.Index, r.Incomplete)
	// Only the entries show whether a gap comes before the limit. Reading them fails if it does.
	if mayEndEarlier := !limit.IsZero() && errors.Is(err, backups.ErrGap); err != nil && !mayEndEarlier {
		return nil, reached, err
	}
	if !limit.IsZero() {
		log.EndsBefore = func(e consensus.Entry) bool { return !raftlog.StampOf(e).Before(limit) }
	}
	fill := func(dir string) error {
		failed := r.compareWithTargets(ctx, p, c, m, log) // only now is the backup's history verified
		if failed != nil {
			return failed
		}
		//nolint:contextcheck // local files are checked without a context
		reached, failed = r.fillNode(p, c, dir, log.Entries(ctx))
		return ExplainRestore(failed)
	}
	if err = target.Restore(ctx, m, c, fill, r.Incomplete); err != nil {
		return nil, reached, err
	}
	if r.restored.Name = m.Name; m.Version != 0 {
		r.restored.Index = max(log.Last, m.Index)
	}
	r.keys.readRing(p, c)
	err = errors.Join(printBackupWarnings(p, m), r.keys.report(p))
	if !r.hasNewTarget {
		err = errors.Join(err, backups.ExpectAfterRestore(c.DataDir, c.Backup.Target, m))
	}
	for _, name := range m.Missing {
		err = errors.Join(err, p.Print("missing, copy it manually / 缺失，请手工复制: %s\n", name))
	}
	return m, reached, err
}

// Selected returns the name and the index that select the same backup and entries as RestoreNode has restored.
func (r *Restore) Selected() (string, uint64) { return r.restored.Name, r.restored.Index }

// InForce returns what is in force in the state that RestoreNode has restored.
func (r *Restore) InForce() ledger.InForce { return r.keys.state }

// WarnOfRetiredKeys names the keys that a restore ignores.
func WarnOfRetiredKeys(p *cli.Program, c config.Config) {
	for _, r := range c.ListRetired() {
		p.Warn("warning: the setting %s is retired, and is ignored: %s\n", r.Key, p.Out.SayBoth(admin.Words(r.Step)))
	}
}

// Run restores one node.
func (r *Restore) Run(ctx context.Context, p *cli.Program) error {
	c, err := config.LoadForRestore(r.Config)
	if err != nil {
		return err
	}
	WarnOfRetiredKeys(p, c)
	if err = raftlog.CheckRestorable(nil, c.DataDir); err != nil { // before hours of verifying
		return ExplainRestore(err)
	}
	m, reached, err := r.RestoreNode(ctx, p, c)
	if m == nil {
		return err
	}
	same := fmt.Sprintf("--index %d", r.restored.Index)
	if m.Version == 0 {
		same = "--from " + m.Name
	}
	next := p.Out.Text("Then start the nodes and run gateway recovery begin / 然后启动节点并执行 gateway recovery begin")
	if r.Name != "" {
		same += " --name " + m.Name
	}
	if r.Practice {
		same, next = same+" --practice", p.Out.Text("This practice region serves reads only / 该演练统筹区仅提供查询")
	}
	return errors.Join(err, p.Print("%s: %s\nRestored up to entry %d. Its time / 该条日志的时间: %s\n"+
		"Restore every other node with the same flags / 请用相同参数恢复其他节点: %s\n%s (docs/operations/recovery.md).\n",
		c.DataDir, describeBackup(p.Out, m, p.Now()), max(r.restored.Index, m.Index),
		cmp.Or(reached, m.Stamp()).UTC().Format(time.RFC3339), same, next))
}
