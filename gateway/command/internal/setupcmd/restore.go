package setupcmd

// This file restores a lost region on new nodes, from its backup target and two recovery keys.

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"gongji/consensus/raftlog"
	"gongji/crypto/sm/emm"
	"gongji/gateway/command/internal/cli"
	"gongji/gateway/command/internal/kafkacmd"
	"gongji/gateway/command/internal/keycmd"
	"gongji/gateway/command/internal/mail"
	"gongji/gateway/command/internal/nodecmd"
	"gongji/gateway/config"
	backups "gongji/gateway/internal/cluster/backup"
	"gongji/gateway/internal/cluster/kit"
	"gongji/gateway/internal/cluster/setup"
	"gongji/gateway/internal/formats/tlsca"
	"gongji/gateway/internal/support/textfile"
)

const (
	sourceName    = "source.yaml" // the settings of the S3 store that a restore reads
	targetName    = "s3.yaml"     // those of backup.target, as a kit names them
	formerName    = "former.yaml" // those of the target that --backup-target replaces
	restoringName = "restoring"   // names the data_dir that the setup has begun to fill
)

type regionRestore struct {
	From string `required:"" placeholder:"DIR" help:"The backup target: a folder, or s3://BUCKET/PREFIX."`
	nodecmd.BackupStore
	nodeList
	newNode

	Name       string `help:"Name from gateway backup list. Default: the newest backup."`
	Index      uint64 `placeholder:"N" help:"Last entry of the backed-up log to use. Default: the newest."`
	Before     string `placeholder:"TIME" help:"Leave out the entries from this time on: now, or an RFC 3339 time."`
	Unsigned   bool   `help:"Accept a backup that is not signed, or whose key is not trusted."`
	Incomplete bool   `help:"Continue without lost archives or device key pairs, and stop at a gap in the log."`
	Practice   bool   `help:"Practice restore: contact no peer or core system, and write no backups."`

	BackupTarget string `placeholder:"DIR" help:"Where the restored region backs up. Default: its old backup.target."`
	BackupS3File string `name:"backup-s3-file" placeholder:"FILE" help:"S3 settings for --backup-target."`
}

// Run prepares the first node. The restore itself runs in the waiting nodes, after two approvals.
func (c *regionRestore) Run(ctx context.Context, p *cli.Program) error {
	before, err := c.folder().ReadFounding(emm.New())
	if err != nil {
		return err
	}
	if before.Token != "" || before.Draft != nil && before.Draft.Locked == nil ||
		!c.folder().InSetup() && c.folder().Has(kit.KeysFolder) {
		return refuseOccupied(c.Dir)
	}
	d, err := c.newDraft(ctx, p)
	if err != nil {
		return err
	}
	if before.Draft != nil && c.folder().Has(kit.KeysFolder) && !bytes.Equal(before.Draft.Locked.Sealed, d.Locked.Sealed) {
		return refuseOccupied(c.Dir) // The earlier kit may have been forged.
	}
	if before.IsReleased() && !isSameRegion(before.Draft.Plan, d.Plan) {
		return cli.RefuseWith("another node has already restored this plan: to change it, begin again with empty folders on "+
			"all nodes", "其他节点已按此方案恢复：如需更改，请在所有节点上用空目录重新开始")
	}
	state, err := c.begin(p, d.Plan.Nodes[0].ID, false)
	if err != nil {
		return err
	}
	// The region's own CA is still encrypted, so the tokens pin one that serves only this setup.
	ca, err := tlsca.NewRoot(d.Plan.Region+" restore", p.Now())
	if err == nil {
		first := d.Plan.Nodes[0]
		d.Chain, err = ca.Issue(tlsca.Leaf{Name: first.ID, Hosts: []string{first.Host}, Public: state.Keys.TLS}, p.Now())
	}
	if state.Draft = d; err != nil {
		return err
	}
	return printTokens(p, c.folder(), state)
}

