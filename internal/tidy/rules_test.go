package tidy_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"gongji/internal/tidy"
)

const tested = "package x_test\n\nimport \"testing\"\n\n// TestPlain (R-01, R-02).\n" +
	"func TestPlain(t *testing.T) {\n\tt.%s\n}\n"

const (
	englishPage = "# Guide\n\n1. Run `gateway status`.\n\n## Fix\n\n| a |\n\n" +
		"```sh\n# first\ngateway drain # why\n```\n\n```text\nA diagram\n```\n"
	chinesePage = "# 指南\n\n[English](guide.md)\n\n1. 运行 `gateway status`。\n\n## 修复\n\n| 甲 |\n\n" +
		"```sh\n# 首先\ngateway drain # 原因\n```\n\n```text\n示意图\n```\n"
)

// translationFaults are the ways in which a translation can drift from its original.
func translationFaults() []faultCase {
	const rule, english, chinese = "translations-match", "crypto/guide.md", "crypto/guide.zh-CN.md"
	faults := []faultCase{
		{rule: rule, file: english, at: chinese, gone: true},
		{rule: rule, file: "docs/README.md", at: "docs/threat-model.md", text: "[a](threat-model.md)\n"},
		{rule: rule, file: "crypto/DESIGN.zh-CN.md", text: "# 它\n## 目的\n## 背景\n## 限制\n[指南](guide.md)\n"},
	}
	for before, after := range map[string]string{
		"## Fix": "### Fix", "# Guide\n": "# Guide\n## New\n", "gateway drain": "gateway drain --undo",
		"gateway status": "gateway watch", "| a |": "| a |\n| b |", "1. Run": "1. Log in.\n2. Run",
	} {
		text := strings.Replace(englishPage, before, after, 1)
		faults = append(faults, faultCase{rule: rule, file: english, at: chinese, text: text})
	}
	return faults
}

// cleanTree is a small tree that follows every rule; each case adds one fault.
func cleanTree() map[string]string {
	const module = "module gongji\n\nrequire (\n\texample.org/a v1.0.0\n\texample.org/b v1.0.0 // indirect\n)\n"
	files := map[string]string{
		".gitignore":                    "/.testnet/\n*.out\n",
		"go.mod":                        module,
		"CHANGELOG.md":                  "# Changelog\n\n## Unreleased\n\n- something\n\n## 0.1.0\n",
		"docs/adr/0006-dependencies.md": "example.org/a: because.\n",
		"README.md": "[a](docs/adr/0006-dependencies.md), [b](docs/requirements.md), " +
			"[c](docs/threat-model.md)\n",
		"docs/requirements.md":  "| id | test |\n",
		"crypto/guide.md":       englishPage,
		"crypto/guide.zh-CN.md": chinesePage,
		"docs/threat-model.md":  "shown by `TestPlain`, see [d](compliance.md)\n",
		"docs/compliance.md":    "shown by `TestPlain`\n",
		"gateway/main.go": "// Command gateway serves.\npackage main\n\nimport _ " +
			"\"gongji/gateway/node\"\n",
		"gateway/node/node.go":               fileWithImport("node", "gongji/consensus/raftlog"),
		"gateway/internal/serving/api/x.go":  fileWithImport("api", "gongji/consensus") + "\nvar gauge = float64(1)\n",
		"gateway/internal/domain/money/x.go": fileWithImport("money", "github.com/shopspring/decimal"),
		"consensus/consensus_test.go":        fmt.Sprintf(tested, "Parallel()"),
		"testnet/testdata/broken.go":         "this is no Go",
		".testnet/state/x.go":                "this is no Go either",
		"tools/go.mod":                       "module gongji/tools\n",
		"tools/tools.go":                     "package tools\n\nimport _ \"log\"\n",
	}
	for _, folder := range []string{"consensus", "federation", "crypto", "adapters", "gateway", "testnet"} {
		files[folder+"/DESIGN.md"] = "# It\n\n## Purpose\n\n## Background\n\n## Limits\n"
	}
	for _, folder := range []string{"consensus", "federation", "crypto", "adapters", "consensus/raftlog"} {
		name := folder[strings.LastIndex(folder, "/")+1:]
		files[folder+"/"+name+".go"] = fileWithImport(name, "time") + "\n// TODO(#12): more.\n"
	}
	var rows, titles strings.Builder
	rows.WriteString("| R-01 | short | where | consensus: `TestPlain` |\n")
	rows.WriteString("| R-02 | short | where | consensus: `TestPlain`; scenarios: `a.txt` |\n")
	titles.WriteString("# R-02: a title\n")
	for i := 3; i < 30; i++ {
		fmt.Fprintf(&rows, "| R-%02d | short | where | scenarios: `a.txt` |\n", i)
		fmt.Fprintf(&titles, "# R-%02d: a title that speaks of R-30\n", i)
	}
	for i := 30; i <= 49; i++ {
		fmt.Fprintf(&rows, "| R-%02d | short | not yet | |\n", i)
	}
	files["docs/requirements.md"] += rows.String()
	files["gateway/internal/simtest/testdata/a.txt"] = titles.String()
	return files
}

