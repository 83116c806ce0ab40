package topology

// This file has the files and settings for a testnet whose regions have core systems (--cores).

import (
	"bytes"
	"cmp"
	"encoding/csv"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"golang.org/x/text/encoding/simplifiedchinese"

	"gongji/gateway/config"
)

// Regions with core systems, by what keeps their accounts.
const (
	PostgresRegion = "110000" // a database: PostgreSQL, unless the plan names another
	ServerRegion   = "310000" // the reference server of adapters/rest
	BookRegion     = "350100" // the embedded book, filled by an import
)

// The databases that can store Beijing's accounts.
const (
	DatabasePostgres = "postgres"
	DatabaseMySQL    = "mysql"
	DatabaseMariaDB  = "mariadb"
)

// CoreDatabase is the database that stores Beijing's accounts in a plan with core systems.
func (p Plan) CoreDatabase() string { return cmp.Or(p.Database, DatabasePostgres) }

// UsesMySQL reports whether Beijing uses the MySQL adapter.
func (p Plan) UsesMySQL() bool { return p.Database == DatabaseMySQL || p.Database == DatabaseMariaDB }

// corePort is the reference server's port, counted from the base port.
const corePort = 50

// CoreAddress is the reference server's address.
func (p Plan) CoreAddress() string { return loopbackAddress(p.BasePort + corePort) }

// Cores is the folder of the core systems.
func (l Layout) Cores() string { return filepath.Join(l.Dir, "cores") }

// CoreConnection is the file with the database's connection string.
func (l Layout) CoreConnection() string { return filepath.Join(l.Cores(), "connection") }

// CoreAccounts is the file with which the reference server opens its accounts.
func (l Layout) CoreAccounts() string { return filepath.Join(l.Cores(), "accounts.json") }

// CoreBook is the reference server's data folder.
func (l Layout) CoreBook() string { return filepath.Join(l.Cores(), "server") }

// CorePID is the file with the reference server's process id.
func (l Layout) CorePID() string { return filepath.Join(l.Cores(), "server.pid") }

// PeopleTable is the file with Fuzhou's people, in the form in which an office saves it.
func (l Layout) PeopleTable() string { return filepath.Join(l.Cores(), "人员名单.csv") }

// CorePeople are the people of a region with their first balances.
func (l Layout) CorePeople(region string) ([]config.Person, error) {
	var file config.People
	err := readJSON(filepath.Join(l.Region(region), peopleName), &file)
	return file.People, err
}

// SessionCore says how a core system's own tables are read.
type SessionCore struct {
	Region   string   `json:"region"`
	Postgres string   `json:"postgres,omitempty"` // connection string
	MySQL    string   `json:"mysql,omitempty"`    // connection string of MySQL or MariaDB
	Book     []string `json:"book,omitempty"`     // command that prints the book
	Accounts string   `json:"accounts,omitempty"` // file that its accounts were opened from
	// Exclusive means that only the gateway changes the database's balances, so no other change is explained.
	Exclusive bool `json:"exclusive,omitempty"`
}

// Connection is the connection string of the core system's database, or "" if it has none.
func (c SessionCore) Connection() string { return cmp.Or(c.Postgres, c.MySQL) }

// CoreAccount is one account in the reference server's file.
type CoreAccount struct {
	Account  string `json:"account"`
	IDType   string `json:"id_type"`
	IDNumber string `json:"id_number"`
	Name     string `json:"name"`
	Scheme   string `json:"scheme"`
	Status   string `json:"status"`
	Balance  string `json:"balance"`
	Opening  string `json:"opening"` // of the year
}

// CoreAccountList is the reference server's file.
type CoreAccountList struct {
	Accounts []CoreAccount `json:"accounts"`
}

// ReadCoreAccounts reads the file with which the reference server opened its accounts.
func ReadCoreAccounts(path string) ([]CoreAccount, error) {
	var list CoreAccountList
	err := readJSON(path, &list)
	return list.Accounts, err
}

// WriteCoreAccounts writes a region's people to a file with which the reference server opens its accounts.
func (l Layout) WriteCoreAccounts(region, path string) error {
	people, err := l.CorePeople(region)
	if err != nil {
		return err
	}
	list := CoreAccountList{Accounts: make([]CoreAccount, 0, len(people))}
	for i, p := range people {
		list.Accounts = append(list.Accounts, CoreAccount{
			Account: fmt.Sprintf("SH%07d", i+1), IDType: "01", IDNumber: p.IDNumber, Name: p.Name, Scheme: p.Scheme,
			Status: p.Status, Balance: p.Balance, Opening: p.YearOpening,
		})
	}
	return writeJSON(path, list)
}

// PostgresSettings is the section adapter for a database with the testnet's table of accounts.
func PostgresSettings(connectionFile string) Settings {
	statements := Settings{"connection_file": connectionFile, "account": sqlAccount, "take": sqlTake, "give": sqlGive}
	return Settings{"kind": config.AdapterPostgres, "people_file": "", "postgres": statements}
}

// writeCoreFiles writes the files with which the core systems begin.
func (m *folderMaker) writeCoreFiles() error {
	if !m.plan.Cores {
		return nil
	}
	if err := os.MkdirAll(m.layout.Cores(), 0o700); err != nil {
		return fmt.Errorf("topology: %w", err)
	}
	if err := m.layout.WriteCoreAccounts(ServerRegion, m.layout.CoreAccounts()); err != nil {
		return err
	}
	people, err := m.layout.CorePeople(BookRegion)
	if err != nil {
		return err
	}
	table, err := peopleTable(people)
	if err != nil {
		return err
	}
	return WriteFile(m.layout.PeopleTable(), table)
}

