// Package large is the benchmark of a region with many grants (testnet bench --grants). The region is one node with
// the default tuning, a PostgreSQL core system and continuous backup. testnet/DESIGN.md describes the method.
package large

import (
	"bytes"
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"gongji/internal/bilingual"
	"gongji/testnet/internal/large/family"
	"gongji/testnet/internal/relay"
	"gongji/testnet/topology"
)

// The number of grants is a multiple of GrantsStep, up to GrantsMax.
const (
	GrantsStep = 1000
	GrantsMax  = 10_000_000
)

// The build and the run begin on December 31, this long before midnight.
const (
	buildLead = 23 * time.Hour
	runLead   = 12 * time.Hour
)

// Options says what is measured.
type Options struct {
	Grants     int
	Against    string // a git revision, or a folder with the gateway's source; "": only the working tree runs
	Data       string // keeps the built states for later runs; "": none is kept
	Profiles   string // the folder for CPU and heap profiles; "": none are taken
	BasePort   int
	ClientsMax int
	Window     time.Duration // of a full load
	Phase      time.Duration // for which a job is watched if only its rate is measured
	Long       time.Duration // limits the wait for the last wallet's end; 0: no limit while wallets keep ending
	Progress   io.Writer
}

// side is the run of one of the two programs that are compared.
type side struct {
	Options

	name   string // "tree" or "base"
	dir    string // has the program, and the folder state with the federation and the database
	report *Report
	failed error // what went wrong without ending the run

	clock       topology.Clock
	db          *sql.DB
	connection  string // to the database, without the relay
	relay       relay.Relay
	home, peers *process
	abort       context.CancelCauseFunc // ends the run
	platform    *platform
}

// Run measures the working tree, and then the other side. It must run inside the repository. After an error, the
// report has what was measured, and the error names the folder with the logs.
func Run(ctx context.Context, o Options) (Report, error) {
	report := Report{Grants: o.Grants, Against: o.Against}
	root, err := runCommand(ctx, "go", "list", "-m", "-f", "{{.Dir}}", "gongji")
	if err != nil {
		problem := bilingual.Parenthesized.Errorf("bench: run this command inside the repository, with Go installed",
			"请在源码仓库中运行，并安装 Go")
		return report, fmt.Errorf("%w: %w", problem, err)
	}
	base := o.Against
	if base == "" {
		_, _ = fmt.Fprintln(o.Progress, "Only the working tree runs. To compare, use --against with 342a1137 or a later "+
			"revision (只运行当前源码；如需比较，请用 --against 指定 342a1137 或更新的版本).")
	}
	if _, missing := os.Stat(filepath.Join(base, "go.mod")); base != "" && missing != nil {
		if base, err = runCommand(ctx, "bash", filepath.Join(root, ".ci", "releases", "build"), base); err != nil {
			problem := bilingual.Parenthesized.Errorf("bench: --against needs a source folder or a revision in the git history",
				"--against 应为源码目录或 git 历史中的版本")
			return report, fmt.Errorf("%w: %w", problem, err)
		}
	}
	err = (&side{Options: o, name: "tree", report: &report}).run(ctx, root, root)
	if base != "" && len(report.Rows) > 0 && ctx.Err() == nil {
		err = errors.Join(err, (&side{Options: o, name: "base", report: &report}).run(ctx, root, base))
	}
	if ctx.Err() != nil {
		problem := bilingual.Parenthesized.Errorf("bench: interrupted", "已中断")
		return Report{}, fmt.Errorf("%w: %w", problem, ctx.Err())
	}
	if err == nil {
		_, err = fmt.Fprintln(o.Progress, "The working tree has declined no bill outside the restore, and the core "+
			"system's tables agree (除还原期间外，当前源码没有拒付账单，核心系统的表核对一致).")
	}
	return report, err
}

func (s *side) isTree() bool        { return s.name == "tree" }
func (s *side) program() string     { return filepath.Join(s.dir, "region") }
func (s *side) stateDir() string    { return filepath.Join(s.dir, "state") }
func (s *side) node() topology.Node { return topology.Nodes(s.BasePort)[0] }

func (s *side) layout() topology.Layout {
	return topology.Layout{Dir: filepath.Join(s.stateDir(), "federation")}
}

func (s *side) say(format string, args ...any) {
	_, _ = fmt.Fprintf(s.Progress, s.name+": "+format+"\n", args...) // The results do not depend on these messages.
}

func (s *side) run(ctx context.Context, root, source string) error {
	var err error
	if s.dir, err = os.MkdirTemp("", "gongji-bench-"); err != nil {
		return fmt.Errorf("bench: %w", err)
	}
	interrupted := ctx.Err
	ctx, s.abort = context.WithCancelCause(ctx)
	defer s.abort(nil)
	s.say("Compiling %s into %s.", source, s.dir)
	if err = s.compile(ctx, root, source); err != nil {
		return errors.Join(err, os.RemoveAll(s.dir))
	}
	if err = s.provideState(ctx, source); err == nil { // Otherwise the copy would be written while the node starts.
		_, err = runCommand(ctx, "sync", "-f", s.dir)
	}
	if err == nil {
		err = s.withDatabase(ctx, runLead, s.runScenario)
	}
	if err = errors.Join(s.failed, err, context.Cause(ctx)); err != nil && interrupted() == nil {
		problem := bilingual.Parenthesized.Errorf("bench: %s failed; read the logs in %s, and then delete that folder",
			"运行失败；请查看该目录中的日志，然后删除该目录", s.name, s.dir)
		return fmt.Errorf("%w:\n%w", problem, err)
	}
	return os.RemoveAll(s.dir)
}

