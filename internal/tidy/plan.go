package tidy

// This file has the import plan: which folder may import what. CONTRIBUTING.md has the picture.

import (
	"maps"
	"slices"
	"strings"
)

// folderPlan says which top folders a top folder may import. The plan holds for test files too.
func folderPlan() map[string][]string {
	return map[string][]string{
		"consensus":  {"consensus"},
		"federation": {"federation"},
		"crypto":     {"crypto"},
		"adapters":   {"adapters"},
		"gateway":    {"gateway", "consensus", "federation", "crypto", "adapters", "docs"},
		"testnet":    {"testnet", "gateway", "consensus", "federation", "crypto", "adapters"},
		"internal":   {"internal"},
	}
}

// layers returns the groups of gateway/internal from the top down. A group may import only itself and the groups after
// it. Tests are exempt, because they use the simulator's fixtures and the layers above.
func layers() []string {
	return []string{"simtest", "ops", "serving", "settlement", "cluster", "audit", "fsm", "formats", "domain", "support"}
}

// writers is the folder of the packages that apply commands.
const writers = "gateway/internal/fsm/apply"

// writerPlan says on which package each one in writers builds. It may import that package and those below it. machine
// may import all of them.
func writerPlan() map[string]string {
	return map[string]string{
		"payer": "journal", "people": "payer", "visit": "payer", "closing": "visit", "aging": "visit", "rebuild": "visit",
	}
}

// commands is the folder of the packages that implement the command line.
const commands = "gateway/command/internal"

// commandPlan says which packages in commands each one may import. The plan holds for test files too. A helper that two
// of them need belongs in the highest package that both import.
func commandPlan() map[string][]string {
	return map[string][]string{
		"cli":       {},
		"keycmd":    {"cli"},
		"kafkacmd":  {"cli"},
		"auditcmd":  {"cli"},
		"operate":   {"cli"},
		"accounts":  {"cli"},
		"accesscmd": {"cli", "keycmd", "accounts"},
		"mail":      {"cli"},
		"authority": {"cli", "keycmd", "kafkacmd", "mail"},
		"nodecmd":   {"cli", "keycmd", "kafkacmd", "operate", "auditcmd"},
		"setupcmd": {
			"cli", "keycmd", "kafkacmd", "operate", "auditcmd", "accounts", "accesscmd", "mail", "authority", "nodecmd",
		},
	}
}

// rounds is the package that clears a month without a center.
const rounds = "gateway/internal/settlement/rounds"

// The packages that tests of all folders may import. fences says which.
const (
	freeport = "internal/freeport"
	leaktest = "internal/leaktest"
	midnight = "internal/midnight"
)

// loginpace is the package that the Kafka bus and the database adapters share.
const loginpace = "internal/loginpace"

// servercert is the package that learns when the certificates of outside servers expire.
const servercert = "internal/servercert"

// bilingual is the package for texts and errors in both languages, which every folder may import.
const bilingual = "internal/bilingual"

// yamltext is the check that all readers of YAML share.
const yamltext = "internal/yamltext"

// daemon is the package that programs use to talk to systemd, and to tune their process.
const daemon = "internal/daemon"

// The simulator's tests may import the testnet's check, so that both judge money by the same rules.
const (
	simulator    = "gateway/internal/simtest"
	testnetCheck = "testnet/check"
)

// importLimit restricts an import path to a few folders.
type importLimit struct {
	path  string   // an import path; it covers everything that begins with it and a slash or hyphen
	only  []string // the folders that may import it
	tests []string // folders whose test files may import it
	why   string
}

func importLimits() []importLimit { return slices.Concat(dependencyLimits(), ownLimits()) }

