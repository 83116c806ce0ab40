package notice

// This file posts the notices of one address in their order, and retries until they are taken.

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"log/slog"
	"net/http"
	"time"

	"github.com/cenkalti/backoff/v4"

	"gongji/gateway/client"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
)

// Times and bounds of the calls.
const (
	listMax     = 200     // notices in one call
	answerMax   = 4 << 10 // bytes of an answer that are read, so that its connection can be used again
	callTimeout = 10 * time.Second
	retryFirst  = time.Second
	retryMax    = 5 * time.Minute
	// gatherWait lies behind a list that was not full: each list costs a signature and a command.
	gatherWait = 200 * time.Millisecond
)

// delivery is the work for one address.
type delivery struct {
	*Sender
	target

	taken   uint64
	failure string // the one that stands in the log
	size    listSize
}

func (d *delivery) run(ctx context.Context) {
	retry := backoff.NewExponentialBackOff(backoff.WithInitialInterval(retryFirst), backoff.WithMaxInterval(retryMax),
		backoff.WithMaxElapsedTime(0))
	for ctx.Err() == nil {
		arrived := d.nextNotice(d.platform) // before the read, so that none is overlooked
		list, err := leader.ReadOwnState(d.Log, d.Ledger, func(v ledger.View) (client.NoticeList, error) {
			return Read(v, string(d.Ledger.InForce().Self), d.platform, d.taken, d.size.limit)
		})
		switch {
		case err == nil && len(list.Notices) == 0:
			select {
			case <-arrived:
			case <-ctx.Done():
			}
		case err != nil:
			leader.Pause(ctx, retry.NextBackOff())
		default:
			leader.Pause(ctx, d.deliverList(ctx, list, retry))
		}
	}
}

// deliverList posts a list, and returns how long to wait before the next call.
func (d *delivery) deliverList(ctx context.Context, list client.NoticeList, retry backoff.BackOff) time.Duration {
	f := d.postList(ctx, list)
	if d.size.adjust(len(list.Notices), f.kind) {
		if retry.Reset(); f.kind == failureSize {
			return 0 // the receiver works, and only needs a shorter list
		}
	}
	if !d.recordResult(ctx, list, f.text) {
		return max(retry.NextBackOff(), min(f.wait, retryMax))
	}
	if retry.Reset(); list.More {
		return 0
	}
	return gatherWait
}

// recordResult reports whether the log knows that a list was taken. An outage is written once.
func (d *delivery) recordResult(ctx context.Context, list client.NoticeList, failure string) bool {
	if ctx.Err() != nil || failure != "" && failure == d.failure {
		return false
	}
	if _, err := leader.Propose(ctx, d.Log, &ledger.Delivery{
		Platform: d.platform, URL: d.url, Begun: d.begun, First: list.Notices[0].Number, Last: list.NextAfter,
		Failure: failure,
	}); err != nil {
		return false
	}
	if d.failure = failure; failure != "" {
		d.Logger.WarnContext(ctx, "failed to deliver notices to a platform; retrying",
			slog.String("platform", d.platform),
			slog.String("reason", failure))
		return false
	}
	d.taken = list.NextAfter
	return true
}

// postList makes one call, and returns why it has failed; the zero value if the list was taken.
func (d *delivery) postList(ctx context.Context, list client.NoticeList) callFailure {
	if isShutOut(d.Ledger.InForce(), d.platform, d.Now()) {
		return unrelated("The platform has no valid key. Register one. 该平台没有有效密钥，请先登记。")
	}
	body, err := json.Marshal(list)
	signature, failed := Sign(d.Sealer, d.Now(), body)
	if err != nil || failed != nil {
		return unrelated("The region cannot sign notices. Its operators must check /readyz. 统筹区暂时无法签名，请操作员查看 /readyz。")
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	var progress callProgress
	q, err := http.NewRequestWithContext(progress.trace(ctx), http.MethodPost, d.url, bytes.NewReader(body))
	if err != nil {
		return unrelated("The address cannot be parsed. Register it again. 无法解析该地址，请重新登记。")
	}
	q.Header.Set("Content-Type", "application/json")
	signature.SetHeaders(q.Header)
	answer, err := d.Transport.RoundTrip(q) // follows no redirect: nobody has allowed where that leads
	if err != nil {
		return progress.describeError(err)
	}
	_, _ = io.CopyN(io.Discard, answer.Body, answerMax)
	_ = answer.Body.Close()
	return describeStatus(answer, list.Notices)
}

// isShutOut reports whether all keys of a platform are revoked or over. It then gets nothing, as it could ask for
// nothing. The platform of unsigned requests has no key.
func isShutOut(in ledger.InForce, platform string, now time.Time) bool {
	hasKeys := false
	for _, k := range in.Platforms {
		if k.Platform == platform {
			if hasKeys = true; k.IsUsable(now) {
				return false
			}
		}
	}
	return hasKeys
}
