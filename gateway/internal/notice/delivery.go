package notice

// This file posts the notices of one address in their order, and repeats a list until it is taken.

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"time"

	"github.com/cenkalti/backoff/v4"

	"gongji/gateway/client"
	"gongji/gateway/internal/leader"
	"gongji/gateway/internal/ledger"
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
}

func (d *delivery) run(ctx context.Context) {
	retry := backoff.NewExponentialBackOff(backoff.WithInitialInterval(retryFirst), backoff.WithMaxInterval(retryMax),
		backoff.WithMaxElapsedTime(0))
	for ctx.Err() == nil {
		arrived := d.nextNotice(d.platform) // before the read, so that none is overlooked
		list, err := leader.ReadOwnState(d.Log, d.Ledger, func(v ledger.View) (client.NoticeList, error) {
			return Read(v, string(d.Ledger.InForce().Self), d.platform, d.taken, listMax)
		})
		switch {
		case err == nil && len(list.Notices) == 0:
			select {
			case <-arrived:
			case <-ctx.Done():
			}
		case err != nil || !d.deliverList(ctx, list):
			leader.Pause(ctx, retry.NextBackOff())
		default:
			if retry.Reset(); !list.More {
				leader.Pause(ctx, gatherWait)
			}
		}
	}
}

// deliverList posts a list, and reports whether the log knows that it was taken. An outage is written once.
func (d *delivery) deliverList(ctx context.Context, list client.NoticeList) bool {
	failure := d.postList(ctx, list)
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
		d.Logger.LogAttrs(ctx, slog.LevelWarn, "a platform does not take its notices", slog.String("platform", d.platform),
			slog.String("reason", failure))
		return false
	}
	d.taken = list.NextAfter
	return true
}

// postList makes one call, and returns why it has failed; empty if the list was taken.
func (d *delivery) postList(ctx context.Context, list client.NoticeList) string {
	if isShutOut(d.Ledger.InForce(), d.platform, d.Now()) {
		return "No key of the platform is in force: register one. 该平台没有有效密钥，请先登记。"
	}
	body, err := json.Marshal(list)
	signature, failed := Sign(d.Sealer, d.Now(), body)
	if err != nil || failed != nil {
		return "The region cannot sign: its operators must look at /readyz. 统筹区暂时无法签名，请运维人员查看 /readyz。"
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	q, err := http.NewRequestWithContext(ctx, http.MethodPost, d.url, bytes.NewReader(body))
	if err != nil {
		return describeFailure(err)
	}
	q.Header.Set("Content-Type", "application/json")
	signature.SetHeaders(q.Header)
	answer, err := d.Transport.RoundTrip(q) // follows no redirect: nobody has allowed where that leads
	if err != nil {
		return describeFailure(err)
	}
	_, _ = io.CopyN(io.Discard, answer.Body, answerMax)
	_ = answer.Body.Close()
	if answer.StatusCode/100 != 2 {
		return fmt.Sprintf("The answer is %d; only 2xx counts as taken. 应答为 %[1]d，仅 2xx 视为已接收。", answer.StatusCode)
	}
	return ""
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
