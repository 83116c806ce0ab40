// Package device keeps the keys of the testnet's regions in a GM/T 0018 device. It runs one gateway-sdf for each
// region, so the testnet itself loads no library and stays statically linked.
//
// The regions use the key pairs at the indexes 1, 2 and 3. The programs inherit the working directory and the
// environment, where libraries look for their own settings.
package device

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"go.yaml.in/yaml/v3"

	"gongji/crypto"
	"gongji/crypto/hsm"
	"gongji/crypto/sm/emm"
	"gongji/gateway/config"
	"gongji/gateway/usage"
	"gongji/testnet/internal/programs"
	"gongji/testnet/poll"
	"gongji/testnet/topology"
)

// AheadMax limits the testnet's clock, because a key module rejects data keys for a month far from its own date.
const AheadMax = 30 * 24 * time.Hour

// Files of a region's folder.
const (
	configName     = "sdf.yaml"
	logName        = "sdf.log"
	userPINName    = "user-pin"
	officerPINName = "officer-pin"
)

const (
	startWait    = time.Minute
	startPause   = 20 * time.Millisecond
	stopWait     = 10 * time.Second
	restartPause = time.Second
)

// statusSetup is the exit status with which gateway-sdf asks for a person, for example after a wrong PIN.
const statusSetup = 78

// Modules are the key modules of one federation. Its methods must not be called concurrently.
type Modules struct {
	layout   topology.Layout
	settings topology.Settings // of sdf.yaml, for all regions
	program  string
	// temporary has the sockets, because the path of a data folder may be too long for one.
	temporary string
	stops     []context.CancelFunc
	running   sync.WaitGroup
	exits     chan error
}

// New checks the options, and finds or builds gateway-sdf. It does not touch the device or the data folder dir.
// The caller must call Close.
func New(ctx context.Context, dir string, o Options) (*Modules, error) {
	settings, err := o.readSettings()
	if err != nil {
		return nil, err
	}
	m := &Modules{layout: topology.Layout{Dir: dir}, settings: settings, exits: make(chan error, len(topology.Regions()))}
	if m.temporary, err = os.MkdirTemp("", "sdf"); err != nil {
		return nil, err
	}
	if m.program, err = programs.Find(ctx, "gongji/crypto/cmd/"+programName, m.temporary); err != nil {
		return nil, errors.Join(err, m.Close())
	}
	return m, nil
}

// Make creates a federation like topology.Make, but with device keys. It leaves the modules running.
func (m *Modules) Make(ctx context.Context, plan topology.Plan, more ...topology.Person) error {
	index := 0
	// The regions start in turn, so only the first one tries a wrong PIN.
	err := topology.MakeWithModules(m.layout.Dir, plan, time.Now(), func(region string) (*hsm.Client, error) {
		index++
		if failed := m.createKeyFolder(ctx, region, index); failed != nil {
			return nil, failed
		}
		if failed := m.start(ctx, region); failed != nil {
			return nil, failed
		}
		pin, failed := os.ReadFile(m.path(region, userPINName))
		if failed != nil {
			return nil, failed
		}
		return hsm.Open(hsm.Options{Socket: m.socket(region), PIN: pin, Suite: emm.New()})
	}, more...)
	if err != nil {
		return err
	}
	return m.connectNodes(plan)
}

// Resume starts the modules of a folder that Make has created.
func (m *Modules) Resume(ctx context.Context, plan topology.Plan) error {
	for _, r := range topology.Regions() {
		if err := m.writeConfig(r.Code); err != nil {
			return err
		}
		if err := m.start(ctx, r.Code); err != nil {
			return err
		}
	}
	return m.connectNodes(plan)
}

// Watch returns an error when a module has exited and is not restarted, or nil when ctx ends.
func (m *Modules) Watch(ctx context.Context) error {
	select {
	case err := <-m.exits:
		return err
	case <-ctx.Done():
		return nil
	}
}

// Close stops the modules. Stop the nodes first.
func (m *Modules) Close() error {
	for _, stop := range m.stops {
		stop()
	}
	m.running.Wait()
	return os.RemoveAll(m.temporary)
}

func (m *Modules) path(region, name string) string {
	return filepath.Join(m.layout.Region(region), name)
}
func (m *Modules) socket(region string) string { return filepath.Join(m.temporary, region) }

func (m *Modules) writeConfig(region string) error {
	file := maps.Clone(m.settings)
	file["keys"], file["kek_file"], file["socket"] = "keys", "kek", m.socket(region)
	if file[pinSetting] == nil {
		file[pinSetting] = testPINName
	}
	raw, err := yaml.Marshal(file)
	if err != nil {
		return err
	}
	return topology.WriteFile(m.path(region, configName), raw)
}

