// Package command is the command line of the gateway. It runs a node, and provides the commands for a region's
// operators and for the federation authority. docs/reference/commands.md is generated from the commands' help.
//
// This package has the tree of commands and their parser. The commands are in the packages of the folder internal, one
// for each subject, and internal/cli has what they share. All tests that call Program.Run are here, so that the program
// is linked only once.
package command

//go:generate go test . -count=1 -run ^TestReferenceIsCurrent$ -rewrite

import (
	"context"
	"embed"
	"io"
	"io/fs"
	"log/slog"
	"net"
	"strings"
	"time"

	"github.com/alecthomas/kong"

	"gongji/gateway/client/admin"
	"gongji/gateway/command/internal/cli"
	"gongji/gateway/command/internal/keycmd"
	"gongji/gateway/command/internal/nodecmd"
	"gongji/gateway/command/internal/setupcmd"
	"gongji/gateway/config"
	"gongji/gateway/usage"
)

// Program is one run of the command line.
type Program struct {
	Stdout io.Writer
	Stderr io.Writer
	// Serve runs one node with the configuration of a file until ctx ends.
	Serve func(ctx context.Context, configFile string) error
	// Host runs nodes of many regions until ctx ends.
	Host func(ctx context.Context, c config.Host) error
	// Backup copies a node's state into a new folder, Restore fills the empty folder of a node with it; the text says
	// what was copied.
	Backup  func(c config.Config, to string) (string, error)
	Restore func(c config.Config, from string) (string, error)
	// MoveOffline tells a stopped node that the members are where its configuration says.
	MoveOffline func(c config.Config) error
	// Protect disables core dumps before a setup handles keys. It may be nil.
	Protect func() error
	// Ask prints a question and returns the line that the user types; Secret does not show what is typed. Nil: there is no
	// user to ask.
	Ask    func(question string) (string, error)
	Secret func(question string) ([]byte, error)
	// Terminal has the answers to questions about a file, which go to Stderr. If it is nil, no such question is asked.
	Terminal io.Reader
	// Now is the clock; nil: the system's.
	Now func() time.Time
	// LookupEnv reads an environment variable. If it is nil, the program uses no variable, locale or profile.
	LookupEnv func(name string) (string, bool)
}

// Run carries out the command in args. Errors: ErrUsage, ErrRefused, those of Serve and of files.
func (p *Program) Run(ctx context.Context, args []string) error {
	own := &cli.Program{Environment: cli.Environment(*p)} // the caller may run several commands with p at once
	program := describe(ctx, own)
	own.Out = cli.Voice{Translator: program.NewTranslator(args, p.Stdout)}
	own.Err = cli.Voice{Translator: program.NewTranslator(args, p.Stderr)}
	parsed, run, err := parse(program, args)
	if err != nil {
		return cli.UsageErrorf("%w", err)
	}
	if !run {
		return nil
	}
	return own.Execute(ctx, parsed)
}

// ReportStatus prints what gateway status prints for the responses of a region's nodes to
// GET /admin/v1/status?core=ask. The error is ErrRefused if a check has failed.
func (p *Program) ReportStatus(first admin.Status, others ...admin.Status) error {
	return nodecmd.ReportStatus(&cli.Program{Environment: cli.Environment(*p)}, first, others...)
}

// SetUpHosted runs the setup that has begun in the folder dir, until the folder is complete or ctx ends. It implements
// host.Setup. Several calls may run at once if Stdout and Stderr are safe for concurrent use.
func (p *Program) SetUpHosted(
	ctx context.Context, dir string, log *slog.Logger,
	listen func(ctx context.Context, addr string) (net.Listener, error), waiting func(reason string),
) error {
	return setupcmd.SetUpHosted(ctx, &cli.Program{Environment: cli.Environment(*p)}, dir, log, listen, waiting)
}

const description = "Gongji Gateway lets a medical-insurance account pay relatives' bills across regions."

//go:embed examples.txt
var examples string

// catalogs has the Chinese help and messages, in one file for each package. cli.txt also has the texts that several
// packages use. usage.ParseCatalog describes the format.
//
//go:embed zh
var catalogs embed.FS

// readCatalogs joins the files in one folder of catalogs.
func readCatalogs(folder string) string {
	var all strings.Builder
	names, _ := fs.Glob(catalogs, "zh/"+folder+"/*.txt") // embedded files cannot fail
	for _, name := range names {
		text, _ := catalogs.ReadFile(name)
		all.Write(text)
	}
	return all.String()
}

// describe returns the program for the parser, which passes ctx and p to the selected command.
func describe(ctx context.Context, p *cli.Program) usage.Program {
	return usage.Program{
		Name: "gateway", Description: description, Examples: examples, Stdout: p.Stdout, Stderr: p.Stderr,
		Translations: readCatalogs("help") + readCatalogs("messages"), LookupEnv: p.LookupEnv,
		Options: []kong.Option{
			kong.ExplicitGroups(groups),
			kong.Vars{"reasons": keycmd.ReasonNames()},
			kong.BindTo(ctx, (*context.Context)(nil)), kong.Bind(p),
		},
	}
}
