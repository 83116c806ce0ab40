package config

// This file has the section adapter: which system keeps the accounts, and how the gateway reaches it.

import (
	"slices"
	"strings"
	"time"

	"gongji/internal/bilingual"
)

// Kinds of adapter.
const (
	// AdapterEmbedded is the account book inside the region's own log: pilots, and the testnet.
	AdapterEmbedded = "embedded"
	// AdapterREST is a core system behind the published HTTP contract.
	AdapterREST = "rest"
	// AdapterPostgres is a core system whose accounts stand in a database of PostgreSQL.
	AdapterPostgres = "postgres"
	// AdapterMySQL is a core system whose accounts are in MySQL or MariaDB.
	AdapterMySQL = "mysql"
)

// When the adapter for a database takes money out of an account.
const (
	TakeAtHold    = "hold"    // nobody else can spend what is held
	TakeAtCapture = "capture" // the account stays as it is until then; the region's other programs may empty it before
)

// Adapter chooses what keeps the money.
type Adapter struct {
	Kind       string   `yaml:"kind"`        // embedded, rest, postgres, mysql
	PeopleFile string   `yaml:"people_file"` // embedded: persons and openings, imported once; see People
	REST       REST     `yaml:"rest"`        // kind rest
	Postgres   Postgres `yaml:"postgres"`    // kind postgres; and for the holds of a core behind rest that has none
	MySQL      MySQL    `yaml:"mysql"`       // the same for kind mysql
}

// UsesMySQL reports whether the adapter's own tables are in the database of the section mysql.
func (a Adapter) UsesMySQL() bool {
	return a.Kind == AdapterMySQL || a.Kind == AdapterREST && !a.REST.NativeHolds && a.MySQL.ConnectionFile != ""
}

// CountConnections returns how many connections a node may open to the core system, or 0 if there is none.
func (a Adapter) CountConnections() int {
	return map[string]int{
		AdapterREST: a.REST.Connections, AdapterPostgres: a.Postgres.Connections, AdapterMySQL: a.MySQL.Connections,
	}[a.Kind]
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
	// Account, Take and Give are the region's own SQL; docs/core-sql.md says what each is given and has to return.
	Account string `yaml:"account"`
	Take    string `yaml:"take"`
	Give    string `yaml:"give"`
	// PremiumPaid and PayPremium let the region collect premiums by mandate.
	PremiumPaid string `yaml:"premium_paid,omitempty"`
	PayPremium  string `yaml:"pay_premium,omitempty"`
}

// MySQL is a MySQL or MariaDB server. Its fields mean the same as those of Postgres. See docs/core-sql.md.
type MySQL struct {
	// ConnectionFile has one line for each server, such as user:password@tcp(host:3306)/database.
	ConnectionFile string        `yaml:"connection_file"`
	Schema         string        `yaml:"schema"`
	Connections    int           `yaml:"connections"`
	Timeout        time.Duration `yaml:"timeout"`

	TakeAt  string     `yaml:"take_at"`
	Account string     `yaml:"account"`
	Take    Statements `yaml:"take"`
	Give    Statements `yaml:"give"`

	PremiumPaid string     `yaml:"premium_paid,omitempty"`
	PayPremium  Statements `yaml:"pay_premium,omitempty"`
}

const statementsMax = 8

// Statements is a list of SQL statements, followed by empty strings. It is an array, so that an Adapter stays
// comparable.
//
//nolint:recvcheck // only the decoder changes the array
type Statements [statementsMax]string

// List returns the statements without the empty strings.
func (s Statements) List() []string {
	return slices.DeleteFunc(s[:], func(text string) bool { return text == "" })
}

// IsZero reports whether the list is empty.
func (s Statements) IsZero() bool { return s == Statements{} }

// MarshalYAML writes the statements as a list.
func (s Statements) MarshalYAML() (any, error) { return s.List(), nil }

// UnmarshalMapstructure reads one statement, or a list of them.
func (s *Statements) UnmarshalMapstructure(value any) error {
	list, ok := value.([]any)
	if !ok {
		list = []any{value}
	}
	*s = Statements{}
	for i, item := range list {
		text, isText := item.(string)
		if !isText || i >= len(s) {
			return bilingual.Errorf("must be a list of at most %d SQL queries: put each in quotes if it contains a colon",
				"应为至多 %d 条 SQL 语句的列表：语句含冒号时请加引号", len(s))
		}
		s[i] = text
	}
	return nil
}

func (a Adapter) validate(p *problems) {
	section, s := AdapterPostgres, a.Postgres
	if m := a.MySQL; a.UsesMySQL() {
		section, s = AdapterMySQL, Postgres{
			ConnectionFile: m.ConnectionFile, Schema: m.Schema, Connections: m.Connections, Timeout: m.Timeout,
			TakeAt: m.TakeAt, Account: m.Account, Take: strings.Join(m.Take[:], ""), Give: strings.Join(m.Give[:], ""),
			PremiumPaid: m.PremiumPaid, PayPremium: strings.Join(m.PayPremium[:], ""),
		}
	}
	switch a.Kind {
	case AdapterEmbedded:
	case AdapterREST:
		a.REST.validate(p)
		if !a.REST.NativeHolds {
			s.validateTables(p, section)
		}
	case AdapterPostgres, AdapterMySQL:
		s.validateTables(p, section)
		s.validateStatements(p, section)
	default:
		p.add("adapter.kind", "must be embedded, rest, postgres or mysql")
	}
	p.checkPair(a.MySQL.ConnectionFile == "" || a.UsesMySQL() && a.Postgres.ConnectionFile == "",
		"adapter.mysql.connection_file",
		"needs adapter.kind mysql, or rest without native holds, and excludes adapter.postgres: remove the section that "+
			"you do not use", "只能使用一种数据库：请删除不用的一节")
	p.check(a.Kind == AdapterEmbedded || a.PeopleFile == "", "adapter.people_file",
		"is allowed only when adapter.kind is embedded")
}

const (
	connectionsMax = 1000
	statementMax   = 16 << 10 // bytes
	timeoutMin     = 100 * time.Millisecond
	timeoutMax     = time.Minute
)

func (s Postgres) validateTables(p *problems, section string) {
	key := "adapter." + section + "."
	p.require(s.ConnectionFile, key+"connection_file")
	p.check(schemaForm.MatchString(s.Schema), key+"schema",
		"must be 1 to 63 characters from a-z 0-9 _ and begin with a letter")
	checkRange(p, key+"connections", s.Connections, 1, connectionsMax)
	checkRange(p, key+"timeout", s.Timeout, timeoutMin, timeoutMax)
}

func (s Postgres) validateStatements(p *problems, section string) {
	key := "adapter." + section + "."
	p.check(slices.Contains([]string{TakeAtHold, TakeAtCapture}, s.TakeAt), key+"take_at", "must be hold or capture")
	type statement struct{ field, text string }
	needed := []statement{{"account", s.Account}, {"take", s.Take}, {"give", s.Give}}
	if s.PremiumPaid != "" || s.PayPremium != "" {
		needed = append(needed, statement{"premium_paid", s.PremiumPaid}, statement{"pay_premium", s.PayPremium})
	}
	for _, f := range needed {
		p.check(f.text != "", key+f.field, "is missing: specify the SQL query (see docs/core-sql.md)")
		p.check(len(f.text) <= statementMax, key+f.field, "must be at most %d bytes long", statementMax)
	}
}