// createKeyFolder prepares an empty key folder with the nodes' PINs, and adopts the key pairs at index.
func (m *Modules) createKeyFolder(ctx context.Context, region string, index int) error {
	if err := os.MkdirAll(m.path(region, "keys"), 0o700); err != nil {
		return err
	}
	err := errors.Join(m.writeConfig(region), m.setPINs(region))
	if err == nil && m.settings[pinSetting] == nil {
		err = topology.WriteFile(m.path(region, testPINName), []byte(testPIN))
	}
	if err == nil {
		err = m.adopt(ctx, region, index, crypto.UseSign)
	}
	if decrypt := m.settings["decrypt"]; err == nil && decrypt != nil && decrypt != "software" {
		err = m.adopt(ctx, region, index, crypto.UseDecrypt)
	}
	return err
}

func (m *Modules) setPINs(region string) error {
	access, err := hsm.OpenAccess(filepath.Join(m.path(region, "keys"), hsm.AccessFile), emm.New(), time.Now)
	if err != nil {
		return err
	}
	for role, name := range map[hsm.Role]string{hsm.RoleUser: userPINName, hsm.RoleOfficer: officerPINName} {
		pin := []byte(rand.Text())
		err = errors.Join(err, access.SetPIN(role, pin), topology.WriteFile(m.path(region, name), pin))
	}
	return err
}

func (m *Modules) command(ctx context.Context, region string, args ...string) *exec.Cmd {
	//nolint:gosec // It is gateway-sdf.
	cmd := exec.CommandContext(ctx, m.program, append(args, "--config", m.path(region, configName))...)
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) }
	cmd.WaitDelay, cmd.SysProcAttr = stopWait, processAttributes()
	return cmd
}

func (m *Modules) adopt(ctx context.Context, region string, index int, use crypto.Use) error {
	out, err := m.command(ctx, region, "adopt", "--index", strconv.Itoa(index), "--use", string(use)).CombinedOutput()
	if err != nil {
		return usage.Errorf("failed to use the device's key pair at index %d (%w); "+
			"check pin_file and the other settings of --sdf-config before you retry:\n%s", index, err, bytes.TrimSpace(out))
	}
	return nil
}

// start returns when a region's module listens. The module runs until Close.
func (m *Modules) start(ctx context.Context, region string) error {
	log, err := os.Create(m.path(region, logName))
	if err != nil {
		return err
	}
	life, stop := context.WithCancel(context.WithoutCancel(ctx))
	m.stops = append(m.stops, stop)
	var started atomic.Bool
	m.running.Go(func() { m.exits <- errors.Join(m.runModule(life, region, log, &started), log.Close()) })
	ctx, cancel := context.WithTimeout(ctx, startWait)
	defer cancel()
	for len(m.exits) == 0 {
		if said, _ := os.ReadFile(log.Name()); bytes.Contains(said, []byte("key module started")) {
			started.Store(true)
			return nil
		}
		if !poll.Pause(ctx, startPause) {
			return usage.Errorf("gateway-sdf did not start (%w); see %s", ctx.Err(), log.Name())
		}
	}
	return <-m.exits
}

// runModule restarts a module that has started once, as its systemd unit does. It always returns an error, which has
// the last line of the log.
func (m *Modules) runModule(ctx context.Context, region string, log *os.File, started *atomic.Bool) error {
	runtime.LockOSThread() // The module is killed when the thread that started it ends.
	defer runtime.UnlockOSThread()
	var err error
	for again := true; again; {
		cmd := m.command(ctx, region, "serve")
		cmd.Stdout, cmd.Stderr = log, log
		err = cmd.Run()
		exit := cmd.ProcessState
		again = started.Load() && exit != nil && exit.ExitCode() != statusSetup && poll.Pause(ctx, restartPause)
	}
	said, _ := os.ReadFile(log.Name()) // The error names the file anyway.
	said = bytes.TrimSpace(said)
	return errors.Join(
		usage.Errorf("gateway-sdf has exited; see %s:\n%s", log.Name(), said[bytes.LastIndexByte(said, '\n')+1:]), err)
}

func (m *Modules) connectNodes(plan topology.Plan) error {
	return topology.EditConfigs(m.layout, plan, func(n topology.Node) topology.Settings {
		return topology.Settings{"keys": topology.Settings{
			"dir": "", "kek_file": "", "module": config.ModuleScheme + m.socket(n.Region),
			"pin_file": m.path(n.Region, userPINName), "officer_pin_file": m.path(n.Region, officerPINName),
		}}
	})
}
