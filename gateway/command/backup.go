package command

// This file has the commands gateway backup and gateway restore, for a region that has lost all its nodes.

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"os"
	"strings"
	"time"

	"github.com/alecthomas/kong"

	"gongji/adapters/embedded"
	"gongji/consensus"
	"gongji/consensus/raftlog"
	"gongji/crypto/sm/emm"
	"gongji/federation"
	"gongji/gateway/config"
	backups "gongji/gateway/internal/backup"
	"gongji/gateway/internal/ledger"
	"gongji/gateway/internal/state"
)

// backup has the commands about backups.
type backup struct {
	Take   backupTake   `cmd:"" default:"withargs" help:"Back up state and archives of a node (also: gateway backup)."`
	List   backupList   `cmd:"" help:"List the backups in a folder or store, the newest first."`
	Verify backupVerify `cmd:"" help:"Check every byte of a backup, and that no archive is missing; needs no node."`
}

// backupStore says how a target is reached.
type backupStore struct {
	S3File string `name:"s3-file" type:"path" placeholder:"FILE" help:"Private file with endpoint and keys, for s3://."`
}

func (s backupStore) openTarget(p *Program, address string) (*backups.Target, error) {
	if address == "" { // an unset variable of a script
		return nil, fmt.Errorf("%w: name a folder or s3://BUCKET/PREFIX / 请指定目录或 s3://桶/前缀", ErrUsage)
	}
	if !strings.Contains(address, "://") {
		address = kong.ExpandPath(address)
	}
	return backups.Open(address, s.S3File, backups.Deps{View: raftlog.ViewBackup, Hash: emm.New().Sum, Now: p.now})
}

func describeBackup(m *backups.Manifest, now time.Time) string {
	return fmt.Sprintf("%s: the state up to entry %d, of %s, age %s; %d files of archives", m.Name, m.Index,
		m.StateAt.Format(time.RFC3339), max(now.Sub(m.StateAt), 0).Round(time.Second), len(m.Archives))
}

type backupTake struct {
	backupStore
	Config string        `default:"gateway.yaml" placeholder:"FILE" help:"Configuration file of a node, running or not."`
	Out    string        `required:"" placeholder:"DIR" help:"Folder, or s3://BUCKET/PREFIX; the same one each time."`
	Now    bool          `help:"Have the running node take a snapshot first."`
	Wait   time.Duration `default:"30s" help:"How long --now waits for the node."`

	KeepLast   uint16 `default:"3" help:"Keep so many newest backups."`
	KeepDays   uint16 `default:"7" help:"Keep the newest backup of each of so many days."`
	KeepMonths uint16 `default:"6" help:"Keep the newest backup of each of so many months."`
	KeepAll    bool   `help:"Remove nothing."`
}

// Run makes a backup, and thins out the old ones.
func (b *backupTake) Run(ctx context.Context, p *Program) error {
	c, err := config.Load(b.Config)
	if err != nil {
		return err
	}
	target, err := b.openTarget(p, b.Out)
	if err == nil && b.Now {
		err = backups.RequestSnapshot(ctx, c.DataDir, b.Wait)
	}
	if err != nil {
		return err
	}
	m, fresh, err := target.Take(ctx, c, func(dir string) error {
		if _, failed := p.Backup(c, dir); failed != nil {
			return fmt.Errorf("%w\nThe copy needs a snapshot (--now) and room / 复制需要快照（--now）和足够的空间", failed)
		}
		return nil
	})
	if err != nil {
		return err
	}
	err = p.print("%s: %s, %d of them new\nThe keys are not in it: gateway keys backup.\n", b.Out,
		describeBackup(m, p.now()), fresh)
	if err = errors.Join(err, b.thinTarget(ctx, p, target, m)); errors.Is(err, backups.ErrDamaged) {
		return err
	}
	if failed := target.Record(c, m); failed != nil { // a data folder that can only be read is backed up all the same
		err = errors.Join(err, p.print("Status and metrics will not show this backup / 状态和指标不会显示此备份: %v\n", failed))
	}
	return err
}

func (b *backupTake) thinTarget(ctx context.Context, p *Program, target *backups.Target, m *backups.Manifest) error {
	if b.KeepAll {
		return nil
	}
	keep := backups.Keep{Last: int(b.KeepLast), Days: int(b.KeepDays), Months: int(b.KeepMonths)}
	removed, err := target.Thin(ctx, m, keep)
	if err != nil {
		err = fmt.Errorf("old backups stay / 旧备份未清理: %w", err)
	}
	for _, name := range removed {
		err = errors.Join(err, p.print("removed %s\n", name))
	}
	return err
}

