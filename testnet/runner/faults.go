package runner

// This file lets package chaos keep a node's process down, and disturb its clock, disk and memory. The hooks are in
// the testnet's node process alone: the gateway's program has none.

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"runtime"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"gongji/gateway/node"
	"gongji/testnet/poll"
)

// Disturbance is what is wrong with a node's machine. With the zero value all is well.
type Disturbance struct {
	ClockAhead time.Duration `json:"clock_ahead"`
	SyncDelay  time.Duration `json:"sync_delay"` // of each sync of log and state; the next disturbance ends it early
	// CityDelay is the round trip between the two sites in one city, and RemoteDelay that to topology.RemoteSite.
	CityDelay   time.Duration `json:"city_delay"`
	RemoteDelay time.Duration `json:"remote_delay"`
	// FlipWord is faulty memory: in each command that the node applies, the first letter of this word has a flipped bit.
	FlipWord string `json:"flip_word,omitempty"`
}

// DelayedSync stands in a node's log for each sync that was delayed.
const DelayedSync = `{"msg":"testnet: a sync is delayed"}`

// PID is the id of a node's process, or 0 while it has none.
func (f *Federation) PID(id string) int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.pids[id]
}

// KeepDown says whether a node whose process ends has to wait before it is started again.
func (f *Federation) KeepDown(id string, down bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.down[id] = down
}

// awaitRestart waits until a node may start again, and reports whether ctx still runs.
func (f *Federation) awaitRestart(ctx context.Context, id string) bool {
	for pause := restartPause; poll.Pause(ctx, pause); pause = readyPause {
		f.mu.Lock()
		down := f.down[id]
		f.mu.Unlock()
		if !down {
			return true
		}
	}
	return false
}

// Disturb replaces the disturbance of a node's running process. It needs Options.Hooks, and a federation that is ready.
func (f *Federation) Disturb(id string, d Disturbance) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	return json.NewEncoder(f.inputs[id]).Encode(d)
}

// SourceAddress is the loopback address from which a node with hooks calls its peers, so that a firewall can tell its
// packets from theirs. peer is the address at which it listens to them.
func SourceAddress(peer string) (net.IP, error) {
	a, err := net.ResolveTCPAddr("tcp", peer)
	if err != nil {
		return nil, err
	}
	return net.IPv4(127, 1, byte(a.Port>>8), byte(a.Port)), nil
}

// hooks are the clock and the disk of a node's process.
type hooks struct {
	vfs.FS
	log     io.Writer
	present atomic.Pointer[Disturbance]
}

func newHooks(log io.Writer) *hooks {
	h := &hooks{FS: vfs.Default, log: log}
	h.present.Store(&Disturbance{})
	return h
}

// followInput takes disturbances until the input ends.
func (h *hooks) followInput(input io.Reader) {
	for orders := json.NewDecoder(input); ; {
		var d Disturbance
		if orders.Decode(&d) != nil {
			h.present.Store(&Disturbance{})
			return
		}
		h.present.Store(&d)
	}
}

// installFor puts the hooks under the node that listens to its peers at that address.
func (h *hooks) installFor(peer string, now func() time.Time) (node.Deps, error) {
	source, err := SourceAddress(peer)
	if err != nil {
		return node.Deps{}, err
	}
	vfs.Default = h // with Deps.FS a node takes itself for a simulation, and keeps no archives
	deps := node.Deps{Clock: func() time.Time { return now().Add(h.present.Load().ClockAhead) }}
	deps.WatchCommand = h.flipBits
	if runtime.GOOS == "linux" { // elsewhere loopback may have one address only
		deps.Dial = (&net.Dialer{LocalAddr: &net.TCPAddr{IP: source}}).DialContext
	}
	return deps, nil
}

func (h *hooks) flipBits(_ int, command []byte) {
	if word := []byte(h.present.Load().FlipWord); len(word) > 0 && bytes.Contains(command, word) {
		copy(command, bytes.ReplaceAll(command, word, append([]byte{word[0] ^ 1}, word[1:]...)))
	}
}

// Create makes a file whose syncs can be delayed.
func (h *hooks) Create(name string, c vfs.DiskWriteCategory) (vfs.File, error) {
	return h.wrapFile(h.FS.Create(name, c))
}

// OpenReadWrite opens a file whose syncs can be delayed.
func (h *hooks) OpenReadWrite(name string, c vfs.DiskWriteCategory, o ...vfs.OpenOption) (vfs.File, error) {
	return h.wrapFile(h.FS.OpenReadWrite(name, c, o...))
}

func (h *hooks) wrapFile(f vfs.File, err error) (vfs.File, error) {
	if err != nil {
		return nil, err
	}
	return slowFile{f, h}, nil
}

func (h *hooks) delaySync() {
	d := h.present.Load()
	if d.SyncDelay == 0 {
		return
	}
	_, _ = fmt.Fprintln(h.log, DelayedSync) // without the line the fault counts as one without effect
	for end := time.Now().Add(d.SyncDelay); h.present.Load() == d && time.Now().Before(end); {
		<-time.After(min(readyPause, time.Until(end)))
	}
}

type slowFile struct {
	vfs.File
	hooks *hooks
}

// Sync waits for the delay first.
func (f slowFile) Sync() error {
	f.hooks.delaySync()
	return f.File.Sync()
}

// SyncData waits for the delay first.
func (f slowFile) SyncData() error {
	f.hooks.delaySync()
	return f.File.SyncData()
}