func loadTree(t *testing.T, files map[string]string) *tidy.Tree {
	t.Helper()
	fsys := fstest.MapFS{}
	for name, text := range files {
		fsys[name] = &fstest.MapFile{Data: []byte(text)}
	}
	tree, err := tidy.Load(fsys)
	if err != nil {
		t.Fatal(err)
	}
	return tree
}

func fileWithImport(pkg, path string) string {
	return "// Package " + pkg + " is planted.\npackage " + pkg + "\n\nimport _ \"" + path + "\"\n"
}

func fileWithCall(path, expression string) string {
	return "// Package sm is planted.\npackage sm\n\nimport lib \"" + path + "\"\n\nvar planted = " + expression + "\n"
}

// faultCase is one fault, the rule that must find it, and the file that the finding must name.
type faultCase struct {
	rule, file, text string
	gone             bool // the file is removed instead
	at               string
}

const rounds = "gongji/gateway/internal/settlement/rounds"

func importFaults() []faultCase {
	const raft, kafka = "github.com/hashicorp/raft-wal", "github.com/segmentio/kafka-go/protocol"
	const writers = "gongji/gateway/internal/fsm/apply/"
	const commands = "gateway/command/internal/"
	plan := []faultCase{
		{file: "consensus/x.go", text: fileWithImport("consensus", "gongji/federation")},
		{file: "consensus/x_test.go", text: fileWithImport("consensus", "gongji/crypto")},
		{file: "federation/membus/x.go", text: fileWithImport("membus", "gongji/gateway/client")},
		{file: "crypto/sm/x.go", text: fileWithImport("sm", "gongji/adapters")},
		{file: "adapters/rest/x.go", text: fileWithImport("rest", "gongji/consensus")},
		{file: "gateway/config/x.go", text: fileWithImport("config", "gongji/testnet/story")},
		{file: "gateway/internal/audit/archive/x.go", text: fileWithImport("archive", "gongji/gateway/internal/ops/admin")},
		{file: "gateway/internal/loose/x.go", text: fileWithImport("loose", "gongji/gateway/internal/domain/money")},
		{file: "internal/other/x.go", text: fileWithImport("other", "gongji/gateway/client")},
		{file: "newfolder/x.go", text: fileWithImport("newfolder", "gongji/consensus")},
		{file: "gateway/node/x.go", text: fileWithImport("node", raft)},
		{file: "consensus/consensustest/x_test.go", text: fileWithImport("consensustest", raft)},
		{file: "gateway/node/x.go", text: fileWithImport("node", kafka)},
		{
			file: "gateway/internal/serving/exchange/x.go", text: fileWithImport("exchange", "github.com/cockroachdb/pebble/v2"),
		},
		{file: "gateway/node/x.go", text: fileWithImport("node", "github.com/twmb/franz-go/pkg/kfake")},
		{file: "crypto/keyfile/x.go", text: fileWithImport("keyfile", "github.com/tjfoc/gmsm/sm2")},
		{file: "crypto/cryptotest/x.go", text: fileWithImport("cryptotest", "github.com/emmansun/gmsm/sm2")},
		{file: "gateway/internal/formats/wire/x.go", text: fileWithImport("wire", "github.com/shopspring/decimal")},
		{file: "testnet/story/x.go", text: fileWithImport("story", "gongji/gateway/node")},
		{file: "gateway/client/x.go", text: fileWithImport("client", "gongji/gateway/node")},
		{file: "testnet/story/x.go", text: fileWithImport("story", "gongji/consensus")},
		{file: "gateway/node/x.go", text: fileWithImport("node", "gongji/internal/freeport")},
		{file: "gateway/node/x.go", text: fileWithImport("node", "gongji/internal/leaktest")},
		{file: "consensus/raftlog/x_test.go", text: fileWithImport("raftlog", "gongji/internal/tidy")},
		{file: "gateway/internal/serving/exchange/x.go", text: fileWithImport("exchange", "gongji/federation/kafkabus")},
		{file: "gateway/internal/fsm/ledger/x.go", text: fileWithImport("ledger", "gongji/adapters/embedded")},
		{file: "gateway/internal/fsm/apply/payer/x.go", text: fileWithImport("payer", writers+"closing")},
		{file: "gateway/internal/fsm/apply/people/x.go", text: fileWithImport("people", writers+"visit")},
		{file: "gateway/internal/fsm/apply/aging/x.go", text: fileWithImport("aging", writers+"rebuild")},
		{file: "gateway/internal/fsm/apply/visit/x.go", text: fileWithImport("visit", writers+"machine")},
		{file: "gateway/internal/fsm/ledger/x.go", text: fileWithImport("ledger", writers+"journal")},
		{file: "gateway/internal/ops/admin/x.go", text: fileWithImport("admin", writers+"machine")},
		{file: "gateway/node/x.go", text: fileWithImport("node", writers+"payer")},
		{file: "gateway/node/x.go", text: fileWithImport("node", rounds)},
		{file: "gateway/internal/settlement/center/x.go", text: fileWithImport("center", rounds)},
		{file: commands + "cli/x.go", text: fileWithImport("cli", "gongji/"+commands+"keycmd")},
		{file: commands + "accounts/x.go", text: fileWithImport("accounts", "gongji/"+commands+"operate")},
		{file: commands + "nodecmd/x.go", text: fileWithImport("nodecmd", "gongji/"+commands+"setupcmd")},
		{file: commands + "unplanned/x.go", text: fileWithImport("unplanned", "gongji/"+commands+"cli")},
		{file: commands + "cli/x_test.go", text: fileWithImport("cli_test", "gongji/gateway/command")},
		{file: "gateway/internal/serving/api/y.go", text: fileWithImport("api", "gongji/gateway/internal/serving/exchange")},
		{file: "gateway/internal/serving/api/y_test.go", text: fileWithImport("api", "gongji/gateway/internal/formats/wire")},
	}
	for i := range plan {
		plan[i].rule = "import-plan"
	}
	return append(plan, []faultCase{
		{
			rule: "contracts-use-the-standard-library", file: "federation/x.go",
			text: fileWithImport("federation", "golang.org/x/sync/errgroup"),
		},
		{rule: "allow-lists", file: "gateway/internal/domain/hold/x.go", text: fileWithImport("hold", "sync")},
		{rule: "allow-lists", file: "gateway/internal/domain/policy/x.go", text: fileWithImport("policy",
			"gongji/gateway/internal/fsm/vault")},
		{
			rule: "allow-lists", file: "gateway/internal/domain/payment/x.go", text: fileWithImport("payment",
				"gongji/federation"),
		},
		{rule: "allow-lists", file: "gateway/internal/fsm/ledger/x.go", text: fileWithImport("ledger", "net/http")},
		{rule: "allow-lists", file: "gateway/internal/fsm/apply/payer/x.go", text: fileWithImport("payer", "os")},
		{rule: "allow-lists", file: "gateway/internal/fsm/ledger/x.go", text: fileWithImport("ledger", "gongji/crypto")},
		{rule: "secrets-in-constant-time", file: "crypto/x.go", text: fileWithImport("crypto", "bytes") +
			"\nfunc f(mac, want []byte) bool { return bytes.Equal(mac, want) }\n"},
		{rule: "secrets-in-constant-time", file: "gateway/node/x.go", text: fileWithImport("node", "fmt") +
			"\nfunc f(given, wantPIN string) bool { return given == wantPIN }\n"},
		{rule: "big-numbers", file: "crypto/keyfile/x.go", text: fileWithImport("keyfile", "math/big")},
		{rule: "banned-packages", file: "testnet/x.go", text: fileWithImport("main", "log")},
		{rule: "banned-packages", file: "testnet/x_test.go", text: fileWithImport("main", "math/rand")},
	}...)
}

