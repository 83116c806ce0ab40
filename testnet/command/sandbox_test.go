//go:build integration

package command_test

import (
	"bufio"
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"gongji/gateway/client"
	"gongji/internal/freeport"
	"gongji/testnet/command"
	"gongji/testnet/poll"
	"gongji/testnet/sandbox"
	"gongji/testnet/topology"
)

// markFolder makes a folder that says it has a finished federation, and has none.
func markFolder(t *testing.T, isSandbox bool) string {
	t.Helper()
	dir := t.TempDir()
	plan := fmt.Appendf(nil, `{"base_port":%d,"load_accounts":3,"sandbox":%t}`, freeport.Base(t), isSandbox)
	err := errors.Join(topology.WriteFile(topology.Layout{Dir: dir}.State(), plan), topology.WriteFile(dir+"/made", nil))
	if err != nil || !topology.IsComplete(dir) {
		t.Fatal("not marked:", err)
	}
	return dir
}

func TestSandboxRefuses(t *testing.T) {
	ordinary, box := markFolder(t, false), markFolder(t, true)
	for _, args := range [][]string{
		{"--sandbox", "--processes", "--data", box},
		{"--sandbox", "--cores", "--data", box},
		{"--sandbox", "--data", ordinary},
		{"--data", box},
		{"check", "--data", box},
		{"books", "--data", box},
		{"load", "--data", box},
		{"chaos", "--data", box},
	} {
		if _, err := runCommand(t, args...); err == nil || !strings.Contains(err.Error(), "a sandbox") {
			t.Errorf("%v: %v", args, err)
		}
	}
	if !topology.IsComplete(ordinary) {
		t.Error("the ordinary folder was emptied")
	}
}

