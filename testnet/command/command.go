// Package command is the testnet's command line. It parses the flags and calls the other testnet packages.
package command

//go:generate go test . -tags integration -count=1 -run ^TestReferenceIsCurrent$ -rewrite

import (
	"context"
	_ "embed"
	"io"
	"strings"

	"github.com/alecthomas/kong"

	"gongji/gateway/usage"
	"gongji/testnet/chaos"
	"gongji/testnet/hostile"
	"gongji/testnet/narrate"
)

// Errors of a command.
var (
	// ErrUsage: the command line is not valid.
	ErrUsage = usage.Errorf("usage")
	// ErrBooks: an invariant does not hold; the output says which.
	ErrBooks = usage.Errorf("the check found inconsistent records")
)

// dataStandard is the data folder if none is named.
const dataStandard = ".testnet"

const description = "Testnet runs a whole federation of gateways on one machine. Common flags of up:\n" +
	"--once, --quiet, --sandbox, --cores, --base-port, --data, --kafka, --processes, --report."

const examples = `# Play the demo scenario, check the balances, and exit.
testnet up --once
# Start a sandbox for platform developers.
testnet up --sandbox
testnet up --cores --database mysql
testnet init --kafka 127.0.0.1:19092 --data .testnet
testnet broker --data kafka-data --port 19092
testnet advance --days 40
testnet check --data .testnet
testnet books --data .testnet
testnet load --rate 200 --duration 1m --report load.json
testnet bench --runs 3 --long 30m
testnet bench --runs 1 --overload --season --delay 30ms
testnet bench --peers 399
testnet bench --grants 200000
testnet chaos --faults all --report faults.json
testnet sites --rounds 1
`

// translations has the Chinese text of the help, the messages and the demo scenario. See usage.ParseCatalog.
//
//go:embed zh.txt
var translations string

// groups are the headings of the commands in the help.
var groups = []kong.Group{
	{Key: "run", Title: "Run a federation"},
	{Key: "check", Title: "Check a federation"},
	{Key: "measure", Title: "Measure and inject faults"},
}

// commandLine is the command line. Its fields are the commands, and their fields are the flags.
type commandLine struct {
	Up     upCommand     `cmd:"" default:"withargs" group:"run" help:"Start a federation, and play the demo scenario."`
	Init   initCommand   `cmd:"" group:"run" help:"Create a federation's folder, and print how to start its nodes."`
	Broker brokerCommand `cmd:"" group:"run" help:"Run only the embedded Kafka, for regions that you set up yourself."`

	Advance advanceCommand `cmd:"" group:"run" help:"Move the clock of a running federation forward."`

	Check checkCommand `cmd:"" group:"check" help:"Check a running federation against the money invariants I-1 to I-11."`
	Books booksCommand `cmd:"" group:"check" help:"Print the account balances that the core systems report, as JSON."`

	Load  loadCommand  `cmd:"" group:"measure" help:"Send two-phase payments between the regions, and report throughput."`
	Bench benchCommand `cmd:"" group:"measure" help:"Compare with a release, or measure many peers or many grants."`
	Chaos chaosCommand `cmd:"" group:"measure" help:"Send payments while injecting faults or running a hostile member."`
	Sites sitesCommand `cmd:"" group:"measure" help:"Measure the cost of the distance between a region's sites."`

	Node   nodeCommand   `cmd:"" hidden:"" help:"Run one node in this process."`
	Fourth fourthCommand `cmd:"" hidden:"" help:"Run the fourth member of chaos --hostile, driven by standard input."`

	Help  usage.HelpCommands `embed:""`
	Usage usage.Commands     `embed:""`
}

// outputStreams are where a command writes.
type outputStreams struct {
	out, err io.Writer
}

// Run reads args and runs their command until it is done or ctx ends. Errors: ErrUsage, ErrBooks, those of the
// packages that do the work.
func Run(ctx context.Context, args []string, stdout, stderr io.Writer) error {
	return RunWithEnv(ctx, args, stdout, stderr, nil)
}

// RunWithEnv is like Run, but the locale that lookupEnv returns selects the language of a terminal.
func RunWithEnv(
	ctx context.Context, args []string, stdout, stderr io.Writer, lookupEnv func(name string) (string, bool),
) error {
	program := describe(ctx, stdout, stderr)
	program.LookupEnv = lookupEnv
	out, errs := program.NewTranslator(args, stdout), program.NewTranslator(args, stderr)
	parsed, run, err := program.Parse(&commandLine{}, args)
	if err != nil {
		return errs.Translate(usage.Errorf("%w: %w", ErrUsage, err))
	}
	if !run {
		return nil
	}
	return errs.Translate(parsed.Run(outputStreams{narrate.Attach(stdout, out), narrate.Attach(stderr, errs)}))
}

func describe(ctx context.Context, stdout, stderr io.Writer) usage.Program {
	return usage.Program{
		Name: "testnet", Description: description, Examples: examples, Stdout: stdout, Stderr: stderr,
		Translations: translations,
		Options: []kong.Option{
			kong.ExplicitGroups(groups),
			kong.Vars{"kinds": strings.Join(hostile.FloodKinds(), ", "), "faults": strings.Join(chaos.FaultNames(), ", ")},
			kong.BindTo(ctx, (*context.Context)(nil)),
		},
	}
}