func callFaults() []faultCase {
	const tjfoc, emmansun = "github.com/tjfoc/gmsm", "github.com/emmansun/gmsm"
	plan := []faultCase{
		{text: fileWithImport("sm", tjfoc+"/gmtls")},
		{text: fileWithImport("sm", tjfoc+"/x509")},
		{text: fileWithImport("sm", emmansun+"/pkcs7")},
		{text: fileWithCall(tjfoc+"/sm4", "lib.Sm4GCM")},
		{text: fileWithCall(tjfoc+"/sm4", "lib.SetIV")},
		{text: fileWithCall(tjfoc+"/sm2", "lib.Decompress(nil)")},
		{text: fileWithCall(emmansun+"/sm2", "lib.VerifyASN1")},
		{text: fileWithCall(emmansun+"/sm2", "key.Sign(random, message, nil)")},
	}
	for i := range plan {
		plan[i].rule, plan[i].file = "library-calls", "crypto/sm/emm/x.go"
	}
	return plan
}

func otherFaults() []faultCase {
	const (
		doc      = "// Package x is planted.\npackage x\n\n"
		domain   = "gateway/internal/domain/policy/x.go"
		api      = "gateway/internal/serving/api/x.go"
		audit    = "gateway/internal/audit"
		table    = "docs/requirements.md"
		sleeping = "package x\n\nimport \"time\"\n\nfunc f() { time.Sleep(1) }\n"
	)
	return []faultCase{
		{rule: "source-parses", file: "gateway/x.go", text: "package"},
		{rule: "file-length", file: "gateway/internal/serving/exchange/x.go", text: doc + strings.Repeat("// a\n", 500)},
		{rule: "file-length", file: "gateway/main.go", text: "package main\n" + strings.Repeat("// a\n", 60)},
		{rule: "package-length", file: audit + "/x.go", text: doc + strings.Repeat("\n", 11000), at: audit},
		{rule: "package-doc", file: audit + "/x.go", text: "package audit\n", at: audit},
		{rule: "plain-headers", file: "gateway/internal/fsm/apply/payer/x.go", text: doc + "func f() { if a++; a > 0 {} }\n"},
		{rule: "package-doc", file: audit + "/x.go", text: "// Audits.\npackage audit\n", at: audit},
		{rule: "package-doc", file: "gateway/main.go", text: "package main\n", at: "gateway"},
		{rule: "comments-name-their-own", file: "gateway/x.go", text: doc + "// old is one.\nfunc new() {}\n"},
		{rule: "comments-name-their-own", file: "gateway/x.go", text: doc + "// ReadIt is.\ntype t int\n\nfunc ReadIt()\n"},
		{rule: "comments-name-their-own", file: "gateway/x.go", text: doc + "const (\n\t// b is one.\n\ta = 1\n\tb = 2\n)\n"},
		{rule: "dials-have-deadlines", file: api, text: doc + "var web = &http.Transport{DialContext: dial}\n"},
		{rule: "dials-have-deadlines", file: api, text: doc + "var dial = new(net.Dialer).DialContext\n"},
		{rule: "dials-have-deadlines", file: api, text: doc + "var secured = tls.Client(plain, config)\n"},
		{rule: "todo-form", file: "gateway/x.go", text: doc + "// TODO: later\n"},
		{rule: "todo-form", file: "gateway/x.go", text: doc + "// FIXME(#3): later\n"},
		{rule: "old-formats", file: api, text: doc + "var old = in.Format < ledger.FormatWallet\n"},
		{rule: "todo-form", file: ".ci/run", text: "# TODO later\n"},
		{rule: "changelog", file: "CHANGELOG.md", text: "# Changelog\n\n## 1.0\n"},
		{rule: "changelog", file: "CHANGELOG.md", gone: true},
		{rule: "file-size", file: "docs/big.bin", text: strings.Repeat("x", tidy.FileBytesMax+1)},
		{rule: "machine-paths", file: "docs/operations.md", text: "see /ho" + "me/somebody/gongji\n"},
		{rule: "design-page", file: "crypto/DESIGN.md", gone: true, at: "crypto"},
		{rule: "design-page", file: "crypto/DESIGN.md", text: "# Purpose\n"},
		{rule: "no-skipped-tests", file: "gateway/x_test.go", text: fmt.Sprintf(tested, "Skip(\"no Kafka\")")},
		{rule: "no-skipped-tests", file: "gateway/x_test.go", text: fmt.Sprintf(tested, "SkipNow()")},
		{rule: "no-sleeping", file: "gateway/x_test.go", text: sleeping},
		{rule: "errors-keep-languages-apart", file: api, text: doc + `var e = errors.New("it is gone " + "/ 已不存在")`},
		{rule: "errors-keep-languages-apart", file: api, text: doc + `var e = fmt.Errorf("it is gone (已不存在): %w", f)`},
		{rule: "errors-keep-languages-apart", file: api, text: doc + `var e = fmt.Errorf("%s / %s", en, zh)`},
		{rule: "no-floats-for-money", file: domain, text: doc + "type t struct{ n float64 }\n"},
		{rule: "no-floats-for-money", file: domain, text: doc + "const share = 0.6\n"},
		{rule: "no-floats-for-money", file: api, text: doc + "func f(amount int64) float64 { return 1 }\n"},
		{rule: "requirements-table", file: table, text: "| R-01 | short | where | consensus: `TestPlain` |\n"},
		{rule: "requirements-table", file: table, text: cleanTree()[table] + "| R-30 | twice | not yet | |\n"},
		{rule: "requirements-table", file: table, text: strings.Replace(cleanTree()[table], "`TestPlain`", "", 1)},
		{rule: "requirements-table", file: table, text: strings.Replace(cleanTree()[table], "`TestPlain`", "`TestOther`", 1)},
		{rule: "requirements-table", file: table, text: strings.Replace(cleanTree()[table], "not yet", "where", 1)},
		{rule: "requirements-table", file: table, text: strings.Replace(cleanTree()[table], "where", "not yet", 1)},
		{rule: "requirements-table", file: table, text: strings.Replace(cleanTree()[table], "where", "a. Not yet: b", 1)},
		{rule: "requirements-table", file: table, text: strings.Replace(cleanTree()[table], "where", "", 1)},
		{
			rule: "requirements-table", file: "federation/x_test.go", at: table,
			text: "package federation\n\n// TestNew proves R-07.\nfunc TestNew(t *testing.T) {}\n",
		},
		{rule: "trust-pages-name-tests", file: "docs/compliance.md", gone: true},
		{rule: "trust-pages-name-tests", file: "docs/compliance.md", text: "nothing is shown\n"},
		{rule: "trust-pages-name-tests", file: "docs/threat-model.md", text: "shown by `TestPlain`, `TestNowhere`\n"},
		{rule: "links-lead-somewhere", file: "crypto/x.md", text: "[a](../docs/old.md)\n"},
		{rule: "cited-pages-exist", file: "crypto/x.yaml", text: "# See docs/old.md.\n"},
		{rule: "pages-are-reachable", file: "docs/x.md", text: "Only [this page](x.md) links here.\n"},
		{rule: "cited-pages-exist", file: "gateway/x.go", text: doc + "// As api.md says.\n"},
		{rule: "cited-pages-exist", file: "gateway/x.go", text: doc + "// The order of checks (design 5).\n"},
		{rule: "cited-pages-exist", file: "gateway/x.go", text: doc + "const text = \"see docs/nowhere.md\"\n"},
		{rule: "cited-pages-exist", file: "docs/x.yaml", text: "key: \"\" # see docs/nowhere.md\n"},
		{rule: "links-lead-somewhere", file: "docs/x.md", text: "see [this](nowhere.md)\n"},
		{rule: "links-lead-somewhere", file: "docs/x.md", text: "see [this](../crypto/DESIGN.md#nowhere)\n"},
		{rule: "dependencies-have-reasons", file: "go.mod", text: "module gongji\n\nrequire example.org/new v1.0.0\n"},
	}
}

