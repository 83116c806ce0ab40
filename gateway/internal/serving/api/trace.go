package api

// This file answers the calls about a payment's way through all regions, and about its evidence
//

import (
	"context"
	"encoding/json"

	"gongji/gateway/client"
)

func getTrace(ctx context.Context, c *call) (answer, error) {
	return answerRead(ctx, c, func(ctx context.Context, id string) (client.Trace, error) {
		maker, err := c.checkMaker(ctx, id, reachTraces)
		if err != nil {
			return client.Trace{}, err
		}
		return c.Service.Trace(ctx, maker, id)
	})
}

func getEvidence(ctx context.Context, c *call) (answer, error) {
	return answerRead(ctx, c, func(ctx context.Context, id string) (json.RawMessage, error) {
		maker, err := c.checkMaker(ctx, id, reachTraces)
		if err != nil {
			return nil, err
		}
		return c.Service.Evidence(ctx, maker, id)
	})
}
