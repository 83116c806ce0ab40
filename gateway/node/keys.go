package node

// This file opens the region's secret keys, in files or in a key module, and checks while the node runs that they can
// be used.

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"gongji/crypto"
	"gongji/crypto/hsm"
	"gongji/crypto/keyfile"
	"gongji/crypto/secondopinion"
	"gongji/crypto/sm/emm"
	"gongji/gateway/config"
	"gongji/gateway/internal/cluster/rotate"
	"gongji/gateway/internal/fsm/vault"
	"gongji/gateway/internal/support/telemetry"
	"gongji/gateway/internal/support/textfile"
	"gongji/internal/bilingual"
)

const (
	keysEvery      = 5 * time.Second // how often a node checks its credential files
	looksPerReload = 6               // every so many checks it reads the ring again: other processes make and destroy keys
)

// keyWatch is what a node reports about its keys.
type keyWatch struct {
	timingLeak error // why operations with secret keys do not take constant time; nil: they do
	reachable  prometheus.Gauge
	unreadable atomic.Bool // the last reload has failed, so the node would not start again
}

// openKeys opens the region's keys where the configuration says they are.
func (n *Node) openKeys(chosen crypto.Suite) error {
	if err := n.registerKeyMetrics(chosen); err != nil {
		return err
	}
	n.keys = n.deps.Ring
	if n.keys != nil {
		return nil
	}
	if n.cfg.Keys.Module != "" {
		return n.openModule(chosen)
	}
	var opened *keyfile.Ring
	_, err := textfile.NewCache(&n.files, "keys", func() (struct{}, error) {
		kek, failed := n.readKEK()
		switch {
		case failed != nil:
		case opened != nil:
			failed = opened.ChangeKEK(kek)
		default:
			order := crypto.Order{Who: "node " + n.cfg.NodeID, Reason: "rotation"}
			opened, failed = keyfile.Open(n.cfg.Keys.Dir, kek, chosen, keyfile.WithOrder(order), keyfile.WithClock(n.deps.Clock))
		}
		return struct{}{}, failed
	}, n.cfg.Keys.KEKFile, n.cfg.Keys.PassphraseFile)
	if err != nil {
		return err
	}
	n.keys = opened
	n.closers = append(n.closers, opened)
	if err = opened.Health(); err != nil {
		return bilingual.Errorf(
			"node: keys.dir has device keys: serve the folder with gateway-sdf, and set keys.module instead",
			"keys.dir 中有设备密钥：请用 gateway-sdf 提供该目录，并改为设置 keys.module: %w", err)
	}
	return nil
}

// guardKeys creates the guard of the opened keys, and the sealer and the vault that use it.
func (n *Node) guardKeys(chosen crypto.Suite, opinion *secondopinion.Opinion) error {
	n.guard = &keyGuard{KeyKeeper: n.keys, suite: chosen}
	if n.cfg.Keys.VerifyInModule {
		err := crypto.ErrAccess
		if n.guard.verifier, _ = n.keys.(moduleVerifier); n.guard.verifier != nil {
			err = n.guard.testVerify("")
		}
		if err != nil {
			return bilingual.Errorf(
				"node: %s: the module cannot verify signatures: use gateway-sdf with a device that can, or remove the setting",
				"密钥模块无法验签：请使用 gateway-sdf 和支持验签的设备，或删除该设置: %[2]w", "keys.verify_in_module", err)
		}
	}
	n.sealer = newSealer(chosen, n.guard, opinion, n.deps.Random)
	n.sealer.now, n.sealer.confirm = n.deps.Clock, n.guard.confirmSignature
	var err error
	if n.vault, err = vault.New(n.guard, n.sealer.Hash, n.deps.Random); err != nil {
		return err
	}
	if _, inFiles := n.keys.(*keyfile.Ring); !inFiles {
		n.guard.canStall = true
		n.vault.UseModule()
	}
	return nil
}

// openRotator opens the rotation of the keys that protect data at rest.
func (n *Node) openRotator() error {
	metrics, err := rotate.NewMetrics(n.registry)
	if err != nil {
		return err
	}
	timing := rotate.DefaultTiming()
	timing.Rate = n.cfg.Rotation.RecordsPerSecond
	n.rotator, err = rotate.New(rotate.Deps{
		Node: n.cfg.NodeID, Log: n.log, Ledger: n.ledger, Vault: n.vault, Ring: n.keys, HandOver: n.log.HandOver,
		Forget: n.forget, Now: n.deps.Clock, Logger: n.deps.Logger, Metrics: metrics, Audit: n.queueAudit, Timing: timing,
		Folder: markersOf(n.deps.FS, n.cfg.DataDir).Folder, AwaitBackup: n.awaitKit,
	})
	return err
}

