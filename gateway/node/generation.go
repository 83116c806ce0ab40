package node

// This file connects the fences, the guard against empty folders, and the isolation of a practice restore.

import (
	"context"
	"errors"
	"io"
	"slices"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"gongji/adapters"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/cluster/generation"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/support/telemetry"
)

// ErrSuperseded is returned by Run, and by New at every later start, when the region was restored on other nodes.
var ErrSuperseded = generation.ErrSuperseded

// defaultPeerWait covers a connection to Kafka and a few greetings.
const defaultPeerWait = 5 * time.Second

// readMarkers runs before anything is opened, because opening a database already contacts it.
func (n *Node) readMarkers() error {
	markers := markersOf(n.deps.FS, n.cfg.DataDir)
	if n.practice = markers.IsPractice(); n.practice {
		n.isolate()
	}
	return markers.CheckMayStart()
}

func (n *Node) openGenerations() error {
	if n.deps.Bus == nil && n.deps.PeerWait == 0 {
		n.deps.PeerWait = defaultPeerWait
	}
	n.generations = generation.New(generation.Deps{
		Log: n.log, Ledger: n.ledger, Places: n.listFences(), Markers: markersOf(n.deps.FS, n.cfg.DataDir),
		Random: n.deps.Random, Logger: n.deps.Logger, Practice: n.practice, PeerWait: n.deps.PeerWait,
		FreshStart: func() bool { return n.isToday(n.cfg.FreshStart) },
		NewCore:    func() bool { return n.isToday(n.cfg.NewCore) },
		HeardAll:   n.hasHeardAllPeers,
		FindMissing: func(ctx context.Context, mark ledger.CoreMark) (ledger.CoreMark, error) {
			return n.exchange.Repairer().FindMissing(ctx, mark) // The exchange is made later.
		},
	})
	if core, ok := n.deps.Core.(adapters.Fenced); ok {
		core.ActAs(func() uint64 { return n.ledger.InForce().History.Generation })
	}
	set := telemetry.NewMetricSet(n.registry)
	set.GaugeFunc("gongji_history_blocked",
		"1 while the node rejects payments because it started with empty data or was superseded.",
		func() float64 {
			if why, _ := n.generations.Objection(); why != "" {
				return 1
			}
			return 0
		})
	return set.Err()
}

// checkCore is for the parts that are made before n.generations.
func (n *Node) checkCore(ctx context.Context) error { return n.generations.CheckCore(ctx) }

func (n *Node) isToday(day string) bool { return day == date.Of(n.deps.Clock()).String() }

// listFences returns the places that know the region's history. The first one's name for it is preferred.
func (n *Node) listFences() []generation.Place {
	if n.practice {
		return nil
	}
	var places []generation.Place
	if n.deps.Core != nil {
		places = append(places, generation.CorePlace(n.deps.Core))
	}
	if t := n.backupTarget; t != nil {
		places = append(places, generation.Place{IsTarget: true, Fence: t, WasUsed: t.HasBackups})
	}
	return places
}

func (n *Node) hasHeardAllPeers() bool {
	links, err := n.exchange.Peers()
	return err == nil && !slices.ContainsFunc(links, func(l admin.Link) bool { return l.Heard.IsZero() && !l.Retired })
}

// serves reports whether this node, if it leads, can perform platforms' requests.
func (n *Node) serves() bool { return n.exchange.IsWorking() && n.generations.Serves() }

// runOutward runs work that contacts other systems, for as long as this cluster may act for the region.
func (n *Node) runOutward(ctx context.Context, work func(context.Context) error) func() error {
	return func() error { return n.generations.While(ctx, work) }
}

func markersOf(fs vfs.FS, dir string) generation.Markers {
	if fs == nil {
		fs = vfs.Default
	}
	return generation.Markers{Folder: dataFolder{fs, dir}}
}

// dataFolder is a generation.Folder.
type dataFolder struct {
	fs  vfs.FS
	dir string
}

func (f dataFolder) Has(name string) bool {
	_, err := f.fs.Stat(f.fs.PathJoin(f.dir, name))
	return err == nil
}

func (f dataFolder) Write(name, text string) error {
	file, err := f.fs.Create(f.fs.PathJoin(f.dir, name), vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	_, err = io.WriteString(file, text)
	return errors.Join(err, file.Sync(), file.Close(), f.sync())
}

func (f dataFolder) Remove(name string) error {
	if !f.Has(name) {
		return nil
	}
	return errors.Join(f.fs.Remove(f.fs.PathJoin(f.dir, name)), f.sync())
}

func (f dataFolder) sync() error {
	dir, err := f.fs.OpenDir(f.dir)
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}
