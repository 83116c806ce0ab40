package admin

// This file has the JSON of the operators' calls about notices.

import "gongji/gateway/client"

// NoticeAddresses is the answer of GET /admin/v1/notices.
type NoticeAddresses struct {
	Platforms []client.AddressList `json:"platforms"`
}

// NoticeAddress names an address that is allowed for a platform, or withdrawn.
type NoticeAddress struct {
	Platform string `json:"platform"`
	URL      string `json:"url"`
}

// NoticeRetry has a platform's addresses called at once.
type NoticeRetry struct {
	Platform string `json:"platform"`
	URL      string `json:"url,omitempty"`  // empty: all
	From     uint64 `json:"from,omitempty"` // the notices from this number on are sent again; 0: those that wait
}
