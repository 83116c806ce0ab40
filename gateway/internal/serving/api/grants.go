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

func getCommitment(ctx context.Context, s *Server, c *call) (answer, error) {
	return answerInfo(ctx, c, s.service.Commitment)
}

func getRules(ctx context.Context, s *Server, c *call) (answer, error) {
	return answerInfo(ctx, c, s.service.Rules)
}

func getInfo(ctx context.Context, s *Server, c *call) (answer, error) {
	return answerInfo(ctx, c, s.service.Info)
}

func getGrant(ctx context.Context, s *Server, c *call) (answer, error) {
	return answerGrantRead(ctx, s, c, s.service.Grant)
}

// findGrantID returns the current ID of the grant in the path. The request's digest keeps the ID that was sent.
func (s *Server) findGrantID(ctx context.Context, c *call) (string, error) {
	id, err := c.pathID()
	if err != nil {
		return "", err
	}
	return s.service.CurrentGrantID(ctx, id)
}

// keepGrantID makes a response name its grant as the path does, if that has a lost ID. The client libraries of all
// releases take a response with another ID for that of another request.
func (s *Server) keepGrantID(ctx context.Context, op *operation, c *call, a answer) answer {
	if !strings.Contains(op.Path, "{grant_id}") {
		return a
	}
	sent, _ := c.pathID() // The operation has checked it.
	field := func(id string) []byte { return []byte(`"grant_id":"` + id + `"`) }
	if bytes.Contains(a.body, field(sent)) {
		return a
	}
	if current, err := s.service.CurrentGrantID(ctx, sent); err == nil {
		a.body = bytes.ReplaceAll(a.body, field(current), field(sent))
	}
	return a
}

// answerGrantRead is answerRead for a path that names a grant.
func answerGrantRead[T any](
	ctx context.Context, s *Server, c *call, read func(context.Context, string) (T, error),
) (answer, error) {
	return answerRead(ctx, c, func(ctx context.Context, _ string) (T, error) {
		id, err := s.findGrantID(ctx, c)
		if err != nil {
			var none T
			return none, err
		}
		return read(ctx, id)
	})
}

func createGrant(ctx context.Context, s *Server, c *call) (answer, error) {
	var g grant.Request
	return s.answerWrite(ctx, c, writeSteps{
		read:    func(o *object) { g = o.grantRequest() },
		run:     func(key ledger.Request, _ string) (any, bool, error) { return s.service.CreateGrant(ctx, key, g) },
		creates: true,
	})
}

// checkGrant returns the grant in the path, if the caller may change it: the platform that made a grant speaks for the
// payer.
func (s *Server) checkGrant(ctx context.Context, c *call) (string, error) {
	id, err := s.findGrantID(ctx, c)
	if err == nil {
		err = s.checkGrantMaker(ctx, c, id)
	}
	return id, err
}

func patchGrant(ctx context.Context, s *Server, c *call) (answer, error) {
	var p grant.Patch
	return s.answerWrite(ctx, c, writeSteps{
		keepNulls: true,
		read:      func(o *object) { p = o.grantPatch() },
		check:     s.checkGrant,
		run:       func(key ledger.Request, id string) (any, bool, error) { return s.service.PatchGrant(ctx, key, id, p) },
	})
}

func suspendGrant(ctx context.Context, s *Server, c *call) (answer, error) {
	return setStatus(ctx, s, c, grant.StatusSuspended)
}

func resumeGrant(ctx context.Context, s *Server, c *call) (answer, error) {
	return setStatus(ctx, s, c, grant.StatusActive)
}

// setStatus changes the status of a grant and nothing else, whatever a client writes for the fields that it leaves out.
func setStatus(ctx context.Context, s *Server, c *call, status grant.Status) (answer, error) {
	return s.answerWrite(ctx, c, writeSteps{
		check: s.checkGrant,
		run: func(key ledger.Request, id string) (any, bool, error) {
			return s.service.PatchGrant(ctx, key, id, grant.Patch{Status: &status})
		},
	})
}

func acceptGrant(ctx context.Context, s *Server, c *call) (answer, error) {
	return answerBeneficiary(ctx, s, c, s.service.AcceptGrant)
}

func renounceGrant(ctx context.Context, s *Server, c *call) (answer, error) {
	return answerBeneficiary(ctx, s, c, s.service.RenounceGrant)
}

// answerBeneficiary answers a write of the beneficiary at the beneficiary's home, which may not keep the grant: a
// repeat cannot be answered by reading the grant.
func answerBeneficiary(
	ctx context.Context, s *Server, c *call,
	act func(ctx context.Context, key ledger.Request, id string) (client.Grant, bool, error),
) (answer, error) {
	return s.answerWrite(ctx, c, writeSteps{
		answersReplay: true,
		check:         s.findGrantID,
		run:           func(key ledger.Request, id string) (any, bool, error) { return act(ctx, key, id) },
	})
}

func revokeGrant(ctx context.Context, s *Server, c *call) (answer, error) {
	return s.answerWrite(ctx, c, writeSteps{
		query: []string{"request_id"},
		check: s.checkGrant,
		run:   func(key ledger.Request, id string) (any, bool, error) { return s.service.RevokeGrant(ctx, key, id) },
	})
}

// setOrder answers PUT /v1/beneficiaries/order; an empty list restores the default.
func setOrder(ctx context.Context, s *Server, c *call) (answer, error) {
	var beneficiary person.Person
	var grants []string
	return s.answerWrite(ctx, c, writeSteps{
		answersReplay: true,
		read: func(o *object) {
			beneficiary, grants = o.person("beneficiary", required), o.idList("grants", required)
		},
		run: func(key ledger.Request, _ string) (any, bool, error) {
			return s.service.SetOrder(ctx, key, beneficiary, grants)
		},
	})
}

func searchGrants(ctx context.Context, s *Server, c *call) (answer, error) {
	var who person.Person
	role, limit, cursor := client.RolePayer, 0, ""
	err := s.readQuestion(c, func(o *object) {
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
		grants, next, err := s.service.SearchGrants(ctx, who, role, limit, cursor)
		return client.GrantList{Grants: grants, NextCursor: next}, err
	})
}