// registerKeyMetrics registers the metrics about the keys. It refuses an engine whose timing depends on secret keys,
// unless crypto.variable_time allows it.
func (n *Node) registerKeyMetrics(chosen crypto.Suite) error {
	n.keyWatch.timingLeak = emm.CheckPlatform()
	if chosen.Name() != config.EngineEMM {
		n.keyWatch.timingLeak = ErrVariableTime
	}
	if n.keyWatch.timingLeak != nil && !n.cfg.Crypto.VariableTime {
		return fmt.Errorf("node: crypto.variable_time is not set: %w", n.keyWatch.timingLeak)
	}
	set := telemetry.NewMetricSet(n.registry)
	leaks := set.Gauge("gongji_crypto_variable_time",
		"1 if operations with secret keys are not constant-time (engine gmsm, or a CPU without AES instructions).")
	if n.keyWatch.timingLeak != nil {
		leaks.Set(1)
	}
	n.keyWatch.reachable = set.Gauge("gongji_keys_reached",
		"1 if this node can use the region's keys, 0 if the key module is unavailable.")
	n.keyWatch.reachable.Set(1)
	n.registerListedKeys(set)
	return set.Err()
}

// ErrVariableTime: engine gmsm takes a time that depends on the secret keys, and the configuration does not allow that.
var ErrVariableTime = errors.New("engine gmsm does not process secret keys in constant time")

// openModule connects to the process that has the keys. The engine of this process then works with public keys and
// content keys only.
func (n *Node) openModule(chosen crypto.Suite) error {
	pin, err := n.watchPIN("keys.pin_file", n.cfg.Keys.PINFile)
	if err != nil {
		return err
	}
	o := hsm.Options{Socket: n.cfg.Keys.Socket(), PIN: pin(), Suite: chosen}
	o.ReadPIN = make(map[hsm.Role]func() []byte)
	o.ReadPIN[hsm.RoleUser] = pin
	if n.cfg.Keys.OfficerPINFile != "" {
		if pin, err = n.watchPIN("keys.officer_pin_file", n.cfg.Keys.OfficerPINFile); err != nil {
			return err
		}
		o.Officer, o.ReadPIN[hsm.RoleOfficer] = pin(), pin
	}
	c, err := hsm.Open(o)
	if err != nil {
		return fmt.Errorf("node: keys.module: %w", err)
	}
	n.keys = c
	n.closers = append(n.closers, c)
	return nil
}

func (n *Node) watchPIN(setting, path string) (func() []byte, error) {
	pin, err := textfile.NewCache(&n.files, setting, func() ([]byte, error) { return keyfile.ReadPassphrase(path) }, path)
	if err != nil {
		return nil, fmt.Errorf("node: %s: %w", setting, err)
	}
	return pin.Latest, nil
}

func (n *Node) readKEK() (*keyfile.KEK, error) {
	if n.cfg.Keys.KEKFile != "" {
		return keyfile.ReadKEK(n.cfg.Keys.KEKFile)
	}
	passphrase, err := keyfile.ReadPassphrase(n.cfg.Keys.PassphraseFile)
	if err != nil {
		return nil, err
	}
	defer clear(passphrase)
	return keyfile.PassphraseKEK(passphrase, keyfile.DefaultCost())
}

// monitorKeys warns at the start if operations with secret keys do not take constant time, and then reloads the keys
// and the credential files until ctx ends.
func (n *Node) monitorKeys(ctx context.Context) error {
	if why := n.keyWatch.timingLeak; why != nil {
		n.deps.Logger.WarnContext(ctx, "operations with secret keys are not constant-time",
			slog.String("reason", why.Error()))
		n.writeAudit(ctx, "keys_variable_time", slog.String("reason", "variable_time"))
	}
	ticker := time.NewTicker(keysEvery)
	defer ticker.Stop()
	for looks := 1; ; looks++ {
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return nil
		}
		n.files.Check()
		if looks%looksPerReload != 0 || n.guard.findOutage() != nil {
			continue
		}
		err := n.keys.Reload()
		isUnreadable := err != nil && !errors.Is(err, crypto.ErrAway)
		if known := n.keyWatch.unreadable.Swap(isUnreadable); isUnreadable && !known {
			n.deps.Logger.ErrorContext(ctx, "failed to reload the key ring; retrying",
				slog.String("error", err.Error()))
			n.writeAudit(ctx, "keys_away", slog.String("reason", "away"))
		} else if known && err == nil {
			n.writeAudit(ctx, "keys_back")
		}
	}
}

// reportOutage stores the result of a check. It reports when an outage begins, when its cause becomes known, and when
// it ends.
func (n *Node) reportOutage(ctx context.Context, cause error) {
	if cause != nil && n.cfg.Keys.Module != "" {
		cause = fmt.Errorf("%s: %w", n.cfg.Keys.Module, cause)
	}
	before := n.guard.setOutage(cause)
	if cause != nil || n.keyWatch.unreadable.Load() {
		n.keyWatch.reachable.Set(0)
	} else {
		n.keyWatch.reachable.Set(1)
	}
	if cause != nil && (before == nil || errors.Is(before, errKeysHang) && !errors.Is(cause, errKeysHang)) {
		n.deps.Logger.ErrorContext(ctx, "the region's keys are unavailable", slog.String("error", cause.Error()))
	}
	switch {
	case (cause == nil) == (before == nil):
		return
	case cause != nil:
		n.writeAudit(ctx, "keys_away", slog.String("reason", "away"))
	default:
		n.writeAudit(ctx, "keys_back")
	}
	n.announceLeaving()
}
