package rest_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"go.yaml.in/yaml/v3"

	"gongji/adapters"
	"gongji/adapters/rest"
)

// contract is openapi.yaml.
type contract struct {
	doc      any
	compiler *jsonschema.Compiler
}

func readContract(t *testing.T) contract {
	t.Helper()
	data, err := os.ReadFile("openapi.yaml")
	if err != nil {
		t.Fatal(err)
	}
	var tree any
	if err = yaml.Unmarshal(data, &tree); err != nil {
		t.Fatal(err)
	}
	text, err := json.Marshal(tree)
	if err != nil {
		t.Fatal(err)
	}
	c := contract{compiler: jsonschema.NewCompiler()}
	if c.doc, err = jsonschema.UnmarshalJSON(bytes.NewReader(text)); err != nil {
		t.Fatal(err)
	}
	if err = c.compiler.AddResource("openapi.yaml", c.doc); err != nil {
		t.Fatal(err)
	}
	return c
}

// valueAt walks down the document; nil where there is nothing.
func (c contract) valueAt(keys ...string) any {
	here := c.doc
	for _, k := range keys {
		object, _ := here.(map[string]any)
		here = object[k]
	}
	return here
}

// examples returns the examples of one body, by name, after holding each against its schema.
func (c contract) examples(t *testing.T, keys ...string) map[string][]byte {
	t.Helper()
	keys = append(keys, "content", "application/json")
	schema := c.schema(t, keys...)
	all, _ := c.valueAt(append(keys, "examples")...).(map[string]any)
	if len(all) == 0 {
		t.Errorf("%v has no example", keys)
	}
	out := map[string][]byte{}
	for name, example := range all {
		value := example.(map[string]any)["value"]
		if err := schema.Validate(value); err != nil {
			t.Errorf("example %s of %v: %v", name, keys, err)
		}
		var err error
		if out[name], err = json.Marshal(value); err != nil {
			t.Fatal(err)
		}
	}
	return out
}

// schema is that of one body.
func (c contract) schema(t *testing.T, keys ...string) *jsonschema.Schema {
	t.Helper()
	pointer := "openapi.yaml#"
	for _, k := range append(keys, "schema") {
		pointer += "/" + strings.ReplaceAll(strings.ReplaceAll(k, "~", "~0"), "/", "~1")
	}
	schema, err := c.compiler.Compile(pointer)
	if err != nil {
		t.Fatal(err)
	}
	return schema
}

// TestOpenAPI: the contract is a valid OpenAPI 3.1 document by the schema that the OpenAPI Initiative publishes.
func TestOpenAPI(t *testing.T) {
	t.Parallel()
	c := readContract(t)
	schema, err := jsonschema.NewCompiler().Compile("testdata/openapi-3.1.schema.json")
	if err != nil {
		t.Fatal(err)
	}
	if err = schema.Validate(c.doc); err != nil {
		t.Error(err)
	}
}

// TestBothLanguages: whoever reads the contract in Chinese or English alone misses nothing.
func TestBothLanguages(t *testing.T) {
	t.Parallel()
	chinese, english := regexp.MustCompile(`\p{Han}`), regexp.MustCompile(`[A-Za-z]{2}`)
	var read func(where string, value any)
	read = func(where string, value any) {
		switch value := value.(type) {
		case []any:
			for _, v := range value {
				read(where, v)
			}
		case map[string]any:
			for key, v := range value {
				text, ok := v.(string)
				if told := key == "description" || key == "summary"; told && ok &&
					(!chinese.MatchString(text) || !english.MatchString(text)) {
					t.Errorf("%s/%s is in one language: %q", where, key, text)
				}
				if strings.Contains(key, " ") {
					t.Errorf("%s/%s is a text that a comma cut off", where, key)
				}
				read(where+"/"+key, v)
			}
		}
	}
	read("", readContract(t).doc)
}

var (
	payer    = adapters.Person{IDType: "01", Number: "110101199003070011", Name: "测试甲"}
	notAfter = time.Date(2026, 12, 18, 2, 0, 30, 0, time.UTC)
	day      = time.Date(2026, 12, 17, 17, 0, 0, 0, time.UTC) // 01:00 on the 18th in Beijing
)