func (c *regionRestore) newDraft(ctx context.Context, p *cli.Program) (*setup.Draft, error) {
	d := &setup.Draft{Files: folderContent{}, Locked: &kit.Locked{}}
	var err error
	if !strings.Contains(c.From, "://") {
		c.From, err = filepath.Abs(c.From)
	}
	target, unopened := c.OpenTarget(p, c.From)
	if err = cmp.Or(err, unopened); err != nil {
		return nil, err
	}
	names, err := target.ListKits(ctx)
	if err != nil || len(names) == 0 {
		return nil, cmp.Or(err, backups.ErrNoKit)
	}
	text, err := target.ReadKit(ctx, names[0], kit.SizeMax)
	if err != nil || json.Unmarshal(text, d.Locked) != nil || len(d.Locked.Holders) > kit.HoldersMax {
		return nil, cmp.Or(err, cli.RefuseWith("%s in the backup target is corrupted: put back an intact copy of that file",
			"备份位置中的 %s 已损坏：请放回该文件的完好副本", names[0]))
	}
	if d.Plan, err = c.newPlan(d.Locked.Region); err != nil {
		return nil, err
	}
	d.Plan.Holders = d.Locked.Holders
	d.Plan.Restore = &setup.Restore{
		From: c.From, Name: c.Name, Index: c.Index, Before: c.Before,
		Unsigned: c.Unsigned, Incomplete: c.Incomplete, Practice: c.Practice,
	}
	if err = c.addTarget(ctx, p, d); err != nil {
		return nil, err
	}
	if _, err = nodecmd.NewRestore(d.Plan.Restore).ParseBefore(p); err != nil || c.S3File == "" {
		return d, err
	}
	return d, kit.AddFile(d.Files, sourceName, c.S3File)
}

// addTarget tests the new backup target, and adds it to the plan.
func (c *regionRestore) addTarget(ctx context.Context, p *cli.Program, d *setup.Draft) error {
	target := c.BackupTarget
	if strings.Contains(target, "://") != (c.BackupS3File != "") {
		return cli.UsageErrorf("--backup-s3-file and an S3 address in --backup-target require each other / " +
			"--backup-s3-file 须与 --backup-target 的 S3 地址同用")
	}
	var err error
	switch {
	case target == "":
		return nil
	case c.BackupS3File != "":
		err = kit.AddFile(d.Files, targetName, c.BackupS3File)
	case cli.IsMissing(target):
		err = refuseMissingTarget(target)
	default:
		target, err = filepath.Abs(target)
	}
	if err != nil {
		return err
	}
	d.Plan.Restore.Target = target
	check := nodecmd.NewChecker(p, config.Config{Region: d.Plan.Region, DataDir: c.folder().Path(kit.DataFolder)}, nil)
	check.CheckBackup(ctx, target, c.BackupS3File)
	return check.Outcome()
}

func refuseMissingTarget(folder string) error {
	return cli.RefuseWith("%s does not exist: mount the shared storage on every node, and create this folder",
		"%s 不存在：请在每个节点上挂载共享存储，并创建该目录", folder)
}

// changeTarget writes the plan's backup target into a kit that checkKit has staged. Old nodes do not write to another
// target, so it cannot show that they have stopped. Without the mark, two operators must begin the recovery.
func (s *setupRun) changeTarget(k *kit.Kit, chosen *setup.Restore) error {
	c, err := config.Read(s.folder.Path(setup.StagedConfig))
	if err != nil || chosen.Target == "" {
		return err
	}
	chosen.Quiet = backups.Mark{}
	chosen.Former = []backups.Former{{Address: chosen.From, S3File: sourceName}}
	if old := c.Backup.Target; old != "" { // The restore may have read a copy, or have used a key that cannot write.
		chosen.Former = append(chosen.Former, backups.Former{Address: old, S3File: formerName})
		for _, suffix := range []string{"", ".ca"} {
			if content, has := k.Files[targetName+suffix]; has {
				k.Files[formerName+suffix] = bytes.ReplaceAll(content, []byte(targetName+".ca"), []byte(formerName+".ca"))
			}
		}
	}
	if c.Backup.Target, c.Backup.S3File = chosen.Target, ""; strings.Contains(chosen.Target, "://") {
		c.Backup.S3File = targetName
	}
	k.Files[nodecmd.ConfigName], err = c.EncodeChanges()
	return err
}