func TestRulesPassCleanTree(t *testing.T) {
	t.Parallel()
	tree := loadTree(t, cleanTree())
	for _, rule := range tidy.Rules() {
		if found := rule.Check(tree); len(found) > 0 {
			t.Errorf("%s:\n%s", rule.Name, joinFindings(found))
		}
	}
}

// TestRulesCatchPlantedFaults adds one fault at a time, and at least one for each rule: a rule that never found
// anything may be broken.
func TestRulesCatchPlantedFaults(t *testing.T) {
	t.Parallel()
	seen := map[string]bool{}
	for i, p := range slices.Concat(importFaults(), callFaults(), otherFaults(), translationFaults()) {
		seen[p.rule] = true
		t.Run(fmt.Sprintf("%02d-%s", i, p.rule), func(t *testing.T) {
			t.Parallel()
			checkFault(t, p)
		})
	}
	for _, rule := range tidy.Rules() {
		if !seen[rule.Name] {
			t.Errorf("no fault is planted for %s", rule.Name)
		}
	}
}

func checkFault(t *testing.T, p faultCase) {
	t.Helper()
	files := maps.Clone(cleanTree())
	files[p.file] = p.text
	if p.gone {
		delete(files, p.file)
	}
	tree := loadTree(t, files)
	for _, rule := range tidy.Rules() {
		if rule.Name != p.rule {
			continue
		}
		for _, f := range rule.Check(tree) {
			if f.Path == p.file || f.Path == p.at {
				return
			}
		}
	}
	t.Errorf("%s did not find the fault in %s:\n%.300s", p.rule, p.file, p.text)
}

