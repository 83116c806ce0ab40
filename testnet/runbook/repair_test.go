//go:build integration && linux

package runbook_test

// This file lets Beijing's core system lose its last transactions under load, and repairs it as the manual says.

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"gongji/adapters/mysql/mysqltest"
	"gongji/adapters/postgres/pgtest"
	"gongji/gateway/client"
)

// loss is one way in which a core system goes back in time.
type loss struct {
	backUp      func() // The core system returns to this moment.
	lose        func()
	readBalance func() int64 // of Beijing's payer, in the accounts' own table
}

// TestRepairOfPostgres restores a base backup, and then fails over to a standby that is behind.
func TestRepairOfPostgres(t *testing.T) {
	f := newFederation(t)
	f.startTrialBroker()
	primary, standby := newSocketFolder(t), newSocketFolder(t)
	server, err := pgtest.Start(t.Context(), primary)
	must(t, err)
	t.Cleanup(func() { must(t, server.Stop()) })
	f.database.Postgres = server.Connection(pgtest.User, "postgres")
	f.fillPostgres(server)
	f.write("core/core.connection", "host="+primary+","+standby+" user=gateway dbname=postgres")
	f.setUp()

	f.repairCore(loss{
		readBalance: f.readPayerBalance,
		backUp: func() {
			f.run("", "pg_basebackup -D "+primary+"/backup --checkpoint=fast --no-sync -d '"+f.database.Postgres+"'")
		},
		lose: func() {
			must(t, server.Stop())
			f.run("", "cd "+primary+"; chown -R --reference=data backup; rm -r data; mv backup data")
			server, err = pgtest.Start(t.Context(), primary)
			must(t, err)
		},
	})

	second, err := server.StartStandby(t.Context(), standby)
	must(t, err)
	f.repairCore(loss{
		readBalance: f.readPayerBalance,
		backUp: func() {
			must(t, pgtest.Exec(t.Context(), f.database.Postgres, "CREATE TABLE marker ()"))
			f.database.Postgres = second.Connection(pgtest.User, "postgres")
			watch(t, "the standby's copy of the holds", func() error {
				return pgtest.Exec(t.Context(), f.database.Postgres, "TABLE marker")
			})
			must(t, pgtest.Exec(t.Context(), f.database.Postgres, "ALTER SYSTEM SET primary_conninfo = ''"))
			must(t, pgtest.Exec(t.Context(), f.database.Postgres, "SELECT pg_reload_conf()"))
			watch(t, "the end of the replication", func() error {
				return pgtest.Exec(t.Context(), f.database.Postgres,
					"DO $$ BEGIN ASSERT NOT EXISTS (TABLE pg_stat_wal_receiver); END $$")
			})
		},
		lose: func() {
			must(t, server.Stop())
			server = second
			must(t, pgtest.Exec(t.Context(), f.database.Postgres, "SELECT pg_promote()"))
		},
	})
}

// TestRepairOfMariaDB fails over to a replica that is behind, and that takes over the primary's address.
func TestRepairOfMariaDB(t *testing.T) {
	f := newFederation(t)
	f.startTrialBroker()
	port := strconv.Itoa(f.base + 93)
	f.followMySQLGuide("--skip-networking", "--bind-address=127.0.0.1 --log-bin=binlog --sync-binlog=1 --port="+port)
	replica, err := mysqltest.Start(t.Context(), mysqltest.MariaDB, newSocketFolder(t), "server-id=2", "read-only=ON")
	must(t, err)
	t.Cleanup(func() { must(t, replica.Stop()) })
	onReplica := func(sql string) { must(t, mysqltest.Exec(t.Context(), replica.Connection("root", ""), sql)) }
	onReplica("CHANGE MASTER TO master_host = '127.0.0.1', master_user = 'root', master_port = " + port + "; START SLAVE")
	f.setUp()

	f.repairCore(loss{
		readBalance: f.readPayerBalance,
		backUp: func() {
			must(t, mysqltest.Exec(t.Context(), f.database.MySQL, "CREATE DATABASE marker"))
			watch(t, "the replica's copy of the holds", func() error {
				return mysqltest.Exec(t.Context(), replica.Connection("root", ""), "SHOW CREATE DATABASE marker")
			})
			onReplica("STOP SLAVE")
		},
		lose: func() {
			f.kill(filepath.Join("core", "db.pid"))
			onReplica("RESET SLAVE ALL; SET GLOBAL read_only = OFF")
			f.run("core", "ln -sf "+replica.Socket()+" db.sock")
		},
	})
}

