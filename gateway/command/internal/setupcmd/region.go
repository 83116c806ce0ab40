package setupcmd

// This file lists the commands of gateway region, and writes the folders that they fill.

import (
	"os"
	"path/filepath"

	"gongji/gateway/command/internal/cli"
)

// RegionCommands are the commands of gateway region.
type RegionCommands struct {
	Create  regionCreate  `cmd:"" help:"Prepare a new region on its first node, and print tokens for the others."`
	Join    regionJoin    `cmd:"" help:"Generate this node's keys, and join a region with a token."`
	Approve regionApprove `cmd:"" help:"Approve the plan of a new or restored region (two security officers)."`
	Install regionInstall `cmd:"" help:"Install the federation authority's reply on the first node."`
	Restore regionRestore `cmd:"" help:"Prepare the restore of a lost region on its first new node."`
	Upkeep  regionUpkeep  `cmd:"" help:"Let the region maintain its keys and certificates (two security officers)."`

	Cert regionCert `cmd:"" advanced:"" help:"Issue a TLS certificate for a node or a platform."`
}

// folderContent are files by their names.
type folderContent map[string][]byte

// writeInto writes new files, for their owner alone.
func (c folderContent) writeInto(dir string) error {
	for name, content := range c {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			return err
		}
		if err := cli.WriteNew(path, content); err != nil {
			return err
		}
	}
	return nil
}
