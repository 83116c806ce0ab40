package command

// This file has the command gateway host, and what gateway region init does for a region that will run there.

import (
	"context"
	"net"
	"path/filepath"
	"time"

	"gongji/gateway/config"
	"gongji/gateway/internal/support/textfile"
)

type hostServe struct {
	Dir string `required:"" placeholder:"DIR" help:"Folder with one node folder per region, named by region code."`

	Listen   []string      `default:":18000,:18001,:18002" help:"Listen addresses that the regions share."`
	Monitor  string        `default:"127.0.0.1:18003" help:"Address for /metrics and /regions, without TLS or login."`
	Interval time.Duration `default:"1s" help:"How often to check the folder and the leaders."`

	GCPercent      int `default:"400" help:"Go GC percent. Overrides each region's tuning.gc_percent."`
	MemoryLimitMiB int `name:"memory-limit-mib" help:"Soft memory limit of the Go runtime. 0: no limit."`
}

// Run runs the nodes.
func (h *hostServe) Run(ctx context.Context, p *Program) error {
	if p.Host == nil {
		return refuseWith("this program cannot host regions: use gateway", "此程序不能托管统筹区：请使用 gateway")
	}
	if err := config.Host(*h).Validate(); err != nil {
		return usageErrorf("%w", err)
	}
	return p.Host(ctx, config.Host(*h))
}

// prefixHost returns the name under which the region is reached on a machine.
func (c *regionInit) prefixHost(host string) (string, error) {
	if c.Shared == "" {
		return host, nil
	}
	if net.ParseIP(host) != nil {
		return "", refuseWith("%s: shared listeners identify regions by host name, so specify the machine's DNS name",
			"%s：共用端口按域名区分统筹区，请填写主机的域名", host)
	}
	return c.Code + "." + host, nil
}

// openNodesAuthority returns the certificate of the nodes' authority, which it makes unless a shared one exists.
func (c *regionInit) openNodesAuthority(now time.Time) ([]byte, error) {
	switch {
	case c.Shared == "":
		return makeAuthority(c.Out, nodesCA, c.Code, now)
	case isMissing(filepath.Join(c.Shared, authorityFolder)):
		return makeAuthority(c.Shared, nodesCA, "shared", now)
	case !isMissing(filepath.Join(c.Shared, authorityFolder, platformsCA+".crt")):
		// Its nodes take every certificate of their authority for one of their own.
		return nil, refuseWith("%s belongs to a single region: choose another folder for --shared",
			"%s 是某一统筹区的专用目录：请为 --shared 另选目录", c.Shared)
	}
	return textfile.Read(filepath.Join(c.Shared, authorityFolder, nodesCA+".crt"), pemFileMax)
}
