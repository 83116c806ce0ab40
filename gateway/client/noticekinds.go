package client

// This file has the calls for the kinds of notice that a platform receives only on request.

import (
	"context"
	"net/http"
	"strconv"
	"strings"
)

// NoticeKindsRequest is the body of PUT /v1/notices/kinds.
type NoticeKindsRequest struct {
	RequestID string   `json:"request_id"`
	Kinds     []string `json:"kinds"` // such as top_up, capture, capture_refund and wallet_return
}

// SetNoticeKinds replaces the optional kinds of notice that the region writes for the platform from now on. All webhook
// addresses of the platform receive them.
func (c *Client) SetNoticeKinds(ctx context.Context, f NoticeKindsRequest) (AddressList, error) {
	f.Kinds = append([]string{}, f.Kinds...)
	return askFor[AddressList](ctx, c, Request{Method: http.MethodPut, Path: "/v1/notices/kinds", Body: f})
}

// NoticesIncluding is like Notices, but also returns the given optional kinds. SetNoticeKinds must have enabled them.
func (c *Client) NoticesIncluding(ctx context.Context, after uint64, limit int, kinds ...string) (NoticeList, error) {
	query := map[string]string{"after": strconv.FormatUint(after, 10), "include": strings.Join(kinds, ",")}
	return askFor[NoticeList](ctx, c, withQuery("/v1/notices", limit, query))
}