func dependencyLimits() []importLimit {
	return []importLimit{
		{path: "github.com/hashicorp/raft", only: []string{"consensus/raftlog"}, why: "only consensus/raftlog may"},
		{
			path: "github.com/cockroachdb/pebble",
			only: []string{
				"consensus/raftlog", "consensus/consensustest", "gateway/node", "gateway/internal/simtest", "internal/leaktest",
				"testnet/runner", // for the file system under a node, which chaos slows down
			},
			why: "the state is reached through consensus.Txn",
		},
		{
			path: "github.com/segmentio/kafka-go",
			only: []string{"federation/kafkabus", "federation/federationtest", "testnet", "internal/leaktest"},
			why:  "only federation/kafkabus and testnet may",
		},
		{
			path:  "github.com/twmb/franz-go",
			only:  []string{"testnet", "gateway/internal/simtest", "federation/federationtest"},
			tests: []string{"federation/kafkabus", "gateway"},
			why:   "the embedded broker is for the testnet and for tests",
		},
		{
			path: "github.com/jackc/pgx", only: []string{"adapters/postgres", "testnet/cores"}, tests: []string{"testnet"},
			why: "only adapters/postgres may, and the testnet, which reads a region's own tables",
		},
		{
			path: "github.com/go-sql-driver/mysql", only: []string{"adapters/mysql", "testnet/cores"},
			tests: []string{"testnet"}, why: "only adapters/mysql may, and the testnet, which reads a region's own tables",
		},
		{
			path: "github.com/tjfoc/gmsm", only: []string{"crypto/sm"}, tests: []string{"gateway/node"}, // its TLCP as a proxy
			why: "only crypto/sm may",
		},
		{
			path: "github.com/emmansun/gmsm", only: []string{"crypto/sm", "crypto/cert"},
			why: "only crypto/sm and crypto/cert may",
		},
		{path: "github.com/ebitengine/purego", only: []string{"crypto/sdf"}, why: "it links a program dynamically"},
		{
			path:  "github.com/shopspring/decimal",
			only:  []string{"gateway/internal/domain/money", "gateway/internal/formats/spreadsheet"},
			tests: []string{"gateway", "adapters", "testnet"},
			why:   "money is decimal at the border only: gateway/internal/domain/money, and the cells of office files",
		},
		{
			path: "github.com/xuri/excelize", only: []string{"gateway/internal/formats/spreadsheet"},
			tests: []string{"gateway/command"},
			why:   "tables of offices are read by gateway/internal/formats/spreadsheet",
		},
	}
}

func ownLimits() []importLimit {
	return []importLimit{
		{
			path: Module + "/" + freeport, only: []string{freeport, "federation/federationtest"},
			tests: []string{"consensus", "federation", "adapters", "gateway", "testnet"}, why: "it lends ports to tests",
		},
		{
			path: Module + "/" + leaktest, only: []string{leaktest}, tests: []string{"gateway", "testnet"},
			why: "it hunts through what tests left behind",
		},
		{
			path: Module + "/" + midnight, only: []string{midnight}, tests: []string{"gateway", "testnet"},
			why: "it makes tests wait",
		},
		{
			path: Module + "/" + daemon, only: []string{daemon, "gateway", "crypto/cmd", "testnet/runner"},
			why: "a library must not act for the whole process",
		},
		{
			path: Module + "/" + rounds, only: []string{rounds, "gateway/internal/settlement/clearing"},
			tests: []string{"gateway"}, why: "rounds exist only for compatibility, and are reached through package clearing",
		},
		{
			path: Module + "/testnet", only: []string{"testnet"}, tests: []string{simulator},
			why: "nobody imports the testnet, except that the simulator runs its check",
		},
		{
			path: Module + "/gateway/node", only: []string{"gateway/node", "gateway/internal/simtest", "testnet/runner"},
			why: "only gateway's main, testnet/runner and the simulator may wire nodes",
		},
	}
}

// importBan forbids some folders some imports.
type importBan struct {
	in     []string
	except []string
	tests  bool // test files too
	deny   []string
	why    string
}

func importBans() []importBan {
	implementations := []string{
		Module + "/consensus/", Module + "/federation/", Module + "/crypto/", Module + "/adapters/",
	}
	return []importBan{
		{
			in: []string{"gateway/internal"}, except: []string{"gateway/internal/simtest"}, deny: implementations,
			why: "take the contract; gateway/node wires the implementation",
		},
		{
			in: []string{"gateway/internal/serving/api"}, tests: true,
			deny: []string{Module + "/gateway/internal/serving/exchange", Module + "/gateway/internal/formats/wire"},
			why:  "the APIs propose and read; they move no money and do not speak to other regions",
		},
		{
			in: []string{"testnet"}, except: []string{"testnet/runner"}, tests: true, deny: []string{Module + "/consensus"},
			why: "the testnet runs the program and asks its API",
		},
	}
}

// FoldersInPlan returns the folders that the import plan names.
func FoldersInPlan() []string {
	named := slices.Collect(maps.Keys(folderPlan()))
	for _, f := range importLimits() {
		named = slices.Concat(named, f.only, f.tests)
	}
	for _, d := range importBans() {
		named = slices.Concat(named, d.in, d.except)
	}
	for _, list := range allowLists() {
		named = append(named, list.in...)
	}
	for name := range commandPlan() {
		named = append(named, commands+"/"+name)
	}
	slices.Sort(named)
	return slices.Compact(named)
}

