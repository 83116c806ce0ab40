//go:build integration && !race

package node_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"gongji/gateway/client/admin"
	"gongji/gateway/command"
	"gongji/gateway/config"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/auditlog"
)

// importDesk is a region with staff, at which the operator li runs commands.
type importDesk struct {
	*testNode

	t      *testing.T
	people map[string]*member
	url    string
}

func newImportDesk(t *testing.T, others ...config.Person) *importDesk {
	t.Helper()
	f := newTestbed(t, shanghai)
	nodes := f.newNodes(shanghai, 1, append(others, newInsured(shanghai, 1, "郑一", "100.00"))...)
	d := &importDesk{testNode: nodes[0], t: t, people: f.startWithStaff(nodes, "li", "wang", "audrey")}
	d.url = d.serveAdmin()
	until(t, "the newest effects version", func() bool {
		status, _ := d.callAs(d.people["li"], http.MethodDelete, "/admin/v1/rules/2099-01-01", "")
		return status == http.StatusUnprocessableEntity
	})
	return d
}

// run runs a command whose word FILE names a file with that content, and checks its error and its output.
func (d *importDesk) run(line, content string, want error, text string) string {
	d.t.Helper()
	session, file := filepath.Join(d.f.dir, "session"), filepath.Join(d.f.dir, "list.csv")
	d.f.require(os.WriteFile(session, []byte(d.people["li"].token), 0o600), os.WriteFile(file, []byte(content), 0o600))
	args := append(strings.Fields(strings.Replace(line, "FILE", file, 1)), "--admin", d.url, "--session", session)
	var out strings.Builder
	err := (&command.Program{Stdout: &out, Stderr: &out}).Run(d.t.Context(), args)
	if !errors.Is(err, want) || !strings.Contains(out.String(), text) {
		d.t.Fatalf("%s: %v, want %v and %q:\n%s", line, err, want, text, &out)
	}
	return out.String()
}

// approvePrinted has the second operator read and approve the request in a command's output.
func (d *importDesk) approvePrinted(out string, summary ...string) {
	d.t.Helper()
	act := approvalPattern.FindStringSubmatch(out)
	path := "/admin/v1/acts/" + act[1]
	var shown admin.Act
	d.f.require(json.Unmarshal(d.want(d.people["wang"], http.MethodGet, path, "", http.StatusOK), &shown))
	for _, words := range summary {
		if text := fmt.Sprint(shown.Summary); !strings.Contains(text, words) || strings.Contains(text, "%!") {
			d.t.Errorf("the summary lacks %q: %s", words, text)
		}
	}
	d.want(d.people["li"], http.MethodPost, path+"/approve", `{"digest":"`+act[2]+`"}`, http.StatusForbidden)
	if a := d.approve(d.people["wang"], act[1], act[2]); a.Status >= http.StatusBadRequest {
		d.t.Fatalf("%+v", a)
	}
}

func (d *importDesk) hasAccount(p config.Person) bool {
	books := d.want(d.people["audrey"], http.MethodGet, "/admin/v1/books", "", http.StatusOK)
	return strings.Contains(string(books), p.IDNumber)
}

func (d *importDesk) findImportLines(list string) int {
	return len(d.auditLines(d.people["audrey"], func(l *auditlog.Line) bool {
		attrs := fmt.Sprint(l.Attrs)
		return l.Event == "people_imported" && strings.Contains(attrs, "{balance 9000000.00}") &&
			strings.Contains(attrs, list)
	}))
}

func listPerson(p config.Person) string {
	const head = "name,id_number,scheme,status,balance,year_opening\n"
	return head + fmt.Sprintf("%s,%s,310,1,%s,%[3]s\n", p.Name, p.IDNumber, p.Balance)
}

