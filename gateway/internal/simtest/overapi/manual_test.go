package overapi_test

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"gongji/adapters"
	"gongji/crypto/sm/emm"
	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/serving/api"
	"gongji/gateway/internal/simtest/regiontest"
)

// The manual of the API for platforms, in both languages, its reference, its description for programs, and the signed
// request of the integration guide.
const (
	manualEnglish = "../../../../docs/api.md"
	manualChinese = "../../../../docs/api.zh-CN.md"
	referenceDir  = "../../../../docs/reference/"
	openAPI       = "../../serving/api/openapi.json"
	signingVector = "../../../client/testdata/signing.json"
)

// ellipsis marks what an answer in the manual leaves out: the rest of a text, or further fields.
const ellipsis = "…"

// manualPeople are the persons of the testnet who appear in the examples, with their accounts there.
func manualPeople() []regiontest.Person {
	one := func(region, number, name string, scheme int, balance, opening money.Amount) regiontest.Person {
		return regiontest.Person{
			Person: client.Person{IDType: client.IDTypeResident, IDNumber: number, Name: name, Region: region},
			Facts: ledger.Facts{
				Known: true, Scheme: scheme, Status: adapters.StatusNormal, Balance: balance, Opening: opening,
			},
		}
	}
	return []regiontest.Person{
		one("110000", "110105199412083943", "张国庆", adapters.SchemeEmployee, 6_852_40, 10_904_82),
		one("350100", "350104199609288211", "张浩然", adapters.SchemeEmployee, 3_703_85, 3_709_62),
		one("110000", "110105198410154248", "张洋", adapters.SchemeResident, 0, 0),
	}
}

// message is a request or an answer of an example: its first line, its headers and its body.
type message struct {
	first   string
	headers http.Header
	body    string
}

// apiExample is one example: a request, and what is answered.
type apiExample struct{ request, answer message }

var (
	httpBlock  = regexp.MustCompile("(?s)```http\n(.*?)\n```")
	headerLine = regexp.MustCompile(`^([A-Za-z-]+): (.+)$`)
)

// parseExamples reads the requests and answers of a page, in order.
func parseExamples(t *testing.T, page string) []apiExample {
	t.Helper()
	var list []apiExample
	answered := true
	for _, block := range httpBlock.FindAllStringSubmatch(page, -1) {
		for text := range strings.SplitSeq(block[1], "\n\n") {
			first, rest, _ := strings.Cut(text, "\n")
			m := message{first: first, headers: http.Header{}}
			for header := headerLine.FindStringSubmatch(firstLine(rest)); header != nil; {
				m.headers.Set(header[1], header[2])
				_, rest, _ = strings.Cut(rest, "\n")
				header = headerLine.FindStringSubmatch(firstLine(rest))
			}
			m.body = rest
			status, isAnswer := strings.CutPrefix(first, "HTTP/1.1 ")
			if isAnswer == answered {
				t.Fatalf("a request without an answer, or an answer without a request: %s", first)
			}
			if answered = isAnswer; isAnswer {
				m.first = status
				list[len(list)-1].answer = m
			} else {
				list = append(list, apiExample{request: m})
			}
		}
	}
	return list
}

func firstLine(s string) string {
	line, _, _ := strings.Cut(s, "\n")
	return line
}

// pageComparer compares answers with the manual. Ids differ in every run: an id of the manual stands for the one that
// was received where it first appears.
type pageComparer struct {
	ids   map[string]string
	wrong []string
}

// compareValue compares a value of the manual with the received one; at is its path in the answer.
func (r *pageComparer) compareValue(at string, want, got any) {
	if want == ellipsis && got != nil {
		return
	}
	switch want := want.(type) {
	case map[string]any:
		has, ok := got.(map[string]any)
		if !ok {
			r.addDifference(at, want, got)
			return
		}
		for k, v := range want {
			if k != ellipsis {
				r.compareValue(at+"/"+k, v, has[k])
			}
		}
		for k, v := range has {
			if _, told := want[k]; !told && want[ellipsis] == nil {
				r.addDifference(at+"/"+k, nil, v)
			}
		}
	case []any:
		has, ok := got.([]any)
		if !ok || len(has) != len(want) {
			r.addDifference(at, want, got)
			return
		}
		for i := range want {
			r.compareValue(fmt.Sprint(at, "/", i), want[i], has[i])
		}
	case string:
		has, ok := got.(string)
		if !ok || !r.isSameText(at, want, has) {
			r.addDifference(at, want, got)
		}
	default:
		if want != got {
			r.addDifference(at, want, got)
		}
	}
}