func checkImports(t *Tree) []Finding {
	allowed := folderPlan()
	var found []Finding
	for _, f := range t.GoFiles() {
		for _, spec := range f.Syntax.Imports {
			imported := importPath(spec)
			for _, why := range slices.Concat(checkFolderImport(f, imported, allowed), checkRestricted(f, imported),
				checkForbidden(f, imported), checkLayers(f, imported), checkWriters(f, imported), checkCommands(f, imported)) {
				found = append(found, t.newFinding(f, spec.Pos(), "imports %s: %s", imported, why))
			}
		}
	}
	return found
}

func checkFolderImport(f *File, imported string, allowed map[string][]string) []string {
	target, ours := strings.CutPrefix(imported, Module+"/")
	if !ours {
		return nil
	}
	from, _, _ := strings.Cut(f.Path, "/")
	to, _, _ := strings.Cut(target, "/")
	shared := []string{freeport, leaktest, midnight, daemon, loginpace, servercert, bilingual, yamltext}
	if slices.Contains(allowed[from], to) || slices.Contains(shared, target) {
		return nil
	}
	if target == testnetCheck && f.IsIn(simulator) {
		return nil
	}
	if f.IsIn(leaktest) && (to == "gateway" || to == "crypto") {
		return nil // it uses the gateway's client, configuration and ciphers
	}
	return []string{from + " may import only " + strings.Join(allowed[from], ", ")}
}

func checkLayers(f *File, imported string) []string {
	const root = "gateway/internal/"
	importer, inside := strings.CutPrefix(f.Path, root)
	target, ours := strings.CutPrefix(imported, Module+"/"+root)
	if !inside || !ours || f.IsTest() {
		return nil
	}
	from, _, _ := strings.Cut(importer, "/")
	to, _, _ := strings.Cut(target, "/")
	if order := layers(); !slices.Contains(order, from) || slices.Index(order, to) < slices.Index(order, from) {
		return []string{"a group may import only the groups after it: " + strings.Join(order, ", ")}
	}
	return nil
}

func checkWriters(f *File, imported string) []string {
	target, ours := strings.CutPrefix(imported, Module+"/"+writers+"/")
	if !ours {
		return nil
	}
	from, inside := strings.CutPrefix(f.Dir(), writers+"/")
	if target == "machine" && (f.IsTest() || f.IsIn("gateway/node", "gateway/command", simulator)) || from == "machine" {
		return nil
	}
	if !inside {
		return []string{"only machine.New leads to the code that writes, and only a node, a command or a test may call it"}
	}
	plan := writerPlan()
	for below := from; below != ""; below = plan[below] {
		if below == target {
			return nil
		}
	}
	return []string{from + " may import only the packages that it builds on: see package machine"}
}

func checkCommands(f *File, imported string) []string {
	from, inside := strings.CutPrefix(f.Dir(), commands+"/")
	if !inside {
		return nil
	}
	if imported == Module+"/gateway/command" {
		return []string{"a test that runs the program belongs in gateway/command, so that the program is linked once"}
	}
	target, ours := strings.CutPrefix(imported, Module+"/"+commands+"/")
	if !ours || target == from || slices.Contains(commandPlan()[from], target) {
		return nil
	}
	return []string{from + " may import only the packages that commandPlan lists for it: see internal/tidy/plan.go"}
}

func checkRestricted(f *File, imported string) []string {
	var why []string
	for _, fence := range importLimits() {
		if !belongsTo(imported, fence.path) || f.IsIn(fence.only...) || isMain(f, fence.path) {
			continue
		}
		if !f.IsTest() || !f.IsIn(fence.tests...) {
			why = append(why, fence.why)
		}
	}
	return why
}

// isMain reports whether a file is in the program's main package, which may import gateway/node.
func isMain(f *File, fence string) bool {
	return fence == Module+"/gateway/node" && f.Dir() == "gateway"
}

// belongsTo reports whether an import path belongs to root, or to a version or sibling of it: raft and raft-wal, pebble
// and pebble/v2.
func belongsTo(imported, root string) bool {
	rest, ok := strings.CutPrefix(imported, root)
	return ok && (rest == "" || rest[0] == '/' || rest[0] == '-')
}

