package api

// This file answers the calls about statements and quotas.

import (
	"context"

	"gongji/gateway/client"
	"gongji/gateway/internal/domain/person"
	"gongji/gateway/internal/fsm/ledger"
)

// statementDaysMax is how many days a statement may span: as long as request ids are kept.
const statementDaysMax = 400

func answerStatement(ctx context.Context, c *call) (answer, error) {
	var who person.Person
	var q ledger.StatementQuery
	role, allowMissing := "", false
	err := c.readQuestion(func(o *object) {
		who = o.person("person", required)
		role = o.word("role", required, client.RolePayer, client.RoleBeneficiary)
		q.From, q.To = o.date("from"), o.date("to")
		q.Limit, q.After = o.pageOptions()
		q.Rows = o.word("view", optional, client.ViewMovements, client.ViewRows) == client.ViewRows
		allowMissing = o.flagOr("allow_missing", false)
		if q.From.Valid() && q.To.Valid() && (q.To < q.From || q.To-q.From >= statementDaysMax) {
			o.refuseMember("to",
				"The end date (to) must not be before the start date (from), and the range must not exceed 400 days.",
				"结束日期早于开始日期，或查询区间超过400天。")
		}
	})
	if err != nil {
		return answer{}, err
	}
	return answerPage(q.Limit, func(limit int) (any, error) {
		q.Limit = limit
		return c.Service.Statement(ctx, who, role, q, allowMissing)
	})
}

func answerQuota(ctx context.Context, c *call) (answer, error) {
	var who person.Person
	limit, cursor := 0, ""
	err := c.readQuestion(func(o *object) {
		who = o.person("person", required)
		limit, cursor = o.pageOptions()
	})
	if err != nil {
		return answer{}, err
	}
	return answerWith(c.Service.Quota(ctx, who, limit, cursor))
}
