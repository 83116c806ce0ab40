//go:build integration && linux

package runbook_test

// This file runs the procedure "Stop a flood" of docs/kafka.md, on a broker with the inboxes of a whole country.

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	fed "gongji/federation"
	"gongji/federation/federationtest/realkafka"
	"gongji/federation/kafkabus"
)

// openBus connects to Kafka as a user whose password is in a file.
func (f *federation) openBus(user, file string) *kafkabus.Bus {
	f.t.Helper()
	bus, err := kafkabus.New(kafkabus.Options{
		Brokers: []string{f.kafka.Addr()}, TLSFiles: kafkabus.TLSFiles{CAFile: f.path("kafka-ca.pem")},
		Login: kafkabus.Login{Mechanism: kafkabus.MechanismSCRAM512, User: user, PasswordFile: f.path(file)},
	})
	must(f.t, err)
	f.t.Cleanup(func() { _ = bus.Close() })
	return bus
}

// fillCountry creates the inboxes, ACLs and quotas of further regions, up to a total of 400.
func (f *federation) fillCountry() []fed.Lane {
	f.t.Helper()
	admin := f.openBus(realkafka.Admin, "admin.password")
	var inboxes []fed.Lane
	for _, r := range f.regions {
		inboxes = append(inboxes, fed.Inbox(fed.Region(r.code)))
	}
	var creating errgroup.Group
	creating.SetLimit(4)
	for len(inboxes) < 400 {
		inbox := fed.Inbox(fed.Region(fmt.Sprint(900000 + len(inboxes))))
		inboxes = append(inboxes, inbox)
		creating.Go(func() error {
			return admin.Make(f.t.Context(), kafkabus.NeedsOf(inbox.To, "User:gongji-"+string(inbox.To), 1))
		})
	}
	must(f.t, creating.Wait())
	return inboxes
}

func isDenied(err error) bool {
	trouble, ok := errors.AsType[*kafkabus.Trouble](err)
	return ok && trouble.Kind == kafkabus.TroubleRight
}

// stopFlood floods Beijing's inbox with Fuzhou's login. Fuzhou cannot read that inbox, and the other regions
// keep paying each other. The Kafka administrator identifies Fuzhou, denies its writes, and allows them again.
func (f *federation) stopFlood() {
	f.t.Helper()
	inboxes := f.fillCountry()
	member := f.openBus("gongji-"+f.fuzhou.code, filepath.Join(f.fuzhou.nodes[0].folder, "kafka-password"))
	target := fed.Inbox(fed.Region(f.beijing.code))
	await(f.t, "400 inboxes", func() error { return member.Ready(f.t.Context(), inboxes) })
	if _, _, err := member.Fetch(f.t.Context(), target, 0); !isDenied(err) {
		f.t.Fatalf("Fuzhou read the inbox of Beijing: %v", err)
	}
	ctx, cancel := context.WithCancel(f.t.Context())
	defer cancel()
	var denied atomic.Bool
	go func() {
		for junk := make([]byte, 64<<10); ctx.Err() == nil && !denied.Load(); {
			denied.Store(isDenied(member.Publish(ctx, target, junk)))
		}
	}()
	await(f.t, "the quota does not throttle the flood", func() error {
		if troubles, err := member.Look(ctx, nil); len(troubles) == 0 || troubles[0].Kind != kafkabus.TroubleQuota {
			return errors.Join(errors.New("no quota is reported"), err, troubles)
		}
		return nil
	})
	f.pay(f.beijing, f.bill(f.beijing, f.shanghai.child, "10.00", "auto"), "captured")
	f.pay(f.shanghai, f.bill(f.shanghai, f.beijing.child, "10.00", "auto"), "captured")

	must(f.t, f.kafka.WriteTools(f.dir))
	steps := readSection(f.t, "kafka.md", "Stop a flood").blocks(4)
	metrics := ""
	for _, n := range f.beijing.nodes {
		metrics += f.run("", fill(f.t, steps[0], "URL", n.admin))
	}
	if !regexp.MustCompile(`result="malformed"} [1-9]`).MatchString(metrics) {
		f.t.Fatalf("Beijing does not count the flood:\n%s", metrics)
	}
	tools := "PATH=$PWD:$PATH\n"
	rates := f.run("", tools+fill(f.t, steps[1], "HOST:9999", f.kafka.JMXAddr()))
	if first := regexp.MustCompile(`user=(gongji-\d+)`).FindString(rates); !strings.HasSuffix(first, f.fuzhou.code) {
		f.t.Fatalf("Fuzhou is not the first in:\n%s", rates)
	}
	f.run("", tools+fill(f.t, steps[2], "HOST:PORT", f.kafka.Addr()))
	await(f.t, "the flood continues", func() error {
		if !denied.Load() {
			return errors.New("the broker accepts its records")
		}
		return nil
	})
	check := "gateway kafka check --config " + filepath.Join(f.fuzhou.nodes[0].folder, "gateway.yaml")
	f.run("", check+" || true", "right: .*gongji.in.110000")
	f.pay(f.shanghai, f.bill(f.shanghai, f.beijing.child, "10.00", "auto"), "captured")
	f.run("", tools+fill(f.t, steps[3], "HOST:PORT", f.kafka.Addr()))
	f.retry("", check)
}
