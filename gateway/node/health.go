package node

// This file has what gateway status needs of a node's machine: the observer token, the parts of the support bundle,
// and the expiry of the certificates in its files.

import (
	"bytes"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"runtime/pprof"
	"slices"
	"time"

	wire "gongji/gateway/client/admin"
	"gongji/gateway/internal/ops/admin"
	"gongji/gateway/internal/support/lists"
	"gongji/gateway/internal/support/textfile"
	"gongji/gateway/trust"
)

// publishObserverToken writes the token, and returns a function that removes it. A full disk must not stop the node.
func (n *Node) publishObserverToken() func() {
	if n.deps.FS != nil { // a simulation writes nothing to the real disk
		return func() {}
	}
	path := filepath.Join(n.cfg.DataDir, wire.ObserverTokenFile)
	err := os.Remove(path) // an existing file would keep its mode
	if err == nil || errors.Is(err, fs.ErrNotExist) {
		err = os.WriteFile(path, []byte(n.admin.ObserverToken+"\n"), 0o600)
	}
	if err != nil {
		n.deps.Logger.Warn("failed to write the observer token; gateway status needs a login until the next start",
			slog.String("error", err.Error()))
	}
	return func() { _ = os.Remove(path) } // a token that stays is of no use
}

func (n *Node) readBundlePart(name string) ([]byte, error) {
	switch name {
	case admin.PartSettings: // the configuration names the files of its secrets, and contains none
		return n.cfg.Encode()
	case admin.PartLog:
		return n.telemetry.recent.Bytes(), nil
	case admin.PartStacks:
		var stacks bytes.Buffer
		err := pprof.Lookup("goroutine").WriteTo(&stacks, 1) // this form has no arguments, which could be parts of keys
		return stacks.Bytes(), err
	}
	return nil, fmt.Errorf("node: this release has no bundle part %q", name)
}

// ownAuthoritiesMax is how many CAs a file may have before it counts as a public list, whose entries expire unused.
const ownAuthoritiesMax = 16

// databaseCertificate matches a certificate file in a connection string of PostgreSQL.
var databaseCertificate = regexp.MustCompile(`\b(sslcert|sslrootcert) *= *'?([^\s&']+)`)

// listCertificateFiles returns the files with certificates by their setting, except those of the section tls.
func (n *Node) listCertificateFiles() map[string]string {
	c := &n.cfg
	files := map[string]string{
		"api_tls.cert_file": c.APITLS.CertFile, "api_tls.client_ca_file": c.APITLS.ClientCAFile,
		"admin_tls.cert_file": c.AdminTLS.CertFile, "admin_tls.client_ca_file": c.AdminTLS.ClientCAFile,
		"front.cert_file": c.Front.CertFile, "front.client_ca_file": c.Front.ClientCAFile,
		"kafka.tls.cert_file": c.Kafka.TLS.CertFile, "kafka.tls.ca_file": c.Kafka.TLS.CAFile,
		"adapter.rest.cert_file": c.Adapter.REST.CertFile, "adapter.rest.ca_file": c.Adapter.REST.CAFile,
		"notices.ca_file": c.Notices.CAFile, "traces.ca_file": c.Traces.CAFile,
	}
	if path := c.Adapter.Postgres.ConnectionFile; path != "" {
		text, _ := textfile.Read(path, textfile.SmallMax) // the adapter reports a file that cannot be read
		for _, found := range databaseCertificate.FindAllSubmatch(text, -1) {
			files["adapter.postgres "+string(found[1])] = string(found[2])
		}
	}
	maps.DeleteFunc(files, func(_, path string) bool {
		return path == "" || path == c.TLS.CertFile || path == c.TLS.CAFile
	})
	return files
}

// watchCertificateFiles returns a function that lists when the certificates in listCertificateFiles expire. The users
// of those files report their changes and errors.
func (n *Node) watchCertificateFiles() func() []trust.Expiry {
	quiet := &textfile.Watch{Clock: n.deps.Clock, Logger: slog.New(slog.DiscardHandler)}
	cached, _ := textfile.NewCacheFunc(quiet, "", func() (map[string][]*x509.Certificate, error) {
		read := map[string][]*x509.Certificate{}
		for setting, path := range n.listCertificateFiles() {
			read[setting], _ = readAuthorities(path)
		}
		return read, nil
	}, func() []string { return slices.Sorted(maps.Values(n.listCertificateFiles())) })
	return func() []trust.Expiry {
		var out []trust.Expiry
		read := cached.Get()
		for _, setting := range lists.Keys(read) {
			out = append(out, n.listFileExpiries(setting, read[setting], n.deps.Clock())...)
		}
		return out
	}
}

// listServerExpiries returns when the certificates of the core system and of the S3 stores expire.
func (n *Node) listServerExpiries() []trust.Expiry {
	var out []trust.Expiry
	n.serverCerts.Each(func(name string, expires time.Time) {
		out = append(out, trust.Expiry{Kind: trust.KindTLS, Name: name, At: expires})
	})
	return out
}

// listFileExpiries omits a CA that was renewed, and one that has expired beside a valid certificate, because files keep
// old CAs.
func (n *Node) listFileExpiries(setting string, all []*x509.Certificate, now time.Time) []trust.Expiry {
	if len(all) > ownAuthoritiesMax {
		return nil
	}
	var out []trust.Expiry
	for _, c := range all {
		isReplaced := slices.ContainsFunc(all, func(o *x509.Certificate) bool {
			return o.NotAfter.After(c.NotAfter) &&
				(bytes.Equal(o.RawSubject, c.RawSubject) || c.NotAfter.Before(now) && o.NotAfter.After(now))
		})
		if !c.IsCA {
			out = append(out, trust.Expiry{Kind: trust.KindTLS, Name: n.cfg.NodeID + " " + setting, At: c.NotAfter})
		} else if !isReplaced {
			out = append(out, trust.Expiry{
				Kind: trust.KindTLSAuthority, Name: setting + " " + c.Subject.String(), At: c.NotAfter,
			})
		}
	}
	return out
}
