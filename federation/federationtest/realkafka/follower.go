package realkafka

// This file adds brokers to a cluster, and cuts them off from its controller.

import (
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"sync"
)

// Join runs another broker of the same cluster, without a controller of its own. The first one that joins has the node
// id 2, and the next has 3.
func (b *Broker) Join(ctx context.Context, dir string) (*Broker, error) {
	f, err := newBroker(ctx, dir)
	if err != nil {
		return nil, err
	}
	b.joined++
	f.cluster, f.id = b.cluster, 1+b.joined
	if f.line, err = openLine(ctx, fmt.Sprintf("127.0.0.1:%d", b.controller)); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrKafka, err)
	}
	f.replace = []string{
		"process.roles=broker", fmt.Sprintf("node.id=%d", f.id), "controller.quorum.voters=1@" + f.line.Addr().String(),
		fmt.Sprintf("listeners=PLAINTEXT://127.0.0.1:%d", f.port),
	}
	return f, f.formatAndRun(ctx)
}

// Process is the running broker, for a test that stops it for a while.
func (b *Broker) Process() *os.Process { return b.process.Process }

// Isolate cuts a broker that has joined off from the controller, permanently. Clients and brokers still reach it. The
// end of the context of Join does the same.
func (b *Broker) Isolate() { b.line.cut() }

// line forwards a broker's connections to the controller.
type line struct {
	net.Listener

	cut func() // closes the listener and all connections, and waits for their goroutines
}

func openLine(ctx context.Context, controller string) (*line, error) {
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err //nolint:wrapcheck // Join wraps it
	}
	ctx, cancel := context.WithCancel(ctx)
	context.AfterFunc(ctx, func() { _ = listener.Close() })
	var running sync.WaitGroup
	running.Go(func() {
		for {
			near, err := listener.Accept()
			if err != nil {
				return
			}
			running.Go(func() { forward(ctx, near, controller) })
		}
	})
	return &line{Listener: listener, cut: func() { cancel(); running.Wait() }}, nil
}

func forward(ctx context.Context, near net.Conn, address string) {
	defer func() { _ = near.Close() }()
	far, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err != nil {
		return
	}
	stop := context.AfterFunc(ctx, func() { _ = far.Close() })
	defer stop()
	go func() {
		_, _ = io.Copy(far, near)
		_ = far.Close()
	}()
	_, _ = io.Copy(near, far)
}
