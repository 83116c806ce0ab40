package node

// This file connects what posts notices to platforms.

import (
	"cmp"
	"context"
	"crypto/x509"
	"fmt"
	"net/http"
	"sync"

	"gongji/gateway/internal/serving/notice"
	"gongji/gateway/internal/support/textfile"
)

func (n *Node) openNotices() error {
	roots, err := n.watchAuthorities("notices.ca_file", n.cfg.Notices.CAFile)
	if err != nil {
		return fmt.Errorf("node: notices.ca_file: %w", err)
	}
	transport := &noticeTransport{roots: roots, web: notice.NewTransport(roots.Get(), n.cfg.Notices.AllowLocal)}
	n.closers = append(n.closers, transport)
	n.notices, err = notice.NewSender(notice.Deps{
		Log: n.log, Ledger: n.ledger, Sealer: n.sealer, Now: n.deps.Clock, Logger: n.deps.Logger, Registerer: n.registry,
		Transport: cmp.Or[http.RoundTripper](n.deps.NoticeTransport, transport),
	})
	return err
}

func (n *Node) runNotices(ctx context.Context) error {
	if n.practice {
		return nil
	}
	return n.notices.Run(ctx)
}

// noticeTransport calls platforms with the current authorities.
type noticeTransport struct {
	roots *textfile.Cache[*x509.CertPool]

	mu  sync.Mutex
	web *http.Transport
}

func (t *noticeTransport) current() *http.Transport {
	t.mu.Lock()
	defer t.mu.Unlock()
	if roots := t.roots.Get(); roots != t.web.TLSClientConfig.RootCAs {
		t.web.CloseIdleConnections()
		t.web = t.web.Clone()
		t.web.TLSClientConfig.RootCAs = roots
	}
	return t.web
}

// RoundTrip implements http.RoundTripper.
func (t *noticeTransport) RoundTrip(q *http.Request) (*http.Response, error) {
	return t.current().RoundTrip(q)
}

// Close closes the idle connections.
func (t *noticeTransport) Close() error {
	t.current().CloseIdleConnections()
	return nil
}