// prepareRestore opens the kit and restores the founder. The online CA is part of the restored state.
func (s *setupRun) prepareRestore(ctx context.Context, g *setup.Founding) (*setup.Prepared, error) {
	opened, err := g.Unlock()
	if err != nil {
		return nil, err
	}
	if len(opened.Keys.Copied) == 0 {
		return nil, errNeedsManualRestore
	}
	if err = g.CheckDevice(opened.Keys); err != nil {
		return nil, err
	}
	chosen := new(g.Restore())
	if err = s.checkKit(ctx, g, opened, chosen); err != nil {
		return nil, err
	}
	if err = s.changeTarget(opened, chosen); err != nil {
		return nil, err
	}
	maps.Copy(opened.Files, g.Draft.Files)
	plan := g.Plan()
	out := &setup.Prepared{Kit: *opened, Restore: chosen, Restored: &setup.Restored{Quiet: chosen.Quiet}}
	c, err := s.stage(&setup.Release{Kit: out.Kit, Node: plan.Nodes[0], Peers: plan.Peers(), Restore: chosen})
	if err != nil {
		return nil, err
	}
	if !out.Restore.Practice {
		if err = s.fetchDirectory(ctx, c, out); err != nil {
			return nil, err
		}
	}
	for _, a := range g.Approvals() {
		out.Restored.Approvers = append(out.Restored.Approvers, cmp.Or(a.Name, recoveryKeyName))
	}
	if out.Restored.Events, err = s.folder.Events(); err != nil {
		return nil, err
	}
	r, err := s.restore(ctx, c, out.Restore, out.Restored)
	if err != nil {
		return nil, err
	}
	upkeep := r.InForce().Upkeep
	if upkeep == nil || upkeep.Issuer.Key == "" {
		return nil, errNeedsManualRestore
	}
	chosen.Name, chosen.Index = r.Selected()
	chosen.Before = ""
	return out, withNodeKeys(s.p, s.folder, func(ring keycmd.NodeKeys) error {
		issuer, failed := tlsca.OpenIssuer(ring, upkeep.Issuer.Key, upkeep.Issuer.Sealed)
		out.CA = issuer.Nodes
		return failed
	})
}

// checkKit rejects a forged kit, and one of a region that still runs. After a release, new nodes may run at the old
// addresses. It sets chosen.Quiet.
func (s *setupRun) checkKit(ctx context.Context, g *setup.Founding, k *kit.Kit, chosen *setup.Restore) error {
	if err := s.folder.Write(setup.StagedConfig, k.Files[nodecmd.ConfigName]); err != nil {
		return err
	}
	old, err := config.Read(s.folder.Path(setup.StagedConfig))
	if err == nil {
		nodecmd.WarnOfRetiredKeys(s.p, old)
		err = kit.CheckCollected(old, k.Files)
	}
	if err != nil || chosen.Practice || g.IsReleased() {
		return err
	}
	err = setup.CheckStopped(ctx, old.Peers, k.Files[old.TLS.CAFile], s.p.Now)
	for name, content := range g.Draft.Files {
		err = cmp.Or(err, s.folder.Write(name, content))
	}
	target, unopened := s.sourceStore(chosen.From).OpenTarget(s.p, chosen.From)
	if err = cmp.Or(err, unopened); err != nil {
		return err
	}
	s.wait(ctx, s.p.Out.Text("Checking that no old node writes to the backup target. / 正在确认没有旧节点写入备份位置。"))
	chosen.Quiet, err = setup.AwaitQuiet(ctx, target.ReadMark)
	return err
}

