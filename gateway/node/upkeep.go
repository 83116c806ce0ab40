package node

// This file connects the upkeep, and gives it the parts that need an implementation of crypto or consensus.

import (
	"context"
	"errors"
	"strings"
	"time"

	"gongji/consensus/raftlog"
	"gongji/crypto/cert"
	"gongji/crypto/keyfile"
	"gongji/gateway/internal/cluster/backup"
	"gongji/gateway/internal/cluster/kit"
	"gongji/gateway/internal/cluster/upkeep"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/support/scratch"
)

func (n *Node) openUpkeep() error {
	if n.deps.FS == nil { // a simulation has no files on the real disk
		scratch.Space(n.cfg.DataDir).Clean()
	}
	var err error
	n.upkeep, err = upkeep.New(upkeep.Deps{
		Config: n.cfg, ConfigFile: n.deps.ConfigFile, Log: n.log, Group: n.log, Members: n.members, Ledger: n.ledger,
		Suite: n.sealer.suite, Ring: n.keys, Sign: n.sealer.Sign, Bus: n.bus, Target: n.backupTarget,
		MayWrite: n.generations.MayWrite, StartRotation: n.rotator.Start, NewRequest: n.newKeyRequest,
		ListCopied: n.listCopiedKeys, VerifyRing: n.verifyKeyFolder, VerifyBackup: n.verifyBackup,
		Now: n.deps.Clock, Logger: n.deps.Logger, Audit: n.queueAudit, Registerer: n.registry,
	})
	return err
}

// awaitKit is for the rotator, which is made before n.upkeep.
func (n *Node) awaitKit(id string) error { return n.upkeep.AwaitKit(id) }

// How a leader lets the continuous backup keep up with the purge after a rotation.
const (
	forgetWait   = 5 * time.Second // then the purge continues, and the backup uploads a snapshot instead
	forgetRounds = 3               // of uploads, whose entries all stay in the log
	forgetSpare  = 16              // further entries, for a region that was idle during those rounds
)

// forget purges the disk after a rotation. A leader keeps the newest entries, because truncating those that are not
// backed up yet would leave a gap in the backup, and raise an alert after every scheduled rotation.
func (n *Node) forget(ctx context.Context) error {
	if n.shipper.Status() == nil {
		return n.log.Forget(ctx)
	}
	through := n.log.Status().AppliedIndex
	waiting, cancel := context.WithTimeout(ctx, forgetWait)
	defer cancel()
	for range forgetRounds {
		applied := n.log.Status().AppliedIndex
		for s := n.shipper.Status(); s != nil && s.Index < applied && waiting.Err() == nil; s = n.shipper.Status() {
			leader.Pause(waiting, forgetWait/100)
		}
	}
	return n.log.ForgetThrough(ctx, through-min(through, forgetSpare))
}

func (n *Node) newKeyRequest(name, sign, seal string) ([]byte, error) {
	signer, err := cert.RingSigner(n.keys, sign)
	public, failed := n.keys.Public(seal)
	if err = errors.Join(err, failed); err != nil {
		return nil, err
	}
	request, err := cert.NewRequest(signer, cert.Name{Organization: name, Common: n.cfg.Region}, public)
	if _, refused := errors.AsType[*cert.RefusedError](err); refused { // the directory allows longer names
		return cert.NewRequest(signer, cert.Name{Common: n.cfg.Region}, public)
	}
	return request, err
}

func (n *Node) listCopiedKeys(keys kit.Keys) ([]string, error) {
	kek, err := keyfile.RawKEK(keys.Secret)
	if err != nil {
		return nil, err
	}
	contents, err := keyfile.ReadBackup(n.sealer.suite, kek, keys.Copied)
	return contents.Keys, err
}

// verifyKeyFolder does what gateway keys verify does.
func (n *Node) verifyKeyFolder() (string, error) {
	if n.deps.Ring != nil || n.cfg.Keys.Module != "" {
		return "", nil
	}
	kek, err := n.readKEK()
	if err != nil {
		return "", err
	}
	report, err := keyfile.Verify(n.cfg.Keys.Dir, kek, n.sealer.suite)
	if err == nil && len(report.Problems) > 0 {
		err = errors.New(strings.Join(report.Problems, "; "))
	}
	return report.Head(), err
}

// verifyBackup does what gateway backup verify does.
func (n *Node) verifyBackup(ctx context.Context) (string, error) {
	target := *n.backupTarget
	target.UseKeys(n.backupKeys()) // Like a restore, it must find the backup key in the target.
	if n.deps.FS == nil {
		target.Scratch = scratch.Space(n.cfg.DataDir)
	}
	target.View = raftlog.Scratch(target.Scratch.Use).ViewBackup
	target.Trust = &backup.Trust{Region: n.cfg.Region, Roots: n.roots, Checker: n.sealer, NeedsSignature: true}
	if d := n.ledger.InForce().Directory; d != nil {
		target.Trust.Directories = [][]byte{d.Signed()}
	}
	return target.VerifyNewest(ctx, target.Scratch.MeasureFree())
}

// signForPlatforms signs in the national convention. With upkeep, the newest key may not be listed yet.
func (n *Node) signForPlatforms(message []byte) ([]byte, error) {
	if in := n.ledger.InForce(); in.Upkeep != nil {
		_, signature, err := n.sealer.signWithFirst(upkeep.ListPlatformKeys(&in, n.deps.Clock()), message)
		return signature, err
	}
	id, err := n.sealer.lastKey()
	if err != nil {
		return nil, err
	}
	return n.guard.Sign(id, message)
}
