package api

// This file handles the kinds of notice that a platform receives only on request.

import (
	"context"
	"slices"
	"strings"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/support/lists"
)

func checkOptionalKind(kind, field string) error {
	if ledger.IsOptionalNotice(kind) {
		return nil
	}
	a := adviseWords(ledger.OptionalNotices()...)
	return code.RefuseWith(code.InvalidRequest, field, a.EN, a.ZH)
}

func setNoticeKinds(ctx context.Context, c *call) (answer, error) {
	var kinds []string
	return c.answerWrite(ctx, writeSteps{
		answersReplay: true,
		read: func(o *object) {
			kinds = lists.Distinct(o.textList("kinds", required, checkOptionalKind))
		},
		run: func(key ledger.Request, _ string) (any, bool, error) {
			return c.Service.SetNoticeKinds(ctx, key, kinds)
		},
	})
}

// includedKinds reads the optional kinds that a poll asks for.
func (o *object) includedKinds() []string {
	text := o.text("include", optional)
	if text == "" {
		return nil
	}
	kinds := strings.Split(text, ",")
	for _, kind := range kinds {
		o.form.refuseValue(checkOptionalKind(kind, o.pointer("include")))
	}
	return kinds
}

// checkEnabled rejects a poll for a kind that is not written, because the platform would wait for it forever.
func (s *Server) checkEnabled(ctx context.Context, platform string, kinds []string) error {
	if len(kinds) == 0 {
		return nil
	}
	list, err := s.Service.Addresses(ctx, platform)
	if err != nil {
		return err
	}
	for _, kind := range kinds {
		if !slices.Contains(list.Kinds, kind) {
			return code.RefuseWith(code.WrongState, "/include",
				"Your platform has not enabled notices of the kind "+kind+". Enable them with PUT /v1/notices/kinds.",
				"本平台尚未开通 "+kind+" 类通知，请先调用 PUT /v1/notices/kinds。")
		}
	}
	return nil
}