// TestRepairOfHTTPCore starts the example core system on an older copy of its data.
func TestRepairOfHTTPCore(t *testing.T) {
	f := newFederation(t)
	f.startTrialBroker()
	f.connectHTTP()
	f.setUp()

	f.repairCore(loss{
		readBalance: func() int64 {
			book, err := f.readCore(t.Context())
			must(t, err)
			account := maps.Collect(book.Accounts())[f.beijing.payer.number]
			return account.Balance - account.Held
		},
		backUp: func() {
			f.run("core", `python3 -c "from sqlite3 import connect; connect('core-data/core.db').backup(connect('older.db'))"`)
		},
		lose: func() {
			f.killHTTPCore()
			f.run("core", "rm core-data/*; mv older.db core-data/core.db")
			f.startHTTPCore()
		},
	})
}

// newSocketFolder returns a folder whose name is short enough for a socket.
func newSocketFolder(t *testing.T) string {
	t.Helper()
	folder, err := os.MkdirTemp("", "db") //nolint:usetesting // That name would be too long.
	must(t, err)
	t.Cleanup(func() { _ = os.RemoveAll(folder) })
	return folder
}

// repairCore judges the repair by the payer's balance, against what Shanghai's hospital was told.
func (f *federation) repairCore(l loss) {
	f.t.Helper()
	bj, sh, page := f.beijing, f.shanghai, readExamples(f.t, "restore")
	before := l.readBalance()
	confirmed := f.pay(sh, f.bill(sh, bj.child, "400.00", "manual"), "held")
	canceled := f.pay(sh, f.bill(sh, bj.child, "40.00", "manual"), "held")
	l.backUp()
	f.act(confirmed, "confirm?wait=5", `"amount":"300.00"`)
	f.act(canceled, "cancel", "")
	confirmed.Captured = "20.00" // This much is refunded now, and again after the repair.
	f.refund(sh, confirmed)
	bills := f.payDuring(l.lose)

	f.awaitCoreFailure("gateway core repair")
	f.do(operator, "gateway payment show "+confirmed.PaymentID+" --reason test --lang en", `wrong\s+by\s+280.00`)
	out, _ := f.try("", f.as(operator, bj.nodes[1], page.command("core repair")))
	act, digest := find(f.t, `acts approve (\S+)`, out), find(f.t, `--digest (\w+)`, out)
	f.do(secondOperator, find(f.t, `gateway acts show \S+`, out)+" --lang en",
		`Releases to repeat: count 1, sum ¥40.00`, `by payment: count 1, sum ¥20.00`, `not a\s+test\s+copy`)
	f.do(secondOperator, fill(f.t, page.command("acts approve"), "ACT", act, "DIGEST", digest))
	f.awaitOutput(operator, page.command("gateway status"), `ok +core`)

	f.refund(sh, confirmed)
	paid := int64(300_00 - 2*20_00)
	for _, bill := range bills {
		if f.awaitEnd(bill).Status == client.PaymentCaptured {
			paid += 1_00
		}
	}
	await(f.t, "the balance", func() error {
		if got := before - l.readBalance(); got != paid {
			return fmt.Errorf("the account has paid %d fen, and the hospital has got %d", got, paid)
		}
		return nil
	})
	f.do(operator, page.command("alarms list"))
	f.do(operator, page.command("reconcile run"))
	f.verify("a repair of the core system")
}

// act confirms or cancels a payment in Shanghai.
func (f *federation) act(p client.Payment, call, fields string) {
	f.t.Helper()
	body := strings.TrimSuffix(fmt.Sprintf(`{"request_id":%q,%s`, f.newRequestID(), fields), ",") + "}"
	var response struct{}
	must(f.t, f.call(f.shanghai, http.MethodPost, "/v1/payments/"+p.PaymentID+"/"+call, body, &response))
}

// payDuring sends bills of 1.00 before and during an event, and returns them all.
func (f *federation) payDuring(event func()) []string {
	var bills []string
	var sent atomic.Int32
	var sending sync.WaitGroup
	ctx, stop := context.WithCancel(f.t.Context())
	defer stop()
	sending.Go(func() {
		for ; ctx.Err() == nil && len(bills) < 40; sent.Add(1) {
			bill := f.bill(f.shanghai, f.beijing.child, "1.00", "auto")
			bills = append(bills, bill)
			_ = f.callWithin(ctx, f.shanghai, http.MethodPost, "/v1/payments", bill, new(client.Payment))
		}
	})
	watch(f.t, "the first bills", func() error {
		if n := sent.Load(); n < 5 {
			return fmt.Errorf("%d were sent", n)
		}
		return nil
	})
	event()
	stop()
	sending.Wait()
	return bills
}

// awaitEnd repeats a request until its payment has a final status.
func (f *federation) awaitEnd(bill string) client.Payment {
	f.t.Helper()
	var p client.Payment
	await(f.t, "the end of a payment", func() error {
		var err error
		if p, err = f.send(f.shanghai, bill); err == nil && p.Status != "captured" && p.Status != "declined" {
			return fmt.Errorf("%+v", p)
		}
		return err
	})
	return p
}