func checkForbidden(f *File, imported string) []string {
	var why []string
	for _, d := range importBans() {
		if !f.IsIn(d.in...) || f.IsIn(d.except...) || (f.IsTest() && !d.tests) {
			continue
		}
		for _, deny := range d.deny {
			if imported == deny || strings.HasPrefix(imported, strings.TrimSuffix(deny, "/")+"/") {
				why = append(why, d.why)
			}
		}
	}
	return why
}

// checkContracts: the root package of a library folder defines its interfaces, and imports only the standard library,
// so that using the interfaces brings in no implementation.
func checkContracts(t *Tree) []Finding {
	var found []Finding
	for _, f := range t.GoFiles() {
		if f.IsTest() || !isContract(f) {
			continue
		}
		for _, spec := range f.Syntax.Imports {
			if !isStandard(importPath(spec)) {
				const text = "imports %s: a contract uses the standard library only"
				found = append(found, t.newFinding(f, spec.Pos(), text, importPath(spec)))
			}
		}
	}
	return found
}

func isContract(f *File) bool {
	return slices.Contains([]string{"consensus", "federation", "crypto", "adapters"}, f.Dir())
}

// allowList lists everything that some folders may import outside of tests.
type allowList struct {
	in     []string
	except []string
	exact  []string
	under  []string // these and everything below them
	why    string
}

func allowLists() []allowList {
	return []allowList{
		{
			in:     []string{"gateway/internal/domain", "gateway/internal/support/jsonstring"},
			except: []string{"gateway/internal/domain/operator"}, // It hashes passphrases and verifies signatures.
			exact: []string{
				Module + "/gateway/internal/support/record", Module + "/gateway/internal/support/jsonstring",
				"cmp", "errors", "fmt", "iter", "maps", "math", "math/bits", "slices", "strconv", "strings", "time",
				"unicode", "unicode/utf16", "unicode/utf8", "github.com/shopspring/decimal",
				"golang.org/x/text/cases", "golang.org/x/text/unicode/norm",
			},
			under: []string{Module + "/gateway/internal/domain"},
			why:   "the domain is pure: no I/O, no goroutine, no clock, no randomness",
		},
		{
			in: []string{
				"gateway/internal/fsm/ledger", writers, "gateway/internal/fsm/access", "gateway/internal/fsm/state",
				"gateway/internal/fsm/alarmkind",
			},
			exact: []string{
				"bytes", "cmp", "container/heap", "errors", "fmt", "io", "iter", "maps", "math", "math/bits", "slices",
				"strconv", "strings", "sync/atomic", "time", "unicode/utf8",
				Module + "/consensus", Module + "/federation", Module + "/adapters", Module + "/" + bilingual,
			},
			under: []string{"encoding", "hash", "google.golang.org/protobuf", Module + "/gateway/internal"},
			why:   "the state machine is deterministic and reads nothing but its state and its command",
		},
	}
}

func checkAllowLists(t *Tree) []Finding {
	var found []Finding
	for _, f := range t.GoFiles() {
		if f.IsTest() || f.IsGenerated() {
			continue
		}
		for _, list := range allowLists() {
			if f.IsIn(list.in...) && !f.IsIn(list.except...) {
				found = append(found, t.checkAllowed(f, list)...)
			}
		}
	}
	return found
}

func (t *Tree) checkAllowed(f *File, list allowList) []Finding {
	var found []Finding
	for _, spec := range f.Syntax.Imports {
		imported := importPath(spec)
		under := slices.ContainsFunc(list.under, func(root string) bool { return isWithin(imported, root) })
		if !under && !slices.Contains(list.exact, imported) {
			found = append(found, t.newFinding(f, spec.Pos(), "imports %s: %s", imported, list.why))
		}
	}
	return found
}

func packageBans() map[string]string {
	return map[string]string{
		"io/ioutil":             "use io and os",
		"log":                   "use log/slog, handed in by the constructor",
		"math/rand":             "use math/rand/v2, or crypto/rand for anything secret",
		"github.com/pkg/errors": "use errors and fmt.Errorf with %w",
		"unsafe":                "not in this project",
		"reflect":               "not in this project",
	}
}

func checkBanned(t *Tree) []Finding {
	reasons := packageBans()
	var found []Finding
	for _, f := range t.GoFiles() {
		if f.IsGenerated() {
			continue
		}
		for _, spec := range f.Syntax.Imports {
			if why, ok := reasons[importPath(spec)]; ok {
				found = append(found, t.newFinding(f, spec.Pos(), "imports %s: %s", importPath(spec), why))
			}
		}
	}
	return found
}
