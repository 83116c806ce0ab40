//go:build integration

package command_test

import (
	"bufio"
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

// startSandbox starts one in the folder of an earlier one, and returns a node of Shanghai, the folder and the printed
// words.
func startSandbox(t *testing.T) (topology.Node, string, string) {
	t.Helper()
	base, dir := freeport.Base(t), markFolder(t, true)
	args := []string{"--sandbox", "--load-accounts=3", "--data", dir, "--base-port", strconv.Itoa(base)}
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
	return topology.Nodes(base)[topology.NodesPerRegion], dir, strings.Join(words, " ")
}

// TestSandbox plays everything in docs/sandbox.md at once: each bill with a correct cashier, the wrong cashiers, the
// two-step calls and the examples.
func TestSandbox(t *testing.T) {
	raw, err := os.ReadFile("../../docs/sandbox.md")
	if err != nil {
		t.Fatal(err)
	}
	page := string(raw)
	node, dir, printed := startSandbox(t)
	session, err := topology.ReadSession(dir)
	if err != nil {
		t.Fatal(err)
	}
	bills := readBills(t, session.Demo, page)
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
	correct, err := newTill(ctx, t, dir)
	if err != nil {
		t.Fatal(err)
	}
	for name, b := range bills {
		if !strings.Contains(printed, name+" "+b.person()) {
			t.Errorf("the start has not printed %s %s", name, b.person())
		}
		start("the correct cashier with "+name, 1, func() error { return playCorrectly(ctx, correct, b) })
	}
	for then, names := range returnedBills {
		for _, name := range names {
			start(then+" "+name, 1, func() error { return playReturn(ctx, correct, bills[name], then) })
		}
	}
	startOtherCashiers(ctx, t, dir, bills, start)
	rows := listTwoStepCalls(page)
	if len(rows) < 22 {
		t.Errorf("only %d bills have two-step calls", len(rows))
	}
	for _, row := range rows {
		b, steps := bills[row[1]], row[2]
		for range 2 {
			start(b.Name, 1, func() error {
				return (&visit{api: node.APIURL(), patient: strings.Fields(b.person()), adds: b.adds}).play(ctx, steps)
			})
		}
	}
	example := regexp.MustCompile("(?s)```bash\n(.*?)```").FindStringSubmatch(page)[1]
	start("the example", 1, func() error {
		typed := strings.ReplaceAll(example, "127.0.0.1:18210", node.API)
		out, err := exec.CommandContext(ctx, "bash", "-euc", typed).Output()
		if err != nil || !regexp.MustCompile(`(?s)"cash_due":"500.00".*"result":"reversed"`).Match(out) {
			return errors.Join(fmt.Errorf("got %s", out), err)
		}
		return nil
	})
	start("the wallet calls", 1, func() error { return playWalletCalls(ctx, page, node) })
	all.Wait()
	if out, err := runCommand(t, "check", "--data", dir); err == nil || !strings.Contains(out, "no_result: ") {
		t.Errorf("check: %v\n%s", err, out)
	}
	t.Run("platforms check", func(t *testing.T) { checkPlatforms(t, node) })
	certifyAcrossMidnight(t, correct, bills["paid"])
}

// startOtherCashiers starts the wrong cashiers, and those that use the client library.
func startOtherCashiers(
	ctx context.Context, t *testing.T, dir string, bills map[string]testBill, start func(string, int, func() error),
) {
	t.Helper()
	for _, w := range wrongCashiers {
		start("a cashier who "+string(w.mistake), 1, func() error {
			desk, err := newTill(ctx, t, dir)
			if err != nil {
				return err
			}
			return w.expose(ctx, desk, bills)
		})
	}
	desk, err := newTill(ctx, t, dir)
	if err != nil {
		t.Error(err)
		return
	}
	signed, err := desk.connect()
	if err != nil {
		t.Error(err)
		return
	}
	for _, name := range []string{"lost_response", "late_request", "rate_limited", "server_error"} {
		start("signed calls with "+name, 1, func() error { return playSigned(ctx, desk, signed, bills[name]) })
	}
	start("a slow capture", 1, func() error { return playSlowCapture(ctx, desk, signed, bills["late_answer"]) })
}

// listTwoStepCalls returns the page's line, the bill and the steps of each two-step payment. That includes the range of
// the table whose names are decline codes.
func listTwoStepCalls(page string) [][]string {
	rows := regexp.MustCompile(`(?m)^(\w+): (pay .*)`).FindAllStringSubmatch(page, -1)
	declined := regexp.MustCompile("(?s)\n\\| `balance_insufficient`.*\n\\| `no_active_grant`").FindString(page)
	for _, row := range regexp.MustCompile("\n\\| `(\\w+)`").FindAllStringSubmatch(declined, -1) {
		rows = append(rows, append(row, "pay declined "+row[1]))
	}
	return rows
}

// playWalletCalls runs the page's last script, and compares what it prints with the page.
func playWalletCalls(ctx context.Context, page string, shanghai topology.Node) error {
	blocks := regexp.MustCompile("(?s)```(?:bash|text)\n(.*?)```").FindAllStringSubmatch(page, -1)
	script, output := blocks[len(blocks)-2][1], blocks[len(blocks)-1][1]
	host, port, _ := strings.Cut(shanghai.API, ":")
	middle, err := strconv.Atoi(port)
	if err != nil {
		return err
	}
	typed := script
	for i, address := range []string{"127.0.0.1:18110;", "127.0.0.1:18210;", "127.0.0.1:18310\n"} {
		typed = strings.Replace(typed, address, fmt.Sprintf("%s:%d\n", host, middle+100*(i-1)), 1)
	}
	out, err := exec.CommandContext(ctx, "bash", "-euc", typed).CombinedOutput()
	for i, want := range strings.Split(output, "\n") {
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
		`want slow core system: requested, got slow core system: done|^pay: .*got 429 rate_limited|` +
		`^got \{[^}]*"code":"rate_limited"`)

// visit is one bill on its way. It uses plain HTTP, since the client would repeat a 502.
type visit struct {
	api, adds string
	patient   []string // number, name, region
	payment   string
	sign      func(r *http.Request, body string) error // nil for unsigned requests
}

func (v *visit) play(ctx context.Context, steps string) error {
	for step := range strings.SplitSeq(steps, " → ") {
		verb, want, _ := strings.Cut(step, " ")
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
	if err == nil && v.sign != nil {
		err = v.sign(r, body)
	}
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
