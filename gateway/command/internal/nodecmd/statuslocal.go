package nodecmd

// This file lets gateway status call the node of this machine without a login.

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"io/fs"
	"net"
	"net/http"
	"path/filepath"

	"gongji/gateway/client/admin"
	"gongji/gateway/command/internal/cli"
	"gongji/gateway/config"
	"gongji/gateway/internal/support/finding"
	"gongji/gateway/internal/support/textfile"
	"gongji/gateway/internal/support/webproxy"
)

// setupStateFile lies in the folder of a node that has no configuration yet.
const setupStateFile = "setup-state.json"

// ConfigName is the configuration file in a node's folder.
const ConfigName = "gateway.yaml"

var _ cli.OptionalRemote = (*Status)(nil)

// IsOffline implements cli.RemoteCommand.
func (c *Status) IsOffline() bool { return c.Config != "" }

// IsNodeOptional implements cli.OptionalRemote.
func (*Status) IsNodeOptional() bool {
	return !cli.IsMissing(ConfigName) || !cli.IsMissing(setupStateFile)
}

// runLocally calls the node of a configuration with its observer token.
func (c *Status) runLocally(ctx context.Context, p *cli.Program) error {
	if c.Remote.Admin != "" || c.Remote.Profile != "" {
		return cli.UsageErrorf("--config selects the node of this machine: omit --admin and --profile")
	}
	file := cmp.Or(c.Config, ConfigName)
	if folder := filepath.Dir(file); cli.IsMissing(file) && !cli.IsMissing(filepath.Join(folder, setupStateFile)) {
		return reportSetup(ctx, p, folder)
	}
	conf, err := config.Load(file)
	if err != nil {
		return c.reportDown(ctx, p, file, finding.Fail("the node cannot be located", "无法找到节点").Show(file))
	}
	address, err := c.connectLocally(conf)
	if err == nil {
		_, err = c.Remote.ExchangeCall(ctx, cli.Call{Method: http.MethodGet, Path: "/healthz"})
	}
	if err != nil {
		if network, ok := errors.AsType[*net.OpError](err); ok {
			err = network
		}
		return c.reportDown(ctx, p, file, finding.Fail("the node is not running or does not respond", "节点未运行或无响应").
			Show(conf.NodeID+" "+address+": "+err.Error()).
			Fix("Fix the findings below, start the node, and check its log.", "请处理下列问题，启动节点，并查看其日志。"))
	}
	if _, err = textfile.Read(c.Remote.Session, textfile.SmallMax); err != nil && !conf.Operators.None {
		if errors.Is(err, fs.ErrPermission) {
			return cli.RefusedErrorf("%w: run this command as the node's user, or log in and use --admin", err)
		}
		return cli.RefusedErrorf("%w: restart the node, or log in and use --admin", err)
	}
	return c.query(ctx, p)
}

// reportDown prints why the node was not queried, and then the checks that need no running node.
func (c *Status) reportDown(ctx context.Context, p *cli.Program, file string, why finding.Finding) error {
	if c.Output != "table" {
		p = p.OnStderr()
	}
	r := findingPrinter{p: p}
	r.Report("node", why)
	if err := (&Check{Config: file}).Run(ctx, p); err != nil && !errors.Is(err, cli.ErrRefused) {
		return err
	}
	return errors.Join(r.err,
		cli.RefuseWith("the node is unavailable, so only its offline checks were run", "节点不可用，仅执行了离线检查"))
}

// connectLocally fills in the connection to a node's own listener, and returns the address that it dials.
func (c *Status) connectLocally(conf config.Config) (string, error) {
	host, port, _ := net.SplitHostPort(conf.Listen.Admin) // the configuration is valid
	if host == "" || net.ParseIP(host).IsUnspecified() {
		host = "localhost"
	}
	address := net.JoinHostPort(host, port)
	transport := webproxy.NewDirect(nil)
	transport.DisableKeepAlives = true
	c.Remote = cli.Remote{
		Admin: "http://" + address, Session: filepath.Join(conf.DataDir, admin.ObserverTokenFile),
	}.WithLocalClient(&http.Client{Transport: transport})
	if conf.AdminTLS.CertFile == "" {
		return address, nil
	}
	own, err := readListenerCertificate(conf.AdminTLS.CertFile)
	self, _ := conf.Peer(conf.NodeID)
	name, _, _ := net.SplitHostPort(self.Addr) // a host of many regions selects the node by this name
	c.Remote.Admin = "https://" + address
	transport.TLSClientConfig = &tls.Config{
		MinVersion: tls.VersionTLS13, ServerName: name,
		InsecureSkipVerify: true, //nolint:gosec // the key is pinned below, so that an expired certificate can be reported
		VerifyConnection: func(s tls.ConnectionState) error {
			if !bytes.Equal(s.PeerCertificates[0].RawSubjectPublicKeyInfo, own.RawSubjectPublicKeyInfo) {
				return cli.Errorf("the listener does not have the key of admin_tls.cert_file")
			}
			return nil
		},
	}
	return address, err
}

func readListenerCertificate(path string) (*x509.Certificate, error) {
	text, err := textfile.Read(path, textfile.SmallMax)
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if block.Type == "CERTIFICATE" {
			return x509.ParseCertificate(block.Bytes)
		}
	}
	return nil, cmp.Or(err, cli.Errorf("admin_tls.cert_file contains no certificate"))
}
