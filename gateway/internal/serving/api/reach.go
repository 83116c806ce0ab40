package api

// This file decides whose payments and grants a key may touch, and for which institutions it may pay.

import (
	"context"
	"log/slog"
	"slices"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/support/lists"
	"gongji/internal/bilingual"
)

// Reach lists the platforms that a key works for besides its own: it finds, confirms, cancels and refunds their
// payments, and changes their grants. Payments of all other platforms are answered as if they did not exist: the
// numbers of visits and bills are unique only within one hospital.
type Reach struct {
	All   bool
	Names []string // of platforms
}

// reachKind is what a key wants to use of another platform.
type reachKind uint8

const (
	reachPayments reachKind = iota // and their refunds
	reachTraces                    // and evidence
	reachGrants                    // changes of them
)

// mayReach reports whether a key may touch what a platform has made. A key without For was registered before the field
// existed and keeps the rights that its roles had then: all, read and refunds reach the payments of every platform,
// payments only the own ones. Traces and evidence were always for the own platform alone.
func (p *Platform) mayReach(maker string, what reachKind) bool {
	if maker == p.Platform {
		return true
	}
	if p.For != nil {
		return p.For.All || slices.Contains(p.For.Names, maker)
	}
	has := func(r Role) bool { return slices.Contains(p.Roles, r) }
	switch what {
	case reachPayments:
		return has(RoleAll) || !has(RolePayments) && (has(RoleRead) || has(RoleRefunds))
	case reachGrants:
		return has(RoleAll)
	case reachTraces:
	}
	return false
}

// ReachesAll reports whether a key without For finds everybody's payments by its roles alone.
func (p *Platform) ReachesAll() bool { return p.For == nil && p.mayReach("", reachPayments) }

// mayReach reports whether a caller may touch what a platform has made. Where unsigned requests are allowed, on a
// testnet, their payments belong to nobody and everybody may touch them.
func (s *Server) mayReach(c Caller, maker string, what reachKind) bool {
	return c.Unsigned || maker == UnsignedPlatform && s.UnsignedAllowed || c.key != nil && c.key.mayReach(maker, what)
}

// checkMaker returns the platform that made a payment. A caller that does not work for it gets the answer for an
// unknown payment, and the refusal is audited.
func (c *call) checkMaker(ctx context.Context, id string, what reachKind) (string, error) {
	maker, err := c.Service.PaymentMaker(ctx, id)
	if err != nil {
		return "", err
	}
	if !c.mayReach(c.caller, maker, what) {
		return "", c.refuseOtherMaker(id)
	}
	return maker, nil
}

// checkGrantMaker refuses a change of a grant that was made by a platform for which the caller does not work. Only the
// acts of the beneficiary (accept, renounce, the order) may come from any platform.
func (c *call) checkGrantMaker(ctx context.Context, id string) error {
	if c.mayReach(c.caller, "", reachGrants) {
		return nil
	}
	names := []string{c.caller.Platform}
	if c.caller.key.For != nil {
		names = append(names, c.caller.key.For.Names...)
	}
	if c.UnsignedAllowed {
		names = append(names, UnsignedPlatform)
	}
	made, err := c.Service.IsGrantMaker(ctx, id, names)
	if err == nil && !made {
		e := c.refuseOtherMaker(id) // The key can read the grant, so the detail discloses nothing.
		e.Detail = "Another platform created this grant. Change it there, or ask the regional agency to register this " +
			"key with --for."
		e.DetailZH = "该授权由其他平台创建。请在该平台办理，或请经办机构加 --for 重新登记本密钥。"
		return e
	}
	return err
}

// keyInstitutionsMax limits the list of one key. A larger chain registers several keys.
const keyInstitutionsMax = 256

// ParseInstitutions checks and sorts the institutions of a key with these roles.
func ParseInstitutions(codes, roles []string) ([]string, error) {
	switch {
	case len(codes) > keyInstitutionsMax:
		return nil, bilingual.Errorf("institutions: list at most %d codes, or all", "最多列出 %d 个代码，或填写 all",
			keyInstitutionsMax)
	case len(codes) > 0 && !MayPay(roles):
		return nil, bilingual.Errorf("institutions: the list limits only payments, so omit it for this key",
			"该列表只限制支付，此密钥请勿填写")
	}
	for _, c := range codes {
		if !policy.ValidInstitutionCode(c) || c == access.AllInstitutions && len(codes) > 1 {
			return nil, bilingual.Errorf("institutions: replace %.40q with an institution's code, or write only all",
				"请填写机构代码，或只填写 all", c)
		}
	}
	return lists.Distinct(codes), nil
}

// CheckKeyReach rejects a key that is too wide for a region with real accounts. ofPlatform has the roles of the other
// keys of its platform.
func CheckKeyReach(roles, ofPlatform, institutions []string) error {
	all := slices.Concat(roles, ofPlatform)
	switch {
	case MayPay(roles) && MayBind(all), MayBind(roles) && MayPay(all):
		return bilingual.Errorf("roles: a platform that creates grants and pays could bind a stranger and spend that "+
			"account: give payments and grants to different platforms, each with its own key",
			"roles：既能创建授权又能支付的平台可以绑定陌生人并使用其账户：请将 payments 和 grants 分给不同的平台，并各用各的密钥")
	case MayPay(roles) && len(institutions) == 0:
		return bilingual.Errorf("institutions: list the codes under which this key may pay, or write all",
			"institutions：请列出该密钥可用于支付的机构代码，或填写 all")
	}
	return nil
}

func (c Caller) isLimited() bool { return c.key != nil && len(c.key.Institutions) > 0 }

// checkInstitution rejects a bill of an institution that the caller's key does not list, and audits it.
func (c *call) checkInstitution(institution string) error {
	k := c.caller.key
	if !c.caller.isLimited() || slices.Contains(k.Institutions, institution) {
		return nil
	}
	c.auditRefusal("platform_refused", "institution", slog.String("operation", c.operation), slog.String("key", k.KeyID),
		slog.String("code", string(code.Forbidden)), slog.String("subject", institution))
	return &Error{
		Code: code.Forbidden, Field: "/institution/code",
		Detail: "This key is not registered for that institution. Check the code, or ask the regional agency to add it " +
			"with gateway platforms register --institution.",
		DetailZH: "本密钥未登记该机构。请核对机构代码，或请经办机构用 gateway platforms register --institution 添加。",
	}
}

// refuseOtherMaker answers not_found for what another platform has made, and audits it.
func (c *call) refuseOtherMaker(id string) *Error {
	key := ""
	if c.caller.Signed != nil {
		key = c.caller.Signed.Key
	}
	c.auditRefusal("platform_refused", "not_its_own", slog.String("operation", c.operation), slog.String("key", key),
		slog.String("code", string(code.NotFound)), slog.String("subject", id))
	return &Error{Code: code.NotFound}
}
