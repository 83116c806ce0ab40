package config

// This file has the settings of a process that runs nodes of many regions.

import (
	"slices"
	"strings"
	"time"

	"gongji/internal/bilingual"
)

// Host is what gateway host is told on its command line. Each of its nodes has a Config of its own.
type Host struct {
	Dir            string        // has CODE/gateway.yaml for each region
	Listen         []string      // host:port of the listeners that the regions share
	Monitor        string        // host:port of /metrics and /regions
	Interval       time.Duration // between two looks at Dir, and at who leads
	GCPercent      int           // of the Go runtime
	MemoryLimitMiB int           // soft limit of the Go runtime; 0: none
}

// Validate returns nil, or ErrInvalid with every fault and its flag.
func (h Host) Validate() error {
	var p problems
	p.checkPair(h.Dir != "", "--dir", "is missing", "未指定")
	seen := map[string]bool{}
	for _, addr := range append([]string{h.Monitor}, h.Listen...) {
		port := addr[strings.LastIndex(addr, ":")+1:]
		if !isHostPort(addr) || port[0] < '1' || seen[port] {
			p.addError("--listen, --monitor", bilingual.Errorf(
				"%q: must be host:port, and each address must have a different port", "应为 主机:端口，端口不得重复", addr))
		}
		seen[port] = true
	}
	checkRange(&p, "--interval", h.Interval, 50*time.Millisecond, time.Minute)
	checkRange(&p, "--gc-percent", h.GCPercent, 10, 2000)
	checkRange(&p, "--memory-limit-mib", h.MemoryLimitMiB, 0, 1<<20)
	return p.err()
}

// CheckNodeNames returns why a certificate of tls.ca_file with these DNS names is not that of a node of this region.
// Without tls.shared_ca every one is.
func (c Config) CheckNodeNames(names []string) error {
	isForeign := func(name string) bool { return !strings.HasPrefix(name, c.Region+".") }
	if !c.TLS.SharedCA || len(names) > 0 && !slices.ContainsFunc(names, isForeign) {
		return nil
	}
	return bilingual.Errorf(
		"the certificate is for %q: with tls.shared_ca, issue a certificate whose names all have the form %s.HOST",
		"启用 tls.shared_ca 时，证书中的名称须均为 %[2]s.主机名", names, c.Region)
}
