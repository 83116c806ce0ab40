package runner

// This file does what people would do while the clock advances. The federation authority renews the directory, and the
// agencies renew their certificates and pay the transfers of each clearing round.

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"

	"gongji/gateway/client/admin"
	"gongji/gateway/usage"
	"gongji/testnet/poll"
	"gongji/testnet/topology"
)

// payAfter is how long after a round the agencies pay. Until then, a user can confirm the transfers instead.
const payAfter = 7 * day

// keepDirectory reports whether the directory has expired. With upkeep, it renews the directory and the certificates
// before half of their time is over, which is when the nodes begin to warn.
func (f *Federation) keepDirectory(ctx context.Context, upkeep bool) (bool, error) {
	layout := topology.Layout{Dir: f.o.Dir}
	d, err := topology.NewestDirectory(layout, f.plan)
	if err != nil {
		return false, err
	}
	if !upkeep || f.Now().Add(2*day).Before(d.Issued().Add(d.Expires().Sub(d.Issued())/2)) {
		return d.Expired(f.Now()), nil
	}
	if err = topology.Renew(layout, f.plan, d, f.Now()); err != nil {
		return false, err
	}
	ctx, cancel := context.WithTimeout(ctx, settleWait)
	defer cancel()
	for _, r := range topology.Regions() {
		var status admin.Status
		for f.callAdmin(ctx, r.Code, "/admin/v1/status", nil, &status) != nil || status.Directory.Version <= d.Version() {
			if !poll.Pause(ctx, readyPause) {
				return false, usage.Errorf("region %s has not accepted the renewed directory; see its log", r.Code)
			}
		}
	}
	return false, f.printRenewal()
}

// renewExpired renews an expired directory before a start, because the regions could not connect with it.
func (f *Federation) renewExpired() error {
	layout := topology.Layout{Dir: f.o.Dir}
	d, err := topology.NewestDirectory(layout, f.plan)
	if err != nil || !d.Expired(f.Now()) {
		return err
	}
	if err = topology.Renew(layout, f.plan, d, f.Now()); err != nil {
		return err
	}
	return f.printRenewal()
}

func (f *Federation) printRenewal() error {
	return f.printProgress("Renewed the directory and the certificates on %s.", f.Clock().Today())
}

// confirmTransfers records that a region has paid or received its transfers.
func (f *Federation) confirmTransfers(ctx context.Context, region string) error {
	var statement admin.Clearing
	err := f.callAdmin(ctx, region, "/admin/v1/clearing", nil, &statement)
	transfers := statement.Unconfirmed
	for _, round := range statement.Rounds {
		if f.Now().Sub(round.At) >= payAfter {
			transfers = append(transfers, round.Transfers...)
		}
	}
	for _, t := range transfers {
		c := admin.ClearingConfirmation{Round: t.Round, Amount: t.Amount}
		switch {
		case t.From == region && t.State == admin.TransferDue:
			c.Peer, c.Reference = t.To, fmt.Sprintf("TESTNET-%s-%s-%s", f.Clock().Today(), t.From, t.To)
		case t.To == region && t.State == admin.TransferPaid:
			c.Peer, c.Reference = t.From, t.Paid.Reference
		default:
			continue
		}
		err = errors.Join(err, f.callAdmin(ctx, region, "/admin/v1/clearing/confirm", c, new(any)))
	}
	return err
}

// callAdmin calls the admin API of a region's last known leader. A call with a body is a POST.
func (f *Federation) callAdmin(ctx context.Context, region, path string, body, result any) error {
	ctx, cancel := context.WithTimeout(ctx, catchUpMax)
	defer cancel()
	method, data, err := http.MethodGet, []byte(nil), error(nil)
	if body != nil {
		method = http.MethodPost
		data, err = json.Marshal(body)
	}
	address := f.nodesOf(region)[f.leaders[region]].AdminURL() + path
	request, invalid := http.NewRequestWithContext(ctx, method, address, bytes.NewReader(data))
	if err = errors.Join(err, invalid); err != nil {
		return err
	}
	request.Header.Set("Content-Type", "application/json")
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	data, err = io.ReadAll(io.LimitReader(response.Body, statusMax))
	if err = errors.Join(err, response.Body.Close()); err != nil {
		return err
	}
	if response.StatusCode >= http.StatusMultipleChoices {
		return fmt.Errorf("%s: %s %s: %s", region, method, path, data)
	}
	return json.Unmarshal(data, result)
}
