//go:build integration && linux

package runbook_test

import (
	"path/filepath"
	"strings"

	"gongji/adapters/mysql/mysqltest"
)

// changePassword gives the running nodes of Beijing a new password for MariaDB, and ends their connections.
func (f *federation) changePassword() {
	f.t.Helper()
	page := readSection(f.t, "operations/keys.md", "Change a password or another credential")
	next := strings.Replace(readFile(f.t, f.path("core", "core.connection")), ":trial@", ":changed@", 1)
	f.write(filepath.Join("core", "core.connection"), next)
	for _, n := range f.beijing.nodes {
		file := find(f.t, `connection_file: (\S+)`, readFile(f.t, f.path(n.folder, "gateway.yaml")))
		f.write(filepath.Join(n.folder, file), next)
	}
	f.logIn(f.beijing, operator)
	status := f.as(operator, f.beijing.nodes[0], page.command("gateway status")+" > status.txt && ")
	f.retry("", status+"grep credentials: status.txt")
	must(f.t, mysqltest.Exec(f.t.Context(), f.database.MySQL,
		"ALTER USER gateway@localhost IDENTIFIED BY 'changed'; KILL USER gateway"))
	f.retry("", status+"! grep credentials: status.txt")
}