func newCall(ref string) adapters.Call { return adapters.Call{Ref: ref, NotAfter: notAfter} }

// playResult is what the adapter's caller gets.
type playResult struct {
	value    any
	reason   adapters.Reason
	captured int64
}

// exampleCalls says which call of the adapter sends which example of a question.
func exampleCalls() map[string]func(ctx context.Context, c *rest.Client) (any, error) {
	type client = *rest.Client
	core := func(c client) *rest.Core { return rest.NewCore(c, adapters.Capabilities{}) }
	transfer := func(ref string) adapters.Transfer {
		return adapters.Transfer{Ref: ref, Account: "A-0017", Amount: 5000}
	}
	entries := func(ctx context.Context, c client, cursor string) (any, error) {
		page, next, err := core(c).Entries(ctx, day, cursor)
		return []any{page, next}, err
	}
	holds := func(ctx context.Context, c client, cursor string) (any, error) {
		page, next, err := core(c).OpenHolds(ctx, cursor)
		return []any{page, next}, err
	}
	return map[string]func(ctx context.Context, c client) (any, error){
		"/holds/open first":    func(ctx context.Context, c client) (any, error) { return holds(ctx, c, "") },
		"/holds/open next":     func(ctx context.Context, c client) (any, error) { return holds(ctx, c, "h-1") },
		"/generation/find ask": func(ctx context.Context, c client) (any, error) { return core(c).Generation(ctx) },
		"/generation/raise ask": func(ctx context.Context, c client) (any, error) {
			return nil, core(c).RaiseGeneration(ctx, adapters.Generation{History: "5f0c1e7a", Number: 2})
		},
		"/capabilities ask": func(ctx context.Context, c client) (any, error) { return c.Capabilities(ctx) },
		"/person ask":       func(ctx context.Context, c client) (any, error) { return core(c).Person(ctx, payer) },
		"/hold ask": func(ctx context.Context, c client) (any, error) {
			return core(c).Hold(ctx, newCall("h-1"), payer, 6000, 50000)
		},
		"/capture ask": func(ctx context.Context, c client) (any, error) {
			return nil, core(c).Capture(ctx, newCall("h-1/c"), "h-1", 5000)
		},
		"/release ask": func(ctx context.Context, c client) (any, error) {
			return nil, core(c).Release(ctx, newCall("h-1/r"), "h-1")
		},
		"/refund ask": func(ctx context.Context, c client) (any, error) {
			return nil, core(c).Refund(ctx, newCall("r-1"), "h-1", 2000)
		},
		"/void ask": func(ctx context.Context, c client) (any, error) {
			return nil, core(c).Void(ctx, newCall("r-1/v"), "r-1")
		},
		"/status ask":    func(ctx context.Context, c client) (any, error) { return core(c).Status(ctx, "h-1") },
		"/entries first": func(ctx context.Context, c client) (any, error) { return entries(ctx, c, "") },
		"/entries next":  func(ctx context.Context, c client) (any, error) { return entries(ctx, c, "1000") },
		"/take ask": func(ctx context.Context, c client) (any, error) {
			return nil, rest.NewAccounts(c).Take(ctx, transfer("t-1"))
		},
		"/give ask": func(ctx context.Context, c client) (any, error) {
			return nil, rest.NewAccounts(c).Give(ctx, transfer("g-1"))
		},
		"/transfer ask": func(ctx context.Context, c client) (any, error) {
			return rest.NewAccounts(c).Transferred(ctx, adapters.Taken, "t-1")
		},
		"/premiums/find ask": func(ctx context.Context, c client) (any, error) {
			return core(c).FindPremium(ctx, payer, adapters.PremiumResident, 2027)
		},
		"/premiums/pay ask": func(ctx context.Context, c client) (any, error) {
			return nil, core(c).PayPremium(ctx, newCall("p-1"), payer, adapters.PremiumResident, 2027, 40000)
		},
	}
}

