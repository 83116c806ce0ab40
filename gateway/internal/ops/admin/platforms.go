package admin

// This file registers, lists and revokes the keys of platforms. A registered key may move money, so two officers must
// agree on it and on every change of its rights. One officer alone can revoke it, because that must not wait.

import (
	"cmp"
	"encoding/base64"
	"errors"
	"fmt"
	"mime"
	"net/http"
	"slices"
	"strings"
	"time"

	"gongji/gateway/client"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/cluster/fitness"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/formats/national"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/ops/overview"
	"gongji/gateway/internal/serving/api"
	"gongji/gateway/internal/support/finding"
	"gongji/internal/bilingual"
)

const (
	platformBodyMax = 16 << 10
	reasonMax       = 200
)

// listPlatforms lists the keys in the order of their ids.
func (s *Server) listPlatforms(_ http.ResponseWriter, r *http.Request) (any, error) {
	out := client.PlatformList{Region: s.Config.Region, Platforms: []client.PlatformKey{}}
	keys, err := readView(r.Context(), s, ledger.View.Platforms)
	if err != nil {
		return nil, err
	}
	for _, k := range keys {
		shown := client.PlatformKey{
			KeyID: k.ID, Platform: k.Platform, Region: k.Region, Public: base64.StdEncoding.EncodeToString(k.Public),
			Roles: k.OwnRoles(), RatePerSecond: k.Rate,
			NotBefore: client.FormatTime(k.From), NotAfter: client.FormatTime(k.Until),
			CertDigest: k.CertDigest, CertSubject: k.CertSubject, Registered: client.FormatTime(k.Registered),
			Revoked: client.FormatTime(k.Revoked), Reason: k.Reason, Institutions: k.Institutions,
		}
		if k.National != nil {
			shown.National = &client.PlatformDialect{Scalars: k.National.Scalars, Timestamp: k.National.Timestamp}
			shown.NationalSwitches = k.National.Switches
		}
		shown.For, shown.ForByRoles = s.worksFor(k)
		out.Platforms = append(out.Platforms, shown)
	}
	slices.SortFunc(out.Platforms, func(a, b client.PlatformKey) int { return cmp.Compare(a.KeyID, b.KeyID) })
	return out, nil
}

// requireType requires the media type of a body, which a web page of somebody else cannot set.
func requireType(r *http.Request, want string) error {
	if kind, _, err := mime.ParseMediaType(r.Header.Get("Content-Type")); err != nil || kind != want {
		return refuseInput(http.StatusUnsupportedMediaType,
			"The Content-Type of the request must be "+want+".", "请求内容类型须为 "+want+"。")
	}
	return nil
}

// readJSON decodes the body of a call about a platform's key.
func readJSON(w http.ResponseWriter, r *http.Request, to any) error {
	if err := requireType(r, "application/json"); err != nil {
		return err
	}
	if decodeBody(w, r, platformBodyMax, to) != nil {
		return refuseInvalid(
			"The request body is not valid for this endpoint. See docs/operations/operators.md.",
			"请求内容与此接口不符，见 docs/operations/operators.zh-CN.md。")
	}
	return nil
}

// registerPlatform registers a key, or changes the rights of a registered one.
func (s *Server) registerPlatform(w http.ResponseWriter, r *http.Request) (*change, error) {
	var p client.PlatformKey
	if err := readJSON(w, r, &p); err != nil {
		return nil, err
	}
	if p.ForByRoles {
		p.For = nil // copied from the list, where the roles decided it
	}
	p.ForByRoles, p.Registered, p.Revoked, p.Reason = false, "", "", "" // stand in the list, and change nothing
	k, err := s.parsePlatformKey(p)
	if err != nil {
		return nil, refuseKey(err)
	}
	keys := s.Ledger.InForce().Platforms
	if err = checkPlatformName(keys, &k, r.URL.Query().Get("new") == "true"); err != nil {
		return nil, err
	}
	if foreseen := state.Refuse(k.CheckChange(keys[k.ID])); foreseen.Code != "" &&
		!callerOf(r.Context()).anonymous { // Nobody should have to approve it.
		explainPlatformRefusal(&foreseen)
		return nil, refuseWith(foreseen.Code, foreseen.Detail, foreseen.DetailZH)
	}
	c := &access.RegisterPlatform{Platform: k, Operator: callerOf(r.Context()).name, KeepsFor: len(p.For) == 0}
	if err = s.checkKeyReach(c); err != nil {
		return nil, refuseKey(err)
	}
	return &change{"platform_registered", truncateID(k.ID), c, p}, nil
}

func refuseKey(cause error) error {
	why := bilingual.Describe(cause)
	return refuseInput(http.StatusUnprocessableEntity, why.EN, "平台密钥登记内容不正确："+why.ZH)
}

// checkKeyReach rejects a key that is too wide, except in a testnet.
func (s *Server) checkKeyReach(c *access.RegisterPlatform) error {
	if s.Config.Operators.None {
		return nil
	}
	return overview.CheckRegistration(s.Ledger.InForce(), c, s.Now())
}

// judgeWideKeys judges this node's configuration. It leaves the stored keys to the leader, whose state is current.
func (s *Server) judgeWideKeys(in ledger.InForce) []admin.Finding {
	var out []admin.Finding
	for _, p := range s.Config.Platforms {
		if err := s.checkConfiguredKey(p); err != nil {
			why := bilingual.Describe(err)
			out = append(out, fitness.Export(s.Config.NodeID, "platforms",
				finding.Fail("a key in the configuration is too wide, so it was not imported", "配置中的密钥权限过宽，未被导入").
					Show(p.KeyID).Fix(why.EN, why.ZH)))
		}
	}
	if s.Config.Operators.None || !leader.Leads(s.Log) {
		return out
	}
	return append(out, overview.JudgeWideKeys(in, s.Now())...)
}

