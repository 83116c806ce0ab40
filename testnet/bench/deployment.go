package bench

// This file runs the recommended deployments, in which every region has a core system and continuous backup. They are
// defined in postgres.go and http.go.

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"gongji/adapters/postgres/pgtest"
	"gongji/testnet/cores"
	"gongji/testnet/load"
	"gongji/testnet/topology"
)

const (
	walletsMax   = 30
	walletAmount = "500.00"
	// accountsMin leaves two pairs with a wallet, and two without.
	accountsMin = 4
)

// deployment is one kind of core system, with its loads and its rows.
type deployment struct {
	name       string
	hasWallets bool
	// start calls use while a site's core systems are running, and its nodes are configured for them.
	start   func(ctx context.Context, s *site, use func() error) error
	measure func(ctx context.Context, t *turn) error
	rows    func(against string, base, tree []round) []Row
}

// site is one side of a deployment. It keeps its state and its core systems through all rounds.
type site struct {
	benchmark // with a folder of its own

	side   side
	links  *links // nil unless the core systems are distant
	rounds []round
}

// measureDeployments omits a deployment whose core system is not installed, and says so in the report.
func (b *benchmark) measureDeployments(ctx context.Context, sides []side, report *Report) error {
	if b.Accounts < accountsMin {
		report.Omitted = append(report.Omitted, "The deployments were not measured, because they need four accounts.")
		return nil
	}
	report.Runs = b.Runs
	for _, d := range []deployment{
		{name: "PostgreSQL", start: startPostgres, measure: measurePostgres, rows: listPostgresRows},
		{name: "HTTP", hasWallets: true, start: startHTTP, measure: measureHTTP, rows: listHTTPRows},
	} {
		var sites []*site
		err := b.withSites(ctx, d, sides, nil, func(all []*site) error {
			sites = all
			return b.takeTurns(ctx, d, sites, report)
		})
		switch {
		case errors.Is(err, pgtest.ErrMissing), errors.Is(err, errNoServer):
			report.Omitted = append(report.Omitted, fmt.Sprintf("%s was not measured: %v.", d.name, err))
			b.say("%s", report.Omitted[len(report.Omitted)-1])
		case err != nil:
			return err
		default:
			rows := d.rows(b.Against, sites[0].rounds, sites[len(sites)-1].rounds)
			report.Deployments = append(report.Deployments, rows...)
		}
	}
	return nil
}

// withSites adds a site for each of the sides to the started ones, and calls use while all of them are running.
func (b *benchmark) withSites(
	ctx context.Context, d deployment, sides []side, started []*site, use func([]*site) error,
) error {
	if len(sides) == 0 {
		return use(started)
	}
	s := &site{benchmark: *b, side: sides[0]}
	s.side.name += "-" + strings.ToLower(d.name)
	s.dir = filepath.Join(b.dir, s.side.name)
	b.say("Creating the core systems and the grants of %s.", s.side.name)
	if err := errors.Join(os.Mkdir(s.dir, 0o700), s.makeFolder(ctx, s.side, nil)); err != nil {
		return err
	}
	err := d.start(ctx, s, func() error {
		if err := s.use(ctx, s.side, 0, func(f *federation) error { return makeGrants(ctx, d, f.load) }); err != nil {
			return err
		}
		return b.withSites(ctx, d, sides[1:], append(started, s), use)
	})
	return errors.Join(err, os.RemoveAll(s.dir))
}

// connect configures the nodes for their core systems, and tells the checks where those have their tables.
func (s *site) connect(systems []cores.System, settings func(region string) topology.Settings) error {
	layout := topology.Layout{Dir: s.dataDir()}
	session := topology.NewSession(s.plan(), func(string) int { return 0 })
	for _, system := range systems {
		session.Cores = append(session.Cores, system.SessionCore)
	}
	return errors.Join(session.Write(layout.Session()),
		topology.EditConfigs(layout, s.plan(), func(n topology.Node) topology.Settings {
			all := settings(n.Region)
			all["backup"] = topology.Settings{"target": filepath.Join(layout.Region(n.Region), "backups")}
			return all
		}))
}

// splitWallets returns the options for the grants that pay from the account, and for those with a wallet.
func splitWallets(d deployment, o load.Options) (load.Options, load.Options) {
	plain, wallets, at := o, o, len(o.Pairs)
	if d.hasWallets {
		at -= min(len(o.Pairs)/2, walletsMax)
	}
	plain.Pairs, wallets.Pairs, wallets.Wallet = o.Pairs[:at], o.Pairs[at:], walletAmount
	return plain, wallets
}

func makeGrants(ctx context.Context, d deployment, o load.Options) error {
	o.Progress = io.Discard
	plain, wallets := splitWallets(d, o)
	_, err := load.RunSeries(ctx, plain, nil)
	if err == nil && d.hasWallets {
		_, err = load.RunSeries(ctx, wallets, nil)
	}
	return err
}

// takeTurns measures the sites in turns, in an order that changes in each round. After its last round, each site's
// responses are compared with its regions' records and its core systems' own tables.
func (b *benchmark) takeTurns(ctx context.Context, d deployment, sites []*site, report *Report) error {
	for run := range b.Runs {
		order := slices.Clone(sites)
		if run%2 == 1 {
			slices.Reverse(order)
		}
		for _, s := range order {
			b.say("Run %d of %d: %s.", run+1, b.Runs, s.side.name)
			err := s.use(ctx, s.side, 0, func(f *federation) error {
				t := &turn{site: s, round: round{}}
				f.load.GrantsExist, f.load.Settle = true, true
				t.plain, t.wallets = splitWallets(d, f.load)
				err := d.measure(ctx, t)
				if s.rounds = append(s.rounds, t.round); s == sites[len(sites)-1] {
					report.Captured += t.captured
				}
				if err == nil && run == b.Runs-1 {
					b.say("Comparing the responses with the regions' records and the core systems' tables.")
					f.load.Progress = io.Discard // A series without loads would report that it has made no payments.
					_, err = load.RunSeries(ctx, f.load, nil)
				}
				return err
			})
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// round has the reports of one turn, by the names of their loads.
type round map[string]load.Report

// turn is one round of a site whose nodes are running.
type turn struct {
	*site

	plain, wallets load.Options
	round          round
	captured       int
}

// measure adds one load to the round. A payment that fails is an error.
func (t *turn) measure(ctx context.Context, o load.Options, l load.Load) error {
	l.Profile = t.profileFile(t.side, l.Name)
	r, err := load.Measure(ctx, o, l)
	if err == nil && r.Errors > 0 {
		err = fmt.Errorf("%w: %d payments ended in an error, such as %q", load.ErrFailed, r.Errors, r.ErrorSamples[0])
	}
	t.round[l.Name] = r
	t.captured += int(r.CountedByClients)
	return err
}

// compareRounds returns a function that makes the row of one figure of one load.
func compareRounds(against string, base, tree []round) func(name, loadName string, f func(load.Report) float64) Row {
	return func(name, loadName string, f func(load.Report) float64) Row {
		pick := func(r *round) float64 { return f((*r)[loadName]) }
		return Row{Name: name, Gateway: medianOf(tree, pick), Against: against, Base: medianOf(base, pick)}
	}
}

func pickRate(r load.Report) float64 { return r.PaymentsPerSecond }
func pickWait(r load.Report) float64 { return r.Latency.P50 }
func pickCPU(r load.Report) float64  { return r.CPUPerPayment }
