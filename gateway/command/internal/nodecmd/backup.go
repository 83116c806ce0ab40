package nodecmd

// This file has the commands that make and list backups.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/alecthomas/kong"

	"gongji/consensus/raftlog"
	"gongji/crypto"
	"gongji/crypto/sm/emm"
	"gongji/gateway/client/admin"
	"gongji/gateway/command/internal/cli"
	"gongji/gateway/config"
	backups "gongji/gateway/internal/cluster/backup"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/support/finding"
	"gongji/gateway/internal/support/scratch"
	"gongji/gateway/internal/support/threshold"
	"gongji/internal/bilingual"
)

// BackupCommands has the commands about backups.
type BackupCommands struct {
	Take   backupTake   `cmd:"" default:"withargs" help:"Back up a node's state and archives."`
	List   backupList   `cmd:"" help:"List the backups in a folder or S3 store, newest first."`
	Verify backupVerify `cmd:"" help:"Verify every byte of a backup, and that no archive is missing."`
}

// BackupStore says how a target is reached.
type BackupStore struct {
	S3File string `name:"s3-file" type:"path" placeholder:"FILE" help:"Private file with the S3 endpoint and keys."`
}

// OpenTarget opens the backup target at an address, which is a folder or s3://BUCKET/PREFIX.
func (s BackupStore) OpenTarget(p *cli.Program, address string) (*backups.Target, error) {
	if address == "" { // an unset variable of a script
		return nil, cli.UsageErrorf("specify a folder or s3://BUCKET/PREFIX / 请指定目录或 s3://桶/前缀")
	}
	if !strings.Contains(address, "://") {
		address = kong.ExpandPath(address)
	}
	return backups.Open(address, s.S3File, backups.Deps{View: raftlog.ViewBackup, Hash: emm.New().Sum, Now: p.Now})
}

// chooseBackupKeys opens the node's key ring only when an encrypted backup needs it. c may be the zero value.
func chooseBackupKeys(p *cli.Program, c config.Config) backups.Keys {
	if c.Region == "" {
		return backups.Keys{}
	}
	return backups.Keys{Region: c.Region, Suite: emm.New(), WithRing: func(work func(crypto.KeyKeeper) error) error {
		isOpen := false
		err := (&Checker{findingPrinter: findingPrinter{p: p}, conf: c}).withKeys(func(ring crypto.KeyKeeper) error {
			isOpen = true
			return work(ring)
		})
		if !isOpen { // The cause may be a missing file, but none of the backup.
			return fmt.Errorf("%w: %s", backups.ErrLocked, bilingual.Describe(err).EN)
		}
		return err
	}}
}

func describeBackup(v cli.Voice, m *backups.Manifest, now time.Time) string {
	return v.Sprintf("%s: state up to entry %d, as of %s, age %s, %d archive files", m.Name, m.Index,
		m.StateAt.Format(time.RFC3339), max(now.Sub(m.StateAt), 0).Round(time.Second), len(m.Archives))
}

type backupTake struct {
	BackupStore
	Config string        `default:"gateway.yaml" placeholder:"FILE" help:"Configuration of a running or stopped node."`
	Out    string        `required:"" placeholder:"DIR" help:"Folder, or s3://BUCKET/PREFIX. Use the same one each time."`
	Now    bool          `help:"Make the running node take a snapshot first."`
	Begin  bool          `help:"Begin again in an empty or outdated backup.target, whose backup is lost."`
	Wait   time.Duration `default:"2m" help:"How long --now waits for the node."`

	KeepLast   uint16 `default:"3" help:"Number of most recent backups to keep."`
	KeepDays   uint16 `default:"7" help:"Number of days for which to keep a daily backup."`
	KeepMonths uint16 `default:"6" help:"Number of months for which to keep a monthly backup."`
	KeepAll    bool   `help:"Do not remove old backups."`
}

