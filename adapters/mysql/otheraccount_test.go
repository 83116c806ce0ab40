//go:build integration

package mysql_test

import (
	"testing"
	"time"

	"gongji/adapters"
)

// TestActsLockOnlyTheirOwnAccount: a locked row of one account delays no call for another one, or for an unknown hold.
func TestActsLockOnlyTheirOwnAccount(t *testing.T) {
	t.Parallel()
	onEachServer(t, func(t *testing.T, r *region) {
		r.execSQL(t, "update insured set stas = '1'")
		r.options.Timeout = 2 * time.Second
		core := r.openCore(t, testStatements())
		must(t, holdFen(t.Context(), core, "a", 100))
		_, err := core.Hold(t.Context(), adapters.Call{Ref: "b"}, boris, 100, 0)
		must(t, err)
		program := r.beginProgram(t, "update "+r.options.Schema+".account set held = held + 1 where account = '2'")
		must(t, captureFen(t.Context(), core, "a", 100))
		must(t, core.Release(t.Context(), adapters.Call{Ref: "x/r"}, "x"))
		must(t, core.Release(t.Context(), adapters.Call{Ref: "x/r"}, "x"))
		must(t, core.Void(t.Context(), adapters.Call{Ref: "y/v"}, "y"))
		must(t, program.Rollback())
	})
}
