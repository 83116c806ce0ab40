package admin

// This file lets an invited node join a running region. It gets the region's files and keys only after two security
// officers have approved its fingerprint.

import (
	"cmp"
	"context"
	"crypto/x509"
	"encoding/json"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"slices"

	"gongji/gateway/client/admin"
	"gongji/gateway/config"
	"gongji/gateway/internal/cluster/kit"
	"gongji/gateway/internal/cluster/setup"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/formats/papers"
	"gongji/gateway/internal/formats/tlsca"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/support/textfile"
	"gongji/internal/bilingual"
)

const eventNodeInvited = "node_invited"

func (s *Server) listInvitationRoutes() []route {
	return []route{
		{pattern: "POST /admin/v1/members/invite", needs: dutySecure, handler: s.inviteMember},
		{pattern: "POST " + setup.JoinPath, noSession: true, handler: s.joinMember},
	}
}

func (s *Server) auditSetup(ctx context.Context, e setup.Event) {
	attrs := []slog.Attr{slog.String("step", e.What), slog.String("subject", e.Object)}
	if !e.At.IsZero() {
		attrs = append(attrs, slog.Time("happened", e.At))
	}
	if e.Refused {
		s.Audit(ctx, "setup_refused", attrs...)
	} else {
		s.Audit(ctx, "setup_step", attrs...)
	}
}

func readChain(file string) ([]*x509.Certificate, error) {
	text, err := textfile.Read(file, textfile.SmallMax)
	if err != nil {
		return nil, err
	}
	return tlsca.ParseChain(text)
}

// findAdminAddr returns the address at which another machine reaches this node's admin API over TLS, or "".
func (s *Server) findAdminAddr() string {
	for _, m := range s.Members.ListMembers() {
		if u, err := url.Parse(m.Admin); err == nil && m.ID == s.Config.NodeID && u.Scheme == "https" {
			return u.Host
		}
	}
	return ""
}

// inviteMember returns a token. One officer is enough, because a token alone gives access to nothing.
func (s *Server) inviteMember(w http.ResponseWriter, q *http.Request) (any, error) {
	var in admin.NewMember
	if err := readBody(w, q, memberBodyMax, &in); err != nil {
		return nil, err
	}
	if err := checkPeer(in.ID, in.Peer); err != nil {
		return nil, err
	}
	chain, err := readChain(s.Config.AdminTLS.CertFile)
	if u := s.Ledger.InForce().Upkeep; u == nil || u.Issuer.Key == "" || err != nil || s.findAdminAddr() == "" {
		return nil, refuseWith(code.WrongState, "An invitation needs the online CA (gateway region upkeep), and admin_tls "+
			"on this node. With an outside CA, prepare the node's folder yourself.",
			"邀请节点需要在线 CA（gateway region upkeep），且本节点须配置 admin_tls。使用外部 CA 时，请自行准备节点目录。")
	}
	if err = s.Members.CheckAdmission(q.Context(), &access.OrderMembers{ID: in.ID, Peer: in.Peer}, true); err != nil {
		return nil, explainObstacle(err)
	}
	t := setup.NewToken(s.findAdminAddr(), in.ID, chain)
	c := &access.InviteNode{ID: in.ID, Peer: in.Peer, Token: setup.DigestOf(s.Suite, in.ID, t.Secret)}
	err = checkOutcome(s.proposeAudited(q.Context(), eventNodeInvited, in.ID+" at "+in.Peer, c))
	if err == nil {
		_, err = s.readUpkeep(q.Context()) // The token names this node, which checks it against its own state.
	}
	return admin.NodeToken{Token: t.String(), Expires: s.Now().Add(access.TokenLife)}, err
}

func (s *Server) readUpkeep(ctx context.Context) (*access.UpkeepRecord, error) {
	u, err := readView(ctx, s, ledger.View.Upkeep)
	return cmp.Or(u, &access.UpkeepRecord{}), err
}

// admitMember is addMember for an invited node, which does not run yet.
func (s *Server) admitMember(q *http.Request, in admin.NewMember) (*change, error) {
	u, err := s.readUpkeep(q.Context())
	if err != nil {
		return nil, err
	}
	if at := slices.IndexFunc(u.Invitations, func(n access.NodeInvitation) bool { return n.ID == in.ID }); at >= 0 {
		in.Peer = cmp.Or(in.Peer, u.Invitations[at].Peer)
	}
	in.Fingerprint = papers.TidyFingerprint(in.Fingerprint)
	c := &access.AdmitNode{
		Order: access.OrderMembers{ID: in.ID, Peer: in.Peer, Leaves: q.PathValue("id")}, Fingerprint: in.Fingerprint,
	}
	if u.FindInvitation(c) < 0 {
		s.auditSetup(q.Context(), setup.Event{What: setup.WrongFingerprint, Object: in.ID, Refused: true})
		return nil, refuseInvalid(access.WrongFingerprint, access.WrongFingerprintZH)
	}
	if err = s.Members.CheckAdmission(q.Context(), &c.Order, false); err != nil {
		return nil, explainObstacle(err)
	}
	return &change{event: eventMembersOrdered, object: c.Order.Describe(), command: c, request: in}, nil
}

