package operate

// This file has the command gateway console. A browser does not trust the region's CA, so the command verifies the
// nodes itself, and shows their consoles on this machine.

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/url"
	"os/signal"
	"strconv"
	"strings"
	"syscall"
	"time"

	"gongji/gateway/client/admin"
	"gongji/gateway/command/internal/cli"
	"gongji/gateway/internal/ops/console/forward"
	"gongji/internal/bilingual"
)

// consoleWait limits the headers of a local request, and the logout.
const consoleWait = 10 * time.Second

// Console is the command gateway console.
type Console struct {
	cli.RemoteFlags

	Port  uint16 `default:"18880" help:"Port on 127.0.0.1 at which the console is shown."`
	Print bool   `help:"Only print a link to the node, whose certificate the browser must trust."`
}

// Run prints the address. It starts no browser, since other users of the machine can read a process's arguments.
func (c *Console) Run(ctx context.Context, p *cli.Program) error {
	got, err := cli.FetchAnswer[admin.ConsoleCode](ctx, p, c.Remote, http.MethodPost, "/admin/v1/console/codes", nil)
	if err != nil {
		return err
	}
	node, err := url.Parse(strings.TrimSuffix(c.Remote.Address(), "/"))
	if err != nil {
		return err
	}
	// Without --ca, the browser trusts the same certificates as this command. A path means a reverse proxy. Without a
	// code there is no session, which alone keeps the other users of this machine out.
	if c.Print || node.Scheme != "https" || c.Remote.CA == "" || node.Path != "" || got.Code == "" {
		return printLink(p, node.String(), got.Code)
	}
	return c.serve(ctx, p, node, got.Code)
}

func printLink(p *cli.Program, base, code string) error {
	address := base + "/console/"
	if code != "" {
		address += "#code=" + code
		p.Warn("请在一分钟内用浏览器打开；仅可使用一次，勿转发。 / " +
			"Open this link in a browser within a minute. It works once. Do not share it.\n")
	}
	return p.Print("%s\n", cli.DropControls(address))
}

// serve forwards until ctx ends. It then ends the session, because an open tab would send its token to the next
// program that takes the port.
func (c *Console) serve(ctx context.Context, p *cli.Program, node *url.URL, code string) error {
	ctx, stop := signal.NotifyContext(ctx, syscall.SIGHUP) // the terminal's window was closed
	defer stop()
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", "127.0.0.1:"+strconv.Itoa(int(c.Port)))
	if err != nil {
		return bilingual.Errorf("%w\nStop the other gateway console with Ctrl+C, or choose another --port.",
			"%w\n请用 Ctrl+C 结束另一个 gateway console，或用 --port 另选端口。", err)
	}
	f, first, err := c.makeForwarder(ctx, p, node)
	if err != nil {
		return errors.Join(err, listener.Close())
	}
	f.Host, f.Code = listener.Addr().String(), code
	if err = printLink(p, "http://"+f.Host+f.Prefix(first), code); err != nil {
		return errors.Join(err, listener.Close())
	}
	p.Warn("使用控制台期间请保持本命令运行。按 Ctrl+C 结束，并退出登录。 / " +
		"Keep this command running while you use the console. Ctrl+C stops it, and logs you out.\n")
	server := &http.Server{Handler: f, ReadHeaderTimeout: consoleWait}
	failed := make(chan error, 1)
	go func() { failed <- server.Serve(listener) }()
	select {
	case err = <-failed:
	case <-ctx.Done():
	}
	last, cancel := context.WithTimeout(context.WithoutCancel(ctx), consoleWait)
	defer cancel()
	if f.EndSession(last) != nil {
		p.Warn("未能结束会话，请立即关闭控制台的标签页。 / The session could not be ended. Close the console's tabs now.\n")
	}
	return errors.Join(err, server.Close())
}

// makeForwarder also returns the ID of the node that has issued the code.
func (c *Console) makeForwarder(
	ctx context.Context, p *cli.Program, node *url.URL,
) (*forward.Forwarder, string, error) {
	at := c.Remote
	at.Admin = c.Remote.Address()
	o, err := cli.GetAnswer[admin.Overview](ctx, p, at, "/admin/v1/overview")
	if err != nil {
		return nil, "", err
	}
	client, err := at.HTTPClient()
	if err != nil {
		return nil, "", err
	}
	f := &forward.Forwarder{
		Region: o.Region, Nodes: map[string]*url.URL{}, Transport: client.Transport, Token: at.ReadToken(),
		HasCertificate: at.TLSCert != "",
	}
	for i := range o.Nodes {
		if other, wrong := url.Parse(o.Nodes[i].Admin); wrong == nil && other.Scheme == "https" {
			f.Nodes[o.Nodes[i].ID] = other
		}
	}
	f.Nodes[o.Node] = node
	return f, o.Node, nil
}