// Run makes a backup, and thins out the old ones.
func (b *backupTake) Run(ctx context.Context, p *cli.Program) error {
	c, err := config.Load(b.Config)
	if err != nil {
		return err
	}
	target, err := b.OpenTarget(p, b.Out)
	if err == nil {
		err = b.checkMounted(ctx, p, c)
	}
	if err == nil && b.Now {
		err = backups.RequestSnapshot(ctx, c.DataDir, b.Wait)
	}
	if err != nil {
		return err
	}
	target.UseKeys(chooseBackupKeys(p, c))
	trusting := *target
	trusting.Trust, _ = backupChoice{}.readTrust(c) // without it, only the deletion order in the snapshot counts
	m, fresh, err := trusting.Take(ctx, c, func(dir string) error {
		if _, failed := p.Backup(c, dir); failed != nil {
			return cli.Errorf("%w\nA backup needs a snapshot (--now) and enough disk space / 复制需要快照（--now）和足够的空间", failed)
		}
		return nil
	})
	if errors.Is(err, backups.ErrRestored) && !b.Now {
		return cli.Errorf("%w\nIf the recovery has begun, the newest snapshot is from before it. Run gateway backup --now"+
			" / 如果恢复处理已经开始，则最新的快照早于恢复处理，请执行 gateway backup --now", err)
	}
	if err != nil {
		return err
	}
	err = p.Print("%s: %s, %d of them new\nThe backup contains no keys. Back them up with gateway keys backup.\n", b.Out,
		describeBackup(p.Out, m, p.Now()), fresh)
	err = errors.Join(err, printBackupWarnings(p, m))
	if err = errors.Join(err, b.thinTarget(ctx, p, target, m)); errors.Is(err, backups.ErrDamaged) {
		return err
	}
	if failed := target.Record(c, m); failed != nil { // a data folder that can only be read is backed up all the same
		err = errors.Join(err, p.Print("Status and metrics will not show this backup / 状态和指标不会显示此备份: %v\n", failed))
	}
	return err
}

// checkMounted keeps a scheduled job from marking an empty mount point, in which the leader would then continue.
// --begin accepts an empty or outdated target.
func (b *backupTake) checkMounted(ctx context.Context, p *cli.Program, c config.Config) error {
	for i, address := range []string{c.Backup.Target, c.Backup.SecondTarget} {
		target, err := b.OpenTarget(p, address)
		if err != nil || !backups.IsInside(b.Out, address) {
			continue
		}
		anchor := backups.Anchor{Target: target, DataDir: c.DataDir, Second: i > 0}
		if b.Begin {
			return anchor.AcceptCopy()
		}
		if errors.Is(anchor.CheckNoted(ctx), backups.ErrStale) {
			p.Warn("%[1]s lacks the region's recent log, so it may be an old copy: check the mount, and run gateway status"+
				" / %[1]s 缺少本统筹区最近的日志，可能是旧副本：请核对挂载，并执行 gateway status\n", address)
		}
		g, err := target.Generation(ctx)
		if !anchor.Second { // A new node has noted nothing yet, and only a leader can ask the others.
			anchor.AskOthers = func(context.Context) error { return backups.ErrVanished }
		}
		if err == nil && g.History == "" && errors.Is(anchor.AllowBeginning(ctx), backups.ErrVanished) {
			return cli.RefuseWith("the configured target %s is empty: mount it. To begin a new backup there, add --begin",
				"配置的备份位置 %s 是空的：请挂载它。如要在该位置开始新的备份，请加 --begin", address)
		}
	}
	return nil
}

func (b *backupTake) thinTarget(
	ctx context.Context, p *cli.Program, target *backups.Target, m *backups.Manifest,
) error {
	if b.KeepAll {
		return printPlaintext(ctx, p, target, m, nil)
	}
	keep := backups.Keep{Last: int(b.KeepLast), Days: int(b.KeepDays), Months: int(b.KeepMonths), Every: time.Hour}
	removed, err := target.Thin(ctx, m, keep)
	if err != nil {
		err = cli.Errorf("failed to remove old backups / 旧备份未清理: %w", err)
	}
	for _, name := range removed {
		err = errors.Join(err, p.Print("removed %s\n", name))
	}
	return errors.Join(err, printPlaintext(ctx, p, target, m, &keep))
}

func printPlaintext(
	ctx context.Context, p *cli.Program, target *backups.Target, m *backups.Manifest, keep *backups.Keep,
) error {
	found, err := target.FindPlaintext(ctx, m, keep)
	if err != nil || found == nil {
		return err
	}
	return p.Print("%s\n", describePlaintext(p.Out, found))
}

func describePlaintext(v cli.Voice, found *admin.Plaintext) string {
	if found.Until.IsZero() {
		return v.Text("unencrypted backups remain, which this backup does not remove")
	}
	return v.Sprintf("unencrypted backups remain until %s", date.Of(found.Until))
}

