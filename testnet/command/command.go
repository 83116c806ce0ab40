// Package command is the testnet's command line. It parses the flags and calls the other testnet packages.
package command

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/alecthomas/kong"

	"gongji/gateway/usage"
	"gongji/testnet/chaos"
	"gongji/testnet/hostile"
)

// Errors of a command.
var (
	// ErrUsage: the command line is not valid.
	ErrUsage = errors.New("usage")
	// ErrBooks: an invariant does not hold; the output says which.
	ErrBooks = errors.New("the check found inconsistent records")
)

// dataStandard is the data folder if none is named.
const dataStandard = ".testnet"

const description = "A whole federation of gateways on one machine. Without a command: testnet [--once] [--quiet] " +
	"[--sandbox] [--cores] [--base-port N] [--data DIR] [--kafka ADDR] [--processes] [--report FILE]; " +
	"see testnet up --help."

// commandLine is the command line: its fields are the commands, and their fields the flags.
type commandLine struct {
	Up    upCommand    `cmd:"" default:"withargs" help:"Start a federation, play the story, and stay up (the default)."`
	Init  initCommand  `cmd:"" help:"Make the folder of a federation, and print how its nodes are started."`
	Check checkCommand `cmd:"" help:"Check a running federation against the money invariants I-1 to I-10."`
	Books booksCommand `cmd:"" help:"Print what the core systems themselves say of the accounts, as JSON."`
	Load  loadCommand  `cmd:"" help:"Drive two-phase payments between the regions, and report."`
	Bench benchCommand `cmd:"" help:"Measure a new federation against the skeleton of its data path."`
	Chaos chaosCommand `cmd:"" help:"Drive payments under faults, or beside a hostile member."`
	Sites sitesCommand `cmd:"" help:"Measure what the distance between the sites of a region costs."`
	Node  nodeCommand  `cmd:"" hidden:"" help:"Run one node in this process."`

	Broker brokerCommand `cmd:"" help:"Run the embedded Kafka alone, for regions that you bring up yourself."`
	Fourth fourthCommand `cmd:"" hidden:"" help:"Be the fourth member of chaos --hostile, told by standard input."`

	Usage usage.Commands `embed:""`
}

// outputStreams are where a command writes.
type outputStreams struct {
	out, err io.Writer
}

// Run reads args and runs their command until it is done or ctx ends. Errors: ErrUsage, ErrBooks, those of the
// packages that do the work.
func Run(ctx context.Context, args []string, stdout, stderr io.Writer) error {
	var l commandLine
	helped := false
	parser, err := kong.New(&l, kong.Name("testnet"), kong.Writers(stdout, stderr),
		kong.Description(description), kong.Vars{"kinds": strings.Join(hostile.FloodKinds(), ", ")},
		kong.Vars{"faults": strings.Join(chaos.FaultNames(), ", ")},
		kong.Exit(func(int) { helped = true }), // --help was printed, and there is nothing more to do
		kong.BindTo(ctx, (*context.Context)(nil)), kong.Bind(outputStreams{stdout, stderr}))
	if err != nil {
		return fmt.Errorf("%w: %w", ErrUsage, err)
	}
	parsed, err := parser.Parse(args)
	if helped {
		return nil
	}
	if err != nil {
		return fmt.Errorf("%w: %w", ErrUsage, err)
	}
	return parsed.Run()
}
