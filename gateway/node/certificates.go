package node

// This file connects the online CAs, and the warnings about the certificates of platforms.

import (
	"slices"
	"strings"
	"time"

	"gongji/gateway/internal/cluster/certkeeper"
	"gongji/gateway/trust"
)

func (n *Node) openCertificates() error {
	c := n.cfg
	d := certkeeper.Deps{
		Log: n.log, InForce: n.ledger.InForce, Ring: n.guard, PeerFile: c.TLS.CertFile, CAFile: c.TLS.CAFile,
		OtherFiles:      []string{c.APITLS.CertFile, c.AdminTLS.CertFile, c.Front.CertFile},
		ChecksPlatforms: c.APITLS.ClientCAFile != "", DoubtsClock: n.clockGuard.IsWaiting,
		Now: n.deps.Clock, Audit: n.queueAudit, Logger: n.deps.Logger, Registerer: n.registry,
	}
	if n.deps.FS == nil { // a simulation writes nothing to the real disk
		d.DataDir = c.DataDir
	}
	if n.practice { // it may share its files with a real node
		d.PeerFile, d.OtherFiles = "", nil
	}
	var err error
	n.certificates, err = certkeeper.New(d)
	return err
}

// addCertificateExpiries adds the online CAs, their roots and the platforms' certificates to the node's own expiries.
// A CA that is in both lists keeps only its more exact kind.
func (n *Node) addCertificateExpiries(own func() []trust.Expiry) func() []trust.Expiry {
	return func() []trust.Expiry {
		added := n.certificates.Expiries()
		return append(slices.DeleteFunc(slices.Clone(own()), func(e trust.Expiry) bool {
			isSame := func(a trust.Expiry) bool { return strings.HasSuffix(e.Name, a.Name) && a.At.Equal(e.At) }
			return (e.Kind == trust.KindNodeAuthority || e.Kind == trust.KindTLSAuthority) && slices.ContainsFunc(added, isSame)
		}), added...)
	}
}

// tlsClock is the clock by which the node verifies the certificates of nodes, platforms and operators. It is nil, which
// stands for the system's, unless a testnet moves the clock.
func (n *Node) tlsClock() func() time.Time {
	if n.deps.ClockJumps {
		return n.deps.Clock
	}
	return nil
}

func (n *Node) nameListener(addr string) string {
	switch addr {
	case n.cfg.Listen.Admin:
		return certkeeper.ListenerAdmin
	case n.cfg.Listen.APIFront:
		return certkeeper.ListenerFront
	}
	return certkeeper.ListenerAPI
}
