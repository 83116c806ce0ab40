package admin

// This file has the calls by which security officers switch the upkeep on, renew the region's keys, and veto keys.

import (
	"bytes"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"gongji/crypto"
	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/cluster/kit"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/operator"
	"gongji/gateway/internal/formats/tlsca"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/vault"
	"gongji/gateway/internal/support/lists"
	"gongji/gateway/internal/support/textfile"
	"gongji/internal/bilingual"
)

const (
	upkeepOrderMax = 64 << 10 // bytes of a body
	recoveryMin    = 3        // recovery keys, including the offline one
	vetoKeysMax    = 16       // as many as a member can have
)

func (s *Server) listUpkeepRoutes() []route {
	return []route{
		{pattern: "POST " + admin.UpkeepPath, needs: dutySecure, change: s.setUpkeep},
		{pattern: "GET " + admin.RenewalPath, needs: dutySecure, handler: s.showRenewal},
		{pattern: "POST " + admin.RenewalPath, needs: dutySecure, reason: true, change: s.orderRenewal},
		{pattern: "POST " + admin.VetoPath, needs: dutySecure, handler: s.vetoKeys},
	}
}

func refuseUpkeep(c code.Code, en, zh string, args ...any) error {
	text := bilingual.Format(en, zh, args...)
	return refuseWith(c, text.EN, text.ZH)
}

func (s *Server) setUpkeep(w http.ResponseWriter, q *http.Request) (*change, error) {
	var in admin.UpkeepOrder
	if err := readBody(w, q, upkeepOrderMax, &in); err != nil {
		return nil, err
	}
	if s.Config.Backup.Target == "" {
		return nil, refuseWith(code.WrongState, "The upkeep stores the keys in the backup. Set backup.target on every node.",
			"自动维护会把密钥存入备份。请在每个节点上设置 backup.target。")
	}
	recovery, err := readView(q.Context(), s, func(v ledger.View) ([]access.RecoveryKey, error) {
		return s.mergeRecoveryKeys(v, &in)
	})
	if err != nil {
		return nil, err
	}
	c := &access.SetUpkeep{Recovery: recovery, SafeEncrypted: in.SafeEncrypted}
	if in.Nodes != nil || in.Platforms != nil {
		if c.Issuer, err = s.sealIssuer(&in); err != nil {
			return nil, err
		}
		in.Nodes.Key, in.Platforms.Key = "", "" // the request is stored, and shown to the second officer
	}
	return &change{"upkeep_set", s.Config.Region, c, in}, nil
}

// mergeRecoveryKeys returns the keys of an order, and the stored keys of the officers whom it does not name.
func (s *Server) mergeRecoveryKeys(v ledger.View, in *admin.UpkeepOrder) ([]access.RecoveryKey, error) {
	if _, err := s.Suite.Wrapper(in.Offline); err != nil {
		return nil, refuseInvalid("The offline recovery key is invalid.", "离线恢复密钥无效。")
	}
	keys := []access.RecoveryKey{{Public: in.Offline}}
	for _, card := range in.Officers {
		o, err := v.Operator(card.Name)
		if err != nil {
			return nil, err
		}
		if o == nil || o.Role != operator.RoleSecurity || o.State != access.OperatorActive ||
			card.Recovery.Check(s.Suite, &o.Registration) != nil {
			return nil, refuseUpkeep(code.InvalidRequest,
				"The card of %.64q is not signed by an active security officer of this region. Create it from that officer's "+
					"key folder with gateway operators enroll --officer.",
				"%.64q 的登记卡并非由本统筹区在任的安全管理员签署。请用其密钥目录执行 gateway operators enroll --officer 生成。", card.Name)
		}
		keys = append(keys, access.RecoveryKey{Holder: card.Name, Public: card.Recovery.Public})
	}
	holders, publics := map[string]bool{}, map[string]bool{}
	for _, k := range keys {
		holders[k.Holder] = true
	}
	active, err := v.RecoveryKeys()
	keys = append(keys, slices.DeleteFunc(active, func(k access.RecoveryKey) bool { return holders[k.Holder] })...)
	for _, k := range keys {
		holders[k.Holder], publics[string(k.Public)] = true, true
	}
	if n := len(keys); err == nil && (n < recoveryMin || n > kit.HoldersMax || len(holders) < n || len(publics) < n) {
		err = refuseUpkeep(code.InvalidRequest,
			"The upkeep needs the cards of 2 to %d different security officers, each with their own recovery key.",
			"自动维护需要 2 至 %d 名不同安全管理员的登记卡，每人持有各自的恢复密钥。", kit.HoldersMax-1)
	}
	return keys, err
}

