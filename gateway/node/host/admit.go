package host

// This file refuses a configuration that is valid for a node alone, but not beside nodes of other regions.

import (
	"cmp"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"strings"

	"gongji/gateway/config"
	"gongji/gateway/internal/formats/tlsca"
	"gongji/gateway/internal/support/textfile"
	"gongji/internal/bilingual"
)

// admitConfig loads the region's configuration and claims its folders, until releaseFolders.
func (r *region) admitConfig() (config.Config, error) {
	c, err := config.Load(r.pathOf(configName))
	if err != nil {
		return c, err
	}
	if c.Region != r.code {
		return c, refuseName(c.Region)
	}
	if err = r.host.checkListeners(c); err != nil {
		return c, err
	}
	if err = r.claimFolders(c); err != nil {
		return c, err
	}
	return c, markOwner(c)
}

func (h *host) checkListeners(c config.Config) error {
	var errs []error
	for _, l := range []struct {
		field, addr, needs string
		has                bool
	}{
		{"api", c.Listen.API, "api_tls", c.APITLS.CertFile != ""},
		{"admin", c.Listen.Admin, "admin_tls", c.AdminTLS.CertFile != ""},
		{"api_front", c.Listen.APIFront, "front", c.Front.CertFile != ""},
		{"peer", c.Listen.Peer, "tls", c.TLS.CertFile != ""},
	} {
		// A node that believed itself on loopback would be allowed to do without signatures and logins.
		if port := portOf(l.addr); h.ports[port] != nil && (l.addr != ":"+port || !l.has) {
			errs = append(errs, bilingual.Errorf("listen.%s: the port is shared: use \":%s\" and set %s, or choose another port",
				"该端口为共用端口：请写作 \":%[2]s\" 并设置 %[3]s，或另选端口", l.field, port, l.needs))
		}
	}
	if h.ports[portOf(c.Listen.Peer)] != nil && !c.TLS.SharedCA {
		errs = append(errs, checkOwnCA(c))
	}
	self, _ := c.Peer(c.NodeID)
	if h.ports[portOf(c.Listen.Peer)] != nil && !strings.HasPrefix(self.Addr, c.Region+".") ||
		h.ports[portOf(c.Listen.API)] != nil && !c.ListenAnywhere && !strings.HasPrefix(self.API, "https://"+c.Region+".") {
		errs = append(errs, bilingual.Errorf(
			"peers: on shared ports, this node is reachable only as %s.HOST: correct addr and api",
			"共用端口上本节点只能以 %s.主机名 访问：请更正 addr 和 api", c.Region))
	}
	return errors.Join(errs...)
}

// checkOwnCA rejects a CA that may also serve other regions, whose nodes would then count as this region's. It judges
// by the name that gateway region create gives a root. A comparison with the other regions' CAs would depend on the
// order in which they start, and would miss the regions of other hosts.
func checkOwnCA(c config.Config) error {
	text, unread := textfile.Read(c.TLS.CAFile, textfile.SmallMax)
	roots, err := tlsca.ParseChain(text)
	if err = cmp.Or(unread, err); err != nil {
		return bilingual.Errorf("%s: put the region's CA certificate in this file",
			"请在该文件中放入本统筹区的 CA 证书: %[2]w", "tls.ca_file", err)
	}
	for _, root := range roots {
		if name := root.Subject.CommonName; !strings.HasPrefix(name, c.Region) {
			return bilingual.Errorf("%s: the port is shared, and the CA %q may also serve other regions: set tls.shared_ca, "+
				"or use a CA whose common name begins with %s",
				"该端口为共用端口，而 CA %[2]q 可能也为其他统筹区签发证书：请设置 tls.shared_ca，或使用通用名称以 %[3]s 开头的 CA",
				"listen.peer", name, c.Region)
		}
	}
	return nil
}

func refuseName(code string) error {
	return bilingual.Errorf("region: is %s, so the folder must have that name", "目录名应为 %s", code)
}

func (r *region) claimFolders(c config.Config) error {
	h := r.host
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, dir := range []string{c.DataDir, c.Audit.ArchiveDir, c.Evidence.ArchiveDir, c.Payments.ArchiveDir, c.Keys.Dir} {
		dir = filepath.Clean(cmp.Or(dir, c.DataDir))
		if owner := cmp.Or(h.folders[dir], r.code); owner != r.code {
			return refuseFolder(dir, owner)
		}
		h.folders[dir] = r.code
	}
	return nil
}

func (r *region) releaseFolders() {
	r.host.mu.Lock()
	defer r.host.mu.Unlock()
	maps.DeleteFunc(r.host.folders, func(_, owner string) bool { return owner == r.code })
}

// ownerPrefix and a region's code are the name of an empty file in its data_dir.
const ownerPrefix = "region-"

func locateMark(c config.Config) string { return filepath.Join(c.DataDir, ownerPrefix+c.Region) }

// markOwner keeps a region from opening the state of another that does not run just now.
func markOwner(c config.Config) error {
	if err := os.MkdirAll(c.DataDir, 0o700); err != nil {
		return err
	}
	entries, err := os.ReadDir(c.DataDir)
	if err != nil {
		return err
	}
	for _, e := range entries {
		if owner, ok := strings.CutPrefix(e.Name(), ownerPrefix); ok && owner != c.Region {
			return refuseFolder(c.DataDir, owner)
		}
	}
	return os.WriteFile(locateMark(c), nil, 0o600)
}

func refuseFolder(dir, owner string) error {
	return bilingual.Errorf("%s belongs to region %s: give each region its own folders",
		"该目录属于统筹区 %[2]s：各统筹区须使用各自的目录", dir, owner)
}
