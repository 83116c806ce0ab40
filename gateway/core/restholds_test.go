//go:build integration

package core_test

import (
	"bufio"
	"context"
	"encoding/json"
	"os"
	"os/exec"
	"regexp"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"gongji/adapters"
	"gongji/adapters/adaptertest"
	"gongji/adapters/postgres/pgtest"
	"gongji/gateway/config"
	"gongji/gateway/core"
)

// TestRESTWithoutHolds: a core system that only takes and gives money keeps the contract together with the holds
// in the gateway's own tables, and its own book ends as it began.
func TestRESTWithoutHolds(t *testing.T) {
	t.Parallel()
	const examples = "../../examples/core/"
	data := t.TempDir()
	process := exec.CommandContext(t.Context(), "python3", examples+"python/core.py", "serve", "--accounts",
		examples+"accounts.json", "--data", data, "--listen", "127.0.0.1:0", "--without-holds")
	process.Stderr = t.Output()
	out, err := process.StdoutPipe()
	if err == nil {
		err = process.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = process.Wait() })
	line, err := bufio.NewReader(out).ReadString('\n')
	if err != nil {
		t.Fatal(err)
	}
	dir, err := os.MkdirTemp("", "pg") //nolint:usetesting // a socket's name has to be short
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	server, err := pgtest.Start(t.Context(), dir)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = server.Stop() })

	c := config.Default()
	c.Adapter.Kind, c.Adapter.REST.URL = config.AdapterREST, regexp.MustCompile(`http://\S+`).FindString(line)
	c.Adapter.REST.NativeHolds = false
	c.Adapter.Postgres.ConnectionFile = writeFile(t, server.Connection(pgtest.User, "postgres"), 0o600)
	if _, err = core.Migrate(t.Context(), c, core.Migration{}); err != nil {
		t.Fatal(err)
	}
	opened, closer, err := core.Open(t.Context(), c, newDeps(prometheus.NewRegistry()))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = closer.Close() })
	person := func(number, name string) adapters.Person {
		return adapters.Person{IDType: "01", Number: number, Name: name}
	}
	suspended, resident := person("110101198507150029", "测试乙"), person("110101201012120033", "测试丙")
	report := adaptertest.RunCoreContract(t, opened, adaptertest.ConformOptions{
		Person: person("110101199003070011", "测试甲"), Suspended: &suspended, Resident: &resident,
		Unknown: person("110101197001010040", "无名"), RefPrefix: "r-", Clock: time.Now, Pause: 10 * time.Millisecond,
	})
	if !report.OK() {
		t.Error(report)
	}
	ctx := context.WithoutCancel(t.Context())
	printed, err := exec.CommandContext(ctx, "python3", examples+"python/core.py", "book", "--data", data).Output()
	var book struct {
		Accounts  []struct{ Balance string }
		Movements []struct{ Kind string }
	}
	if err == nil {
		err = json.Unmarshal(printed, &book)
	}
	if err != nil || len(book.Accounts) != 4 || book.Accounts[0].Balance != "4084.00" || len(book.Movements) < 10 {
		t.Errorf("the core system's book ends with %+v, %v", book, err)
	}
}
