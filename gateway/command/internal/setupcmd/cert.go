package setupcmd

// This file has a region's two authorities for TLS. They are two because every holder of a certificate of the nodes'
// authority may read and write the region's log.

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"path/filepath"
	"strings"
	"time"

	"gongji/gateway/command/internal/cli"
	"gongji/gateway/command/internal/keycmd"
	"gongji/gateway/internal/formats/tlsca"
	"gongji/gateway/internal/support/textfile"
)

const (
	authorityFolder = "authority"
	platformsCA     = "platforms-ca"
)

type regionCert struct {
	Folder   string   `arg:"" help:"The region's offline folder, which contains authority/."`
	Name     string   `arg:"" help:"Node ID, or platform name."`
	Host     []string `xor:"whose" required:"" help:"For a node: its host names and addresses."`
	Platform bool     `xor:"whose" required:"" help:"For a platform: valid only for the platform API."`
	Days     int      `default:"730" help:"Validity in days."`
	Out      string   `required:"" placeholder:"DIR" help:"New folder for the certificate and its key."`
	safeFlag
}

// Run writes a new key and its certificate.
func (c *regionCert) Run(ctx context.Context, p *cli.Program) error {
	if p.IsAttended() {
		p.Warn("certificate for %s, valid for %d days\n", strings.Join(append([]string{c.Name}, c.Host...), " "), c.Days)
	}
	if err := p.Confirm(ctx, "Sign this with the CA's key?", "是否用 CA 的密钥签名？"); err != nil {
		return err
	}
	pair, err := c.issuePair(p)
	if err == nil {
		err = cli.FillNewFolder(c.Out, func() error { return pair.writeInto(c.Out) })
	}
	if err != nil {
		return err
	}
	return p.Print("%s: created the certificate and its key / 证书和私钥已生成\n", c.Out)
}

func (c *regionCert) issuePair(p *cli.Program) (folderContent, error) {
	terms, err := keycmd.ValidityOf(p, c.Days)
	if err != nil {
		return nil, err
	}
	name, file := "client", platformsCA
	if !c.Platform {
		name, file = "node", cli.NodesCA
	}
	for _, host := range c.Host {
		if !isHost(host) {
			return nil, cli.RefuseWith("--host %q: specify a name or an address without a port", "--host %q：应为不带端口的主机名或地址", host)
		}
	}
	file = filepath.Join(c.Folder, authorityFolder, file)
	root, err := textfile.Read(file+".crt", textfile.SmallMax)
	if err != nil || cli.IsMissing(file+".key") {
		return nil, errors.Join(err, refuseRegionFolder(c.Folder))
	}
	offline, err := unlockKey(p, file+".key", c.SafePassphraseFile)
	if err != nil {
		return nil, err
	}
	rootKey, unread := offline.read(file + ".key")
	issuer, err := tls.X509KeyPair(root, rootKey)
	if err = cmp.Or(unread, err); err != nil {
		return nil, errors.Join(err, refuseRegionFolder(c.Folder))
	}
	if terms.NotAfter.After(issuer.Leaf.NotAfter) {
		return nil, cli.RefuseWith("the CA certificate expires on %s: reduce --days", "签发机构于 %s 到期：请减小 --days",
			issuer.Leaf.NotAfter.Format(time.DateOnly))
	}
	key, public, err := tlsca.NewKey()
	if err != nil {
		return nil, err
	}
	ca := tlsca.CA{Root: root, Certificate: root, Key: rootKey}
	certificate, err := ca.Issue(tlsca.Leaf{Name: c.Name, Hosts: c.Host, Public: public, Days: c.Days}, p.Now())
	return folderContent{name + ".crt": certificate, name + ".key": key}, err
}

func refuseRegionFolder(folder string) error {
	return cli.RefuseWith("%s lacks an intact CA in authority/: specify the region's offline folder",
		"%s 的 authority/ 中没有完好的 CA：请指定本统筹区的离线目录", folder)
}
