package main

// This file opens the device and the key folder, and has the commands serve and adopt.

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"runtime"
	"time"

	"golang.org/x/sync/errgroup"

	"gongji/crypto"
	"gongji/crypto/hsm"
	"gongji/crypto/keyfile"
	"gongji/crypto/sdf"
	"gongji/crypto/sm/emm"
	"gongji/internal/daemon"
)

// module is a device that has passed its checks.
type module struct {
	settings *settings
	suite    crypto.Suite
	kek      *keyfile.KEK
	device   *sdf.Device
	timings  []sdf.Timing
	out      io.Writer
}

func openModule(config string, out io.Writer) (*module, error) {
	s, err := readSettings(config)
	if err != nil {
		return nil, err
	}
	m := &module{settings: s, suite: emm.New(), out: out}
	if err = errors.Join(prepareProcess(s.Keys), m.suite.SelfTest()); err != nil {
		return nil, err
	}
	if _, err = os.Stat(s.Keys); err == nil { // A mistyped folder must not pass as one without software keys.
		m.kek, err = s.readKEK()
	}
	if err != nil {
		return nil, explainFolder(err)
	}
	if s.PINFile == "" {
		if s.PIN, err = askSecret("PIN of the device / 设备的 PIN", "pin_file"); err != nil {
			return nil, err
		}
	}
	if m.device, err = sdf.Open(s.Config, m.suite); err != nil {
		return nil, err
	}
	if m.timings, err = m.device.Check(); err != nil {
		m.device.Close()
		return nil, err
	}
	return m, nil
}

func explainFolder(err error) error {
	if errors.Is(err, sdf.ErrSetup) || errors.Is(err, crypto.ErrAway) {
		return err
	}
	return fmt.Errorf("the key folder cannot be opened, so check keys, kek_file, passphrase_file and their permissions "+
		"/ 无法打开密钥目录，请检查 keys、kek_file、passphrase_file 及其权限: %w", err)
}

// withRing opens the key folder, which tests each of its device keys. The journal records changes with the reason.
func (m *module) withRing(reason string, work func(*keyfile.Ring) error) error {
	order := keyfile.WithOrder(crypto.Order{Who: "gateway-sdf", Reason: reason})
	ring, err := keyfile.Open(m.settings.Keys, m.kek, m.suite, keyfile.WithDevice(m.device), order)
	if err != nil {
		return explainFolder(err)
	}
	return errors.Join(work(ring), ring.Close())
}

func (m *module) printf(format string, args ...any) { _, _ = fmt.Fprintf(m.out, format, args...) }

type serve struct{}

// Run serves until ctx ends or all sessions hang.
func (serve) Run(ctx context.Context, m *module) error {
	daemon.IgnoreHangup()
	s := m.settings
	if s.Socket == "" {
		return errors.New("set socket to the path that the nodes have in keys.module / 请将 socket 设为节点 keys.module 中的路径")
	}
	access, err := hsm.OpenAccess(filepath.Join(s.Keys, hsm.AccessFile), m.suite, time.Now)
	if err != nil {
		return err
	}
	if len(access.Roles()) == 0 {
		return fmt.Errorf("first give the node a PIN / 请先为节点设置 PIN: gateway keys pin --role user --keys %s", s.Keys)
	}
	runtime.GOMAXPROCS(countProcessors(runtime.GOMAXPROCS(0), s.Sessions))
	logger := slog.New(slog.NewJSONHandler(m.out, nil))
	if err = emm.CheckPlatform(); err != nil { // The node on this machine decides, with crypto.variable_time.
		logger.WarnContext(ctx, "operations with software keys are not constant-time", slog.String("reason", err.Error()))
	}
	return m.withRing("requested by a session", func(ring *keyfile.Ring) error {
		for _, use := range m.device.PairUses() { // Payments need no spare.
			if _, failed := m.testSpares(ring, use); failed != nil { //nolint:contextcheck // It has the device's timeout.
				logger.WarnContext(ctx, "a spare key pair does not work", slog.String("error", failed.Error()))
			}
		}
		if failed := m.device.CheckPIN(); failed != nil {
			return failed
		}
		group, running := errgroup.WithContext(ctx)
		group.Go(func() error { return m.device.Watch(running, logger) })
		group.Go(func() error {
			return hsm.Module{
				Keys: ring, Access: access, Now: time.Now, Logger: logger, UIDs: s.UIDs, Started: daemon.ReportStarted,
			}.Run(running, s.Socket)
		})
		return group.Wait()
	})
}

// countProcessors gives each session one of Go's processors, because a call into C occupies one while it waits for the
// device. On a small machine, the idle processors' search for work would cost the node more than they gain.
func countProcessors(cores, sessions int) int {
	if cores <= 2 {
		return 1
	}
	return cores + sessions
}

type adopt struct {
	Index *uint32    `placeholder:"N" help:"Index of the key pair. / 密钥对的索引。"`
	Use   crypto.Use `placeholder:"sign|decrypt" help:"Use of the key pair. / 密钥对的用途。"`
	Files bool       `help:"Instead, have the device encrypt the old key files. / 改为由设备加密旧的密钥文件。"`
}

// Validate runs before the device is opened.
func (a *adopt) Validate() error {
	isPair := a.Index != nil && (a.Use == crypto.UseSign || a.Use == crypto.UseDecrypt)
	if a.Files && a.Index == nil && a.Use == "" || !a.Files && isPair {
		return nil
	}
	return errors.New("specify --index with --use sign or --use decrypt, or else only --files " +
		"/ 请同时指定 --index 和 --use sign（或 decrypt），或只指定 --files")
}

// Run may be repeated, and works while the module is serving.
func (a *adopt) Run(m *module) error {
	return m.withRing("adopt", func(ring *keyfile.Ring) error {
		if a.Files {
			ids, err := ring.ProtectFiles()
			m.printf("Key files that the device has now encrypted / 本次由设备加密的密钥文件: %d\n", len(ids))
			return err
		}
		spare, err := m.device.Adopt(a.Use, *a.Index)
		if err != nil {
			return err
		}
		m.printf("%s %x\n", spare.File(), spare.Public)
		if ring.HasUsed(spare.Public) {
			m.printf("This key pair has already been used, so it is no spare. / 该密钥对已被使用，不再是备用密钥对。\n")
		} else {
			m.printf("The key pair works, and is a spare for the next renewal. Adopt it on every node, and back up the " +
				"device. / 该密钥对可用，已登记为下次换钥的备用密钥对。请在每个节点上登记，并备份设备。\n")
		}
		return nil
	})
}
