package simtest_test

// This file backs a region up, takes all its disks, and restores it. Backups work on the real disk, so the state is
// copied between that and the machines' own.

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"gongji/consensus/raftlog"
	"gongji/crypto"
	"gongji/crypto/sm/emm"
	"gongji/gateway/internal/cluster/backup"
	"gongji/gateway/node"
)

// transitFolder is where a snapshot stands on a machine's disk, on its way to or from a backup.
const transitFolder = "/transit"

func (d *drill) playRestore() error {
	target, err := backup.Open(filepath.Join(d.dir, "backups"), "",
		backup.Deps{View: raftlog.ViewBackup, Hash: emm.New().Sum, Now: time.Now})
	if err != nil {
		return err
	}
	target.UseKeys(backup.Keys{
		Region: d.subject.code, Suite: emm.New(),
		WithRing: func(work func(crypto.KeyKeeper) error) error { return work(d.subject.ring) },
	})
	order := d.shuffleMachines()
	backUpUnderLoad := func() error {
		var families sync.WaitGroup
		defer families.Wait()
		families.Go(func() { d.playFamilies(roundFamily, roundLength) })
		time.Sleep(roundLength / 2)
		return d.takeBackup(target, order[0])
	}
	for _, step := range []func() error{
		d.archiveEvidence,
		func() error { return d.playRound(backUpUnderLoad, kindLane, kindIsolate) },
		d.checkRest,
		func() error { return d.takeBackup(target, order[1]) }, // it builds on the archives of the first
		func() error { return d.loseAndRestore(target) },
		func() error { return d.playRound(d.watchBooks, kindCrash, kindLeader) },
		func() error { d.finishFamilies(); return d.checkRest() },
	} {
		if err := step(); err != nil {
			return err
		}
	}
	d.checkFamilies()
	return nil
}

// takeBackup lets a node catch up and take a snapshot, backs it up, and verifies the backup.
func (d *drill) takeBackup(target *backup.Target, m *machine) error {
	if err := d.awaitReady(m); err != nil {
		return err
	}
	if err := m.currentRun().node.Log().Snapshot(); err != nil {
		return err
	}
	c := m.nodeConfig()
	c.DataDir = filepath.Join(d.dir, "data") // for its notes, which are looked for on the real disk
	saved, _, err := target.Take(context.Background(), c, func(to string) error {
		if _, err := raftlog.Backup(m.disk, m.nodeConfig().DataDir, transitFolder); err != nil {
			return err
		}
		_, err := vfs.Clone(m.disk, vfs.Default, transitFolder, to)
		return errors.Join(err, m.disk.RemoveAll(transitFolder))
	})
	if err != nil {
		return fmt.Errorf("backup of %s: %w", m.id, err)
	}
	d.events.addEvent("operator", "", "backup of %s: entry %d, %d files of archives", m.id, saved.Index,
		len(saved.Archives))
	return target.Verify(context.Background(), saved)
}

// loseAndRestore checks that nothing but the newest backup is needed for the books and the evidence of a region.
func (d *drill) loseAndRestore(target *backup.Target) error {
	before, err := d.books.readNode(d.subject.machines[0])
	if err != nil {
		return err
	}
	d.events.addEvent("FAULT", "", "%s loses all its disks", d.subject.code)
	for _, m := range d.subject.machines {
		m.stop() // a node that has crashed may still be writing into its real folder
		m.wipeDisk()
	}
	err = os.RemoveAll(d.subject.archives)
	for _, m := range d.subject.machines {
		err = errors.Join(err, m.restoreBackup(target))
	}
	if err == nil {
		err = d.start()
	}
	if err == nil {
		err = d.recoverRegions(d.subject)
	}
	if err != nil {
		return fmt.Errorf("restore: %w", err)
	}
	for _, m := range d.subject.machines {
		after, err := d.books.readNode(m)
		if err = errors.Join(err, d.checkEvidence(m)); err != nil {
			return err
		}
		if after.raw != before.raw {
			return fmt.Errorf("%s has other books than before the loss", m.id)
		}
	}
	return nil
}

func (m *machine) restoreBackup(target *backup.Target) error {
	saved, err := target.Find(context.Background(), "")
	if err != nil {
		return err
	}
	c := m.nodeConfig()
	return target.Restore(context.Background(), saved, c, func(from string) error {
		if _, err := vfs.Clone(vfs.Default, m.disk, from, transitFolder); err != nil {
			return err
		}
		_, err := node.RestoreWith(c, transitFolder, node.RestoreOptions{FS: m.disk, OutsideCore: m.region.core != nil})
		return err
	}, false)
}