// sealIssuer encrypts the online CAs, if the nodes accept what each of them issues, and nothing else.
func (s *Server) sealIssuer(in *admin.UpkeepOrder) (access.SealedSecret, error) {
	var sealed access.SealedSecret
	if in.Nodes == nil || in.Platforms == nil || s.Config.TLS.SharedCA {
		return sealed, refuseInvalid(
			"The region needs its own CAs for both nodes and platforms. Otherwise use --outside-ca.",
			"节点和平台都须使用本统筹区自己的 CA，否则请使用 --outside-ca。")
	}
	convert := func(ca *admin.OnlineCA) tlsca.CA {
		return tlsca.CA{Root: []byte(ca.Root), Certificate: []byte(ca.Certificate), Key: []byte(ca.Key)}
	}
	issuer := tlsca.Issuer{Nodes: convert(in.Nodes), Platforms: convert(in.Platforms)}
	nodes, platforms := s.Config.TLS.CAFile, s.Config.APITLS.ClientCAFile
	err := errors.Join(s.checkCA(issuer.Nodes, nodes), s.checkCA(issuer.Platforms, platforms))
	if err == nil && nodes != "" && s.checkCA(issuer.Platforms, nodes) == nil {
		err = errors.New("a platform's certificate would identify a node")
	}
	if err != nil {
		return sealed, refuseUpkeep(code.InvalidRequest,
			"The CAs do not match tls.ca_file and api_tls.client_ca_file (%v). Specify this region's offline folder, or "+
				"use --outside-ca.",
			"CA 与 tls.ca_file、api_tls.client_ca_file 不符（%v）。请指定本统筹区的离线目录，或使用 --outside-ca。", err)
	}
	if sealed.Key, err = s.Vault.KeyInForce(crypto.UseData); err == nil {
		sealed.Sealed, err = issuer.Seal(s.Keys, sealed.Key)
	}
	return sealed, err
}

// checkCA issues a certificate, and verifies it with a file of roots if the configuration names one.
func (s *Server) checkCA(ca tlsca.CA, file string) error {
	_, public, err := tlsca.NewKey()
	if err != nil {
		return err
	}
	text, err := ca.Issue(tlsca.Leaf{Name: "test", Public: public}, s.Now())
	if err != nil {
		return err
	}
	chain, err := tlsca.ParseChain(text)
	if err != nil || !ca.HasIssued(chain) {
		return errors.Join(err, errors.New("the online CA is not below its root"))
	}
	if file == "" {
		return nil
	}
	options := x509.VerifyOptions{
		Intermediates: x509.NewCertPool(), CurrentTime: s.Now(), KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny},
	}
	options.Intermediates.AppendCertsFromPEM(ca.Certificate)
	if options.Roots, err = textfile.ReadCertPool(file); err == nil {
		_, err = chain[0].Verify(options)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", file, err)
	}
	return nil
}

// checkRecoveryKey returns the recovery key for an operator's command. Only a region with upkeep stores it, but the
// fingerprint that the approver compares always covers it.
func (s *Server) checkRecoveryKey(ctx context.Context, in *admin.Enrollment) ([]byte, error) {
	if in.Recovery == nil {
		return nil, nil
	}
	u, err := readView(ctx, s, ledger.View.Upkeep)
	isTaken := u != nil && slices.ContainsFunc(u.Recovery, func(k access.RecoveryKey) bool {
		return k.Holder != in.Registration.Name && bytes.Equal(k.Public, in.Recovery.Public)
	})
	if isTaken || in.Recovery.Check(s.Suite, &in.Registration) != nil {
		return nil, refuseInvalid(
			"The recovery key is not signed by this operator, or belongs to someone else. Create the card again with "+
				"gateway operators enroll --officer.",
			"恢复密钥未由本人签名，或已属于他人。请用 gateway operators enroll --officer 重新生成登记卡。")
	}
	return in.Recovery.Public, err
}

