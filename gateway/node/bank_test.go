//go:build !race

package node_test

import (
	"archive/zip"
	"bytes"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/command"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/ledger"
)

func nameAccount(region federation.Region) string { return "9900000000000" + string(region) }

func addBankAccounts(d *federation.DirectoryData) {
	for i := range d.Members {
		m := &d.Members[i]
		prefix := federation.BankAliasPrefixes(m.Code)
		m.Aliases = append(m.Aliases, prefix[0]+nameAccount(m.Code), prefix[1]+"=测试医保中心", prefix[2]+"测试银行")
	}
}

// makeBankStatement pays Shanghai 1,234.50, and a person 7.00. direction is the word for a debit.
func makeBankStatement(direction, reference string) []byte {
	start := nameAccount(beijing) + "," + date.Of(time.Now()).String() + "," + direction
	return []byte("账号,记账日期,借贷标志,交易金额,流水号,对方账号,用途\n" +
		start + ",1234.50,=B1," + nameAccount(shanghai) + ",郑一经办 " + reference + "\n" +
		start + ",7.00,B2,6200000000007777,郑一报销\n")
}

// finance runs the commands of one region.
type finance struct {
	t   *testing.T
	url string
}

func (f finance) run(line string, more ...string) (string, error) {
	var out strings.Builder
	p := command.Program{Stdout: &out, Stderr: &out}
	err := p.Run(f.t.Context(), slices.Concat(strings.Fields(line), more, []string{"--admin", f.url}))
	if err != nil {
		out.WriteString(err.Error())
	}
	return out.String(), err
}

// await repeats a command until its output matches.
func (f finance) await(want, line string) {
	f.t.Helper()
	until(f.t, want, func() bool {
		out, _ := f.run(line)
		return regexp.MustCompile(want).MatchString(out)
	})
}

// want runs a command once, and returns the part of its output that matches.
func (f finance) want(want, line string, more ...string) string {
	f.t.Helper()
	out, _ := f.run(line, more...)
	found := regexp.MustCompile(want).FindString(out)
	if found == "" {
		f.t.Fatalf("%s: want %s in:\n%s", line, want, out)
	}
	return found
}

// TestBankCommands takes a transfer from the payment list to a matched statement, and back.
func TestBankCommands(t *testing.T) {
	t.Parallel()
	f := newTestbed(t, beijing, shanghai)
	home, origin := f.newNodes(beijing, 1)[0], f.newNodes(shanghai, 1)[0]
	startAll(t, home, origin)
	server := httptest.NewServer(home.node.Admin())
	defer server.Close()
	bj, day := finance{t, server.URL}, ledger.FindMonth(findLastingDay())-1
	path := func(name string) string { return filepath.Join(f.dir, name) }
	wantFile := func(name, want string) {
		t.Helper()
		if data, err := os.ReadFile(path(name)); err != nil || !regexp.MustCompile(want).Match(data) {
			t.Errorf("%s: %v: %q", name, err, data)
		}
	}
	origin.countClaim(t, "h-310000-a-1", day)
	bj.await("version was accepted|1 to 128", "reconcile accept --peer 310000 h-310000-a-1")
	bj.want("no unpaid transfer", "clearing instruct --out", path("list.csv"))
	bj.await("310000  closed", "reconcile close --day "+day.String())
	bj.await(`Still to pay: ¥1234.50.\n(.*\n)?Next step: Run gateway clearing instruct`, "clearing run")
	bj.want("(?s)no file was written.*LEFT OUT.*no bank account", "clearing instruct --out", path("list.csv"))
	f.publishDirectory(addBankAccounts, home, origin)
	bj.want("must end in", "clearing instruct --out", path("list.pdf"))
	bj.want("specify a new file", "clearing instruct --out", path("missing/list.csv"))
	bj.want(`total ¥1234.50.*field.\n(.*\n)?The list has the number .*\n$`, "clearing instruct --out", path("list.csv"))
	reference := bj.want(`GR\d{18}`, "clearing show")
	wantFile("list.csv", "\n,"+nameAccount(beijing)+"\t,310000\t,"+nameAccount(shanghai)+"\t,'=测试医保中心,测试银行,"+
		reference+",1234.50,")
	bj.want("! COPY", "clearing instruct --out", path("copy.xlsx"))
	wantFile("copy.xlsx", "sheet1.xml")
	bj.want("(?s)Next step: When the bank.*--keep.*instructed 2", "clearing show")
	bj.want("unpaid, 副本 copies 1", "clearing show --all")

	f.require(os.WriteFile(path("bank.csv"), makeBankStatement("甲类", reference), 0o600),
		os.WriteFile(path("bank.yaml"), []byte("command: clearing match\nvalues: {借贷标志: {甲类: debit}}\n"), 0o600))
	bj.want("needs your decisions", "clearing match", path("bank.csv"))
	match := []string{path("bank.csv"), "--mapping", path("bank.yaml")}
	f.require(os.WriteFile(path("damaged.csv"),
		bytes.Replace(makeBankStatement("甲类", reference), []byte("7.00"), []byte("7.O0"), 1), 0o600))
	bj.want("export it from the bank again", "clearing match", path("damaged.csv"), "--mapping", path("bank.yaml"))
	bj.want("(?s)Done: match.*1 are new.*counts for transfer "+reference, "clearing match", match...)
	bj.want("nothing new.*1 were matched before", "clearing match", match...)
	bj.want("(?s)Paid: ¥1234.50.*Wait for the payee.*bank entries.*=B1.*balances", "clearing show --all")
	bj.want("Wait for the payee.*\n\n.*own transfers\n.*\n"+reference+".*\n\n.*\nAdd --all.*\n$", "clearing show")
	bj.want("clearing report of", "clearing export --out", path("month.csv"))
	wantFile("month.csv", ",'=B1,"+nameAccount(shanghai)+"\t,"+reference+",0.00,1234.50\r\n")

	bj.want("--reason", "clearing reverse "+reference)
	bj.want("Nothing can be reversed", "clearing reverse b-0 --reason wrong")
	bj.want("Done: reverse a match", "clearing reverse --reason wrong "+reference)
	entry := bj.want(`b-\w+`, "clearing show")
	bj.want("(?s)付至.+的账户.*因为操作员已撤回.*assign "+entry+"=payment:"+reference, "clearing show --lang zh")
	bj.want("no file was written|! COPY", "clearing instruct --out", path("open.csv"))
	bj.want("Done", "clearing assign --reason checked "+entry+"=other "+reference+"-1=cancel")
	bj.want("(?s)orders.*"+reference+"-1 [^\n]*canceled", "clearing show --all")
	bj.want("(?s)other business.*"+entry, "clearing show --all")
	bj.want("1 are new", "clearing match --keep 2 --keep 3", match...)
	f.publishDirectory(func(d *federation.DirectoryData) {
		for _, m := range d.Members {
			for i, alias := range m.Aliases {
				m.Aliases[i] = strings.Replace(alias, nameAccount(shanghai), "9555500001", 1)
			}
		}
	}, home, origin)
	bj.want("ACCOUNT CHANGED: region 310000 now has the account 9555500001", "clearing instruct --out", path("again.csv"))
	bj.want("A settlement cannot be rejected", "clearing reject 2026-11-s1")
}

