package admin

// This file has the operators' calls about notices. An allowed address gets a platform's payments and is called from
// inside the region's network, so two officers must agree on it; one can withdraw it.

import (
	"context"
	"net/http"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/serving/api"
	"gongji/gateway/internal/serving/notice"
)

const (
	eventAddressAllowed   = "notice_address_allowed"
	eventAddressWithdrawn = "notice_address_withdrawn"
	eventNoticesRetried   = "notices_retried"
)

func (s *Server) listNoticeAddresses(_ http.ResponseWriter, q *http.Request) (any, error) {
	all, err := readView(q.Context(), s, notice.ReadAllAddresses)
	return admin.NoticeAddresses{Platforms: all}, err
}

// checkPlatform refuses a name that no key is registered for.
func (s *Server) checkPlatform(ctx context.Context, name string) error {
	keys, err := readView(ctx, s, ledger.View.Platforms)
	if err != nil || name == api.UnsignedPlatform && s.Config.Unsigned {
		return err
	}
	for _, k := range keys {
		if k.Platform == name {
			return nil
		}
	}
	return refuseWith(code.NotFound,
		"No key is registered for this platform. Run gateway platforms list to see the registered keys.",
		"该平台未登记任何密钥，请用 gateway platforms list 核对名称。")
}

func (s *Server) allowAddress(w http.ResponseWriter, q *http.Request) (*change, error) {
	var in admin.NoticeAddress
	if err := readJSON(w, q, &in); err != nil {
		return nil, err
	}
	if r, refused := code.AsRefusal(notice.CheckAddress(in.URL, s.Config.Notices.AllowLocal)); refused {
		return nil, refuseWith(r.Code, r.Detail, r.DetailZH)
	}
	c := &ledger.AllowAddress{Platform: in.Platform, URL: in.URL}
	return &change{eventAddressAllowed, truncateID(in.Platform + " " + in.URL), c, in},
		s.checkPlatform(q.Context(), in.Platform)
}

func (s *Server) withdrawAddress(w http.ResponseWriter, q *http.Request) (any, error) {
	var in admin.NoticeAddress
	if err := readJSON(w, q, &in); err != nil {
		return nil, err
	}
	c := &ledger.AllowAddress{Platform: truncateID(in.Platform), URL: in.URL, Withdraw: true}
	return s.applyChange(q.Context(), &change{eventAddressWithdrawn, truncateID(in.Platform + " " + in.URL), c, nil})
}

func (s *Server) retryNotices(w http.ResponseWriter, q *http.Request) (any, error) {
	var in admin.NoticeRetry
	if err := readJSON(w, q, &in); err != nil {
		return nil, err
	}
	c := &ledger.RetryNotices{Platform: truncateID(in.Platform), URL: in.URL, From: in.From}
	return s.applyChange(q.Context(), &change{eventNoticesRetried, c.Platform, c, nil})
}
