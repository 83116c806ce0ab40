package nodecmd

// This file compares the keys that a backed-up state needs with those of a node.

import (
	"bytes"
	"context"
	"errors"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"gongji/adapters/embedded"
	"gongji/consensus"
	"gongji/consensus/raftlog"
	"gongji/crypto"
	"gongji/crypto/sm/emm"
	"gongji/federation"
	"gongji/gateway/command/internal/cli"
	"gongji/gateway/command/internal/keycmd"
	"gongji/gateway/config"
	backups "gongji/gateway/internal/cluster/backup"
	"gongji/gateway/internal/fsm/apply/machine"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/support/lists"
	"gongji/gateway/internal/support/scratch"
)

func newMachine(c config.Config) (*machine.Machine, error) {
	cfg := ledger.Config{Self: federation.Region(c.Region), Hash: emm.New().Sum}
	if c.Adapter.Kind == config.AdapterEmbedded {
		cfg.Book = embedded.New(state.KeyBook)
	}
	return machine.New(cfg)
}

// keyCheck compares a state with the keys of a node. If it cannot, it only warns.
type keyCheck struct {
	state   ledger.InForce
	keys    map[string][]byte // of the node, each with its public half or nil
	skipped error
}

func (k *keyCheck) readRing(p *cli.Program, c config.Config) {
	k.keys = map[string][]byte{}
	err := (&Checker{findingPrinter: findingPrinter{p: p}, conf: c}).withKeys(func(ring crypto.KeyKeeper) error {
		ids, failed := keycmd.ListKeyIDs(ring)
		for _, id := range ids {
			k.keys[id], _ = ring.Public(id) // a key at rest has none
		}
		return failed
	})
	if err == nil && len(k.keys) == 0 {
		err = crypto.ErrNoKey
	}
	k.skipped = errors.Join(k.skipped, err)
}

// readSnapshot takes the state of a snapshot that no log follows.
func (k *keyCheck) readSnapshot(c config.Config, dir string) {
	m, err := newMachine(c)
	if err == nil {
		space := raftlog.Scratch(scratch.Space(c.DataDir).Use)
		err = space.ViewBackup(dir, func(r consensus.Reader, _ uint64, _ time.Time) error { return m.Reset(r) })
		k.state = m.InForce()
	}
	k.skipped = errors.Join(k.skipped, err)
}

// readRestored restores a snapshot and its log into a temporary folder, because the log may activate other keys.
func (k *keyCheck) readRestored(
	ctx context.Context, p *cli.Program, c config.Config, dir string, log *backups.ShippedLog,
) {
	entries := log.Entries(ctx)
	if entries == nil {
		k.readSnapshot(c, dir) //nolint:contextcheck // local files are read without a context
		return
	}
	//nolint:contextcheck // entries has the context
	err := scratch.Space(c.DataDir).UseForCopy(dir, func(work string) error {
		var trial Restore
		c.DataDir = filepath.Join(work, "data")
		_, failed := trial.fillNode(p, c, dir, entries)
		k.state = trial.keys.state
		return failed
	})
	k.skipped = errors.Join(k.skipped, err)
}

// listMissingAtRest returns the keys without which the node cannot read its state.
func (k *keyCheck) listMissingAtRest() []string {
	in := &k.state
	ids := []string{in.Keys.Token, in.Keys.Data, in.Keys.Evidence}
	if r := &in.Keys.Rotation; r.Stage == ledger.RotationMoving {
		ids = append(ids, r.Old)
	}
	if in.Upkeep != nil {
		ids = append(ids, in.Upkeep.Issuer.Key)
	}
	return slices.DeleteFunc(lists.Distinct(ids), func(id string) bool {
		_, found := k.keys[id]
		return found || id == ""
	})
}

// listMissingListed returns the valid and upcoming keys of the directory that the node lacks.
func (k *keyCheck) listMissingListed(now time.Time) []string {
	if k.state.Directory == nil {
		return nil
	}
	self, listed := k.state.Directory.Member(k.state.Self)
	if !listed {
		return nil
	}
	var ids []string
	for _, key := range self.Keys {
		if !key.Revoked && now.Before(key.NotAfter) && !bytes.Equal(k.keys[key.ID], key.Public) {
			ids = append(ids, key.ID)
		}
	}
	return ids
}

// report fails for a missing key at rest. A listed key is only a warning, because the authority can replace it.
func (k *keyCheck) report(p *cli.Program) error {
	if k.skipped != nil {
		return p.Print("warning: the node's keys were not compared with the backup: %v\n", k.skipped)
	}
	var err error
	if ids := k.listMissingListed(p.Now()); len(ids) > 0 {
		err = p.Print("warning: the node lacks keys that the directory lists: %s\n", strings.Join(ids, " "))
	}
	if ids := k.listMissingAtRest(); len(ids) > 0 {
		return errors.Join(err, cli.RefuseWith(
			"the backed-up state needs the keys %s, which this node lacks: add them from a newer key backup with gateway "+
				"keys restore before you start a restored node",
			"备份的状态需要密钥 %s，但本节点没有：请在启动还原后的节点之前，用 gateway keys restore 从更新的密钥备份中补入",
			strings.Join(ids, " ")))
	}
	return err
}