// TestAllowed adds files that look like faults and are allowed.
func TestAllowed(t *testing.T) {
	t.Parallel()
	digest := strings.Replace(fileWithCall("github.com/emmansun/gmsm/sm2", "lib.P256()"),
		"\nvar planted", "\nfunc verifyDigest() bool { return lib.VerifyASN1(nil, nil, nil) }\n\nvar planted", 1)
	const links = "# 1. `A` b\n[a](#1-a-b), [b](../crypto), [c](../crypto/DESIGN.md#limits), [d](https://a.b/c)\n"
	const words = "package kafkabus\n\n// Limits of a lane.\nconst laneMax = 1\n\ntype Limits int\n\n" +
		"// PostgreSQL has none.\nfunc f() {}\n\n// b and a are two.\nvar (\n\ta = 1\n\tb = 2\n)\n"
	files := cleanTree()
	maps.Copy(files, map[string]string{
		"consensus/raftlog/store.go":                   fileWithImport("raftlog", "github.com/hashicorp/raft-wal"),
		"federation/kafkabus/bus.go":                   fileWithImport("kafkabus", "github.com/segmentio/kafka-go"),
		"federation/kafkabus/doc.go":                   "// Package kafkabus: DESIGN.md.\npackage kafkabus\n",
		"federation/kafkabus/words.go":                 words,
		"README.md":                                    files["README.md"] + "[x](docs/x.md#1-a-b)\n",
		"docs/x.md":                                    links,
		"federation/kafkabus/broker_test.go":           fileWithImport("kafkabus", "github.com/twmb/franz-go/pkg/kfake"),
		"crypto/sm/gmsm/x.go":                          fileWithCall("github.com/tjfoc/gmsm/sm4", "lib.NewCipher"),
		"crypto/sm/emm/x.go":                           digest,
		"gateway/internal/fsm/ledger/x.go":             fileWithImport("ledger", "container/heap"),
		"gateway/internal/fsm/ledger/y.go":             fileWithImport("ledger", "gongji/adapters"),
		"gateway/internal/fsm/ledger/x_test.go":        fileWithImport("ledger", "gongji/consensus/consensustest"),
		"gateway/internal/fsm/ledger/ledgerpb/x.pb.go": fileWithImport("ledgerpb", "reflect"),
		"gateway/internal/serving/exchange/x.go":       fileWithImport("exchange", "gongji/adapters"),
		"gateway/internal/simtest/x_test.go":           fileWithImport("simtest", "gongji/gateway/node"),
		"gateway/internal/settlement/clearing/x.go":    fileWithImport("clearing", rounds),
		"gateway/node/x_test.go":                       fileWithImport("node", rounds),
		"testnet/runner/x.go":                          fileWithImport("runner", "gongji/gateway/node"),
		"testnet/runner/y.go":                          fileWithImport("runner", "gongji/consensus/raftlog"),
		"gateway/internal/serving/exchange/sleep_test.go": fileWithImport("exchange",
			"testing/synctest") + "\nfunc f() { time.Sleep(1) }\n",
		"gateway/internal/serving/exchange/testdata/x.go":     "package x\n\nimport _ \"unsafe\"\n",
		"gateway/internal/serving/exchange/testdata/fuzz/F/1": "[]byte(\" /ro" + "ot/x\")\n",
	})
	tree := loadTree(t, files)
	for _, rule := range tidy.Rules() {
		if found := rule.Check(tree); len(found) > 0 {
			t.Errorf("%s:\n%s", rule.Name, joinFindings(found))
		}
	}
}