// startSandbox starts one in the folder of an earlier one, and returns a node of Shanghai and the printed words.
func startSandbox(t *testing.T) (topology.Node, string) {
	t.Helper()
	base := freeport.Base(t)
	args := []string{"--sandbox", "--load-accounts=3", "--data", markFolder(t, true), "--base-port", strconv.Itoa(base)}
	printed, out := io.Pipe()
	ended := make(chan error, 1)
	go func() { ended <- errors.Join(command.Run(t.Context(), args, out, io.Discard), out.Close()) }()
	t.Cleanup(func() {
		http.DefaultClient.CloseIdleConnections()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
	var words []string
	for lines := bufio.NewScanner(printed); !slices.Contains(words, "session:"); {
		if !lines.Scan() {
			t.Fatal("the sandbox has not started")
		}
		words = append(words, strings.Fields(lines.Text())...)
	}
	go func() { _, _ = io.Copy(io.Discard, printed) }() // the closing block; the pipe closes when the sandbox ends
	return topology.Nodes(base)[topology.NodesPerRegion], strings.Join(words, " ")
}

// TestSandbox plays every row of docs/sandbox.md, all at once and each several times, and runs its example.
func TestSandbox(t *testing.T) {
	raw, err := os.ReadFile("../../docs/sandbox.md")
	if err != nil {
		t.Fatal(err)
	}
	page := string(raw)
	rows := regexp.MustCompile("(?m)^\\| `(\\w+)` \\| `(\\d.*?)` \\| `?(.*?)`? \\| (.*?) \\|").
		FindAllStringSubmatch(page, -1)
	if 2*len(rows) != len(sandbox.People()) {
		t.Fatalf("%d rows for %d people", len(rows), len(sandbox.People()))
	}
	node, printed := startSandbox(t)
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	var all sync.WaitGroup // t.Parallel would let only as many wait as there are processors
	start := func(name string, times int, play func() error) {
		all.Go(func() {
			for times > 0 {
				switch err := play(); {
				case err == nil:
					times--
				case overtaken.MatchString(err.Error()) && poll.Pause(ctx, time.Second):
					t.Logf("%s is played again: %v", name, err)
				default:
					t.Errorf("%s: %v", name, err)
					return
				}
			}
		})
	}
	for _, row := range rows {
		name, patient, adds, steps := row[1], row[2], row[3], row[4]
		if !strings.Contains(printed, name+" "+patient) {
			t.Errorf("the start has not printed %s %s", name, patient)
		}
		for range 2 {
			start(name, 2-strings.Count(steps, "wait"), func() error {
				return (&visit{api: node.APIURL(), patient: strings.Fields(patient), adds: adds}).play(ctx, steps)
			})
		}
	}
	example := regexp.MustCompile("(?s)```bash\n(.*?)```").FindStringSubmatch(page)[1]
	start("the example", 1, func() error {
		typed := strings.ReplaceAll(example, "127.0.0.1:18210", node.API)
		out, err := exec.CommandContext(ctx, "bash", "-euc", typed).Output()
		if err != nil || !bytes.Contains(out, []byte(`"code":"visit_limit"`)) {
			return errors.Join(fmt.Errorf("got %s", out), err)
		}
		return nil
	})
	start("the wallet calls", 1, func() error { return playWalletCalls(ctx, page, node) })
	all.Wait()
	t.Run("platform check", func(t *testing.T) { checkPlatforms(t, node) })
}

// playWalletCalls runs the page's second block, and compares what it prints with the page.
func playWalletCalls(ctx context.Context, page string, shanghai topology.Node) error {
	blocks := regexp.MustCompile("(?s)```(?:bash|text)\n(.*?)```").FindAllStringSubmatch(page, -1)
	host, port, _ := strings.Cut(shanghai.API, ":")
	middle, err := strconv.Atoi(port)
	if err != nil {
		return err
	}
	typed := blocks[1][1]
	for i, address := range []string{"127.0.0.1:18110;", "127.0.0.1:18210;", "127.0.0.1:18310\n"} {
		typed = strings.Replace(typed, address, fmt.Sprintf("%s:%d\n", host, middle+100*(i-1)), 1)
	}
	out, err := exec.CommandContext(ctx, "bash", "-euc", typed).CombinedOutput()
	for i, want := range strings.Split(blocks[2][1], "\n") {
		if got := append(strings.Split(string(out), "\n"), make([]string, i)...)[i]; got != want || err != nil {
			return errors.Join(fmt.Errorf("want %s, got %s, in:\n%s", want, got, out), err)
		}
	}
	return nil
}

// overtaken matches the answers that the gateway's own deadlines cause when the test stands still for seconds. It
// also matches the 429 for a second bill on an account that does not respond.
var overtaken = regexp.MustCompile(
	`got .*(region_unreachable|no_leader|timeout|requested|capturing|releasing|expired)|want capturing, got captured|` +
		`want slow core system: requested, got slow core system: done|^pay: .*got 429 rate_limited`)

// visit is one bill on its way. It uses plain HTTP, since the client would repeat a 502.
type visit struct {
	api, adds string
	patient   []string // number, name, region
	payment   string
}

func (v *visit) play(ctx context.Context, steps string) error {
	for step := range strings.SplitSeq(steps, " → ") {
		verb, want, _ := strings.Cut(strings.ReplaceAll(step, "`", ""), " ")
		status, id, path := strings.Fields(want)[0], rand.Text(), "/v1/payments/"+v.payment
		var got string
		switch verb {
		case "pay":
			got = v.outcome(ctx, "/v1/payments", v.request(id))
		case "confirm":
			got = v.outcome(ctx, path+"/confirm", `{"request_id":"`+id+`"}`)
		case "refund":
			got = v.outcome(ctx, path+"/refunds", `{"request_id":"`+id+`","amount":"50.00","reason":"returned"}`)
		case "wait":
			v.awaitNotice(ctx, status)
			got = v.outcome(ctx, path, "")
		}
		if got != want {
			return fmt.Errorf("%s: want %s, got %s", verb, want, got)
		}
		if _, err := strconv.Atoi(status); err != nil && !v.awaitNotice(ctx, status) {
			return fmt.Errorf("%s: no notice says %s", verb, status)
		}
	}
	return nil
}

func (v *visit) request(id string) string {
	return strings.TrimSuffix(fmt.Sprintf(`{"request_id":%[1]q,"visit_id":%[1]q,"visit_date":%[2]q,"amount":"600.00",
		"beneficiary":{"id_type":"01","id_number":%[3]q,"name":%[4]q,"region":%[5]q},"purpose":"outpatient",
		"credential":{"type":"e_credential","holder_id_number":%[3]q},"institution":{"code":"H31000000001","kind":"hospital"},
		"bill":{"id":%[1]q,"total":"1000.00","fund_paid":"400.00","self_borne":"600.00"},%[6]s`, id,
		time.Now().In(topology.Beijing()).Format(time.DateOnly), v.patient[0], v.patient[1], v.patient[2], v.adds), ",") + "}"
}

func (v *visit) ask(ctx context.Context, path, body string, into any) error {
	method := http.MethodPost
	if body == "" {
		method = http.MethodGet
	}
	r, err := http.NewRequestWithContext(ctx, method, v.api+path, strings.NewReader(body))
	if err != nil {
		return err
	}
	answer, err := http.DefaultClient.Do(r)
	if err != nil {
		return err
	}
	return errors.Join(json.NewDecoder(answer.Body).Decode(into), answer.Body.Close())
}

// outcome is a payment, refund or problem in the words of the page.
func (v *visit) outcome(ctx context.Context, path, body string) string {
	var a struct {
		client.Payment

		Status any    `json:"status"`
		Code   string `json:"code"`
	}
	if err := v.ask(ctx, path, body, &a); err != nil {
		return err.Error()
	}
	v.payment = a.PaymentID
	words := []string{fmt.Sprint(a.Status), map[any]string{"held": a.Held, "captured": a.Captured}[a.Status], a.Code}
	for _, l := range a.Legs {
		words = append(words, l.LimitedBy)
	}
	for _, d := range a.Declines {
		words = append(words, d.Code)
	}
	if a.DeclineReason != nil && len(a.Declines) == 0 {
		words = append(words, a.DeclineReason.Code)
	}
	if a.Shortfall != "" {
		words = append(words, "shortfall", a.Shortfall)
	}
	return strings.Join(strings.Fields(strings.Join(words, " ")), " ")
}

// awaitNotice reports whether a notice of the payment or its refund has come with that status before ctx ended.
func (v *visit) awaitNotice(ctx context.Context, status string) bool {
	wanted := func(n client.Notice) bool { return n.PaymentID == v.payment && n.Status == status }
	for after := uint64(0); ; {
		var list client.NoticeList
		err := v.ask(ctx, fmt.Sprint("/v1/notices?limit=1000&after=", after), "", &list)
		if err == nil && slices.ContainsFunc(list.Notices, wanted) {
			return true
		}
		if after = max(after, list.NextAfter); !poll.Pause(ctx, 200*time.Millisecond) {
			return false
		}
	}
}