// TestNewAccountNeedsItsOpeningBalance: under an annual share, a balance from June would give too high a quota.
// An account that the region has, or one without money, needs no figure.
func TestNewAccountNeedsItsOpeningBalance(t *testing.T) {
	t.Parallel()
	known, rich, empty := newInsured(shanghai, 10, "郑一", "1000.00"), newInsured(shanghai, 11, "郑二", "6000.00"),
		newInsured(shanghai, 12, "郑三", "0.00")
	d := newImportDesk(t, known)
	list := "name,id_number,scheme,status,balance,year_opening"
	for _, p := range []config.Person{known, empty, rich} {
		list += fmt.Sprintf("\n%s,%s,310,1,%s,", p.Name, p.IDNumber, p.Balance)
	}
	d.run("people import FILE", list, command.ErrRefused, "total balance")
	if d.hasAccount(rich) || d.hasAccount(empty) {
		t.Error("a part of a rejected list was imported")
	}
	d.approvePrinted(d.run("people import FILE", list+"1000.00", command.ErrWaits, "waits"))
	d.run("people import FILE", list+"1000.00", nil, "imported 3 persons")
}

func findListDigest(out string) string {
	_, rest, _ := strings.Cut(out, "名单摘要: ")
	return strings.Fields(rest)[0]
}

// TestImportsOfTwoOperators: with the default settings, one operator can import no balance, rules or
// institution, also not through the admin API and not under the approval of something else.
func TestImportsOfTwoOperators(t *testing.T) {
	t.Parallel()
	d := newImportDesk(t)
	d.importBalances()
	d.importStatus()
	d.importInstitutions()
	d.importRules()
}

// TestImportSaysWhatHappens: the preview of a complete list counts its removals, and the approval does not claim
// to have imported it.
func TestImportSaysWhatHappens(t *testing.T) {
	t.Parallel()
	const head, line = "code,name,kind,purposes\n", "institutions import FILE --replace"
	const first, second = head + "H1,甲医院,医院,门诊\nH2,乙医院,医院,门诊\n", head + "H3,丙医院,医院,门诊\n"
	d := newImportDesk(t)
	d.approvePrinted(d.run(line, first, command.ErrWaits, "nothing is imported yet"))
	d.run(line, first, nil, "the import is complete")
	out := d.run(line, second, command.ErrWaits, "删除: 2")
	if strings.Contains(out, "删除: 0") {
		t.Errorf("two entries are removed:\n%s", out)
	}
	d.people["li"], d.people["wang"] = d.people["wang"], d.people["li"]
	act := approvalPattern.FindStringSubmatch(out)
	d.run("acts approve "+act[1]+" --digest "+act[2], "", nil, "approved, but nothing is imported until")
	d.run("institutions list", "", nil, "2 in the table")
}

func (d *importDesk) importBalances() {
	li, rich := d.people["li"], newInsured(shanghai, 7, "郑七", "9000000.00")
	out := d.run("people import FILE", listPerson(rich), command.ErrWaits, "run the same command again")
	list := findListDigest(out)
	d.run("people import FILE", listPerson(rich), command.ErrWaits, approvalPattern.FindString(out))
	body, err := json.Marshal(config.People{People: []config.Person{rich}})
	d.f.require(err)
	d.want(li, http.MethodPost, "/admin/v1/people", string(body), http.StatusForbidden)

	// The requester understates the totals, and the second operator believes them.
	var checked admin.RenamedPeople
	text := d.want(li, http.MethodPost, "/admin/v1/people/check", string(body), http.StatusOK)
	d.f.require(json.Unmarshal(text, &checked))
	checked.Part.Balance, checked.Part.Largest = 100, 100
	parts, err := json.Marshal(admin.PeopleImport{Parts: []admin.PeoplePart{*checked.Part}})
	var state admin.GrantImportState
	text = d.want(li, http.MethodPost, admin.PeopleImportsPath, string(parts), http.StatusOK)
	d.f.require(err, json.Unmarshal(text, &state))
	d.approve(d.people["wang"], state.Act.ID, state.Act.Digest)
	d.want(li, http.MethodPost, "/admin/v1/people?import_id="+state.ImportID, string(body), http.StatusForbidden)

	d.approvePrinted(out, "new accounts: 1, with ¥9000000.00", "largest balance: ¥9000000.00", list)
	other := newInsured(shanghai, 8, "郑八", "9000000.00")
	d.run("people import FILE", listPerson(other), command.ErrWaits, "waits for a second person")
	body, err = json.Marshal(config.People{People: []config.Person{other}})
	d.f.require(err)
	d.want(li, http.MethodPost, "/admin/v1/people?import_id="+list, string(body), http.StatusForbidden)
	if d.hasAccount(rich) || d.hasAccount(other) {
		d.t.Fatal("an account exists before its import")
	}
	d.run("people import FILE", listPerson(rich), nil, "imported 1 persons")
	if !d.hasAccount(rich) || d.findImportLines(list) != 1 {
		d.t.Error("the account or its audit line is missing")
	}
}