// compile builds gateway/testdata/region as if the source had it. The source is not changed.
func (s *side) compile(ctx context.Context, root, source string) error {
	overlay := filepath.Join(s.dir, "overlay.json")
	const region = "gateway/testdata/region/"
	files := map[string]string{}
	for _, name := range []string{"main.go", "seed.go", "core.go", "family/family.go"} {
		files[region+name] = filepath.Join(root, region, name)
	}
	raw, err := json.Marshal(map[string]any{"Replace": files})
	if err = errors.Join(err, os.WriteFile(overlay, raw, 0o600)); err == nil {
		_, err = runCommand(ctx, "go", "build", "-C", source, "-buildvcs=false", "-ldflags=-s -w", "-overlay", overlay,
			"-o", s.program(), "./"+region)
	}
	if err != nil {
		problem := bilingual.Parenthesized.Errorf(
			"bench: failed to build %s; --grants needs revision 342a1137 or a later one",
			"构建失败：--grants 需要 342a1137 或更新的版本", source)
		return fmt.Errorf("%w: %w", problem, err)
	}
	return nil
}

// provideState copies a state that was kept, or builds one. Its name has the port, because Raft logs store addresses.
func (s *side) provideState(ctx context.Context, source string) error {
	name := s.name
	if !s.isTree() {
		name += "-" + filepath.Base(source)
	}
	kept := filepath.Join(s.Data, fmt.Sprintf("%s-%d-grants-port-%d", name, s.Grants, s.BasePort))
	const passable = 0o711 // PostgreSQL may run as another user.
	if err := os.Chmod(s.dir, passable); err != nil {
		return err
	}
	if _, err := os.Stat(kept); err == nil && s.Data != "" {
		s.say("Copying the state from %s.", kept)
		_, err = runCommand(ctx, "cp", "-a", kept, s.stateDir())
		return err
	}
	s.say("Building the state.")
	err := errors.Join(os.MkdirAll(s.layout().Cores(), 0o700), os.Chmod(s.stateDir(), passable))
	if err == nil && s.Data != "" {
		err = errors.Join(os.MkdirAll(s.Data, 0o700), os.RemoveAll(kept+".partial"))
	}
	if err == nil {
		err = s.withDatabase(ctx, buildLead, s.buildState)
	}
	if err != nil || s.Data == "" {
		return err
	}
	s.say("Keeping the state in %s.", kept)
	if _, err = runCommand(ctx, "cp", "-a", s.stateDir(), kept+".partial"); err != nil {
		return err
	}
	return os.Rename(kept+".partial", kept)
}

func (s *side) buildState(ctx context.Context) error {
	began := time.Now()
	_, err := s.db.ExecContext(ctx, createTables)
	if err == nil {
		_, err = runCommand(ctx, s.program(), s.layout().Dir, "make", strconv.Itoa(s.BasePort))
	}
	if err == nil {
		err = s.migrate(ctx)
	}
	if err != nil {
		return err
	}
	seed := s.command(ctx, "seed", strconv.Itoa(s.Grants))
	seed.Stdout, seed.Stderr = s.Progress, s.Progress
	if err = seed.Run(); err == nil {
		s.say("Built %d grants and %d payments in %.0f s.", s.Grants, s.Grants/family.GrantsPerPayment,
			time.Since(began).Seconds())
	}
	return err
}

func (s *side) command(ctx context.Context, args ...string) *exec.Cmd {
	//nolint:gosec // The benchmark has built this program.
	return exec.CommandContext(ctx, s.program(), append([]string{s.layout().Dir}, args...)...)
}

// gateway runs a command of the side's gateway.
func (s *side) gateway(ctx context.Context, args ...string) error {
	if out, err := s.command(ctx, append([]string{"gateway"}, args...)...).CombinedOutput(); err != nil {
		return fmt.Errorf("gateway %s: %w: %s", strings.Join(args, " "), err, bytes.TrimSpace(out))
	}
	return nil
}

// operate runs such a command against the large region's node.
func (s *side) operate(ctx context.Context, args ...string) error {
	return s.gateway(ctx, append(args, "--admin", s.node().AdminURL())...)
}

func (s *side) migrate(ctx context.Context) error {
	return s.gateway(ctx, "core", "migrate", "--config", s.layout().Config(s.node().ID))
}

func runCommand(ctx context.Context, args ...string) (string, error) {
	out, err := exec.CommandContext(ctx, args[0], args[1:]...).Output() //nolint:gosec // The user has chosen the source.
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		err = fmt.Errorf("%w: %s", err, bytes.TrimSpace(exit.Stderr))
	}
	return strings.TrimSpace(string(out)), err
}