// sourceStore gives a folder no S3 settings, although an earlier attempt may have left some.
func (s *setupRun) sourceStore(from string) nodecmd.BackupStore {
	if strings.Contains(from, "://") && s.folder.Has(sourceName) {
		return nodecmd.BackupStore{S3File: s.folder.Path(sourceName)}
	}
	return nodecmd.BackupStore{}
}

var errNeedsManualRestore = cli.RefuseWith("this backup has no keys or no online CA, because the region uses a key "+
	"module without a device or an outside CA: restore each node with gateway restore (docs/operations/backup.md)",
	"该统筹区使用不带密码设备的密钥模块或外部 CA，备份中没有密钥或在线 CA：请用 gateway restore 逐个恢复节点（docs/operations/backup.md）")

// fetchDirectory replaces the kit's directory with the newest one, which may revoke the key that signed the backup.
func (s *setupRun) fetchDirectory(ctx context.Context, c config.Config, out *setup.Prepared) error {
	found := kafkacmd.FindDirectory(ctx, s.p, c)
	if found.TopicErr != nil {
		s.p.Warn("the directory topic cannot be read, so the restore uses the directory in the backup / "+
			"无法读取目录主题，恢复将使用备份中的目录: %v\n", found.TopicErr)
	}
	if found.InForce == nil {
		return nil
	}
	out.Kit.Files[mail.DirectoryName], out.Restored.Directory = found.InForce.Signed(), found.InForce.Version()
	return s.folder.Write(mail.DirectoryName, found.InForce.Signed())
}

// clearFolder keeps the folder itself, which may be a mount point, and what no restore has written.
func clearFolder(dir string) error {
	entries, _ := os.ReadDir(dir) // The restore reports a folder that it cannot use.
	var err error
	for _, e := range entries {
		if e.Name() != "lost+found" && e.Name() != "before-restore" {
			err = errors.Join(err, os.RemoveAll(filepath.Join(dir, e.Name())))
		}
	}
	return err
}

// restore fills data_dir. It removes what an interrupted attempt has left there, but never a node's earlier data.
func (s *setupRun) restore(
	ctx context.Context, c config.Config, o *setup.Restore, by *setup.Restored,
) (*nodecmd.Restore, error) {
	if begun, _ := textfile.Read(s.folder.Path(restoringName), textfile.SmallMax); string(begun) == c.DataDir {
		if err := clearFolder(c.DataDir); err != nil {
			return nil, err
		}
	}
	if err := raftlog.CheckRestorable(nil, c.DataDir); err != nil {
		return nil, nodecmd.ExplainRestore(err)
	}
	located, err := s.locateFormer(*o)
	if err != nil {
		return nil, err
	}
	r := nodecmd.NewRestore(located)
	r.BackupStore = s.sourceStore(o.From)
	approved, err := json.Marshal(by)
	if err = errors.Join(err, s.folder.Write(restoringName, []byte(c.DataDir))); err == nil {
		p := *s.p
		p.Restore = nil // it does not return the restored state
		_, _, err = r.RestoreNode(ctx, &p, c)
	}
	if err == nil && len(located.Former) > 0 { // The node must fence them when the recovery begins.
		err = backups.NoteFormer(c.DataDir, located.Former)
	}
	if err != nil {
		return nil, err
	}
	return r, setup.Folder(c.DataDir).Write(setup.RestoredFile, approved)
}

// locateFormer returns a copy in which the S3 settings of the former targets have their paths on this node.
func (s *setupRun) locateFormer(o setup.Restore) (*setup.Restore, error) {
	dir, err := filepath.Abs(string(s.folder))
	o.Former = slices.Clone(o.Former)
	for i, f := range o.Former {
		if o.Former[i].S3File = ""; strings.Contains(f.Address, "://") {
			o.Former[i].S3File = filepath.Join(dir, f.S3File)
		}
	}
	return &o, err
}
