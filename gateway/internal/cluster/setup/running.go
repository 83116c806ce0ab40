package setup

// This file keeps a restore from replacing a region that still runs.

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"slices"
	"strings"
	"sync"
	"time"

	"gongji/gateway/config"
	"gongji/gateway/internal/cluster/backup"
	"gongji/gateway/internal/fsm/leader"
)

const (
	probeTime     = 3 * time.Second  // an old node that takes longer counts as lost
	quietTime     = 25 * time.Second // an idle leader uploads a tick every 10 s, and one may be late
	oldNodesAlive = "old_nodes_running"
)

// CheckStopped returns a *RefusalError if an old node's peer port presents a certificate of the region's CA, which is
// PEM. It sends nothing but the TLS handshake.
func CheckStopped(ctx context.Context, old []config.Peer, ca []byte, now func() time.Time) error {
	ctx, cancel := context.WithTimeout(ctx, probeTime)
	defer cancel()
	dialer := tls.Dialer{Config: &tls.Config{MinVersion: tls.VersionTLS13, RootCAs: x509.NewCertPool(), Time: now}}
	dialer.Config.RootCAs.AppendCertsFromPEM(ca)
	running := make([]string, min(len(old), 2*config.MembersMax))
	var probes sync.WaitGroup
	for i := range running {
		probes.Go(func() {
			if conn, err := dialer.DialContext(ctx, "tcp", old[i].Addr); err == nil {
				running[i] = old[i].Addr
				_ = conn.Close() // nothing was sent
			}
		})
	}
	probes.Wait()
	if running = slices.DeleteFunc(running, func(addr string) bool { return addr == "" }); len(running) == 0 {
		return nil
	}
	return refuse(oldNodesAlive, "The region's old nodes are still running at %s, so nothing was restored. For a "+
		"practice, repeat gateway region restore with --practice. Otherwise stop those nodes. Then approve again.",
		"统筹区的旧节点仍在 %s 运行，未作还原。如为演练，请加 --practice 重新执行 gateway region restore；否则请停止这些节点。然后重新批准。",
		strings.Join(running, ", "))
}

// AwaitQuiet returns the mark of a backup target once it has not changed for quietTime, and a *RefusalError as soon as
// it does. This finds old nodes that the new machine cannot reach.
func AwaitQuiet(ctx context.Context, read func(context.Context) (backup.Mark, error)) (backup.Mark, error) {
	first, err := read(ctx)
	for end, isLast := time.Now().Add(quietTime), false; err == nil && !isLast; {
		leader.Pause(ctx, time.Second)
		isLast = !time.Now().Before(end)
		var now backup.Mark
		if now, err = read(ctx); err == nil && now != first {
			return first, refuse(oldNodesAlive, "The region's old nodes are still writing to the backup target, so nothing "+
				"was restored. For a practice, repeat gateway region restore with --practice. Otherwise stop those nodes, "+
				"or revoke their access to the target. Then approve again.",
				"统筹区的旧节点仍在写入备份位置，未作还原。如为演练，请加 --practice 重新执行 gateway region restore；"+
					"否则请停止这些节点，或收回其对备份位置的访问权限。然后重新批准。")
		}
		err = cmp.Or(err, ctx.Err())
	}
	return first, err
}