// TestStatusAdvisesOnClearing: the warnings fail nothing, and end when the directory has what they ask for.
func TestStatusAdvisesOnClearing(t *testing.T) {
	t.Parallel()
	f := newTestbed(t, beijing, shanghai)
	home := f.newNodes(beijing, 1)[0]
	startAll(t, home)
	server := httptest.NewServer(home.node.Admin())
	defer server.Close()
	bj := finance{t, server.URL}
	bj.await("(?si)warn +clearing[^\n]*no clearing center.*warn +clearing[^\n]*no bank account", "status")
	f.publishDirectory(func(d *federation.DirectoryData) {
		addBankAccounts(d)
		d.Members[0].Aliases = append(d.Members[0].Aliases, federation.CenterAlias(1))
	}, home)
	if out, _ := bj.run("status"); strings.Contains(out, "clearing") {
		t.Error(out)
	}
}

// TestUploadedStatementNeedsTwo: the node asks about a file, and keeps none of its other business.
func TestUploadedStatementNeedsTwo(t *testing.T) {
	t.Parallel()
	const path = "/admin/v1/clearing/match"
	f := newTestbed(t, beijing, shanghai)
	home := f.newNodes(beijing, 1)[0]
	staff := f.startWithStaff([]*testNode{home}, "li", "wang", "audrey", "olga")
	signed := f.keys.Directory.Digest()
	f.writeDirectory(home, func(d *federation.DirectoryData) {
		d.Version, d.Previous = d.Version+1, hex.EncodeToString(signed[:])
		addBankAccounts(d)
	}, f.keys.Root.Sign)
	get := func(who, path string) string {
		return string(home.want(staff[who], http.MethodGet, "/admin/v1/"+path, "", http.StatusOK))
	}
	until(t, "the accounts are in force", func() bool { return strings.Contains(get("li", "status"), `"version":2`) })
	upload := func(file []byte, mapping string, keep ...int) string {
		body, err := json.Marshal(admin.StatementUpload{File: file, Mapping: mapping, Keep: keep})
		f.require(err)
		return string(body)
	}
	file := makeBankStatement("甲类", "")
	for _, verb := range []string{"instruct", "match", "assign", "reverse"} {
		home.want(staff["olga"], http.MethodPost, "/admin/v1/clearing/"+verb, upload(file, ""), http.StatusForbidden)
	}
	home.want(staff["li"], http.MethodPost, path, upload(make([]byte, admin.StatementMax+1), ""), 413)
	home.want(staff["li"], http.MethodPost, path, upload(file, "command: people import"), 422)
	if got := home.want(staff["li"], http.MethodPost, path, upload(makeInflatedBook(f), ""), 422); !bytes.Contains(got,
		[]byte("32 MiB")) {
		t.Errorf("%s", got)
	}
	var asked admin.Problems
	f.require(json.Unmarshal(home.want(staff["li"], http.MethodPost, path, upload(file, ""), 422), &asked))
	at := slices.IndexFunc(asked.Question.Answers, func(a admin.FileAnswer) bool {
		return strings.Contains(a.Mapping, "甲类: debit")
	})
	file = append(file, nameAccount(beijing)+",20200101,乙类,1.00,B3,,\n"...)
	asked.Question.Answers[at].Mapping = strings.Replace(asked.Question.Answers[at].Mapping, "甲类: debit",
		"甲类: debit\n    乙类: skip", 1)
	home.want(staff["li"], http.MethodPost, path, upload(file, asked.Question.Answers[at].Mapping), http.StatusOK)
	id, digest := home.propose(staff["li"], path, upload(file, asked.Question.Answers[at].Mapping, 2))
	if act := get("wang", "acts/"+id); !strings.Contains(act, "file_sm3") || !strings.Contains(act, "stays open") ||
		!strings.Contains(act, `rows_left_out\":1`) || !strings.Contains(act, "未处理的行: 4") ||
		strings.Contains(get("li", "clearing"), "=B1") {
		t.Errorf("before the approval: %s", act)
	}
	home.approve(staff["wang"], id, digest)
	kept := get("wang", "acts/"+id) + get("li", "clearing") + get("audrey", "audit/log") + string(f.log.bytes())
	if !strings.Contains(kept, `"serial":"=B1"`) || !strings.Contains(kept, "statement_matched") {
		t.Errorf("the match is missing: %s", kept)
	}
	for _, private := range []string{"郑一", "6200000000007777", base64.StdEncoding.EncodeToString(file[:30])} {
		if strings.Contains(kept, private) {
			t.Errorf("the node keeps %s", private)
		}
	}
	assignMost(t, home, staff)
}

