package setupcmd

// This file makes sure that a new region has its own core system, and reads the right amounts from it.

import (
	"context"
	"errors"
	"slices"

	"gongji/adapters"
	"gongji/gateway/command/internal/cli"
	"gongji/gateway/command/internal/nodecmd"
	"gongji/gateway/config"
	"gongji/gateway/internal/cluster/fitness"
	"gongji/gateway/internal/cluster/generation"
	"gongji/gateway/internal/domain/person"
	"gongji/internal/bilingual"
)

func (r *newRegion) checkCore(ctx context.Context, c *nodecmd.Checker) error {
	return c.WithCore(ctx, func(system adapters.Core) error { return r.checkAccounts(ctx, c, system) })
}

// checkAccounts claims the core system last, so that a wrong one stays free for its own region.
func (r *newRegion) checkAccounts(ctx context.Context, c *nodecmd.Checker, system adapters.Core) error {
	sample := r.CoreSample
	if sample.IDNumber == "" || sample.Name == "" {
		return cli.RefuseWith("set core_sample to one employee's id_number, name, balance and opening: "+
			"see docs/operations/setup.md",
			"请在 core_sample 中填写任一职工的 id_number、name、balance 和 opening：见 docs/operations/setup.md")
	}
	a, err := system.Person(ctx,
		adapters.Person{IDType: person.IDTypeResident, Number: sample.IDNumber, Name: sample.Name})
	if adapters.ReasonOf(err) != "" {
		return cli.RefuseWith("the core system in %[1]s does not know the person in core_sample: check that it is the "+
			"system of region %[2]s, and check the person's number and name",
			"%[1]s 指向的核心系统中没有 core_sample 所填的人员：请确认它是统筹区 %[2]s 的系统，并核对该人员的证件号码和姓名",
			r.nameCore(), r.conf.Region)
	}
	if err != nil {
		return err
	}
	if err = c.CheckOpenings(ctx, system, &a); err != nil || c.HasFailed() {
		return err
	}
	if err = r.compareSample(ctx, c, system, a); err != nil {
		return cli.RefusedErrorf("%s: %w", "core_sample", err)
	}
	return r.claimCore(ctx, system)
}

func (r *newRegion) claimCore(ctx context.Context, system adapters.Core) error {
	startsAgain := len(r.invitation.Replaces) > 0 || r.invitation.DiscardsHistory
	err := generation.ClaimCore(ctx, system, r.conf.Region, startsAgain)
	switch {
	case errors.Is(err, generation.ErrCoreUsed):
		return cli.RefuseWith("the core system in %[1]s already serves a region: name the system of region %[2]s there. "+
			"If this region has run before, use gateway region restore, or see docs/operations/setup.md#start-again",
			"%[1]s 指向的核心系统已被某个统筹区使用：请改为统筹区 %[2]s 自己的系统。如果本统筹区曾经运行过，"+
				"请执行 gateway region restore，或参阅 docs/operations/setup.md 的“重新开始”", r.nameCore(), r.conf.Region)
	case errors.Is(err, generation.ErrCoreClaimed):
		return cli.RefuseWith("the core system in %[1]s was chosen for another region: name the system of region %[2]s "+
			"there. If the other region made the mistake, it corrects its setup, and the system's administrator must %[3]s",
			"%[1]s 指向的核心系统已被另一个统筹区选用：请改为统筹区 %[2]s 自己的系统。如果是对方选错，"+
				"应由对方更正其设置，再请该系统的管理员%[3]s", r.nameCore(), r.conf.Region, describeUndo(r.conf.Adapter))
	}
	return err
}

// describeUndo says how a claim is deleted.
func describeUndo(a config.Adapter) bilingual.Text {
	if a.Kind == config.AdapterREST && a.REST.NativeHolds {
		return bilingual.Format("delete the stored release with the reference %s, which has moved no money",
			"删除流水号为 %s 的释放记录，该记录不涉及资金", generation.ClaimRef)
	}
	schema := a.Postgres.Schema
	if a.UsesMySQL() {
		schema = a.MySQL.Schema
	}
	return bilingual.Format("run: DELETE FROM %s.act WHERE kind = 'release' AND ref = '%s'",
		"执行：DELETE FROM %s.act WHERE kind = 'release' AND ref = '%s'", schema, generation.ClaimRef)
}

// compareSample requires an account that has every amount which limits payments in this region.
func (r *newRegion) compareSample(
	ctx context.Context, c *nodecmd.Checker, system adapters.Core, a adapters.Account,
) error {
	rules, unread := c.ReadRules()
	fields, err := fitness.ListFields(ctx, system)
	if err = errors.Join(unread, err); err != nil {
		return err
	}
	var required []string
	if rules.UsesOpening() && !a.Provisional {
		required = append(required, "opening")
	}
	if rules.CarriedOver {
		required = append(required, "credited")
	}
	if slices.Contains(fields, "held") {
		required = append(required, "held")
	}
	return r.CoreSample.Compare(a, required...)
}

func (r *newRegion) explainMissingTables() error {
	if r.CoreOwner == "" {
		return cli.RefuseWith("the gateway's tables were not created, and the key core_owner is missing: set it to the "+
			"connection file of a database user who may create tables, and check core",
			"未能创建网关的表，且缺少 core_owner 配置项：请将其设为有权建表的数据库用户的连接文件，并核对 core")
	}
	return cli.RefuseWith("the gateway's tables were not created: check core and core_owner",
		"未能创建网关的表：请核对 core 和 core_owner")
}

// nameCore returns the file that has the core system's address.
func (r *newRegion) nameCore() string {
	switch a := r.conf.Adapter; a.Kind {
	case config.AdapterPostgres:
		return a.Postgres.ConnectionFile
	case config.AdapterMySQL:
		return a.MySQL.ConnectionFile
	}
	return r.Core
}
