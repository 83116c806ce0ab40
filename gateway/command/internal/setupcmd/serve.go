package setupcmd

// This file has the commands gateway serve and gateway host, which complete a node's setup before they run it.

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"net"
	"path/filepath"
	"time"

	"gongji/gateway/command/internal/cli"
	"gongji/gateway/command/internal/nodecmd"
	"gongji/gateway/config"
	"gongji/gateway/internal/cluster/setup"
	"gongji/internal/daemon"
)

// Serve is the command gateway serve.
type Serve struct {
	Config string `default:"gateway.yaml" placeholder:"FILE" help:"Configuration file."`

	AwaitSetup bool   `help:"If the configuration is missing, wait for gateway region create, join or restore."`
	DataDir    string `type:"path" placeholder:"DIR" help:"The data_dir of a node that is being set up."`
}

// Run completes the node's setup if one has begun, and then runs the node.
func (s *Serve) Run(ctx context.Context, p *cli.Program) error {
	err := s.awaitSetup(ctx, p)
	if errors.Is(err, context.Canceled) && ctx.Err() != nil {
		return nil //nolint:nilerr // a node that is stopped during its setup has not failed
	}
	if err != nil {
		return err
	}
	err = p.Serve(ctx, s.Config)
	if errors.Is(err, fs.ErrNotExist) && cli.IsMissing(s.Config) {
		return cli.Errorf("%w\nTo run a node, specify its configuration with --config FILE. For the other commands, run "+
			"gateway help. / 运行节点请用 --config 指定配置文件，其他命令见 gateway help。", err)
	}
	return err
}

// awaitSetup returns when the folder has a configuration, or immediately if no setup has begun or is expected.
func (s *Serve) awaitSetup(ctx context.Context, p *cli.Program) error {
	r := setupRun{p: p, folder: setup.Folder(filepath.Dir(s.Config)), dataDir: s.DataDir}
	r.log = slog.New(slog.NewJSONHandler(p.Stdout, nil))
	if filepath.Base(s.Config) != nodecmd.ConfigName ||
		!r.folder.InSetup() && (!s.AwaitSetup || !cli.IsMissing(s.Config)) {
		return nil
	}
	r.listen = func(ctx context.Context, addr string) (net.Listener, error) {
		return new(net.ListenConfig).Listen(ctx, "tcp", addr)
	}
	daemon.IgnoreHangup()
	daemon.ReportStarted(ctx, r.log) // A setup can take weeks.
	return r.complete(ctx)
}

// Host is the command gateway host.
type Host struct {
	Dir string `required:"" placeholder:"DIR" help:"Folder with one node folder per region, named by region code."`

	Listen   []string      `default:":18000,:18001,:18002" help:"Listen addresses that the regions share."`
	Monitor  string        `default:"127.0.0.1:18003" help:"Address for /metrics and /regions, without TLS or login."`
	Interval time.Duration `default:"1s" help:"How often to check the folder and the leaders."`

	GCPercent      int `default:"400" help:"Go GC percent. Overrides each region's tuning.gc_percent."`
	MemoryLimitMiB int `name:"memory-limit-mib" help:"Soft memory limit of the Go runtime. 0: no limit."`
}

// Run runs the nodes.
func (h *Host) Run(ctx context.Context, p *cli.Program) error {
	if p.Host == nil {
		return cli.RefuseWith("this program cannot host regions: use gateway", "此程序不能托管统筹区：请使用 gateway")
	}
	if err := config.Host(*h).Validate(); err != nil {
		return cli.UsageErrorf("%w", err)
	}
	return p.Host(ctx, config.Host(*h))
}

// SetUpHosted runs the setup that has begun in the folder dir, until the folder is complete or ctx ends.
// Several calls may run at once if Stdout and Stderr are safe for concurrent use.
func SetUpHosted(
	ctx context.Context, p *cli.Program, dir string, log *slog.Logger,
	listen func(ctx context.Context, addr string) (net.Listener, error), waiting func(reason string),
) error {
	r := setupRun{p: p, folder: setup.Folder(dir), log: log, listen: listen, waiting: waiting}
	return r.complete(ctx)
}
