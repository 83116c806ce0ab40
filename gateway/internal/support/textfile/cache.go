package textfile

// This file reads credential files again when they change while a node runs.

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"gongji/internal/bilingual"
)

const (
	// ReloadEvery is the shortest time between two checks of a file by Cache.Get.
	ReloadEvery = time.Second
	// retryEvery is how often unchanged files are loaded again after a failure, whose cause may be elsewhere.
	retryEvery = 5 * time.Second
	// checkWithin is how long a caller waits for a mount that hangs. Nobody waits again until that check has ended.
	checkWithin = 2 * time.Second
)

// Watch knows the caches of one node. Clock and Logger are required. It is safe for concurrent use.
type Watch struct {
	Clock  func() time.Time
	Logger *slog.Logger

	mu     sync.Mutex
	caches []watched
}

type watched struct {
	setting string
	check   func()
	failing *atomic.Bool
	overdue *atomic.Int32
}

func (w *Watch) list() []watched {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.caches
}

// Check loads the files that have changed, so that a mistake is reported before the file is needed.
func (w *Watch) Check() {
	for _, c := range w.list() {
		c.check()
	}
}

// ListFailing returns the settings whose files were invalid at their last check. It reads no file.
func (w *Watch) ListFailing() []string {
	return w.listSettings(func(c watched) bool { return c.failing.Load() })
}

// ListHanging returns the settings whose check is overdue.
func (w *Watch) ListHanging() []string {
	return w.listSettings(func(c watched) bool { return c.overdue.Load() > 0 })
}

func (w *Watch) listSettings(matches func(watched) bool) []string {
	var settings []string
	for _, c := range w.list() {
		if matches(c) {
			settings = append(settings, c.setting)
		}
	}
	return settings
}

// ListWarnings describes the result of ListFailing.
func (w *Watch) ListWarnings() []string {
	var warnings []string
	for _, setting := range w.ListFailing() {
		warnings = append(warnings, "credentials: a changed file of "+setting+" cannot be used, so its previous "+
			"contents remain in use: see this node's log, and correct it before the next restart / "+setting+
			" 修改后的文件不可用，仍在使用原内容：请查看本节点日志，并在下次重启前更正")
	}
	return warnings
}

// Cache has a value that was loaded from files, and loads it again when one of them has changed. If that fails, the
// previous value stays in use, and the error is logged once for each change. It is safe for concurrent use.
type Cache[T any] struct {
	watch   *Watch
	paths   func() []string
	load    func() (T, error)
	value   atomic.Pointer[T]
	failing atomic.Bool
	overdue atomic.Int32 // checks

	mu                  sync.Mutex
	stamps              []stamp
	checkedAt, loadedAt time.Time
}

// stamp has a digest, because a copy can keep the time and the size of the file that it replaces.
type stamp struct {
	digest [sha256.Size]byte
	mode   fs.FileMode
	empty  bool
}

// NewCache loads the first value, and returns the error of load. Empty paths are ignored. With a nil Watch, the value
// never changes.
func NewCache[T any](w *Watch, setting string, load func() (T, error), paths ...string) (*Cache[T], error) {
	return NewCacheFunc(w, setting, load, func() []string { return paths })
}

// NewCacheFunc is NewCache for files that name other files.
func NewCacheFunc[T any](w *Watch, setting string, load func() (T, error), paths func() []string) (*Cache[T], error) {
	c := &Cache[T]{watch: w, paths: paths, load: load}
	if w != nil {
		c.stamps = c.readStamps()
	}
	value, err := load()
	c.value.Store(&value)
	if err == nil && w != nil {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.caches = append(w.caches, watched{setting, func() { c.Get() }, &c.failing, &c.overdue})
	}
	return c, err
}

func (c *Cache[T]) readStamps() []stamp {
	var stamps []stamp
	for _, path := range c.paths() {
		if info, err := os.Stat(path); err == nil && info.Mode().IsRegular() { // a pipe can be read only once
			data, failed := Read(path, SmallMax)
			if errors.Is(failed, ErrTooLarge) {
				data = sampleLarge(path, info)
			}
			stamps = append(stamps, stamp{sha256.Sum256(data), info.Mode(), failed == nil && len(bytes.TrimSpace(data)) == 0})
			clear(data)
		}
	}
	return stamps
}

// sampleLarge stands for a file that is too large to read at each check. A revocation list ends with its signature.
func sampleLarge(path string, info fs.FileInfo) []byte {
	tail := make([]byte, 4<<10)
	if f, err := Open(path, info.Size()); err == nil {
		_, _ = f.ReadAt(tail, info.Size()-int64(len(tail))) // The load reports a file that cannot be read.
		_ = f.Close()
	}
	return fmt.Append(tail, info.Size(), info.ModTime().UnixNano())
}

// Get returns the value as the files had it at most ReloadEvery ago.
func (c *Cache[T]) Get() T { return c.get(ReloadEvery) }

// Latest returns the value as the files have it now.
func (c *Cache[T]) Latest() T { return c.get(0) }

func (c *Cache[T]) get(age time.Duration) T {
	if c.watch == nil || c.overdue.Load() > 0 {
		return *c.value.Load()
	}
	checked := make(chan struct{})
	go func() {
		defer close(checked)
		c.check(age)
	}()
	select {
	case <-checked:
	case <-time.After(checkWithin):
		c.overdue.Add(1)
		go func() {
			<-checked
			c.overdue.Add(-1)
		}()
	}
	return *c.value.Load()
}

func (c *Cache[T]) check(age time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := c.watch.Clock()
	if now.Sub(c.checkedAt).Abs() < age {
		return
	}
	stamps := c.readStamps()
	changed := !slices.Equal(stamps, c.stamps)
	if c.checkedAt, c.stamps = now, stamps; changed || c.failing.Load() && now.Sub(c.loadedAt).Abs() >= retryEvery {
		c.loadedAt = now
		c.reload(changed)
	}
}

var errEmpty = bilingual.Errorf("a file is empty: write its contents again", "文件为空：请重新写入内容")

func (c *Cache[T]) reload(changed bool) {
	value, err := *c.value.Load(), errEmpty // it is being written, or the disk is full
	if !slices.ContainsFunc(c.stamps, func(s stamp) bool { return s.empty }) {
		value, err = c.load()
	}
	switch c.failing.Store(err != nil); {
	case err == nil:
		c.value.Store(&value)
		c.watch.Logger.Info("reloaded changed files", slog.Any("files", c.paths()))
	case changed:
		c.watch.Logger.Error("failed to reload changed files; the previous contents remain in use",
			slog.Any("files", c.paths()), slog.String("error", err.Error()))
	}
}