// peopleTable is a list of people in the form in which an office's spreadsheet saves it: CSV in GBK, with a title
// above the Chinese headings.
func peopleTable(people []config.Person) ([]byte, error) {
	rows := [][]string{
		{"福州市职工及居民医保人员名单"}, {"姓名", "身份证号码", "险种", "参保状态", "个人账户余额", "年初余额"},
	}
	schemes := map[string]string{Employee: "职工基本医疗保险", Resident: "城乡居民基本医疗保险"}
	states := map[string]string{StatusNormal: "正常参保", StatusSuspended: "暂停参保", StatusTerminated: "终止参保"}
	for _, p := range people {
		rows = append(rows, []string{p.Name, p.IDNumber, schemes[p.Scheme], states[p.Status], p.Balance, p.YearOpening})
	}
	var out bytes.Buffer
	w := csv.NewWriter(&out)
	w.UseCRLF = true
	if err := w.WriteAll(rows); err != nil {
		return nil, fmt.Errorf("topology: %w", err)
	}
	table, err := simplifiedchinese.GBK.NewEncoder().Bytes(out.Bytes())
	if err != nil {
		return nil, fmt.Errorf("topology: %w", err)
	}
	return table, nil
}

// The SQL that Beijing's office would write for its own table.
const (
	sqlAccount = `SELECT psn_no AS account, psn_name AS name, insutype AS scheme, stas AS status,
  (balc * 100)::bigint AS balance, (year_balc * 100)::bigint AS opening, balc_year AS year
FROM insured WHERE certno = $1`
	sqlTake = `UPDATE insured SET shared = shared + $2::bigint / 100.0, balc = balc - $2::bigint / 100.0
WHERE psn_no = $1 AND balc >= $2::bigint / 100.0
RETURNING (balc * 100)::bigint AS balance, psn_name AS owner_name`
	sqlGive = `UPDATE insured SET shared = shared - $2::bigint / 100.0, balc = balc + $2::bigint / 100.0
WHERE psn_no = $1
RETURNING (balc * 100)::bigint AS balance, psn_name AS owner_name, stas AS status`
	sqlPremiumPaid = "SELECT 1 FROM premium WHERE psn_no = $1 AND insu_year = $2 AND purpose = $3"
	sqlPayPremium  = "INSERT INTO premium VALUES ($1, $2, $3, $4::bigint / 100.0, $5)"
)

// The same statements for MySQL and MariaDB, which read the new balance with a second statement.
const (
	mysqlAccount = `SELECT psn_no AS account, psn_name AS name, insutype AS scheme, stas AS status,
  FLOOR(balc * 100) AS balance, FLOOR(year_balc * 100) AS opening, balc_year AS year
FROM insured WHERE certno = $1`
	mysqlTake = "UPDATE insured SET shared = shared + $2 / 100, balc = balc - $2 / 100 " +
		"WHERE psn_no = $1 AND balc >= $2 / 100"
	mysqlGive    = "UPDATE insured SET shared = shared - $2 / 100, balc = balc + $2 / 100 WHERE psn_no = $1"
	mysqlPremium = "INSERT INTO premium VALUES ($1, $2, $3, $4 / 100, $5)"
	mysqlBalance = "SELECT FLOOR(balc * 100) AS balance, psn_name AS owner_name, stas AS status " +
		"FROM insured WHERE psn_no = $1"
)

// UseYearColumn updates the configurations of an earlier release, which took the year from the database's clock, and
// did not count the gateway's changes in the column shared.
func UseYearColumn(l Layout, plan Plan) error {
	update := strings.NewReplacer("extract(year FROM now())::int", "balc_year",
		"YEAR(UTC_TIMESTAMP() + INTERVAL 8 HOUR)", "balc_year")
	move := regexp.MustCompile(`SET balc = balc ([-+] \$2\S* / [\d.]+)`)
	for _, n := range plan.Nodes() {
		old, err := os.ReadFile(l.Config(n.ID))
		text := move.ReplaceAllString(update.Replace(string(old)), "SET shared = shared - (0 $1), balc = balc $1")
		if err == nil && text != string(old) {
			err = WriteFile(l.Config(n.ID), []byte(text))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// adapterConfig is the configuration of the system that keeps a region's accounts.
func (m *folderMaker) adapterConfig(n Node, region string) config.Adapter {
	a := config.Default().Adapter
	connection := filepath.Join("..", "..", "cores", filepath.Base(m.layout.CoreConnection()))
	switch {
	case !m.plan.Cores:
		a.PeopleFile = filepath.Join(region, peopleName)
	case n.Region == PostgresRegion && m.plan.UsesMySQL():
		a.Kind = config.AdapterMySQL
		a.MySQL.ConnectionFile, a.MySQL.Account = connection, mysqlAccount
		a.MySQL.Take = config.Statements{mysqlTake, mysqlBalance}
		a.MySQL.Give = config.Statements{mysqlGive, mysqlBalance}
		a.MySQL.PremiumPaid, a.MySQL.PayPremium = sqlPremiumPaid, config.Statements{mysqlPremium}
	case n.Region == PostgresRegion:
		a.Kind = config.AdapterPostgres
		a.Postgres.ConnectionFile = connection
		a.Postgres.Account, a.Postgres.Take, a.Postgres.Give = sqlAccount, sqlTake, sqlGive
		a.Postgres.PremiumPaid, a.Postgres.PayPremium = sqlPremiumPaid, sqlPayPremium
	case n.Region == ServerRegion:
		a.Kind = config.AdapterREST
		a.REST.URL = "http://" + m.plan.CoreAddress() + "/gongji/v1"
		a.REST.Premiums = true
	}
	return a
}
