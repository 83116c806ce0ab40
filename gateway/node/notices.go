package node

// This file connects what posts notices to platforms.

import (
	"context"
	"crypto/x509"
	"fmt"
	"net/http"

	"gongji/gateway/internal/serving/notice"
	"gongji/gateway/internal/support/textfile"
)

func (n *Node) openNotices() error {
	var authorities *x509.CertPool
	var err error
	if file := n.cfg.Notices.CAFile; file != "" {
		if authorities, err = textfile.ReadCertPool(file); err != nil {
			return fmt.Errorf("node: notices.ca_file: %w", err)
		}
	}
	transport := notice.NewTransport(authorities, n.cfg.Notices.AllowLocal)
	n.closers = append(n.closers, idleConnections{transport})
	n.notices, err = notice.NewSender(notice.Deps{
		Log: n.log, Ledger: n.ledger, Sealer: n.sealer, Transport: transport, Now: n.deps.Clock, Logger: n.deps.Logger,
		Registerer: n.registry,
	})
	return err
}

func (n *Node) runNotices(ctx context.Context) error {
	if n.practice {
		return nil
	}
	return n.notices.Run(ctx)
}

// idleConnections are those that a transport keeps open.
type idleConnections struct{ *http.Transport }

// Close closes them.
func (c idleConnections) Close() error {
	c.CloseIdleConnections()
	return nil
}