// joinMember needs no session. A stranger's call changes nothing, and reads only this node's own state.
func (s *Server) joinMember(w http.ResponseWriter, q *http.Request) (any, error) {
	var in setup.JoinCall
	if err := readBody(w, q, setup.CallMax, &in); err != nil || in.Done {
		return setup.JoinAnswer{}, err
	}
	invited, err := s.claimInvitation(q.Context(), &in)
	if refusal, ok := errors.AsType[*setup.RefusalError](err); ok {
		s.auditSetup(q.Context(), setup.Event{What: refusal.Reason, Object: invited.ID, Refused: true})
		return nil, refuseWith(code.Forbidden, refusal.Text.EN, refusal.Text.ZH)
	}
	if err != nil {
		return nil, err
	}
	change, err := readView(q.Context(), s, ledger.View.MembersChange)
	if err != nil || !change.IsOpen() || change.Number != invited.Change {
		return setup.JoinAnswer{Waiting: bilingual.Format(
			"Two security officers must approve this node with gateway members add or replace, and its fingerprint.",
			"须由两名安全管理员用 gateway members add 或 replace 及本节点的指纹批准。")}, err
	}
	release, err := s.newRelease(setup.NodeAt(invited.ID, invited.Peer), in.Keys)
	if err != nil {
		s.Logger.ErrorContext(q.Context(), "failed to pack the files for a new node", slog.String("error", err.Error()))
		return nil, err
	}
	s.auditSetup(q.Context(), setup.Event{What: "keys_released", Object: invited.ID + " " + invited.Fingerprint})
	return release.Answer(s.Suite, in.Keys)
}

// claimInvitation returns the invitation if it is bound to the caller's keys. The first call with a token binds it.
func (s *Server) claimInvitation(ctx context.Context, in *setup.JoinCall) (access.NodeInvitation, error) {
	c := &access.ClaimInvitation{
		Token: setup.DigestOf(s.Suite, in.Keys.ID, in.Secret), Keys: in.Keys.Encode(),
		Fingerprint: in.Keys.Fingerprint(s.Suite),
	}
	all := cmp.Or(s.Ledger.InForce().Upkeep, &access.UpkeepRecord{}).Invitations
	at := slices.IndexFunc(all, func(n access.NodeInvitation) bool { return n.Token == c.Token })
	if at < 0 {
		return access.NodeInvitation{}, setup.RefuseToken(access.TokenUnknown)
	}
	invited := all[at]
	if why := invited.Claim(s.Now(), c.Keys, c.Fingerprint); why != "" {
		return invited, setup.RefuseToken(why)
	}
	if err := in.Keys.Check(s.Suite); err != nil || all[at].Fingerprint != "" {
		return invited, err
	}
	o, err := s.proposeCommand(ctx, c)
	if err == nil && o.Code != "" {
		return invited, setup.RefuseToken(cmp.Or(o.Field, access.TokenUnknown))
	}
	if err == nil {
		s.auditSetup(ctx, setup.Event{What: "node_joined", Object: invited.ID + " " + c.Fingerprint})
	}
	return invited, err
}

func (s *Server) newRelease(n setup.Node, keys setup.NodeKeys) (*setup.Release, error) {
	in := s.Ledger.InForce()
	r := &setup.Release{Node: n}
	for _, m := range s.Members.ListMembers() {
		if m.ID != n.ID {
			r.Peers = append(r.Peers, config.Peer{
				ID: m.ID, Addr: m.Peer, API: cmp.Or(m.API, setup.NodeAt(m.ID, m.Peer).Peer().API), Site: m.Site,
			})
		}
	}
	r.Peers = append(r.Peers, n.Peer())
	issuer, err := tlsca.OpenIssuer(s.Keys, in.Upkeep.Issuer.Key, in.Upkeep.Issuer.Sealed)
	if err != nil || in.Directory == nil {
		return nil, cmp.Or(err, errors.New("admin: there is no directory"))
	}
	var failed [3]error
	leaf := tlsca.Leaf{Name: n.ID, Hosts: append([]string{n.Host}, s.listSharedNames()...), Public: keys.TLS}
	r.Certificate, failed[0] = issuer.Nodes.Issue(leaf, s.Now())
	r.Kit.Files, failed[1] = kit.CollectFiles(s.Config, in.Directory.Signed(), kit.CanCopy(s.Keys))
	r.Kit.Keys, failed[2] = kit.CopyKeys(s.Keys)
	return r, errors.Join(failed[:]...)
}

// listSharedNames returns the names in this node's certificate besides its own, such as that of a load balancer.
func (s *Server) listSharedNames() []string {
	chain, err := readChain(s.Config.TLS.CertFile)
	if err != nil {
		return nil
	}
	names := slices.Clone(chain[0].DNSNames)
	for _, ip := range chain[0].IPAddresses {
		names = append(names, ip.String())
	}
	own, _ := s.Config.Peer(s.Config.NodeID)
	host, _, _ := net.SplitHostPort(own.Addr)
	return slices.DeleteFunc(names, func(name string) bool { return name == host })
}

func readJSONFile(path string, v any) error {
	text, err := textfile.Read(path, setup.FileMax)
	if err != nil {
		return err
	}
	return json.Unmarshal(text, v)
}
