package client

// This file has the JSON and the calls of notices, and checks those that a region sends.

import (
	"context"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"time"
)

// Notice tells of one change. It may come twice, with the same number and time.
type Notice struct {
	Number    uint64 `json:"number"`         // rises for one platform at one region, and jumps after a restore
	Time      string `json:"time"`           // FormatTime
	Kind      string `json:"kind"`           // such as payment, refund or grant; skip unknown kinds
	Status    string `json:"status"`         // from then on
	Code      string `json:"code,omitempty"` // why a refund or premium has failed or waits, or a grant has ended
	PaymentID string `json:"payment_id,omitempty"`
	RefundID  string `json:"refund_id,omitempty"`
	GrantID   string `json:"grant_id,omitempty"`
	MandateID string `json:"mandate_id,omitempty"`
	TopUpID   string `json:"top_up_id,omitempty"`
	RequestID string `json:"request_id,omitempty"` // that made the payment, refund or grant
	BillID    string `json:"bill_id,omitempty"`
	Amount    string `json:"amount,omitempty"` // held while a payment is held; else captured, refunded or paid so far
	Year      int    `json:"year,omitempty"`   // that a premium insures

	// LostFrom and LostUntil bound what a restored region may have lost, in a notice of the kind recovery (FormatTime).
	LostFrom  string `json:"lost_from,omitempty"`
	LostUntil string `json:"lost_until,omitempty"`
}

// NoticeList is what a region posts to a platform's address, and answers to GET /v1/notices.
type NoticeList struct {
	Region    string   `json:"region"`
	Platform  string   `json:"platform"`
	Notices   []Notice `json:"notices"`
	NextAfter uint64   `json:"next_after"`       // the number to ask with next
	More      bool     `json:"more"`             // there are later ones already
	Missed    uint64   `json:"missed,omitempty"` // so many before these are not kept any more
}

// AddressRequest is the body of PUT /v1/notices/addresses; no addresses end the calls.
type AddressRequest struct {
	RequestID string   `json:"request_id"`
	Addresses []string `json:"addresses"`
}

// NoticeAddress is one address of a platform, and how far it has come.
type NoticeAddress struct {
	URL        string `json:"url"`
	Taken      uint64 `json:"taken"` // number of the last notice that it has taken
	Waiting    uint64 `json:"waiting"`
	Missed     uint64 `json:"missed"` // deleted before it took them
	Failure    string `json:"failure,omitempty"`
	FailsSince string `json:"fails_since,omitempty"` // FormatTime
}

// AddressList has the addresses of a platform.
type AddressList struct {
	Platform  string          `json:"platform"`
	Allowed   []string        `json:"allowed"` // by the region's officers: each of these, and those below it
	Addresses []NoticeAddress `json:"addresses"`
	Kinds     []string        `json:"kinds,omitempty"` // the optional kinds of notice that are enabled
}

// RegionKey is a key with which a region signs notices.
type RegionKey struct {
	KeyID     string `json:"key_id"`
	Public    string `json:"public"` // base64 of 04 ‖ x ‖ y
	NotBefore string `json:"not_before"`
	NotAfter  string `json:"not_after"`
}

// RegionKeys are those that are neither revoked nor over.
type RegionKeys struct {
	Keys []RegionKey `json:"keys"`
}

// Notices returns the notices behind a number; limit is 1 to 1000, or 0 for 100.
func (c *Client) Notices(ctx context.Context, after uint64, limit int) (NoticeList, error) {
	query := map[string]string{"after": strconv.FormatUint(after, 10)}
	return askFor[NoticeList](ctx, c, withQuery("/v1/notices", limit, query))
}

// SetNoticeAddresses replaces the addresses to which the region posts notices.
func (c *Client) SetNoticeAddresses(ctx context.Context, f AddressRequest) (AddressList, error) {
	f.Addresses = append([]string{}, f.Addresses...)
	return askFor[AddressList](ctx, c, Request{Method: http.MethodPut, Path: "/v1/notices/addresses", Body: f})
}

// NoticeAddresses tells how far each address has come.
func (c *Client) NoticeAddresses(ctx context.Context) (AddressList, error) {
	return get[AddressList](ctx, c, "/v1/notices/addresses")
}

// NoticeKeys returns the keys with which the region signs notices.
func (c *Client) NoticeKeys(ctx context.Context) (RegionKeys, error) {
	return get[RegionKeys](ctx, c, "/v1/notices/keys")
}

// NoticeText is what a region signs: at is the header Gongji-Time, sum the SM3 of the body. Nothing else that a region
// signs begins with its first line.
func NoticeText(at string, sum [32]byte) []byte {
	return []byte("gongji-notices-v1\n" + at + "\n" + hex.EncodeToString(sum[:]) + "\n")
}

// Errors of NoticeCheck.Read.
var (
	// ErrNotice: the region has not sent this to this platform just now. Nothing of it may be believed.
	ErrNotice = errors.New("client: notices rejected")
	// ErrNoticeKey comes with ErrNotice: the key is not among Keys. The region may have a new one; fetch them again.
	ErrNoticeKey = errors.New("unknown key")
)

// noticeWindow is what the time of a call may be off by. Each try is signed anew.
const noticeWindow = 300 * time.Second

// NoticeCheck checks what arrives at a platform's address. Hash and Verify are optional, and replace the built-in ones.
type NoticeCheck struct {
	Platform string
	Keys     RegionKeys
	Hash     func(data []byte) [32]byte                    // SM3
	Verify   func(public, message, signature []byte) error // SM2, with a signature in DER
}

// Read returns the notices of a call if signature, time and platform are right.
func (n NoticeCheck) Read(header http.Header, body []byte, now time.Time) (NoticeList, error) {
	i := slices.IndexFunc(n.Keys.Keys, func(k RegionKey) bool { return k.KeyID == header.Get("Gongji-Key") })
	if i < 0 {
		return NoticeList{}, fmt.Errorf("%w: %w", ErrNotice, ErrNoticeKey)
	}
	sent := header.Get("Gongji-Time")
	if at, err := time.Parse(time.RFC3339, sent); err != nil || now.Sub(at).Abs() > noticeWindow {
		return NoticeList{}, fmt.Errorf("%w: Gongji-Time is not within %s of the local clock", ErrNotice, noticeWindow)
	}
	if n.Hash == nil {
		n.Hash = sumSM3
	}
	if n.Verify == nil {
		n.Verify = verifySM2
	}
	public, errKey := base64.StdEncoding.DecodeString(n.Keys.Keys[i].Public)
	signature, err := base64.StdEncoding.DecodeString(header.Get("Gongji-Signature"))
	if errKey != nil || err != nil || n.Verify(public, NoticeText(sent, n.Hash(body)), signature) != nil {
		return NoticeList{}, fmt.Errorf("%w: the signature is invalid", ErrNotice)
	}
	var list NoticeList
	if json.Unmarshal(body, &list) != nil || list.Platform != n.Platform {
		return NoticeList{}, fmt.Errorf("%w: the notices are not addressed to platform %q", ErrNotice, n.Platform)
	}
	return list, nil
}
