package setup

// This file keeps a restore from replacing a region that still runs.

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"slices"
	"strings"
	"sync"
	"time"

	"gongji/gateway/config"
)

const (
	probeTime     = 3 * time.Second // an old node that takes longer counts as lost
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