// isSameText reports whether a text matches the manual's. Any two times match.
func (r *pageComparer) isSameText(at, want, got string) bool {
	if begin, cut := strings.CutSuffix(want, ellipsis); cut {
		return got != "" && strings.HasPrefix(got, begin)
	}
	if id, known := r.ids[want]; known {
		return got == id
	}
	made := []string{"/grant_id", "/payment_id", "/hold_id", "/refund_id", "/mandate_id", "/next_cursor"}
	if slices.ContainsFunc(made, func(key string) bool { return strings.HasSuffix(at, key) }) {
		r.ids[want] = got
		return got != ""
	}
	_, wantErr := time.Parse(time.RFC3339, want)
	_, gotErr := time.Parse(time.RFC3339, got)
	return want == got || wantErr == nil && gotErr == nil
}

func (r *pageComparer) addDifference(at string, want, got any) {
	r.wrong = append(r.wrong, fmt.Sprintf("%s: the page says %v, answered is %v", at, want, got))
}

// insertIDs puts the received ids into a text of the manual, as a platform would.
func (r *pageComparer) insertIDs(text string) string {
	var pairs []string
	for page, id := range r.ids {
		pairs = append(pairs, page, id)
	}
	return strings.NewReplacer(pairs...).Replace(text)
}

// TestManual: every example of the manual is sent, in order, and is
// answered as the page says. Its date is replaced by today; the pages of both languages have the same examples.
func TestManual(t *testing.T) {
	t.Parallel()
	page := readPage(t, manualEnglish)
	if !slices.Equal(httpBlock.FindAllString(page, -1), httpBlock.FindAllString(readPage(t, manualChinese), -1)) {
		t.Error("the two pages differ in their examples")
	}
	withFederation(t, regiontest.Config{}, func(w *world) {
		w.openAccounts(manualPeople()...)
		w.allowAddress(shanghai, "https://his.example/gongji")
		today := date.Of(time.Now())
		day := strings.NewReplacer("2026-11-20", today.String(), "2027-11-19", today.AddDays(365).String(),
			`"year": 2026`, `"year": `+today.String()[:4])
		list := parseExamples(w.t, day.Replace(page))
		if len(list) == 0 {
			w.t.Fatal("no examples")
		}
		r := &pageComparer{ids: map[string]string{}}
		for _, x := range list {
			w.tryExample(r, x)
		}
	})
}

// tryExample sends an example and compares the answer with the manual's.
func (w *world) tryExample(r *pageComparer, x apiExample) {
	w.t.Helper()
	face, request := w.exampleRequest(r, x.request)
	answer := httptest.NewRecorder()
	face.ServeHTTP(answer, request)
	passTime(time.Second) // until messages between the regions have arrived
	r.wrong = nil
	if !strings.HasPrefix(x.answer.first, fmt.Sprint(answer.Code, " ")) {
		r.addDifference("status", x.answer.first, answer.Code)
	}
	for name := range x.answer.headers {
		r.compareValue(name, x.answer.headers.Get(name), answer.Header().Get(name))
	}
	kind := answer.Header().Get("Content-Type")
	want, got := parseBody(w.t, kind, x.answer.body), parseBody(w.t, kind, answer.Body.String())
	if r.compareValue("", want, got); len(r.wrong) > 0 {
		w.t.Errorf("%s:\n%s\n%s", x.request.first, strings.Join(r.wrong, "\n"), answer.Body)
	}
}

// exampleRequest makes the request of an example, and finds the region by the port, which is the one on the testnet.
func (w *world) exampleRequest(r *pageComparer, m message) (*api.Server, *http.Request) {
	w.t.Helper()
	regions := map[string]federation.Region{"18110": beijing, "18210": shanghai, "18310": fuzhou}
	method, address, _ := strings.Cut(m.first, " http://127.0.0.1:")
	port, target, _ := strings.Cut(address, "/")
	face := w.servers[regions[port]]
	if face == nil {
		w.t.Fatalf("%s: no region of the testnet", m.first)
	}
	request := httptest.NewRequestWithContext(w.t.Context(), method, "/"+r.insertIDs(target),
		strings.NewReader(r.insertIDs(m.body)))
	request.Header = m.headers
	return face, request
}

// TestManualSignature: a region accepts the signed request of the integration guide, and rejects its signature
// for another body. TestVectorOnPages in package client checks that the guide shows this request and its signed text.
func TestManualSignature(t *testing.T) {
	t.Parallel()
	var v map[string]string
	if err := json.Unmarshal([]byte(readPage(t, signingVector)), &v); err != nil {
		t.Fatal(err)
	}
	x := apiExample{
		request: message{first: v["method"] + " http://127.0.0.1:18210" + v["path"], body: v["body"], headers: http.Header{
			"Gongji-Key": {v["key_id"]}, "Gongji-Time": {v["time"]},
			"Gongji-Nonce": {v["nonce"]}, "Gongji-Signature": {v["signature"]},
		}},
		answer: message{first: "200 OK", body: `{"payments": []}`},
	}
	suite := emm.New()
	public, err := base64.StdEncoding.DecodeString(v["public_key"])
	if err != nil {
		t.Fatal(err)
	}
	verifier, err := suite.Verifier(public)
	if err != nil {
		t.Fatal(err)
	}
	at, err := time.Parse(time.RFC3339, v["time"])
	if err != nil {
		t.Fatal(err)
	}
	withFederation(t, regiontest.Config{}, func(w *world) {
		r := w.Regions[shanghai]
		registry := prometheus.NewRegistry()
		face, err := api.New(api.Deps{
			Region: string(shanghai), Service: r.Service.Service, Log: r.Log, Hasher: suite,
			Clock: func() time.Time { return at },
			Keys: func(id string) *api.Platform {
				return &api.Platform{
					KeyID: id, Platform: "hospital", Region: string(shanghai), Roles: []api.Role{api.RolePayments}, Verifier: verifier,
				}
			},
			Logger: r.Logger(), Metrics: registry, Gatherer: registry,
		})
		if err != nil {
			w.t.Fatal(err)
		}
		w.servers[shanghai] = face
		forged := x
		forged.request.body = strings.Replace(x.request.body, "visit-1", "visit-2", 1)
		forged.answer = message{first: "401 Unauthorized", body: `{"code": "unauthenticated", "…": "…"}`}
		for _, each := range []apiExample{forged, x} {
			w.tryExample(&pageComparer{ids: map[string]string{}}, each)
		}
	})
}