// exampleAnswers says what the adapter makes of each example of an answer.
func exampleAnswers() map[string]playResult {
	movement := adapters.Movement{
		Seq: 7, At: time.Date(2026, 12, 18, 2, 0, 1, 250e6, time.UTC), Kind: adapters.KindCapture, Ref: "h-1",
		Amount: 5000, Balance: 403400, Held: 1000,
	}
	return map[string]playResult{
		"/capabilities holds": {value: adapters.Capabilities{
			NativeHolds: true, RemembersRefusals: true, ReleaseIsFinal: true, Premiums: true,
		}},
		"/capabilities accounts": {value: adapters.Capabilities{RemembersRefusals: true}},
		"/person account": {value: adapters.Account{
			Scheme: 310, Status: 1, Balance: 408400, Held: 10000, Year: 2026, Opening: 300000, Credited: 108400,
		}},
		"/person short":     {value: adapters.Account{Scheme: 310, Status: 1, Balance: 408400}},
		"/person unknown":   {reason: adapters.ReasonUnknownPerson},
		"/person name":      {reason: adapters.ReasonIdentity},
		"/person named":     {value: adapters.Account{Scheme: 310, Status: 1, Balance: 408400, ID: "A-0017"}},
		"/hold whole":       {value: int64(6000)},
		"/hold part":        {value: int64(1230)},
		"/hold balance":     {reason: adapters.ReasonBalance},
		"/hold late":        {reason: adapters.ReasonLate},
		"/hold dead":        {reason: adapters.ReasonReleased},
		"/capture done":     {},
		"/capture never":    {reason: adapters.ReasonNotHeld},
		"/capture above":    {reason: adapters.ReasonAbove},
		"/release done":     {},
		"/release captured": {reason: adapters.ReasonCaptured, captured: 5000},
		"/refund done":      {},
		"/refund closed":    {reason: adapters.ReasonClosed},
		"/void done":        {},
		"/void carried":     {reason: adapters.ReasonCaptured, captured: 2000},
		"/status captured": {value: adapters.Hold{
			State: adapters.HoldCaptured, Held: 6000, Captured: 5000, Refunded: 2000,
		}},
		"/status refused":     {value: adapters.Hold{State: adapters.HoldRefused, Reason: adapters.ReasonBalance}},
		"/status none":        {value: adapters.Hold{}},
		"/entries page":       {value: []any{[]adapters.Movement{movement}, "1000"}},
		"/entries end":        {value: []any{[]adapters.Movement{}, ""}},
		"/take done":          {},
		"/take balance":       {reason: adapters.ReasonBalance},
		"/give done":          {},
		"/give closed":        {reason: adapters.ReasonClosed},
		"/transfer carried":   {value: adapters.TransferDone},
		"/transfer refused":   {value: adapters.TransferRefused},
		"/transfer none":      {value: adapters.TransferNone},
		"/premiums/find paid": {value: adapters.Premium{Paid: true}},
		"/premiums/find open": {value: adapters.Premium{}},
		"/premiums/find due":  {value: adapters.Premium{HasDue: true, Due: 430_00}},
		"/premiums/pay done":  {},
		"/premiums/pay twice": {reason: adapters.ReasonPaid},

		"/holds/open page":          {value: []any{[]adapters.OpenHold{{Ref: "h-1", Held: 6000, At: movement.At}}, "h-1"}},
		"/holds/open end":           {value: []any{[]adapters.OpenHold{}, ""}},
		"/generation/find recorded": {value: adapters.Generation{History: "5f0c1e7a", Number: 2}},
		"/generation/find none":     {value: adapters.Generation{}},
		"/generation/raise done":    {},
		"/generation/raise other":   {reason: adapters.ReasonConflict},
	}
}

// TestContract: every example of a question in the contract is what the adapter sends, and every example of an
// answer is understood as it is meant. No person stands in an address.
func TestContract(t *testing.T) {
	t.Parallel()
	c := readContract(t)
	questions, meanings := exampleCalls(), exampleAnswers()
	for path := range c.valueAt("paths").(map[string]any) {
		said := c.examples(t, "paths", path, "post", "responses", "200")
		for name, question := range c.examples(t, "paths", path, "post", "requestBody") {
			play := questions[path+" "+name]
			if play == nil {
				t.Errorf("nothing sends the example %s of %s", name, path)
				continue
			}
			delete(questions, path+" "+name)
			for meant, answer := range said {
				want, ok := meanings[path+" "+meant]
				if !ok {
					t.Errorf("no meaning of the example %s of %s", meant, path)
				}
				got := playExample(t, path, question, answer, play)
				if want.reason != "" {
					got.value = nil
				}
				if fmt.Sprintf("%+v", got) != fmt.Sprintf("%+v", want) {
					t.Errorf("%s %s: got %+v, want %+v", path, meant, got, want)
				}
			}
		}
	}
	for rest := range questions {
		t.Errorf("%s stands in no example", rest)
	}
}