// importStatus ends the insurance of an existing person, which the request must show instead of the file's balance.
func (d *importDesk) importStatus() {
	list := strings.Replace(listPerson(newInsured(shanghai, 1, "郑一", "100.00")), ",310,1,", ",310,4,", 1)
	restore := d.intercept(func(_ string, body []byte) []byte {
		return bytes.ReplaceAll(body, []byte(`"stopped":1`), []byte(`"stopped":0`))
	})
	d.approvePrinted(d.run("people import FILE", list, command.ErrWaits, "waits"), "insurance stops: 0")
	d.run("people import FILE", list, command.ErrRefused, "something that it did not show")
	restore()
	d.approvePrinted(d.run("people import FILE", list, command.ErrWaits, "waits"),
		"new accounts: 0, with ¥0.00, insurance stops: 1")
	for range 2 {
		d.run("people import FILE", list, nil, "imported 1 persons")
	}
}

func (d *importDesk) importInstitutions() {
	const head, line = "code,name,kind,purposes,action\n", "institutions import FILE"
	const add, remove = head + "H1,甲医院,医院,门诊,新增\n", head + "H1,,,,删除\n"
	out := d.run(line, add, command.ErrWaits, "run the same command again")
	d.approvePrinted(out, "removed 0, changed 0, added 1", `H1: + "甲医院", hospital, outpatient`,
		findListDigest(d.run(line+" --compare", add, nil, "nothing was changed")))
	d.run("institutions list", "", nil, "0 in the table")
	d.run(line, add+"H2,乙医院,医院,门诊,新增\n", command.ErrWaits, "waits")
	d.run(line, add, nil, "新增: 1")
	d.approvePrinted(d.run(line, head+"H1,丙医院,医院,门诊,新增\n", command.ErrWaits, "waits"), `… → "丙医院"`)
	d.approvePrinted(d.run(line, remove, command.ErrWaits, "waits"), "removed 1", `H1: - "甲医院"`)
	d.run(line, remove, nil, "删除: 1")
	d.run(line, remove, nil, "删除: 0")
	d.run(line, add, command.ErrWaits, "waits") // The first approval cannot undo the removal.
	d.run("institutions list", "", nil, "0 in the table")
}

func (d *importDesk) importRules() {
	day := date.Of(time.Now()).AddDays(3)
	rules, withdraw := shanghaiFrom(d.t, day, "0.55"), "rules withdraw "+day.String()
	d.run("rules apply FILE", shanghaiFrom(d.t, day.AddDays(-5), "0.55"), command.ErrRefused, "days that are over")
	d.run(withdraw, "", command.ErrRefused, "")
	out := d.run("rules apply FILE", rules, command.ErrWaits, "waits")
	hasVersion := func() bool { return strings.Contains(d.run("rules list", "", nil, ""), day.String()) }
	before := hasVersion()
	d.approvePrinted(out, "annual_share", "-> 0.55")
	d.run("rules apply FILE", rules, nil, "in force from")
	out = d.run(withdraw, "", command.ErrWaits, "waits")
	between := hasVersion()
	d.approvePrinted(out, "withdraw the rules that take effect on "+day.String())
	if before || !between || hasVersion() {
		d.t.Errorf("the version exists: %v, %v, %v", before, between, hasVersion())
	}
}