func readPage(t *testing.T, path string) string {
	t.Helper()
	raw, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(raw)
}

// TestManualIsWhole: the reference has, in both languages, every call and every enum value of openapi.json, every code
// with its status, every decline code, and every role. Every call under /v1 has an example in the manual.
func TestManualIsWhole(t *testing.T) {
	t.Parallel()
	var document struct {
		Paths      map[string]map[string]any
		Components struct{ Schemas any }
	}
	if err := json.Unmarshal([]byte(readPage(t, openAPI)), &document); err != nil {
		t.Fatal(err)
	}
	tried := parseExamples(t, readPage(t, manualEnglish))
	inPath := regexp.MustCompile(`\\{[a-z_]+\\}`)
	var words []string
	for path, calls := range document.Paths {
		for method := range calls {
			if method == "parameters" {
				continue
			}
			call := strings.ToUpper(method) + " " + path
			words = append(words, call)
			address := inPath.ReplaceAllString(regexp.QuoteMeta(path), "[^/?]+")
			like := regexp.MustCompile("^" + strings.ToUpper(method) + ` http://[0-9.:]+` + address + `(\?.*)?$`)
			if strings.HasPrefix(path, "/v1/") && !slices.ContainsFunc(tried, func(x apiExample) bool {
				return like.MatchString(x.request.first)
			}) {
				t.Errorf("%s has no example", call)
			}
		}
	}
	words = append(words, enumWords(document.Components.Schemas)...)
	for _, role := range api.Roles() {
		words = append(words, string(role))
	}
	slices.Sort(words)
	words = slices.Compact(words)
	if len(words) < 100 {
		t.Fatalf("only %d words", len(words))
	}
	checkReference(t, ".md", words)
	checkReference(t, ".zh-CN.md", words)
}

// checkReference checks that the reference of one language has the words, and a row for each code.
func checkReference(t *testing.T, suffix string, words []string) {
	t.Helper()
	codes := readPage(t, referenceDir+"errors"+suffix)
	for _, c := range code.All() {
		if row := fmt.Sprintf("\n| `%s` | %d |", c, c.Status()); !strings.Contains(codes, row) {
			t.Errorf("errors%s has no row%s", suffix, row)
		}
	}
	declines := strings.Split(codes, "\n## ")[2] // the section after the error codes
	for _, c := range code.Declines() {
		if !strings.Contains(declines, "\n| `"+string(c)+"` |") {
			t.Errorf("errors%s has no row for the decline code %s", suffix, c)
		}
	}
	pages := codes + readPage(t, referenceDir+"endpoints"+suffix)
	for _, word := range words {
		if !strings.Contains(pages, "`"+word+"`") {
			t.Errorf("endpoints%s and errors%[1]s do not have `%s`", suffix, word)
		}
	}
}

// enumWords are the values that the fields of a schema, and of all schemas below it, can have.
func enumWords(schema any) []string {
	var words []string
	switch s := schema.(type) {
	case map[string]any:
		for key, value := range s {
			list, isList := value.([]any)
			if key != "enum" || !isList {
				words = append(words, enumWords(value)...)
				continue
			}
			for _, v := range list {
				if word, ok := v.(string); ok {
					words = append(words, word)
				}
			}
		}
	case []any:
		for _, value := range s {
			words = append(words, enumWords(value)...)
		}
	}
	return words
}

// parseBody reads JSON, or CSV as the list of all its cells.
func parseBody(t *testing.T, kind, body string) any {
	t.Helper()
	if strings.HasPrefix(kind, "text/csv") {
		var cells []any
		for _, cell := range slices.Concat(parseCSV(t, body)...) {
			cells = append(cells, cell)
		}
		return cells
	}
	var value any
	if err := json.Unmarshal([]byte(body), &value); err != nil {
		t.Errorf("%v: %s", err, body)
	}
	return value
}
