//go:build integration && unix

package main_test

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"gongji/crypto/sm/emm"
	"gongji/gateway/client"
	"gongji/gateway/client/admin"
	"gongji/gateway/config"
	"gongji/testnet/topology"
)

// TestTestnetStaysUpForARecovery: a region is restored from a backup that lacks a payment, so the books differ
// at the start. It is the center, so the next advance names it again.
func TestTestnetStaysUpForARecovery(t *testing.T) {
	t.Parallel()
	a := startAging(t, makeFolder(t, topology.Plan{}, time.Now()))
	program, saved := programs.Gateway(t), filepath.Join(t.TempDir(), "backup")
	run := func(name string, args ...string) {
		if out, err := exec.CommandContext(t.Context(), name, args...).CombinedOutput(); err != nil {
			t.Fatalf("%q: %v: %s", args, err, out)
		}
	}
	pair, layout := a.pairs[0], topology.Layout{Dir: a.dir}
	home, _ := a.s.Region(pair.Payer.Region)
	a.run("advance", "--days", "1") // The center begins its epoch. Before that, a restore would not halt it.
	makeGrant(t, a.s, pair)
	run(program, "backup", "--now", "--config", layout.Config(home.Nodes[0].ID), "--out", saved)
	a.pay(pair)
	a.interruptTestnet(t)
	for _, n := range home.Nodes {
		c, err := config.Load(layout.Config(n.ID))
		must(t, err)
		must(t, os.RemoveAll(c.DataDir))
		run(program, "restore", "--config", layout.Config(n.ID), "--from", saved)
	}

	a = startAging(t, a.dir)
	run(program, "recovery", "begin", "--reason", "drill", "--admin", home.Nodes[0].Admin)
	run(program, "recovery", "show", "--wait", "2m", "--admin", home.Nodes[0].Admin)
	run(program, "recovery", "finish", "--admin", home.Nodes[0].Admin)
	visit := newClient(t, apiAddresses(a.s, pair.Visit, "")...)
	retryStep(t, func() error { // The peers learn of the end with the next message.
		request := paymentRequest(pair)
		request.VisitDate, request.Confirm = a.s.Today, client.ConfirmAuto
		if p, err := visit.CreatePayment(t.Context(), request); err != nil || p.Status != client.PaymentCaptured {
			return errors.Join(err, fmt.Errorf("%+v", p))
		}
		return nil
	})
	a.run("advance", "--days", "1")
	var alarms admin.Work
	a.readAdmin(home, "alarms", &alarms)
	d, err := topology.ReadDirectory(layout, emm.New().Sum)
	must(t, err)
	if _, epoch := d.Center(); epoch != 2 ||
		slices.ContainsFunc(alarms.Items, func(x admin.WorkItem) bool { return x.State == "center_halted" }) {
		t.Errorf("the center has epoch %d and the alarms %+v", epoch, alarms.Items)
	}
	if out := a.run("check"); out != allOK {
		t.Error(out)
	}
	a.interruptTestnet(t)
}
