package chaos

// This file makes the faults of a node's process, network and clock.

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"regexp"
	"slices"
	"time"

	"gongji/gateway/client"
	"gongji/internal/bilingual"
	"gongji/testnet/poll"
	"gongji/testnet/runner"
	"gongji/testnet/topology"
)

const (
	pageWait  = 2 * time.Second
	pageMax   = 8 << 20
	clockJump = 10 * time.Minute
	clockStep = 20 * time.Second
)

var errNoEffect = bilingual.ChineseFirst.Errorf("the fault had no effect", "故障未生效")

// readPage returns nil unless the page is answered with 200.
func readPage(ctx context.Context, url string) []byte {
	ctx, cancel := context.WithTimeout(ctx, pageWait)
	defer cancel()
	body, err := poll.Get(ctx, http.DefaultClient, url)
	if err != nil {
		return nil
	}
	page, err := io.ReadAll(io.LimitReader(body, pageMax))
	if errors.Join(err, body.Close()) != nil {
		return nil
	}
	return page
}

// showsMetric reports whether a series of a node's metrics is at least 1.
func showsMetric(ctx context.Context, n topology.Node, series string) bool {
	return regexp.MustCompile(`\n` + regexp.QuoteMeta(series) + ` [1-9]`).Match(readPage(ctx, n.APIURL()+"/metrics"))
}

// awaitMetric waits until a node shows a series, and says so.
func awaitMetric(ctx context.Context, n topology.Node, series string) (string, error) {
	proof := n.ID + " showed `" + series + "`"
	return proof, await(ctx, proof, func() bool { return showsMetric(ctx, n, series) })
}

func (d *drill) listNodes(region, without string) []topology.Node {
	return slices.DeleteFunc(d.Runner.Plan.Nodes(), func(n topology.Node) bool {
		return n.Region != region || n.ID == without
	})
}

func (d *drill) awaitLeader(ctx context.Context, region, without string) (topology.Node, error) {
	var leader topology.Node
	err := await(ctx, "a new leader of "+region, func() bool {
		return slices.ContainsFunc(d.listNodes(region, without), func(n topology.Node) bool {
			leader = n
			return showsMetric(ctx, n, "consensus_leader")
		})
	})
	return leader, err
}

// awaitSuccessor waits until another node than the victim leads, and the fault has lasted for its time.
func (d *drill) awaitSuccessor(ctx context.Context, s *Step) (string, error) {
	next, err := d.awaitLeader(ctx, s.Region, s.victim.ID)
	if err != nil {
		return "", err
	}
	s.LeaderAfter = time.Since(s.Began).Seconds()
	return next.ID + " took over from " + s.victim.ID, d.letLast(ctx, s)
}

// awaitRetreat is awaitSuccessor for a victim that has to show why it does not lead.
func (d *drill) awaitRetreat(ctx context.Context, s *Step, series string) (string, error) {
	if _, err := d.awaitSuccessor(ctx, s); err != nil {
		return "", err
	}
	return awaitMetric(ctx, s.victim, series)
}

// killNodes kills nodes, and keeps them down while a function runs.
func (d *drill) killNodes(ctx context.Context, nodes []topology.Node, during func() (string, error)) (string, error) {
	defer func() {
		for _, n := range nodes {
			d.federation.KeepDown(n.ID, false)
		}
	}()
	for _, n := range nodes {
		d.federation.KeepDown(n.ID, true)
		kill(d.federation.PID(n.ID))
	}
	for _, n := range nodes {
		if err := await(ctx, n.ID+" exits", func() bool { return d.federation.PID(n.ID) == 0 }); err != nil {
			return "", err
		}
	}
	return during()
}

func (d *drill) killLeader(ctx context.Context, s *Step) (string, error) {
	return d.killNodes(ctx, []topology.Node{s.victim}, func() (string, error) { return d.awaitSuccessor(ctx, s) })
}