// assignMost has one approval cover as many decisions as a request can have.
func assignMost(t *testing.T, home *testNode, staff map[string]*member) {
	t.Helper()
	const path = "/admin/v1/clearing"
	change := func(verb string, request any) {
		body, err := json.Marshal(request)
		if err != nil {
			t.Fatal(err)
		}
		id, digest := home.propose(staff["li"], path+verb, string(body))
		home.approve(staff["wang"], id, digest)
	}
	listOpen := func() []admin.BankEntry {
		var s admin.Clearing
		if err := json.Unmarshal(home.want(staff["li"], http.MethodGet, path, "", http.StatusOK), &s); err != nil {
			t.Fatal(err)
		}
		return s.Unidentified
	}
	upload := admin.StatementUpload{File: []byte("记账日期,交易流水号,支出,收入,对方账号,附言\n")}
	for row := 2; row <= admin.DecisionsMax; row++ {
		upload.File = fmt.Appendf(upload.File, "%s,S%d,,%[2]d.00,7700000001,往来款\n", date.Of(time.Now()), row)
		upload.Keep = append(upload.Keep, row)
	}
	change("/match", upload)
	staff["li"].reason = "checked"
	var all admin.Assignment
	for _, e := range listOpen() {
		all.Decisions = append(all.Decisions, admin.BankDecision{ID: e.ID, As: admin.AsOther})
	}
	home.want(staff["li"], http.MethodPost, path+"/assign", "{}", http.StatusBadRequest)
	undo := `{"only_undo":true,"id":"` + all.Decisions[0].ID + `"}`
	home.want(staff["li"], http.MethodPost, path+"/reverse", undo, http.StatusConflict)
	change("/assign", all)
	log := home.want(staff["audrey"], http.MethodGet, "/admin/v1/audit/log", "", http.StatusOK)
	if left := len(listOpen()); left > 0 || !regexp.MustCompile(`entries_assigned.*=other \+999`).Match(log) {
		t.Errorf("%d entries are open, and the audit log has %s", left, log)
	}
}

// makeInflatedBook returns a small archive that claims to unpack to 40 MiB.
func makeInflatedBook(f *testbed) []byte {
	var out bytes.Buffer
	z := zip.NewWriter(&out)
	_, err := z.CreateRaw(&zip.FileHeader{Name: "xl/sharedStrings.xml", Method: zip.Deflate, UncompressedSize64: 40 << 20})
	f.require(err, z.Close())
	return out.Bytes()
}
