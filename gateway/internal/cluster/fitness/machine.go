package fitness

// This file checks a node's files and certificates.

import (
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/url"
	"os"
	"slices"
	"time"

	"gongji/gateway/config"
	"gongji/gateway/internal/support/finding"
	"gongji/gateway/internal/support/lists"
	"gongji/gateway/internal/support/textfile"
)

// Machine checks what a node needs of its machine.
type Machine struct {
	Config config.Config
	Now    time.Time
	Report Report
}

// CheckFiles checks that the files that the configuration names can be read, and that secrets are private.
func (c Machine) CheckFiles(configFile string) {
	k, good := c.Config, 0
	secrets := []string{
		k.Keys.Dir, k.Keys.KEKFile, k.Keys.PassphraseFile, k.Keys.PINFile, k.Keys.OfficerPINFile, k.TLS.KeyFile,
		k.APITLS.KeyFile, k.AdminTLS.KeyFile, k.Front.KeyFile, k.National.SecretsFile, k.Kafka.TLS.KeyFile,
		k.Kafka.SASL.PasswordFile, k.Adapter.PeopleFile, k.Adapter.Postgres.ConnectionFile, k.Adapter.REST.KeyFile,
		k.Adapter.REST.Sign.SecretFile, k.Adapter.MySQL.ConnectionFile, k.Backup.S3File, k.Backup.SecondS3File,
	}
	all := append([]string{
		configFile, k.Directory.File, k.RulesFile, k.Operators.File, k.TLS.CertFile, k.TLS.CAFile, k.APITLS.CertFile,
		k.APITLS.ClientCAFile, k.AdminTLS.CertFile, k.AdminTLS.ClientCAFile, k.Front.CertFile, k.Front.ClientCAFile,
		k.Kafka.TLS.CAFile, k.Kafka.TLS.CertFile, k.Adapter.REST.CAFile, k.Adapter.REST.CertFile, k.Notices.CAFile,
		k.Traces.CAFile, k.Operators.CAFile,
	}, secrets...)
	all = slices.DeleteFunc(lists.Distinct(all), func(path string) bool { return path == "" })
	for _, path := range all {
		switch mode, err := readMode(path); {
		case err != nil:
			c.Report("files", finding.Fail("cannot be read", "无法读取").Show(err).
				Fix("Create the file, and make the node's user its owner (chown).", "请放入该文件，并使其属于节点的用户（chown）。"))
		case mode&0o077 != 0 && slices.Contains(secrets, path):
			c.Report("files", finding.Fail("other users can access a secret file", "他人可访问机密文件").Show(path).
				Fix("Run chmod go= "+path, "请执行 chmod go= "+path))
		case mode&0o002 != 0:
			c.Report("files", finding.Fail("any user can modify the file", "任何人均可修改").Show(path).
				Fix("Run chmod go-w "+path, "请执行 chmod go-w "+path))
		default:
			good++
		}
	}
	if good == len(all) {
		c.Report("files", finding.Pass("all files exist and secrets are private", "文件齐全，权限正确").Show(len(all)))
	}
	if IsServiceConfig("/", configFile) {
		c.CheckServicePaths()
	}
}

// readMode opens the file, since only that tells whether this user may.
func readMode(path string) (fs.FileMode, error) {
	f, err := os.Open(path)
	if err != nil {
		return 0, err
	}
	info, err := f.Stat()
	if err = errors.Join(err, f.Close()); err != nil {
		return 0, err
	}
	return info.Mode(), nil
}

// CheckTLS checks the certificates of the node and of its listeners.
func (c Machine) CheckTLS() {
	self, _ := c.Config.Peer(c.Config.NodeID)
	host, _, _ := net.SplitHostPort(self.Addr) // the configuration is valid
	issue := fmt.Sprintf("gateway region cert FOLDER %s --host %s --out DIR", self.ID, host)
	zh, en := "请核对 tls.ca_file，或重新签发："+issue, "Check tls.ca_file, or issue a new certificate: "+issue
	if end, err := c.verifyNodeCertificate(host); err != nil {
		c.Report("tls", finding.Fail("other nodes would reject the certificate", "其他节点不会接受此证书").Show(err).Fix(en, zh))
	} else {
		c.Report("tls", JudgeEnd(c.Now, host, end, en, zh))
	}
	apiHost := ""
	if u, err := url.Parse(self.API); err == nil && !c.Config.ListenAnywhere { // else it may be a proxy's
		apiHost = u.Hostname()
	}
	f := c.Config.Front
	c.checkListenerTLS("api_tls", c.Config.APITLS, apiHost)
	c.checkListenerTLS("admin_tls", c.Config.AdminTLS, "")
	c.checkListenerTLS("front", config.APITLS{CertFile: f.CertFile, KeyFile: f.KeyFile, ClientCAFile: f.ClientCAFile}, "")
}

// verifyNodeCertificate checks as the other nodes do, in both directions, and returns the first end in the chain.
func (c Machine) verifyNodeCertificate(host string) (time.Time, error) {
	pair, err := textfile.ReadKeyPair(c.Config.TLS.CertFile, c.Config.TLS.KeyFile)
	roots, noRoots := textfile.ReadCertPool(c.Config.TLS.CAFile)
	between, noChain := textfile.ReadCertPool(c.Config.TLS.CertFile)
	if err = errors.Join(err, noRoots, noChain); err != nil {
		return time.Time{}, err
	}
	if err = c.Config.CheckNodeNames(pair.Leaf.DNSNames); err != nil {
		return time.Time{}, err
	}
	var chains [][]*x509.Certificate
	for _, use := range []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth} {
		chains, err = pair.Leaf.Verify(x509.VerifyOptions{ // of several uses in one call any would do
			DNSName: host, Roots: roots, Intermediates: between, CurrentTime: c.Now, KeyUsages: []x509.ExtKeyUsage{use},
		})
		if err != nil {
			return time.Time{}, err
		}
	}
	first := slices.MinFunc(chains[0], func(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) })
	return first.NotAfter, nil
}

// checkListenerTLS checks no chain: whom the listener's clients trust is not known here.
func (c Machine) checkListenerTLS(section string, t config.APITLS, host string) {
	if t.CertFile == "" {
		return
	}
	pair, err := textfile.ReadKeyPair(t.CertFile, t.KeyFile)
	if err == nil && host != "" {
		err = pair.Leaf.VerifyHostname(host)
	}
	var clients *x509.CertPool
	if err == nil && t.ClientCAFile != "" {
		clients, err = textfile.ReadCertPool(t.ClientCAFile)
	}
	zh, en := "请在 "+section+" 中指定本机的有效证书及其私钥。", "Set a valid certificate for this host, and its key, in "+section+"."
	if err != nil {
		c.Report(section, finding.Fail("the certificate cannot be used", "证书不可用").Show(err).Fix(en, zh))
		return
	}
	c.Report(section, JudgeEnd(c.Now, t.CertFile, pair.Leaf.NotAfter, en, zh))
	if nodes, failed := textfile.ReadCertPool(c.Config.TLS.CAFile); failed == nil && nodes.Equal(clients) {
		c.Report(section, finding.Fail("clients could impersonate nodes", "客户端可冒充节点").Show(t.ClientCAFile).
			Fix("Use different CAs for client_ca_file and tls.ca_file.", "client_ca_file 请使用不同于 tls.ca_file 的签发机构。"))
	}
}