// checkPlatformName rejects a new key whose platform is not what the officer believes. Request IDs belong to a
// platform, so a replacement key under another name would pay a retry again, and two programs under one name would mix
// their IDs.
func checkPlatformName(keys map[string]*access.PlatformKey, k *access.PlatformKey, isNew bool) error {
	exists := false
	for _, other := range keys {
		exists = exists || other.Platform == k.Platform
	}
	switch {
	case keys[k.ID] != nil || exists != isNew:
		return nil
	case exists:
		return refuseWith(code.Conflict,
			"This platform already exists. To add or replace one of its keys, omit --new. Otherwise, choose another name.",
			"该平台已存在。如需为其增加或更换密钥，请去掉 --new；否则请换一个名称。")
	}
	return refuseWith(code.NotFound,
		"This region has no such platform. For a replacement key, name the old key's platform (see gateway platforms "+
			"list), or retries will pay twice. For a new platform, add --new, or ?new=true in the admin API.",
		"本统筹区没有该平台。更换密钥时，请填写旧密钥所属的平台（见 gateway platforms list），否则重试会重复支付。"+
			"如确为新平台，请加 --new（管理接口为 ?new=true）。")
}

// parsePlatformKey checks a key that an operator registers, and converts it for the state.
func (s *Server) parsePlatformKey(p client.PlatformKey) (access.PlatformKey, error) {
	public, err := base64.StdEncoding.DecodeString(p.Public)
	if _, invalid := s.Suite.Verifier(public); err != nil || invalid != nil {
		return access.PlatformKey{}, bilingual.Errorf(
			"public: the key must be an SM2 public key as base64 of 04, x and y (65 bytes), not hex, PEM or X.509",
			"public：应为 SM2 公钥 04、x 和 y（共 65 字节）的 base64，不能是十六进制、PEM 或 X.509 格式")
	}
	k := access.PlatformKey{
		ID: p.KeyID, Platform: p.Platform, Region: s.resolveRegion(cmp.Or(p.Region, s.Config.Region)), Public: public,
		Rate: p.RatePerSecond, CertDigest: p.CertDigest, CertSubject: p.CertSubject,
	}
	if k.Institutions, err = api.ParseInstitutions(p.Institutions, p.Roles); err != nil {
		return k, err
	}
	if k.From, err = parseOptionalTime(p.NotBefore); err != nil {
		return k, fmt.Errorf("not_before: %w", err)
	}
	if k.Until, err = parseOptionalTime(p.NotAfter); err != nil {
		return k, fmt.Errorf("not_after: %w", err)
	}
	if k.National, err = parseDialect(p); err != nil {
		return k, err
	}
	return k, s.setRights(&k, p.Roles, p.For)
}

// parseDialect checks how a key uses the national convention. It returns nil if the key does not use it.
func parseDialect(p client.PlatformKey) (*access.Dialect, error) {
	switches, err := national.ParseSwitches(p.NationalSwitches)
	switch {
	case err != nil:
		return nil, fmt.Errorf("national_switches: %w", err)
	case p.National == nil && switches != 0:
		return nil, errors.New("national_switches: the switches require national, with scalars and timestamp")
	case p.National == nil:
		return nil, nil //nolint:nilnil // The convention is optional.
	}
	d := national.Dialect{
		Scalars: national.Scalars(p.National.Scalars), Timestamp: national.Timestamp(p.National.Timestamp),
	}
	if !d.Valid() || len(p.KeyID) < national.AppIDMin {
		return nil, fmt.Errorf("national: scalars must be keep, strings or first_level, timestamp must be "+
			"yyyyMMddHHmmss, yyyy-MM-dd HH:mm:ss, unix or unix_ms, and key_id (the appId) must have at least %d characters",
			national.AppIDMin)
	}
	return &access.Dialect{Scalars: p.National.Scalars, Timestamp: p.National.Timestamp, Switches: switches.Names()}, nil
}

// revokePlatform revokes a key.
func (s *Server) revokePlatform(w http.ResponseWriter, r *http.Request) (any, error) {
	var body admin.Reason
	if err := readJSON(w, r, &body); err != nil {
		return nil, err
	}
	if body.Reason == "" || len(body.Reason) > reasonMax {
		return nil, refuseInput(http.StatusUnprocessableEntity, fmt.Sprintf("reason: must be 1 to %d bytes long.",
			reasonMax),
			fmt.Sprintf("须填写 1 至 %d 字节的理由。", reasonMax))
	}
	id := r.PathValue("key")
	body.Reason = maskReason(body.Reason)
	c := &access.RevokePlatform{KeyID: id, Reason: body.Reason}
	return s.applyChange(r.Context(), &change{event: "platform_revoked", object: truncateID(id), command: c})
}

// explainPlatformRefusal says why the log has refused a change of a platform's key.
func explainPlatformRefusal(o *state.Outcome) {
	if o.Code == code.Conflict {
		o.Detail = "This key ID is already registered with a different platform, region or public key. Use another ID."
		o.DetailZH = "该密钥编号已用于其他平台、统筹区或公钥，请使用其他编号。"
	}
	if o.Code == code.WrongState {
		o.Detail = "The key was revoked and cannot be restored. Register a new key."
		o.DetailZH = "该密钥已吊销，不可恢复，请登记新密钥。"
	}
}

func truncateID(id string) string { return strings.ToValidUTF8(id[:min(len(id), reasonMax)], "") }

// parseOptionalTime reads an optional RFC 3339 time.
func parseOptionalTime(s string) (time.Time, error) {
	if s == "" {
		return time.Time{}, nil
	}
	return time.Parse(time.RFC3339, s)
}
