package node

// This file has the certificates between the nodes of a region: they are read again when they change, and operators are
// warned before they end. Open streams are not checked again, so a bad one would show only at the next restart.

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net"
	"time"

	"gongji/gateway/internal/support/textfile"
	"gongji/gateway/internal/support/threshold"
	"gongji/gateway/trust"
	"gongji/internal/bilingual"
)

// peerCertificates is what the files of the configuration's tls held at one time.
type peerCertificates struct {
	server, client *tls.Config
	leaf           *x509.Certificate
	intermediates  *x509.CertPool
	expiries       []trust.Expiry
}

// peerTLS returns the configurations of server and client for TLS 1.3 between the nodes, with certificates of the
// cluster's own CA on both sides. They are nil without files, as in a simulation. The server's follows the files; for
// the client's see renewPeerClient.
func (n *Node) peerTLS() (*tls.Config, *tls.Config, error) {
	of := n.cfg.TLS
	if of.CertFile == "" {
		return nil, nil, nil
	}
	var err error
	n.peerCerts, err = textfile.NewCache(&n.files, "tls", n.readPeerCertificates,
		of.CertFile, of.KeyFile, of.CAFile)
	if err != nil {
		return nil, nil, fmt.Errorf("node: tls: %w", err)
	}
	return &tls.Config{
		MinVersion: tls.VersionTLS13, ClientAuth: tls.RequireAndVerifyClientCert,
		GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) { return n.peerCerts.Get().server, nil },
	}, n.renewPeerClient(), nil
}

// renewPeerClient returns the configuration for the next stream to another node.
func (n *Node) renewPeerClient() *tls.Config { return n.peerCerts.Get().client }

func (n *Node) readPeerCertificates() (*peerCertificates, error) {
	pair, err := textfile.ReadKeyPair(n.cfg.TLS.CertFile, n.cfg.TLS.KeyFile)
	if err != nil {
		return nil, err
	}
	authorities, err := readAuthorities(n.cfg.TLS.CAFile)
	if err != nil {
		return nil, err
	}
	roots := x509.NewCertPool()
	for _, a := range authorities {
		roots.AddCert(a)
	}
	c := &peerCertificates{
		server: &tls.Config{
			Certificates: []tls.Certificate{pair}, ClientCAs: roots, ClientAuth: tls.RequireAndVerifyClientCert,
			MinVersion: tls.VersionTLS13, SessionTicketsDisabled: true, // a ticket would outlive its authority
		},
		client: &tls.Config{Certificates: []tls.Certificate{pair}, RootCAs: roots, MinVersion: tls.VersionTLS13},
		leaf:   pair.Leaf, intermediates: x509.NewCertPool(),
		expiries: []trust.Expiry{{Kind: trust.KindNode, Region: n.self, Name: n.cfg.NodeID, At: pair.Leaf.NotAfter}},
	}
	c.server.Time, c.client.Time = n.tlsClock(), n.tlsClock()
	if n.cfg.TLS.SharedCA {
		if err = n.cfg.CheckNodeNames(pair.Leaf.DNSNames); err != nil {
			return nil, fmt.Errorf("%s: %w", n.cfg.TLS.CertFile, err)
		}
		c.server.VerifyConnection, c.client.VerifyConnection = n.verifyPeerRegion, n.verifyPeerRegion
	}
	for _, der := range pair.Certificate[1:] {
		a, err := x509.ParseCertificate(der)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", n.cfg.TLS.CertFile, err)
		}
		c.intermediates.AddCert(a)
		authorities = append(authorities, a)
	}
	for _, a := range authorities {
		c.expiries = append(c.expiries, trust.Expiry{
			Kind: trust.KindNodeAuthority, Region: n.self, Name: a.Subject.String(), At: a.NotAfter,
		})
	}
	return c, nil
}

// readAuthorities reads the certificates of a PEM file. Like a CertPool, it passes over everything else.
func readAuthorities(path string) ([]*x509.Certificate, error) {
	text, err := textfile.Read(path, textfile.SmallMax)
	if err != nil {
		return nil, err
	}
	var all []*x509.Certificate
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if c, err := x509.ParseCertificate(block.Bytes); err == nil && block.Type == "CERTIFICATE" {
			all = append(all, c)
		}
	}
	if len(all) == 0 {
		return nil, bilingual.Errorf("%s contains no PEM certificate: put the cluster's CA certificate in this file",
			"文件中没有 PEM 格式的证书：请放入集群的 CA 证书", path)
	}
	return all, nil
}

// listPeerExpiries returns when this node's certificate and the cluster's authorities end. The slice is shared.
func (n *Node) listPeerExpiries() []trust.Expiry {
	if n.peerCerts == nil {
		return nil
	}
	return n.peerCerts.Get().expiries
}

// listCertificateWarnings tells of certificates between the nodes that end soon, or are of no use.
func (n *Node) listCertificateWarnings() []string {
	if n.peerCerts == nil {
		return nil
	}
	var warnings []string
	c, now := n.peerCerts.Get(), n.deps.Clock()
	for _, e := range c.expiries {
		if e.At.Sub(now) <= threshold.Expiry {
			warnings = append(warnings, fmt.Sprintf("the certificate of %[1]s %[2]s is valid until %[3]s: replace its file "+
				"(no restart is needed) / 节点间证书 %[2]s 有效期至 %[3]s：请更换文件，无需重启",
				e.Kind, e.Name, e.At.Format(time.RFC3339)))
		}
	}
	if err := n.verifyOwnCertificate(c, now); err != nil {
		warnings = append(warnings, "other nodes will reject this node's certificate: correct the files in the tls "+
			"section / 其他节点将拒绝本节点的证书：请更正 tls 配置的文件: "+err.Error())
	}
	return warnings
}

// verifyOwnCertificate judges this node's certificate as another node with the same authorities does.
func (n *Node) verifyOwnCertificate(c *peerCertificates, now time.Time) error {
	options := x509.VerifyOptions{Roots: c.client.RootCAs, Intermediates: c.intermediates, CurrentTime: now}
	for _, p := range n.cfg.Peers {
		if host, _, err := net.SplitHostPort(p.Addr); err == nil && p.ID == n.cfg.NodeID {
			options.DNSName = host
		}
	}
	for _, use := range []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth} {
		options.KeyUsages = []x509.ExtKeyUsage{use}
		if _, err := c.leaf.Verify(options); err != nil {
			return err
		}
	}
	return nil
}