// backupSource names a target that is read.
type backupSource struct {
	BackupStore
	From   *string `placeholder:"DIR" help:"Folder, or s3://BUCKET/PREFIX. Default: backup.target."`
	Config string  `default:"gateway.yaml" placeholder:"FILE" help:"Configuration file of a node of the region."`
}

// loadOptionalConfig returns the zero value if --from is given, and the file has the default name and does not exist.
func (s backupSource) loadOptionalConfig() (config.Config, error) {
	if cli.IsMissing(s.Config) && s.From != nil && s.Config == "gateway.yaml" {
		return config.Config{}, nil
	}
	return config.LoadForRestore(s.Config)
}

func (s backupSource) openSource(p *cli.Program, c config.Config) (*backups.Target, error) {
	from, store := c.Backup.Target, BackupStore{cmp.Or(s.S3File, c.Backup.S3File)}
	if s.From != nil && *s.From != from {
		from, store = *s.From, s.BackupStore
	}
	if _, err := os.Stat(kong.ExpandPath(from)); err != nil && !strings.Contains(from, "://") {
		return nil, cli.UsageErrorf("--from: %w: specify the folder that contains the backups / 请指定备份所在的目录", err)
	}
	target, err := store.OpenTarget(p, from)
	if err == nil {
		target.UseKeys(chooseBackupKeys(p, c))
		target.Scratch = scratch.Space(c.DataDir)
		target.View = raftlog.Scratch(target.Scratch.Use).ViewBackup
	}
	return target, err
}

type backupList struct{ backupSource }

// Run prints a line for each backup.
func (b *backupList) Run(ctx context.Context, p *cli.Program) error {
	c, err := config.LoadForRestore(b.Config)
	if err != nil && b.From == nil {
		return err
	} else if err != nil { // Only the names of encrypted backups can be listed.
		c = config.Config{}
	}
	target, err := b.openSource(p, c)
	if err != nil {
		return err
	}
	names, err := target.List(ctx)
	if err != nil {
		return err
	}
	for _, name := range names {
		m, failed := target.ReadManifest(ctx, name)
		if errors.Is(failed, backups.ErrLocked) {
			failed = p.Print("%s: encrypted, as of %s\n", name, backups.ParseName(name).StateAt.UTC().Format(time.RFC3339))
		} else if failed == nil {
			failed = p.Print("%s, %d missing, node %s, generation %d\n", describeBackup(p.Out, m, p.Now()), len(m.Missing),
				m.Node,
				m.Generation)
		}
		err = errors.Join(err, failed)
	}
	return errors.Join(err, p.Print("%d backups\n", len(names)))
}

func judgeContinuousBackup(v cli.Voice, c *admin.ContinuousBackup) finding.Finding {
	lag := time.Duration(c.LagMS) * time.Millisecond
	seen := v.Sprintf("lag %s, entry %d, %s", lag.Round(100*time.Millisecond), c.Index, c.Target)
	if c.Plaintext != nil {
		seen += ", " + describePlaintext(v, c.Plaintext)
	}
	isCurrent := c.Problem == "" && lag <= threshold.BackupLag
	if isCurrent && c.PlaintextInSecond {
		return finding.Warn("backup.second_target has unencrypted files", "backup.second_target 中有未加密的文件").Show(seen).
			Fix("Let the leader delete files there, and delete manual backups yourself. See docs/operations/backup.md.",
				"请允许主节点删除其中的文件，手动备份须自行删除，见 docs/operations/backup.md。")
	}
	if isCurrent && c.Plaintext != nil && c.Plaintext.Until.IsZero() {
		return finding.Warn("continuous backup, beside unencrypted backups", "持续备份，另有未加密的备份").Show(seen).
			Fix("Remove them as docs/operations/backup.md describes.", "请按 docs/operations/backup.md 删除这些备份。")
	}
	if isCurrent {
		return finding.Pass("continuous backup", "持续备份").Show(seen)
	}
	unfit := finding.Warn
	if c.Problem != "" && lag > threshold.BackupLag {
		unfit = finding.Fail
	}
	return unfit("continuous backup is behind or failing", "持续备份滞后或失败").
		Show(strings.TrimSuffix(seen+": "+c.Problem, ": ")).
		Fix("Check the target's mount, free space and permissions on the leader. See docs/operations/alerts/backup-lags.md.",
			"请检查主节点上备份位置的挂载、剩余空间和权限，见 docs/operations/alerts/backup-lags.md。")
}