// promisesNothing is the answer of a core system before the first call that changes something.
const promisesNothing = `{"result":"done","contract":1,"native_holds":false,"remembers_refusals":true,` +
	`"release_is_final":false}`

// playExample lets the adapter ask a server that expects exactly that question, and gives that answer.
func playExample(
	t *testing.T, path string, question, answer []byte, play func(ctx context.Context, c *rest.Client) (any, error),
) playResult {
	t.Helper()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.RequestURI == "/core/v1/capabilities" && path != "/capabilities" {
			_, _ = io.WriteString(w, strings.Replace(promisesNothing, "{", `{"open_holds":true,"generations":true,`, 1))
			return
		}
		body, err := io.ReadAll(r.Body)
		if err != nil || canonical(t, body) != canonical(t, question) || r.Method+r.RequestURI != "POST/core/v1"+path {
			t.Errorf("%s %s was sent with %s, want %s", r.Method, r.RequestURI, body, question)
		}
		w.Header().Set("Content-Type", "application/json")
		_, _ = w.Write(answer)
	}))
	defer server.Close()
	client, err := rest.NewClient(rest.Options{URL: server.URL + "/core/v1", AttemptsMax: 1})
	if err != nil {
		t.Fatal(err)
	}
	value, err := play(t.Context(), client)
	if err != nil && adapters.ReasonOf(err) == "" {
		t.Errorf("%s answered with %s: %v", path, answer, err)
	}
	out := playResult{value: value, reason: adapters.ReasonOf(err)}
	if refused, ok := errors.AsType[*adapters.RefusedError](err); ok {
		out.captured = refused.Captured
	}
	return out
}

// canonical writes a document with its keys in order.
func canonical(t *testing.T, document []byte) string {
	t.Helper()
	var value any
	if err := json.Unmarshal(document, &value); err != nil {
		t.Errorf("%s: %v", document, err)
	}
	out, err := json.Marshal(value)
	if err != nil {
		t.Error(err)
	}
	return string(out)
}

// TestOptionalCallsOfACoreWithoutThem: a core system that does not announce the optional calls never gets one.
func TestOptionalCallsOfACoreWithoutThem(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.RequestURI != "/capabilities" {
			t.Errorf("%s was called", r.RequestURI)
		}
		_, _ = io.WriteString(w, promisesNothing)
	}))
	defer server.Close()
	client, err := rest.NewClient(rest.Options{URL: server.URL})
	if err != nil {
		t.Fatal(err)
	}
	core := rest.NewCore(client, adapters.Capabilities{})
	_, _, listing := core.OpenHolds(t.Context(), "")
	_, reading := core.Generation(t.Context())
	for _, got := range []error{listing, reading, core.RaiseGeneration(t.Context(), adapters.Generation{History: "h"})} {
		if !errors.Is(got, adapters.ErrUnsupported) {
			t.Errorf("got %v, want ErrUnsupported", got)
		}
	}
}

// TestPremiumDueIsNeverGuessed: a number could be yuan or fen.
func TestPremiumDueIsNeverGuessed(t *testing.T) {
	t.Parallel()
	for _, due := range []string{`43000`, `430.00`, `"430"`, `"-1.00"`, `""`, `false`} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			_, _ = io.WriteString(w, `{"result":"done","paid":false,"premium_due":`+due+`}`)
		}))
		t.Cleanup(server.Close)
		client, err := rest.NewClient(rest.Options{URL: server.URL, AttemptsMax: 1})
		if err == nil {
			_, err = exampleCalls()["/premiums/find ask"](t.Context(), client)
		}
		if !errors.Is(err, adapters.ErrPremiumDue) {
			t.Errorf("%s: %v", due, err)
		}
	}
}
