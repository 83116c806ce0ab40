package runner

// This file controls the clock and the periodic work of a node. A node in its own process takes the calls on its
// standard input and output, so it opens no port that the gateway's program lacks.

import (
	"context"
	"errors"
	"io"
	"net"
	"net/rpc"
	"sync"
	"sync/atomic"
	"time"

	"gongji/gateway/node"
	"gongji/testnet/topology"
)

const (
	freezeMax  = 5 * time.Second  // a frozen clock continues even if the testnet never sets it
	catchUpMax = 20 * time.Second // for one call; the next one continues the work
)

var errNotRunning = errors.New("the node is not running")

// nodeControl is the node's side. Its exported methods have the form that net/rpc requires.
type nodeControl struct {
	api string // replaces the configured address of the API, unless it is empty

	ahead  atomic.Int64
	frozen atomic.Pointer[freeze]

	mu      sync.Mutex // held during catchUp, so that the node is not closed under it
	catchUp func() (bool, error)
}

type freeze struct {
	over <-chan struct{}
	end  context.CancelFunc
}

func newNodeControl(dir string) (*nodeControl, error) {
	clock, err := topology.ReadClock(dir)
	c := new(nodeControl)
	c.ahead.Store(int64(clock.Ahead))
	return c, err
}

func (c *nodeControl) now() time.Time {
	if f := c.frozen.Load(); f != nil {
		<-f.over
	}
	return time.Now().Add(time.Duration(c.ahead.Load()))
}

// Freeze makes readers of the clock wait for SetClock. All nodes are frozen before the first one is set, so that none
// of them receives a message from the future.
func (c *nodeControl) Freeze(topology.Clock, *bool) error {
	ctx, end := context.WithTimeout(context.Background(), freezeMax)
	c.frozen.Store(&freeze{ctx.Done(), end})
	return nil
}

// SetClock moves the clock forward, and ends a freeze. It ignores an earlier time, which a delayed call may have.
func (c *nodeControl) SetClock(clock topology.Clock, _ *bool) error {
	for old := c.ahead.Load(); old < int64(clock.Ahead); old = c.ahead.Load() {
		c.ahead.CompareAndSwap(old, int64(clock.Ahead))
	}
	if f := c.frozen.Swap(nil); f != nil {
		f.end()
	}
	return nil
}

// CatchUp calls node.Node.CatchUp. It sets the clock first, because a node that was starting may have missed a step.
func (c *nodeControl) CatchUp(clock topology.Clock, leads *bool) error {
	err := c.SetClock(clock, nil)
	c.mu.Lock()
	defer c.mu.Unlock()
	if err != nil || c.catchUp == nil {
		return errNotRunning
	}
	*leads, err = c.catchUp()
	return err
}

// runNode runs a node until ctx ends, and offers it to CatchUp meanwhile.
func (c *nodeControl) runNode(ctx context.Context, n *node.Node, run func(*node.Node, context.Context) error) error {
	ctx, ended := context.WithCancel(ctx)
	defer ended()
	life, stop := context.WithCancel(context.WithoutCancel(ctx))
	defer stop()
	c.setCatchUp(func() (bool, error) {
		select {
		case <-n.Ready():
		default:
			return false, errors.New("the node is not ready")
		}
		call, cancel := context.WithTimeout(ctx, catchUpMax)
		defer cancel()
		return n.CatchUp(call)
	})
	context.AfterFunc(ctx, func() {
		c.setCatchUp(nil)
		stop()
	})
	return run(n, life)
}

func (c *nodeControl) setCatchUp(catchUp func() (bool, error)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.catchUp = catchUp
}

// serve handles calls until the connection ends.
func (c *nodeControl) serve(conn io.ReadWriteCloser) {
	server := rpc.NewServer()
	_ = server.RegisterName("node", c) // fails only for a type without suitable methods
	server.ServeConn(conn)
}

// connect returns a connection to a node in this process. Closing it ends the goroutine that serves it.
func (c *nodeControl) connect() io.ReadWriteCloser {
	ours, theirs := net.Pipe()
	go c.serve(theirs)
	return ours
}

// pipes joins two standard streams into a connection.
type pipes struct {
	io.Reader
	io.WriteCloser
}

// attachControl lets callNode reach a node that is starting, and returns the function that closes the connection.
func (f *Federation) attachControl(id string, conn io.ReadWriteCloser) func() {
	client := rpc.NewClient(conn)
	f.mu.Lock()
	defer f.mu.Unlock()
	f.controls[id], f.started = client, f.clock.Now()
	return func() { _ = client.Close() } // later calls fail
}

// callNode calls a method of a node's nodeControl with the federation's clock.
func (f *Federation) callNode(ctx context.Context, id, method string) (bool, error) {
	f.mu.Lock()
	client, clock := f.controls[id], f.clock
	f.mu.Unlock()
	var result bool
	select {
	case call := <-client.Go("node."+method, clock, &result, nil).Done:
		if _, own := errors.AsType[rpc.ServerError](call.Error); call.Error != nil && !own {
			return false, errNotRunning
		}
		return result, call.Error
	case <-ctx.Done():
		return false, errors.New("the node does not respond")
	}
}
