package api

// This file answers the calls about grants: at the payer's home, and what the beneficiary says of them at the
// beneficiary's.

import (
	"bytes"
	"context"
	"strings"

	"gongji/gateway/client"
	"gongji/gateway/internal/domain/grant"
	"gongji/gateway/internal/domain/person"
	"gongji/gateway/internal/fsm/ledger"
)

// findGrantID returns the current ID of the grant in the path. The request's digest keeps the ID that was sent.
func (c *call) findGrantID(ctx context.Context) (string, error) {
	id, err := c.pathID()
	if err != nil {
		return "", err
	}
	return c.Service.CurrentGrantID(ctx, id)
}

// keepGrantID makes a response name its grant as the path does, if that has a lost ID. The client libraries of all
// releases take a response with another ID for that of another request.
func (c *call) keepGrantID(ctx context.Context, op *operation, a answer) answer {
	if !strings.Contains(op.Path, "{grant_id}") {
		return a
	}
	sent, _ := c.pathID() // The operation has checked it.
	field := func(id string) []byte { return []byte(`"grant_id":"` + id + `"`) }
	if bytes.Contains(a.body, field(sent)) {
		return a
	}
	if current, err := c.Service.CurrentGrantID(ctx, sent); err == nil {
		a.body = bytes.ReplaceAll(a.body, field(current), field(sent))
	}
	return a
}

// serveGrantRead returns the handler of a read of the grant that the path names, by its current ID.
func serveGrantRead[T any](read func(Service, context.Context, string) (T, error)) handler {
	return func(ctx context.Context, c *call) (answer, error) {
		return answerRead(ctx, c, func(ctx context.Context, _ string) (any, error) {
			id, err := c.findGrantID(ctx)
			if err != nil {
				return nil, err
			}
			return read(c.Service, ctx, id)
		})
	}
}

func createGrant(ctx context.Context, c *call) (answer, error) {
	var g grant.Request
	return c.answerWrite(ctx, writeSteps{
		read:    func(o *object) { g = o.grantRequest() },
		run:     func(key ledger.Request, _ string) (any, bool, error) { return c.Service.CreateGrant(ctx, key, g) },
		creates: true,
	})
}

// checkGrant returns the grant in the path, if the caller may change it: the platform that made a grant speaks for the
// payer.
func (c *call) checkGrant(ctx context.Context) (string, error) {
	id, err := c.findGrantID(ctx)
	if err == nil {
		err = c.checkGrantMaker(ctx, id)
	}
	return id, err
}

func patchGrant(ctx context.Context, c *call) (answer, error) {
	var p grant.Patch
	return c.answerWrite(ctx, writeSteps{
		keepNulls: true,
		read:      func(o *object) { p = o.grantPatch() },
		check:     c.checkGrant,
		run:       func(key ledger.Request, id string) (any, bool, error) { return c.Service.PatchGrant(ctx, key, id, p) },
	})
}

// setStatus returns a handler that changes the status of a grant and nothing else, whatever a client writes for the
// fields that it leaves out.
func setStatus(status grant.Status) handler {
	return func(ctx context.Context, c *call) (answer, error) {
		return c.answerWrite(ctx, writeSteps{
			check: c.checkGrant,
			run: func(key ledger.Request, id string) (any, bool, error) {
				return c.Service.PatchGrant(ctx, key, id, grant.Patch{Status: &status})
			},
		})
	}
}

// serveBeneficiary returns the handler of a write of the beneficiary at the beneficiary's home, which may not keep the
// grant: a repeat cannot be answered by reading the grant.
func serveBeneficiary(act func(Service, context.Context, ledger.Request, string) (client.Grant, bool, error)) handler {
	return func(ctx context.Context, c *call) (answer, error) {
		return c.answerWrite(ctx, writeSteps{
			answersReplay: true,
			check:         c.findGrantID,
			run:           func(key ledger.Request, id string) (any, bool, error) { return act(c.Service, ctx, key, id) },
		})
	}
}

func revokeGrant(ctx context.Context, c *call) (answer, error) {
	return c.answerWrite(ctx, writeSteps{
		query: []string{"request_id"},
		check: c.checkGrant,
		run:   func(key ledger.Request, id string) (any, bool, error) { return c.Service.RevokeGrant(ctx, key, id) },
	})
}

// setOrder answers PUT /v1/beneficiaries/order; an empty list restores the default.
func setOrder(ctx context.Context, c *call) (answer, error) {
	var beneficiary person.Person
	var grants []string
	return c.answerWrite(ctx, writeSteps{
		answersReplay: true,
		read: func(o *object) {
			beneficiary, grants = o.person("beneficiary", required), o.idList("grants", required)
		},
		run: func(key ledger.Request, _ string) (any, bool, error) {
			return c.Service.SetOrder(ctx, key, beneficiary, grants)
		},
	})
}

func searchGrants(ctx context.Context, c *call) (answer, error) {
	var who person.Person
	role, limit, cursor := client.RolePayer, 0, ""
	err := c.readQuestion(func(o *object) {
		payer, beneficiary := o.person("payer", optional), o.person("beneficiary", optional)
		if who = payer; o.has("beneficiary") {
			who, role = beneficiary, client.RoleBeneficiary
		}
		limit, cursor = o.pageOptions()
		o.refuseUnknown()
		if o.has("payer") == o.has("beneficiary") {
			o.form.setFormError("/payer", "Search by either payer or beneficiary, but not by both.", "须且仅能按共济人或使用人查询。")
		}
	})
	if err != nil {
		return answer{}, err
	}
	return answerPage(limit, func(limit int) (any, error) {
		grants, next, err := c.Service.SearchGrants(ctx, who, role, limit, cursor)
		return client.GrantList{Grants: grants, NextCursor: next}, err
	})
}