// backupSource names a target that is read.
type backupSource struct {
	backupStore
	From string `required:"" placeholder:"DIR" help:"What gateway backup had as --out."`
}

func (s backupSource) openSource(p *Program) (*backups.Target, error) {
	if _, err := os.Stat(kong.ExpandPath(s.From)); err != nil && !strings.Contains(s.From, "://") {
		return nil, fmt.Errorf("%w: --from: %w: name the folder of the backups / 请指定备份所在的目录", ErrUsage, err)
	}
	return s.openTarget(p, s.From)
}

type backupList struct{ backupSource }

// Run prints a line for each backup.
func (b *backupList) Run(ctx context.Context, p *Program) error {
	target, err := b.openSource(p)
	if err != nil {
		return err
	}
	names, err := target.List(ctx)
	if err != nil {
		return err
	}
	for _, name := range names {
		m, failed := target.ReadManifest(ctx, name)
		if failed == nil {
			failed = p.print("%s, %d missing; node %s\n", describeBackup(m, p.now()), len(m.Missing), m.Node)
		}
		err = errors.Join(err, failed)
	}
	return errors.Join(err, p.print("%d backups\n", len(names)))
}

// backupChoice names one backup.
type backupChoice struct {
	backupSource
	Name string `help:"A name from gateway backup list; without it, the newest backup."`
}

func (b backupChoice) findBackup(ctx context.Context, p *Program) (*backups.Target, *backups.Manifest, error) {
	target, err := b.openSource(p)
	if err != nil {
		return nil, nil, err
	}
	m, err := target.Find(ctx, b.Name)
	return target, m, err
}

type backupVerify struct{ backupChoice }

// Run verifies a backup.
func (b *backupVerify) Run(ctx context.Context, p *Program) error {
	target, m, err := b.findBackup(ctx, p)
	if err != nil {
		return err
	}
	if err = target.Verify(ctx, m); err != nil {
		return err
	}
	return p.print("good: %s\n", describeBackup(m, p.now()))
}

// restore fills the folders of a node with a backup.
type restore struct {
	backupChoice
	Config     string `default:"gateway.yaml" placeholder:"FILE" help:"Configuration file of a node that does not run."`
	Incomplete bool   `help:"Go on without archives that are missing or damaged."`
	Practice   bool   `help:"The nodes will contact neither peers nor the core system, and write no backups."`
}

// fillNode restores the snapshot in a folder, and replays entries on top of it.
func (r *restore) fillNode(p *Program, c config.Config, dir string, entries iter.Seq2[consensus.Entry, error]) error {
	if entries == nil && !r.Practice && p.Restore != nil {
		_, err := p.Restore(c, dir)
		return err
	}
	cfg := ledger.Config{Self: federation.Region(c.Region), Hash: emm.New().Sum}
	if c.Adapter.Kind == config.AdapterEmbedded {
		cfg.Book = embedded.New(state.KeyBook)
	}
	machine, err := ledger.New(cfg)
	if err != nil {
		return err
	}
	replay := raftlog.Replay{
		From: dir, Dir: c.DataDir, Machine: machine, Entries: entries,
		Last: ledger.EncodeCommand(&ledger.Restored{Practice: r.Practice}),
	}
	for _, peer := range c.Peers {
		replay.Peers = append(replay.Peers, raftlog.Peer{ID: peer.ID, Addr: peer.Addr})
	}
	_, err = raftlog.RestoreWith(replay)
	return err
}

// Run fills them.
func (r *restore) Run(ctx context.Context, p *Program) error {
	c, err := config.Load(r.Config)
	if err != nil {
		return err
	}
	const cure = "%w\nA restore needs an empty data_dir, and room / 恢复需要空的 data_dir 和足够的空间"
	if err = raftlog.CheckRestorable(nil, c.DataDir); err != nil { // before hours of verifying
		return fmt.Errorf(cure, err)
	}
	target, m, err := r.findBackup(ctx, p)
	if err != nil {
		return err
	}
	err = target.Restore(ctx, m, c, func(dir string) error {
		if failed := r.fillNode(p, c, dir, nil); failed != nil {
			return fmt.Errorf(cure, failed)
		}
		return nil
	}, r.Incomplete)
	if err != nil {
		return err
	}
	for _, name := range m.Missing {
		err = errors.Join(err, p.print("missing, copy it by hand / 缺失，请手工复制: %s\n", name))
	}
	return errors.Join(err, p.print("%s: %s\nRestore every node of the region from this same backup before the first "+
		"one starts; then\nbegin every link anew: gateway links begin PEER (docs/operations/backup.md).\n", c.DataDir,
		describeBackup(m, p.now())))
}
