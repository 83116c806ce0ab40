package node

// This file opens the listeners of a node.

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"

	"golang.org/x/sync/errgroup"

	"gongji/crypto/cert"
	"gongji/gateway/config"
	"gongji/gateway/internal/serving/api"
)

// serveListeners opens the API and the operators' listener and serves both until ctx ends; then requests under way may
// end.
func (n *Node) serveListeners(ctx context.Context) error {
	apiTLS, err := n.serverTLS(n.cfg.APITLS, tls.RequireAndVerifyClientCert)
	if err != nil {
		return err
	}
	front := n.cfg.Front // without files if there is no such listener
	frontTLS, err := n.serverTLS(config.APITLS{
		CertFile: front.CertFile, KeyFile: front.KeyFile, ClientCAFile: front.ClientCAFile, MinTLS: front.MinTLS,
	}, tls.RequireAndVerifyClientCert)
	if err != nil {
		return err
	}
	adminTLS, err := n.serverTLS(n.cfg.AdminTLS, tls.VerifyClientCertIfGiven) // see admin.Server.requireCert
	if err != nil {
		return err
	}
	operators := n.admin.HTTPServer()
	operators.ErrorLog = slog.NewLogLogger(n.deps.Logger.Handler(), slog.LevelInfo) // Standard error could hang.
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return n.serveOn(ctx, n.cfg.Listen.API, n.api.HTTPServer(), apiTLS) })
	if frontTLS != nil {
		g.Go(func() error {
			return n.serveOn(ctx, n.cfg.Listen.APIFront, n.api.FrontServer(front.Pins), frontTLS)
		})
	}
	g.Go(func() error { return n.serveOn(ctx, n.cfg.Listen.Admin, operators, adminTLS) })
	return g.Wait()
}

func (n *Node) certificateHeader() api.CertificateHeader {
	return api.CertificateHeader{Name: n.cfg.Front.CertificateHeader, Read: cert.ReadForwarded}
}

func (n *Node) serveOn(ctx context.Context, addr string, s *http.Server, secured *tls.Config) error {
	l, err := n.openListener(ctx, addr)
	if err != nil {
		return fmt.Errorf("node: listen: %w", err)
	}
	if addr == n.cfg.Listen.Admin {
		// A node that is started twice by mistake fails above, and so leaves the running node's token alone.
		removeToken := n.publishObserverToken()
		defer removeToken()
	}
	if secured != nil {
		if addr != n.cfg.Listen.Admin {
			secured = n.service.PaceHandshakes(secured) //nolint:contextcheck // each handshake has its own
		}
		l = tls.NewListener(l, secured)
	}
	if addr != n.cfg.Listen.Admin { // operators and monitoring are answered to the end
		n.watchDoor(l, s)
	}
	n.certificates.WatchHandshakes(ctx, n.nameListener(addr), s)
	g, work := errgroup.WithContext(ctx)
	g.Go(func() error {
		if served := s.Serve(l); !errors.Is(served, http.ErrServerClosed) && !n.relief.stopping.Load() {
			return fmt.Errorf("node: serve: %w", served)
		}
		return nil
	})
	g.Go(func() error {
		<-work.Done()
		ending, cancel := context.WithTimeout(context.WithoutCancel(ctx), n.cfg.Timing.Shutdown)
		defer cancel()
		return stopServer(ending, s)
	})
	return g.Wait()
}

// stopServer waits for the open requests until ctx ends. A drain may have closed the listener already, and the server
// closes it a second time if Serve has not noticed yet. That is not a failure.
func stopServer(ctx context.Context, s *http.Server) error {
	err := s.Shutdown(ctx)
	if errors.Is(err, context.DeadlineExceeded) {
		err = s.Close() // clients that still wait lose the connection and repeat their request
	}
	if errors.Is(err, net.ErrClosed) {
		return nil
	}
	return err
}