// TestPackageLength: each limit is exact, and counts all files of a package except tests and generated code.
func TestPackageLength(t *testing.T) {
	t.Parallel()
	rules := tidy.Rules()
	rule := rules[slices.IndexFunc(rules, func(r tidy.Rule) bool { return r.Name == "package-length" })]
	file := func(lines int) string { return "package x" + strings.Repeat("\n", lines) }
	for dir, most := range map[string]int{
		"gateway/node": 11000, "gateway/internal/fsm/ledger": 15000, "gateway/command": 4500,
		"gateway/command/internal/cli": 4500, "testnet/command": 4500,
	} {
		for excess := range 2 {
			found := rule.Check(loadTree(t, map[string]string{
				".gitignore": "", dir + "/a.go": file(most - 1), dir + "/b.go": file(1 + excess),
				dir + "/a_test.go": file(1), dir + "/a_gen.go": file(1), dir + "/below/a.go": file(1),
			}))
			if len(found) != excess {
				t.Errorf("%s with %d lines: %v", dir, most+excess, found)
			}
		}
	}
}

func TestPlainHeaders(t *testing.T) {
	t.Parallel()
	rules := tidy.Rules()
	rule := rules[slices.IndexFunc(rules, func(r tidy.Rule) bool { return r.Name == "plain-headers" })]
	for statement, want := range map[string]int{
		"if a > 0 {}":                         0,
		"if out, done := f(); done {}":        0,
		"if err = f(); err != nil {}":         0,
		"switch a := f(); {case a > 0:}":      0,
		"switch a := f(); a.(type) {}":        0,
		"if x.Fail(err); a > 0 {}":            1,
		"if a += 2; a > 0 {}":                 1,
		"if h.Done = true; h.Done {}":         1,
		"if a := f(); b > 0 { g(a) }":         1,
		"if b > 0 {} else if f(); c > 0 {}":   1,
		"switch a := f(); b {case 1: g(a)}":   1,
		"switch a := f(); {case b > 0: g(a)}": 1,
	} {
		found := rule.Check(loadTree(t, map[string]string{
			".gitignore":                            "",
			"gateway/internal/fsm/apply/payer/x.go": "package payer\n\nfunc f() {\n" + statement + "\n}\n",
		}))
		if len(found) != want {
			t.Errorf("%s: %v", statement, found)
		}
	}
}