func (s *Server) requireUpkeep(q *http.Request) (*access.UpkeepRecord, error) {
	u, err := readView(q.Context(), s, ledger.View.Upkeep)
	if err == nil && u == nil {
		err = refuseWith(code.WrongState,
			"This region does not maintain its own keys. Switch that on with gateway region upkeep.",
			"本统筹区尚未启用自动维护。请先执行 gateway region upkeep。")
	}
	return u, err
}

func (s *Server) showRenewal(_ http.ResponseWriter, q *http.Request) (any, error) {
	if _, err := s.requireUpkeep(q); err != nil {
		return nil, err
	}
	return s.Upkeep.DescribeRenewal(q.Context())
}

func (s *Server) orderRenewal(_ http.ResponseWriter, q *http.Request) (*change, error) {
	u, err := s.requireUpkeep(q)
	if err != nil {
		return nil, err
	}
	return &change{event: "renewal_ordered", object: s.Config.Region, command: &access.OrderRenewal{
		After: u.Renewal.Number, By: callerOf(q.Context()).name,
	}}, nil
}

// vetoKeys needs only one officer, because a veto grants nothing. It returns all keys that it has vetoed.
func (s *Server) vetoKeys(w http.ResponseWriter, q *http.Request) (any, error) {
	var in admin.Veto
	if err := readBody(w, q, upkeepOrderMax, &in); err != nil {
		return nil, err
	}
	u, err := s.requireUpkeep(q)
	if err != nil {
		return nil, err
	}
	if len(in.Keys) == 0 || len(in.Keys) > vetoKeysMax {
		return nil, refuseUpkeep(code.InvalidRequest, "Specify 1 to %d key IDs.", "请指定 1 至 %d 个密钥标识。", vetoKeysMax)
	}
	if r := &u.Renewal; r.Sign != "" && (slices.Contains(in.Keys, r.Sign) || slices.Contains(in.Keys, r.Seal)) {
		in.Keys = append(in.Keys, r.Sign, r.Seal) // they were generated and stored together
	}
	in.Keys = lists.Distinct(in.Keys)
	if err = s.checkVeto(u, in.Keys); err != nil {
		return nil, err
	}
	c := &access.VetoKeys{Keys: in.Keys, By: callerOf(q.Context()).name}
	return in, checkOutcome(s.proposeAudited(q.Context(), "key_vetoed", strings.Join(in.Keys, " "), c))
}

// checkVeto rejects a mistyped ID, and the region's own keys that are already valid. The keys before those expire
// within weeks, so one officer could otherwise stop the region's payments with other regions.
func (s *Server) checkVeto(u *access.UpkeepRecord, ids []string) error {
	in := s.Ledger.InForce()
	for _, id := range ids {
		var key federation.Key
		var isListed bool
		if in.Directory != nil {
			key, isListed = in.Directory.Key(in.Self, id)
		}
		public, unknown := s.Keys.Public(id)
		switch r := &u.Renewal; {
		case errors.Is(vault.MarkOutage(unknown), crypto.ErrAway):
			return crypto.ErrAway
		case isListed && !key.Revoked && key.ValidAt(s.Now()) && bytes.Equal(public, key.Public) && !u.IsVetoed(id):
			return refuseUpkeep(code.WrongState,
				"%s is the region's own key, and is already valid. If it is stolen, ask the federation authority to revoke "+
					"it, and run gateway keys renew.",
				"%s 是本统筹区自己的密钥，且已生效。如已被盗，请联盟办公室将其吊销，并执行 gateway keys renew。", id)
		case !isListed && unknown != nil && (id == "" || id != r.Sign && id != r.Seal):
			return refuseUpkeep(code.NotFound, "The region has no key %.64q. Copy the ID from gateway status.",
				"本统筹区没有密钥 %.64q。请从 gateway status 复制密钥标识。", id)
		}
	}
	return nil
}
