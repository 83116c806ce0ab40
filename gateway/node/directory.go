package node

// This file takes in newer directories, and checks their certificates.

import (
	"bytes"
	"context"
	"log/slog"
	"slices"

	"gongji/federation"
	"gongji/gateway/internal/cluster/directorywatch"
	"gongji/gateway/internal/cluster/upkeep"
	"gongji/gateway/internal/ops/overview"
	"gongji/gateway/internal/support/textfile"
	"gongji/gateway/trust"
)

// openTrust opens the watch for keys and certificates that expire, and has the sealer sign with the keys that the
// directory in force lists.
func (n *Node) openTrust() error {
	files := n.watchCertificateFiles()
	watch, err := trust.NewWatch(trust.WatchConfig{
		Self: n.self, Directory: func() *federation.Directory { return n.ledger.InForce().Directory },
		Own: n.addCertificateExpiries(func() []trust.Expiry {
			return slices.Concat(
				n.listPeerExpiries(),
				files(),
				n.busWatch.listExpiries(),
				n.listServerExpiries(),
				overview.ListExpiries(n.ledger.InForce(), n.deps.Clock()),
			)
		}),
		Now: n.deps.Clock, Audit: n.queueAudit, Leads: n.isLeader,
	}, n.registry)
	n.expiries = watch
	n.sealer.ownKeys = func() []federation.Key {
		in := n.ledger.InForce()
		return upkeep.ListSignKeys(&in, n.deps.Clock(), n.deps.Settled)
	}
	n.sealer.lastKey = func() (string, error) {
		in := n.ledger.InForce()
		return upkeep.ChooseLastKey(&in, n.guard, n.deps.Clock())
	}
	return err
}

// judgeCertificates refuses a directory with wrong certificates, even if the root has signed it. It audits each
// directory only once, because the file is read every few seconds.
func (n *Node) judgeCertificates(ctx context.Context, next, present *federation.Directory) error {
	problems := n.certificateProblems(next, present)
	if digest := next.Digest(); digest != n.auditedDirectory {
		n.auditedDirectory = digest
		for _, p := range problems {
			n.writeAudit(ctx, "directory_certificate", slog.Uint64("version", next.Version()),
				slog.String("member", string(p.Region)), slog.String("key", p.KeyID), slog.String("reason", string(p.Reason)),
				slog.Bool("refused", !p.Warning))
		}
	}
	return trust.Refused(problems)
}

// certificateProblems returns what is wrong with a directory's certificates. present is the directory in force, or nil.
func (n *Node) certificateProblems(next, present *federation.Directory) []trust.Problem {
	var before *federation.DirectoryData
	if present != nil {
		before = new(present.Data())
	}
	problems := trust.CheckDirectory(n.sealer.suite, next.Data(), before, n.deps.Clock())
	if n.cfg.Directory.RequireCertificates {
		problems = append(problems, trust.Require(next.Data())...)
	}
	return problems
}

// openDirectoryWatch opens the watch for newer directories: on the bus, if it carries them, and in the file.
func (n *Node) openDirectoryWatch() error {
	metrics, err := directorywatch.NewMetrics(n.registry, n.ledger, n.deps.Clock)
	if err != nil {
		return err
	}
	board, _ := n.bus.(federation.Board) // a bus in a simulation may have none
	n.directoryWatch, err = directorywatch.New(directorywatch.Deps{
		Log: n.log, Ledger: n.ledger, Sealer: n.sealer, Roots: n.roots, Board: board, File: n.directoryFile,
		Now: n.deps.Clock, Logger: n.deps.Logger, Audit: n.queueAudit, Metrics: metrics, Judge: n.judgeCertificates,
	})
	return err
}

// directoryFile returns the directory of Deps, or reads the one that the configuration names.
func (n *Node) directoryFile() ([]byte, error) {
	if n.deps.Directory != nil {
		return n.deps.Directory, nil
	}
	signed, err := textfile.Read(n.cfg.Directory.File, federation.DirectoryMax)
	return bytes.TrimSpace(signed), err
}
