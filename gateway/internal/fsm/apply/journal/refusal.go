package journal

// This file builds the outcomes of rejected commands.

import (
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/state"
)

// RefusalOf turns an error of the domain into an outcome. An error without a code is an invalid request.
func RefusalOf(err error) state.Outcome {
	r, ok := code.AsRefusal(err)
	if !ok {
		return state.Outcome{Code: code.InvalidRequest, Detail: err.Error()}
	}
	return state.Outcome{Code: r.Code, Field: r.Field, Detail: r.Detail, DetailZH: r.DetailZH}
}

// RefuseState rejects a command that does not fit the current state, with a reason in both languages.
func RefuseState(detail, detailZH string) state.Outcome {
	return state.Outcome{Code: code.WrongState, Detail: detail, DetailZH: detailZH}
}
