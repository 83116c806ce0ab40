package command_test

import (
	"fmt"
	"strings"
	"testing"

	"gongji/gateway/usage"
)

// TestStatusKeepsTheAdviceOfACoreFault: each cause has its own fix, which is shown in the selected language.
func TestStatusKeepsTheAdviceOfACoreFault(t *testing.T) {
	t.Parallel()
	r := &trial{t: t, dir: t.TempDir()}
	r.write("session", "token")
	for advice, cause := range map[string]string{
		"check the user": `password authentication failed for user "gateway" (SQLSTATE 28P01): check the user, the ` +
			"password and the database in the connection file / 请检查连接文件中的用户名、密码和数据库名",
		"grant the gateway's user": "is not ready:\n  adapter.postgres.take: permission denied for table flow " +
			"(SQLSTATE 42501): grant the gateway's user the privileges that the query needs / 请授予网关用户该语句所需的权限",
		"constraint positive": "the core system has failed to place the last holds: check its triggers, constraints " +
			"and locks, and then make a payment / 核心系统未能完成最近的冻结：请检查其触发器、约束和锁，然后办理一笔支付: " +
			"adapters: core system unavailable: SQLSTATE 23514, table flow, constraint positive",
	} {
		address := serveStatus(t, fmt.Sprintf(`{"leader":"a","core":{"kind":"postgres","state":"away","cause":%q},
			"log":{"id":"a","state":"leader","peers":["a"]}}`, cause))
		out, err := r.want("status --lang en --session @session --admin "+address, "FAIL +core .*"+advice)
		if err == nil || usage.HasChinese(out) || strings.Contains(out, "migrate") {
			t.Errorf("%v: %s", err, out)
		}
	}
}
