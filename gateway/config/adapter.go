package config

// This file has the section adapter: which system keeps the accounts, and how the gateway reaches it.

import (
	"fmt"
	"slices"
	"time"
)

// Kinds of adapter.
const (
	// AdapterEmbedded is the account book inside the region's own log: pilots, and the testnet.
	AdapterEmbedded = "embedded"
	// AdapterREST is a core system behind the published HTTP contract.
	AdapterREST = "rest"
	// AdapterPostgres is a core system whose accounts stand in a database of PostgreSQL.
	AdapterPostgres = "postgres"
)

// When the adapter for PostgreSQL takes money out of an account.
const (
	TakeAtHold    = "hold"    // nobody else can spend what is held
	TakeAtCapture = "capture" // the account stays as it is until then; the region's other programs may empty it before
)

// Adapter chooses what keeps the money.
type Adapter struct {
	Kind       string   `yaml:"kind"`        // embedded, rest, postgres
	PeopleFile string   `yaml:"people_file"` // embedded: persons and openings, imported once; see People
	REST       REST     `yaml:"rest"`        // kind rest
	Postgres   Postgres `yaml:"postgres"`    // kind postgres; and for the holds of a core behind rest that has none
}

// Postgres is a database of PostgreSQL 15 or later, with the adapter's own tables and, for kind postgres, the accounts.
type Postgres struct {
	// ConnectionFile has the connection string, a URL or key=value words as psql takes them, in a file that its owner
	// alone can read: it holds a password.
	ConnectionFile string `yaml:"connection_file"`
	// Schema is where the adapter's own tables stand; `gateway core migrate` makes it.
	Schema      string        `yaml:"schema"`
	Connections int           `yaml:"connections"` // at most so many of one node
	Timeout     time.Duration `yaml:"timeout"`     // of one statement, and of waiting for a lock

	// TakeAt is when money leaves the account: at the hold, or at the capture.
	TakeAt string `yaml:"take_at"`
	// Account, Take and Give are the region's own SQL; docs/core-postgres.md says what each is given and has to return.
	Account string `yaml:"account"`
	Take    string `yaml:"take"`
	Give    string `yaml:"give"`
}

func (a Adapter) validate(p *problems) {
	switch a.Kind {
	case AdapterEmbedded:
	case AdapterREST:
		a.REST.validate(p)
		if !a.REST.NativeHolds {
			a.Postgres.validateTables(p)
		}
	case AdapterPostgres:
		a.Postgres.validateTables(p)
		a.Postgres.validateStatements(p)
	default:
		p.add("adapter.kind", "must be embedded, rest or postgres")
	}
	p.check(a.Kind == AdapterEmbedded || a.PeopleFile == "", "adapter.people_file",
		"is allowed only when adapter.kind is embedded")
}

const (
	connectionsMax = 1000
	statementMax   = 16 << 10 // bytes
	timeoutMin     = 100 * time.Millisecond
	timeoutMax     = time.Minute
)

func (s Postgres) validateTables(p *problems) {
	p.check(s.ConnectionFile != "", "adapter.postgres.connection_file", "is missing")
	p.check(schemaForm.MatchString(s.Schema), "adapter.postgres.schema",
		"must be 1 to 63 characters from a-z 0-9 _ and begin with a letter")
	checkRange(p, "adapter.postgres.connections", s.Connections, 1, connectionsMax)
	checkRange(p, "adapter.postgres.timeout", s.Timeout, timeoutMin, timeoutMax)
}

func (s Postgres) validateStatements(p *problems) {
	p.check(slices.Contains([]string{TakeAtHold, TakeAtCapture}, s.TakeAt), "adapter.postgres.take_at",
		"must be hold or capture")
	for _, f := range []struct{ field, text string }{{"account", s.Account}, {"take", s.Take}, {"give", s.Give}} {
		p.check(f.text != "", "adapter.postgres."+f.field,
			"is missing: specify the SQL statement (see docs/core-postgres.md)")
		p.check(len(f.text) <= statementMax, "adapter.postgres."+f.field,
			fmt.Sprintf("must be at most %d bytes long", statementMax))
	}
}
