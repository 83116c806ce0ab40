package service

// This file answers a platform's calls about its notices.

import (
	"cmp"
	"context"
	"encoding/base64"

	"gongji/consensus"
	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/serving/notice"
)

// Notices reads a platform's notices behind a number.
func (s *Service) Notices(ctx context.Context, platform string, after uint64, limit int) (client.NoticeList, error) {
	return read(ctx, s, func(v ledger.View) (client.NoticeList, error) {
		return notice.Read(v, string(s.Self), platform, after, limit)
	})
}

// SignNotices signs the JSON of a list with the region's key.
func (s *Service) SignNotices(body []byte) (notice.Signature, error) {
	return notice.Sign(s.Exchange.Sealer, s.Now(), body)
}

// NoticeKeys returns the region's signing keys of now and of later.
func (s *Service) NoticeKeys(context.Context) (client.RegionKeys, error) {
	out := client.RegionKeys{Keys: []client.RegionKey{}}
	directory := s.Ledger.InForce().Directory
	if directory == nil {
		return out, consensus.ErrNoLeader
	}
	self, _ := directory.Member(s.Self)
	for _, k := range cmp.Or(self, new(federation.Member)).Keys {
		if k.Use == federation.UseSign && !k.Revoked && s.Now().Before(k.NotAfter) {
			out.Keys = append(out.Keys, client.RegionKey{
				KeyID: k.ID, Public: base64.StdEncoding.EncodeToString(k.Public), NotBefore: client.FormatTime(k.NotBefore),
				NotAfter: client.FormatTime(k.NotAfter),
			})
		}
	}
	return out, nil
}

// Addresses tells how far the addresses of a platform have come.
func (s *Service) Addresses(ctx context.Context, platform string) (client.AddressList, error) {
	return read(ctx, s, func(v ledger.View) (client.AddressList, error) { return notice.ReadAddresses(v, platform) })
}

// SetNoticeKinds replaces the optional kinds of notice that the request's platform receives.
func (s *Service) SetNoticeKinds(
	ctx context.Context, key ledger.Request, kinds []string,
) (client.AddressList, bool, error) {
	return s.changeSubscription(ctx, key.Platform, &ledger.SetNoticeKinds{Request: key, Kinds: kinds})
}

// SetAddresses replaces the addresses of the request's platform.
func (s *Service) SetAddresses(ctx context.Context, key ledger.Request, to []string) (client.AddressList, bool, error) {
	return s.changeSubscription(ctx, key.Platform, &ledger.SetAddresses{Request: key, URLs: to})
}

// changeSubscription proposes a change of a platform's subscription, and returns the subscription after it.
func (s *Service) changeSubscription(
	ctx context.Context, platform string, c state.Command,
) (client.AddressList, bool, error) {
	o, err := s.propose(ctx, c)
	if err != nil {
		return client.AddressList{}, false, err
	}
	list, err := s.Addresses(ctx, platform)
	return list, o.Replay, err
}
