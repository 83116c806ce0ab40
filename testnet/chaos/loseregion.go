package chaos

// This file has the fault lose_region: a region loses all its data, and is restored and recovered by the manual.

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"gongji/gateway/client/admin"
	"gongji/testnet/topology"
)

// loseRegion kills all nodes of a region and deletes their data. It then runs one restore for each node, and the three
// commands of the recovery.
func (d *drill) loseRegion(ctx context.Context, s *Step) (string, error) {
	err := await(ctx, s.Region+" has a backup", func() bool {
		return d.Runner.Gateway(ctx, "backup", "verify", "--config", d.layout.Config(s.victim.ID)) == nil
	})
	if err != nil {
		return "", err
	}
	s.Began = time.Now()
	nodes := d.listNodes(s.Region, "")
	if _, err = d.killNodes(ctx, nodes, func() (string, error) { return "", d.restoreNodes(ctx, s, nodes) }); err != nil {
		return "", err
	}
	leader, err := d.awaitLeader(ctx, s.Region, "")
	if err != nil {
		return "", err
	}
	for _, step := range [][]string{{"recovery", "begin"}, {"recovery", "show", "--wait", "1m"}, {"recovery", "finish"}} {
		if err = d.Runner.Gateway(ctx, append(step, "--admin", leader.AdminURL())...); err != nil {
			return "", err
		}
	}
	s.Lasted = time.Since(s.Began).Seconds()
	var r admin.Recovery
	if err = json.Unmarshal(readPage(ctx, leader.AdminURL()+"/admin/v1/recovery"), &r); err != nil {
		return "", fmt.Errorf("parse the recovery report: %w", err)
	}
	if r.State.Stage != admin.RecoveryFinished || r.State.LostUntil.Before(s.Began) {
		return "", errNoEffect
	}
	return fmt.Sprintf("the restored log of %s ended %.1f s before the kill; rebuilt holds: %d, legs: %d", s.Region,
		max(0, s.Began.Sub(r.State.LostFrom).Seconds()), r.Rebuilt.Holds, r.Rebuilt.Legs), nil
}

func (d *drill) restoreNodes(ctx context.Context, s *Step, nodes []topology.Node) error {
	for _, n := range nodes {
		// The folder itself may be a mount point.
		files, err := os.ReadDir(d.dataDir(n))
		for _, f := range files {
			err = errors.Join(err, os.RemoveAll(filepath.Join(d.dataDir(n), f.Name())))
		}
		if err != nil {
			return err
		}
	}
	err := d.letLast(ctx, s)
	for i := 0; err == nil && i < len(nodes); i++ {
		err = d.Runner.Gateway(ctx, "restore", "--config", d.layout.Config(nodes[i].ID))
	}
	return err
}
