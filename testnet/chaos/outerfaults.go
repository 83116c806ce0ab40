package chaos

// This file makes the faults of what the nodes depend on: the broker and the core systems.

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"

	"gongji/internal/bilingual"
	"gongji/testnet/broker"
	"gongji/testnet/cores"
	"gongji/testnet/topology"
)

// startBroker starts the broker's process, and waits for the line by which it says that the port is its own: whoever
// else may listen there must not have topics deleted.
func (d *drill) startBroker(ctx context.Context) error {
	cmd := exec.CommandContext(context.WithoutCancel(ctx), d.Runner.Self, //nolint:gosec // this program
		"broker", "--attached", "--port", strconv.Itoa(d.Runner.Plan.BasePort), "--data", d.layout.Broker())
	cmd.Stderr = d.Runner.Progress
	out, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if _, err = cmd.StdinPipe(); err != nil { // cmd keeps it open until Wait
		return err
	}
	if err = cmd.Start(); err != nil {
		return err
	}
	d.broker = cmd
	if _, err = bufio.NewReader(out).ReadString('\n'); err != nil {
		return bilingual.ChineseFirst.Errorf("the broker failed to start; try --base-port: %w",
			"chaos: 消息总线未能启动，请另选 --base-port", err)
	}
	return broker.CreateTopics(ctx, d.Runner.Plan.Kafka, topology.Topics())
}

func (d *drill) stopBroker() {
	if d.broker != nil {
		kill(d.broker.Process.Pid)
		_ = d.broker.Wait() // it says that it was killed
		d.broker = nil
	}
}

// strikeBroker runs a fault of the broker, and counts its records before and after.
func (d *drill) strikeBroker(ctx context.Context, s *Step, loses bool, fault func() error) (string, error) {
	s.Region = ""
	before, err := broker.CountRecords(ctx, d.Runner.Plan.Kafka, topology.Topics())
	if err != nil {
		return "", err
	}
	if err = fault(); err != nil {
		return "", err
	}
	after, err := broker.CountRecords(ctx, d.Runner.Plan.Kafka, topology.Topics())
	proof := fmt.Sprintf("%d records before, %d after", before, after)
	if err == nil && loses && after >= before {
		err = fmt.Errorf("%w: %s", errNoEffect, proof)
	}
	return proof, err
}

func (d *drill) killBroker(ctx context.Context, s *Step) (string, error) {
	old := d.broker
	proof, err := d.strikeBroker(ctx, s, false, func() error {
		d.stopBroker()
		return errors.Join(d.letLast(ctx, s), d.startBroker(ctx))
	})
	return fmt.Sprintf("the broker exited (%s); %s", old.ProcessState, proof), err
}

func (d *drill) emptyBroker(ctx context.Context, s *Step) (string, error) {
	return d.strikeBroker(ctx, s, true, func() error {
		d.stopBroker()
		return errors.Join(os.RemoveAll(d.layout.Broker()), d.letLast(ctx, s), d.startBroker(ctx))
	})
}

func (d *drill) renewTopics(ctx context.Context, s *Step) (string, error) {
	addr, topics := d.Runner.Plan.Kafka, topology.Topics()
	return d.strikeBroker(ctx, s, true, func() error {
		return errors.Join(broker.DeleteTopics(ctx, addr, topics), broker.CreateTopics(ctx, addr, topics))
	})
}

func (d *drill) freezeCore(ctx context.Context, s *Step) (string, error) {
	s.Region = topology.ServerRegion
	raw, err := os.ReadFile(d.layout.CorePID())
	if err != nil {
		return "", err
	}
	pid, err := strconv.Atoi(strings.TrimSpace(string(raw)))
	if err != nil {
		return "", err
	}
	freeze(pid)
	defer thaw(pid)
	proof := fmt.Sprintf("a request to it got no response within %s", pageWait)
	err = await(ctx, proof, func() bool {
		asking, cancel := context.WithTimeout(ctx, pageWait)
		defer cancel()
		return readPage(asking, "http://"+d.Runner.Plan.CoreAddress()) == nil && asking.Err() != nil
	})
	return proof, errors.Join(err, d.letLast(ctx, s))
}

func (d *drill) lockCore(ctx context.Context, s *Step) (string, error) {
	s.Region = topology.PostgresRegion
	connection, err := os.ReadFile(d.layout.CoreConnection())
	if err != nil {
		return "", err
	}
	waiting, err := cores.LockAccounts(ctx, strings.TrimSpace(string(connection)), func() error {
		return d.letLast(ctx, s)
	})
	if err == nil && waiting == 0 {
		err = errNoEffect
	}
	return fmt.Sprintf("%d queries waited for the lock", waiting), err
}
