package node

// This file reads files again that change while the node runs: certificates of the listeners, and secrets.

import (
	"crypto/tls"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"sync"
	"time"

	"gongji/gateway/config"
	"gongji/gateway/internal/support/textfile"
)

// reloadEvery is the shortest time between two checks of a file.
const reloadEvery = time.Second

// fileCache has a value that was loaded from files, and loads it again when one of them has changed. If that fails, the
// old value stays in force, and the error is logged once for each change. It is safe for concurrent use.
type fileCache[T any] struct {
	paths []string
	load  func() (T, error)
	clock func() time.Time
	log   *slog.Logger

	mu        sync.Mutex
	value     T
	stamps    []fileStamp
	checkedAt time.Time
}

type fileStamp struct {
	at   time.Time
	size int64
}

// newFileCache loads the first value, and fails if that is not possible.
func newFileCache[T any](
	clock func() time.Time, log *slog.Logger, load func() (T, error), paths ...string,
) (*fileCache[T], error) {
	r := &fileCache[T]{paths: paths, load: load, clock: clock, log: log}
	r.stamps = r.readStamps()
	var err error
	r.value, err = load()
	return r, err
}

func (r *fileCache[T]) readStamps() []fileStamp {
	out := make([]fileStamp, len(r.paths))
	for i, p := range r.paths {
		if info, err := os.Stat(p); err == nil {
			out[i] = fileStamp{info.ModTime(), info.Size()}
		}
	}
	return out
}

// get returns the current value.
func (r *fileCache[T]) get() T {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := r.clock()
	if passed := now.Sub(r.checkedAt); passed >= 0 && passed < reloadEvery {
		return r.value
	}
	r.checkedAt = now
	stamps := r.readStamps()
	if slices.Equal(stamps, r.stamps) {
		return r.value
	}
	r.stamps = stamps
	value, err := r.load()
	if err != nil {
		r.log.Error("failed to reload changed files; the previous contents remain in use",
			slog.Any("files", r.paths), slog.String("error", err.Error()))
		return r.value
	}
	r.value = value
	r.log.Info("reloaded changed files", slog.Any("files", r.paths))
	return value
}

// serverTLS returns the configuration of a TLS 1.3 server, or nil without files: then the listener speaks plain HTTP,
// on loopback or behind what the operator named. With ClientCAFile, clients are asked for certificates as auth says.
// Changed files are read again for the next connection.
func (n *Node) serverTLS(of config.APITLS, auth tls.ClientAuthType) (*tls.Config, error) {
	if of.CertFile == "" {
		return nil, nil //nolint:nilnil // plain HTTP
	}
	paths := []string{of.CertFile, of.KeyFile}
	if of.ClientCAFile != "" {
		paths = append(paths, of.ClientCAFile)
	}
	cached, err := newFileCache(n.deps.Clock, n.deps.Logger, func() (*tls.Config, error) {
		cert, err := textfile.ReadKeyPair(of.CertFile, of.KeyFile)
		if err != nil {
			return nil, fmt.Errorf("node: api tls: %w", err)
		}
		c := &tls.Config{Certificates: []tls.Certificate{cert}, MinVersion: tls.VersionTLS13}
		if of.ClientCAFile == "" {
			return c, nil
		}
		if c.ClientCAs, err = textfile.ReadCertPool(of.ClientCAFile); err != nil {
			return nil, err
		}
		c.ClientAuth = auth
		// A session ticket would let a client in whose certificate the present authorities may no longer accept.
		c.SessionTicketsDisabled = true
		return c, nil
	}, paths...)
	if err != nil {
		return nil, err
	}
	return &tls.Config{
		MinVersion:         tls.VersionTLS13,
		GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) { return cached.get(), nil },
	}, nil
}
