package api

// This file answers the calls that tell a beneficiary which grants can pay, and in which regions.

import (
	"context"

	"gongji/gateway/internal/domain/person"
)

func summarizeGrants(ctx context.Context, c *call) (answer, error) {
	var who person.Person
	if err := c.readQuestion(func(o *object) { who = o.person("beneficiary", required) }); err != nil {
		return answer{}, err
	}
	return answerWith(c.Service.Summary(ctx, who))
}