func (d *drill) killRegion(ctx context.Context, s *Step) (string, error) {
	proof, err := d.killNodes(ctx, d.listNodes(s.Region, ""), func() (string, error) {
		return "all processes of " + s.Region + " exited", d.letLast(ctx, s)
	})
	if err == nil {
		_, err = d.awaitLeader(ctx, s.Region, "")
		s.LeaderAfter = time.Since(s.Began).Seconds()
	}
	return proof, err
}

func (d *drill) freezeLeader(ctx context.Context, s *Step) (string, error) {
	pid := d.federation.PID(s.victim.ID)
	freeze(pid)
	defer thaw(pid)
	return d.awaitSuccessor(ctx, s)
}

// cutRules drop on input, so that the sender gets no error, as with a broken cable.
const cutRules = `add table ip chaos
add chain ip chaos cut { type filter hook input priority 0; }
add counter ip chaos dropped
add rule ip chaos cut ip saddr %[1]s counter name dropped drop
add rule ip chaos cut ip daddr %[1]s counter name dropped drop
add rule ip chaos cut tcp sport %[2]s counter name dropped drop
add rule ip chaos cut tcp dport %[2]s counter name dropped drop`

func (d *drill) cutLeader(ctx context.Context, s *Step) (string, error) {
	source, err := runner.SourceAddress(s.victim.Peer)
	if err != nil {
		return "", err
	}
	_, port, _ := net.SplitHostPort(s.victim.Peer) // SourceAddress has read it
	if _, err = runTool(ctx, "nft", fmt.Sprintf(cutRules, source, port)); err != nil {
		return "", err
	}
	proof, err := d.awaitSuccessor(ctx, s)
	if err != nil {
		return "", err // the rules end with the namespace
	}
	counter, err := runTool(ctx, "nft", "list counter ip chaos dropped")
	dropped := regexp.MustCompile(`packets ([1-9]\d*)`).FindStringSubmatch(counter)
	if dropped == nil {
		return "", errors.Join(errNoEffect, err)
	}
	_, err = runTool(ctx, "nft", "delete table ip chaos")
	return dropped[1] + " packets dropped; " + proof, err
}

// disturbLeader disturbs the victim until it has given up leading for that reason.
func (d *drill) disturbLeader(ctx context.Context, s *Step, with runner.Disturbance, reason string) (string, error) {
	if err := d.federation.Disturb(s.victim.ID, with); err != nil {
		return "", err
	}
	proof, err := d.awaitRetreat(ctx, s, `consensus_leadership_refused{reason="`+reason+`"}`)
	return proof, errors.Join(err, d.federation.Disturb(s.victim.ID, runner.Disturbance{}))
}

func (d *drill) stepClock(ctx context.Context, s *Step) (string, error) {
	proof, err := d.disturbLeader(ctx, s, runner.Disturbance{ClockAhead: clockStep}, "clock_off")
	if err != nil {
		return "", err
	}
	// The log's time stands still until the clocks have caught up, which would spare the next fault its deadlines.
	poll.Pause(ctx, time.Until(s.Began.Add(clockStep+time.Duration(s.LeaderAfter*float64(time.Second)))))
	return proof, ctx.Err()
}

func (d *drill) jumpClock(ctx context.Context, s *Step) (string, error) {
	proof, err := d.disturbLeader(ctx, s, runner.Disturbance{ClockAhead: clockJump}, "clock_jump")
	if err != nil {
		return "", err
	}
	operator, err := client.New(client.Options{Nodes: []string{s.victim.AdminURL()}})
	if err != nil {
		return "", err
	}
	// The way back is a jump too, which the node may see only after an acknowledgement. It looks every second.
	return proof, await(ctx, s.victim.ID+" may lead again", func() bool {
		_, failed := operator.Do(ctx, client.Request{Method: http.MethodPost, Path: "/admin/v1/clock/acknowledge"})
		return failed == nil && poll.Pause(ctx, pageWait) &&
			!showsMetric(ctx, s.victim, `consensus_leadership_refused{reason="clock_jump"}`)
	})
}
