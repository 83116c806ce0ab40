package node

// This file opens the core system.

import (
	"context"

	"gongji/gateway/config"
	"gongji/gateway/core"
)

// openCore opens the core system that the configuration names, if there is one.
func (n *Node) openCore() error {
	if n.deps.Core != nil || n.cfg.Adapter.Kind == config.AdapterEmbedded {
		return nil
	}
	d := core.Deps{Logger: n.deps.Logger, Registerer: n.registry, Files: &n.files}
	if n.deps.FS == nil { // a simulation writes nothing to the real disk
		d.DataDir = n.cfg.DataDir
	}
	opened, closer, err := core.Open(context.Background(), n.cfg, d)
	if err != nil {
		return err
	}
	n.deps.Core = opened
	n.closers = append(n.closers, closer)
	return nil
}

func (n *Node) listCoreWarnings() []string {
	if database, ok := n.deps.Core.(interface{ ListWarnings() []string }); ok {
		return database.ListWarnings()
	}
	return nil
}
