package api

// This file answers the calls about a payment's way through all regions, and about its evidence
//

import (
	"context"
	"encoding/json"

	"gongji/gateway/client"
)

func getTrace(ctx context.Context, s *Server, c *call) (answer, error) {
	return answerRead(ctx, c, func(ctx context.Context, id string) (client.Trace, error) {
		maker, err := s.checkMaker(ctx, c, id, reachTraces)
		if err != nil {
			return client.Trace{}, err
		}
		return s.service.Trace(ctx, maker, id)
	})
}

func getEvidence(ctx context.Context, s *Server, c *call) (answer, error) {
	return answerRead(ctx, c, func(ctx context.Context, id string) (json.RawMessage, error) {
		maker, err := s.checkMaker(ctx, c, id, reachTraces)
		if err != nil {
			return nil, err
		}
		return s.service.Evidence(ctx, maker, id)
	})
}
