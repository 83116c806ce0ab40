package cli

import (
	"context"
	"errors"
	"io"
	"time"

	"github.com/alecthomas/kong"

	"gongji/gateway/config"
)

// Environment has the fields of command.Program, which documents them.
type Environment struct {
	Stdout      io.Writer
	Stderr      io.Writer
	Serve       func(ctx context.Context, configFile string) error
	Host        func(ctx context.Context, c config.Host) error
	Backup      func(c config.Config, to string) (string, error)
	Restore     func(c config.Config, from string) (string, error)
	MoveOffline func(c config.Config) error
	Protect     func() error
	Ask         func(question string) (string, error)
	Secret      func(question string) ([]byte, error)
	Terminal    io.Reader
	Now         func() time.Time // may be nil, so commands call Program.Now
	LookupEnv   func(name string) (string, bool)
}

// Program is one run of the command line. Every command receives it.
type Program struct {
	Environment

	Command  string // the running command, such as "acts show"
	Out, Err Voice  // for Stdout and for Stderr

	Skipped []string // what the command has skipped in its office file; its calls pass this on to an approval request
}

// Execute completes the connection flags of the selected command, runs it, and translates its error.
func (p *Program) Execute(ctx context.Context, parsed *kong.Context) error {
	p.Command = parsed.Selected().Path()
	err := p.fillConnection(ctx, parsed)
	if err == nil {
		err = parsed.Run()
	}
	if errors.Is(err, ErrWaits) && p.Getenv(EnvPending) != "" {
		err = WithStatus(errPending, err)
	}
	return p.translateError(err)
}

// Getenv returns an environment variable, which is empty if it is not set.
func (p *Program) Getenv(name string) string {
	value, _ := p.lookupEnv(name)
	return value
}

func (p *Program) lookupEnv(name string) (string, bool) {
	if p.LookupEnv == nil {
		return "", false
	}
	return p.LookupEnv(name)
}

// OnStderr returns a program that prints its results to standard error.
func (p *Program) OnStderr() *Program {
	step := *p
	step.Stdout, step.Out = p.Stderr, p.Err
	return &step
}

// RedirectOutput returns the program for a command that runs as a step of another.
func (p *Program) RedirectOutput(to io.Writer) *Program {
	step := *p
	step.Stdout, step.Out = to, Voice{}
	return &step
}
