package sqlcore

// This file counts how often the primary has changed. Before the adapter first writes to another server, it raises a
// number there. Replicas receive that number and a former primary does not, so every node can tell them apart. The
// number is a row of the table act, which needs no migration.

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"strconv"
	"sync"
	"sync/atomic"
	"time"
)

// actTakeover is the one row whose subject is the digest of the primary's address, and whose amount is the number.
const actTakeover actKind = "takeover"

type takeover struct {
	number int64
	by     string
}

func (t takeover) isOf(s *server) bool { return t.by == shortDigest(s.address) }

// shortDigest makes any text fit into a part of the column subject.
func shortDigest(text string) string {
	sum := sha256.Sum256([]byte(text))
	return hex.EncodeToString(sum[:16])
}

func (t *tx) readTakeover(ctx context.Context) (takeover, error) {
	row, err := t.readAct(ctx, actTakeover, generationRef)
	return takeover{row.amount, row.subject}, err
}

// takeOver records that a server is the primary. A region that has never listed several servers gets no row.
func (l *serverList) takeOver(ctx context.Context, s *server, kind TxKind, limit time.Duration) error {
	highest := l.c.takeovers.highest.Load()
	begun, err := s.pool.Begin(ctx, TxProbe, limit)
	if err != nil {
		return err
	}
	defer begun.Close(ctx)
	t, alone := &tx{Tx: begun, c: l.c}, len(l.servers) == 1
	last, err := t.readTakeover(ctx)
	switch {
	case kind == TxProbe && l.Explain(err).Text != "": // the probe moves no money, and it explains the fault better
		return nil
	case err != nil:
		return err
	case last.number < highest && !alone:
		return errFormerPrimary
	case last.number < highest, !last.isOf(s) && (last.number > 0 || !alone):
		next := takeover{max(last.number, highest) + 1, shortDigest(s.address)}
		if err = t.commitTakeover(ctx, last, next); err != nil {
			s.pool.Reset() // the server may have become a standby
			return withoutEffect(err)
		}
		last = next
		l.c.o.Logger.InfoContext(ctx, "this database server is now the primary", slog.String("server", s.address))
	}
	l.c.takeovers.raise(ctx, last.number)
	s.taken.Store(true)
	return nil
}

func (t *tx) commitTakeover(ctx context.Context, last, next takeover) error {
	sql, args := t.c.sql.putTakeover, []any{string(actTakeover), generationRef, next.by, next.number}
	if last.number == 0 {
		sql, args = t.c.sql.newAct, append(args, actDone, "", 0)
	}
	t.Exec(sql, args...)
	standby, err := t.queueServer()(ctx)
	if err != nil {
		return err
	}
	return t.Commit(ctx, standby)
}

// takeoverMemory has the highest number that this node has seen. Its file protects a node that starts while only a
// former primary responds.
type takeoverMemory struct {
	file    string // may be empty
	logger  *slog.Logger
	highest atomic.Int64

	mu    sync.Mutex
	saved int64
}

func (m *takeoverMemory) load(ctx context.Context) {
	f, err := os.Open(m.file)
	if err == nil {
		_, err = fmt.Fscanf(f, "%18d", &m.saved)
		err = errors.Join(err, f.Close())
	}
	m.highest.Store(m.saved)
	m.report(ctx, err)
}

func (m *takeoverMemory) raise(ctx context.Context, number int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	number = max(number, m.highest.Load())
	if m.highest.Store(number); m.file == "" || number == m.saved {
		return
	}
	f, err := os.OpenFile(m.file, os.O_WRONLY|os.O_CREATE, 0o600) // not truncated, so a crash leaves the old number
	if err == nil {
		_, err = f.WriteString(strconv.FormatInt(number, 10) + "\n")
		err = errors.Join(err, f.Sync(), f.Close())
	}
	if m.report(ctx, err); err == nil {
		m.saved = number
	}
}

func (m *takeoverMemory) report(ctx context.Context, err error) {
	if err != nil && !errors.Is(err, fs.ErrNotExist) { // a new node has no folder yet
		m.logger.WarnContext(ctx, "failed to use the file that identifies the database's primary; asking the servers",
			slog.String("file", m.file), slog.String("error", err.Error()))
	}
}
