package admin

// This file manages operators: security officers add, lock, unlock and remove them. The first officers come from a
// file.

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/operator"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/auditlog"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/support/textfile"
	"gongji/internal/bilingual"
)

const (
	operatorMax      = 16 << 10 // bytes of one registration with its certificate
	operatorsFileMax = 256 << 10
)

func (s *Server) listOperators(_ http.ResponseWriter, q *http.Request) (any, error) {
	out := admin.Operators{Operators: []admin.Operator{}, ChecksCertificates: s.Config.Operators.CAFile != ""}
	now := s.Now()
	err := s.readState(q.Context(), func(v ledger.View) error {
		return v.Operators(func(o *access.OperatorRecord) bool {
			shown := admin.Operator{
				Name: o.Registration.Name, Role: string(o.Role), State: string(o.State), Sessions: len(o.Sessions),
				Changed: o.Changed, By: o.By, Token: o.Registration.HasToken(),
			}
			if now.Before(o.LockedUntil) {
				shown.LockedUntil = &o.LockedUntil
			}
			out.Operators = append(out.Operators, shown)
			return true
		})
	})
	return out, err
}

func (s *Server) putOperator(w http.ResponseWriter, q *http.Request) (*change, error) {
	var in admin.Enrollment
	if err := readBody(w, q, operatorMax, &in); err != nil {
		return nil, err
	}
	if in.Registration.Check(s.Suite) != nil || len(in.Certificate) > 0 && !in.Registration.HasToken() {
		return nil, refuseInvalid(
			"The registration is not signed with its own key, or one of its values is out of range.",
			"登记信息未由本人密钥签名或超出范围。")
	}
	if why := s.tokens.Check(&in.Registration, in.Certificate, s.Now()); why != nil {
		s.queueLine(q.Context(), s.newLine(q.Context(), "operator_refused", nameCall(q), auditlog.ResultRefused,
			access.Attr("name", in.Registration.Name), access.Attr("cause", why.Reason)))
		return nil, refuseInvalid(why.EN, why.ZH)
	}
	in.Certificate = nil // The request is stored, and a subject can contain an identity number.
	recovery, err := s.checkRecoveryKey(q.Context(), &in)
	if err != nil {
		return nil, err
	}
	return &change{command: &access.PutOperator{
		Registration: in.Registration, Role: in.Role, By: callerOf(q.Context()).name, Recovery: recovery,
	}, request: in}, nil
}

// takeRights locks or removes an operator, which one officer may do alone.
func (s *Server) takeRights(to access.OperatorState) handler {
	return func(_ http.ResponseWriter, q *http.Request) (any, error) {
		c := &access.SetOperatorState{Name: q.PathValue("name"), State: to, By: callerOf(q.Context()).name}
		return s.applyChange(q.Context(), &change{command: c})
	}
}

func (s *Server) unlockOperator(_ http.ResponseWriter, q *http.Request) (*change, error) {
	return &change{command: &access.SetOperatorState{
		Name: q.PathValue("name"), State: access.OperatorActive, By: callerOf(q.Context()).name,
	}}, nil
}

// listedOfficer is an entry of the operators' file. It is either a card, or has a card and a role.
type listedOfficer struct {
	operator.Card

	Nested *operator.Card `json:"registration"`
	Role   operator.Role  `json:"role"`
}

func (o *listedOfficer) toEnrollment() admin.Enrollment {
	if c := o.Nested; c != nil {
		return admin.Enrollment{Registration: c.Registration, Role: o.Role, Recovery: cmp.Or(c.Recovery, o.Recovery)}
	}
	return admin.Enrollment{
		Registration: o.Registration, Role: cmp.Or(o.Role, operator.RoleSecurity), Recovery: o.Recovery,
	}
}

// ErrTextAfterOfficers accompanies valid officers. It stops no node, because every release has started with such a
// file.
var ErrTextAfterOfficers = errors.New("operators.file has text after its closing brace, which is ignored")

// parseOfficers reads a file that people edit by hand, and reports whether more text follows the document.
func parseOfficers(data []byte) ([]listedOfficer, bool, error) {
	if text, err := textfile.DecodeText(data); err == nil { // Otherwise the decoder names the line.
		data = text
	}
	var in struct {
		Officers []listedOfficer `json:"officers"`
	}
	d := json.NewDecoder(bytes.NewReader(data))
	d.DisallowUnknownFields()
	err := d.Decode(&in)
	if err == nil {
		return in.Officers, len(bytes.TrimSpace(data[d.InputOffset():])) > 0, nil
	}
	if syntax, is := errors.AsType[*json.SyntaxError](json.Unmarshal(data, new(any))); is {
		err = fmt.Errorf("line %d: %w", 1+bytes.Count(data[:syntax.Offset], []byte("\n")), syntax)
	}
	return nil, false, bilingual.Errorf(`%w: write {"officers": [CARD, CARD]} with unchanged cards`,
		`请写成 {"officers": [登记文件, 登记文件]}，且不要改动登记文件的内容`, err)
}

// readOfficers reads the operators' file: the first security officers, two at least, each with a valid registration.
func (s *Server) readOfficers() ([]admin.Enrollment, error) {
	data, err := textfile.Read(s.Config.Operators.File, operatorsFileMax)
	if err != nil {
		return nil, fmt.Errorf("admin: operators: %w", err)
	}
	listed, hasMore, err := parseOfficers(data)
	if err != nil {
		return nil, fmt.Errorf("admin: operators: %s: %w", s.Config.Operators.File, err)
	}
	if len(listed) < 2 { //nolint:mnd // the rule of two persons
		return nil, errors.New("admin: operators: the file must list at least two security officers")
	}
	var officers []admin.Enrollment
	for i := range listed {
		o := listed[i].toEnrollment()
		if o.Role != operator.RoleSecurity {
			return nil, fmt.Errorf("admin: operators: %q is not a security officer: list only security officers, who then "+
				"enroll the other operators",
				o.Registration.Name)
		}
		if err = o.Registration.Check(s.Suite); err == nil && o.Recovery != nil {
			err = o.Recovery.Check(s.Suite, &o.Registration)
		}
		if err != nil {
			return nil, fmt.Errorf("admin: operators: %q: %w", o.Registration.Name, err)
		}
		officers = append(officers, o)
	}
	if hasMore {
		return officers, ErrTextAfterOfficers
	}
	return officers, nil
}

// importOfficers adds officers of the file while the region has fewer than two active ones. It skips every name that
// the region knows already, so that an officer who was locked or removed does not come back this way.
func (s *Server) importOfficers(ctx context.Context) error {
	if len(s.officers) == 0 {
		return nil
	}
	known, err := s.readStaff(ctx)
	active := known.countOfficers()
	officers := s.officers
	if err == nil && active < 2 && s.awaitsSetup() {
		officers, err = putApproversFirst(officers, s.Config.SetupFile)
	}
	for _, o := range officers {
		if err != nil || active >= 2 {
			return err
		}
		if known[o.Registration.Name] != nil {
			continue
		}
		c := &access.PutOperator{Registration: o.Registration, Role: o.Role, First: true}
		if c.Recovery, err = s.checkRecoveryKey(ctx, &o); err != nil {
			return fmt.Errorf("admin: operators: %q needs a recovery key that nobody else has: %w", o.Registration.Name, err)
		}
		err = s.applyCommand(ctx, c)
		active++
	}
	return err
}