func TestOldFormats(t *testing.T) {
	t.Parallel()
	rules := tidy.Rules()
	rule := rules[slices.IndexFunc(rules, func(r tidy.Rule) bool { return r.Name == "old-formats" })]
	const service = "gateway/internal/serving/service/x.go"
	for _, c := range []struct {
		file, expression string
		want             int
	}{
		{service, "in.Format < ledger.FormatWallet", 1},
		{service, "in.ReplaysBefore(ledger.FormatBills)", 1},
		{service, "in.Format >= 7", 1},
		{"gateway/node/x.go", "in.Format < ledger.FormatServed", 1},
		{service, "in.Format < ledger.FormatNewest", 0},
		{service, "ledger.FormatMonth(month)", 0},
		{"gateway/internal/serving/service/x_test.go", "ledger.FormatWallet", 0},
		{"gateway/internal/fsm/apply/payer/x.go", "x.ReplaysBefore(ledger.FormatWallet)", 0},
		{"gateway/internal/cluster/upgrade/x.go", "in.Format < ledger.FormatServed", 0},
	} {
		found := rule.Check(loadTree(t, map[string]string{".gitignore": "", c.file: "package x\n\nvar a = " + c.expression}))
		if len(found) != c.want {
			t.Errorf("%s in %s: %v", c.expression, c.file, found)
		}
	}
}

func TestLoadNeedsIgnoreFile(t *testing.T) {
	t.Parallel()
	if _, err := tidy.Load(fstest.MapFS{}); err == nil {
		t.Fatal("a tree without .gitignore was read")
	}
}
