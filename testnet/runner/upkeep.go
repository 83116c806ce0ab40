package runner

// This file does what people would do while the clock advances. The federation authority renews the directory and names
// a restored center again. The agencies renew their certificates and pay their clearing transfers.

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"

	"gongji/gateway/client"
	"gongji/gateway/client/admin"
	"gongji/gateway/usage"
	"gongji/internal/bilingual"
	"gongji/testnet/poll"
	"gongji/testnet/topology"
)

// payAfter is how long after a settlement or round the agencies pay. Until then, a user can do that instead.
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
	if err = f.awaitDirectoryAfter(ctx, d.Version()); err != nil {
		return false, err
	}
	return false, f.printRenewal()
}

func (f *Federation) awaitDirectoryAfter(ctx context.Context, version uint64) error {
	ctx, cancel := context.WithTimeout(ctx, settleWait)
	defer cancel()
	for _, r := range topology.Regions() {
		var status admin.Status
		for f.callAdmin(ctx, r.Code, "/admin/v1/status", nil, &status) != nil || status.Directory.Version <= version {
			if !poll.Pause(ctx, readyPause) {
				return usage.Errorf("region %s has not accepted the renewed directory; see its log", r.Code)
			}
		}
	}
	return nil
}

// keepCenter names the center for a new epoch if it has halted after a restore.
func (f *Federation) keepCenter(ctx context.Context) error {
	layout := topology.Layout{Dir: f.o.Dir}
	d, err := topology.NewestDirectory(layout, f.plan)
	if err != nil {
		return err
	}
	center, epoch := d.Center()
	if len(f.nodesOf(string(center))) == 0 {
		return nil
	}
	var open admin.Work
	err = f.callAdmin(ctx, string(center), "/admin/v1/alarms", nil, &open)
	if !slices.ContainsFunc(open.Items, func(a admin.WorkItem) bool {
		return a.State == "center_halted" && a.ID == strconv.Itoa(epoch)
	}) {
		return err
	}
	if err = topology.RenewCenter(layout, d, f.Now()); err == nil {
		err = f.awaitDirectoryAfter(ctx, d.Version())
	}
	if err != nil {
		return err
	}
	return f.printProgress("Named the restored clearing center %s again, for epoch %d.", center, epoch+1)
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

// giveInboxes takes the federation authority's upgrade step for a folder of an earlier release.
func (f *Federation) giveInboxes() error {
	layout := topology.Layout{Dir: f.o.Dir}
	d, err := topology.NewestDirectory(layout, f.plan)
	if err != nil {
		return err
	}
	if changed, err := topology.GiveInboxes(layout, d, f.Now()); err != nil || !changed {
		return err
	}
	return f.printProgress("Published a directory that gives every region an inbox.")
}

func (f *Federation) printRenewal() error {
	return f.printProgress("Renewed the directory and the certificates on %s.", f.Clock().Today())
}

// payTransfers has the bank pay a region's payment lists, and confirms its side of the transfers that nobody has
// matched in time. It reports whether it has confirmed one, which may let another region pay or confirm.
func (f *Federation) payTransfers(ctx context.Context, region string) (bool, error) {
	var statement admin.Clearing
	if err := f.callAdmin(ctx, region, "/admin/v1/clearing", nil, &statement); err != nil {
		return false, err
	}
	all, late := slices.Clone(statement.Unconfirmed), statement.Unconfirmed
	for _, round := range statement.Rounds {
		if all = append(all, round.Transfers...); f.Now().Sub(round.At) >= payAfter {
			late = append(late, round.Transfers...)
		}
	}
	confirmed, err := false, f.executeLists(all)
	for _, t := range late {
		if isConfirmable(&t) {
			c := admin.ClearingConfirmation{Round: t.Round, Peer: t.Peer, Amount: t.Amount, Reference: "TESTNET-" + t.Reference}
			failed := f.callAdmin(ctx, region, "/admin/v1/clearing/confirm", c, new(any))
			confirmed, err = confirmed || failed == nil, errors.Join(err, failed)
		}
	}
	if confirmed {
		err = errors.Join(err, f.catchUp(ctx, region)) // tells the other side
	}
	return confirmed, err
}

// isConfirmable reports whether a transfer is one of the region's own, and its money can have moved.
func isConfirmable(t *admin.ClearingTransfer) bool {
	if t.Incoming {
		return t.State == admin.TransferPaid
	}
	return t.Reference != "" && t.Paid.Reference == "" &&
		(t.State == admin.TransferDue || t.State == admin.TransferConfirmed && t.Received.Reference != "")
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
	return decodeAdminResponse(region, response, result)
}

// decodeAdminResponse reads and closes a response. A rejection becomes an error with the node's own sentence.
func decodeAdminResponse(region string, response *http.Response, result any) error {
	data, err := io.ReadAll(io.LimitReader(response.Body, statusMax))
	if err = errors.Join(err, response.Body.Close()); err != nil || response.StatusCode == http.StatusNoContent {
		return err
	}
	if response.StatusCode >= http.StatusMultipleChoices {
		var problem client.Problem
		if json.Unmarshal(data, &problem) == nil && problem.Detail != "" {
			return bilingual.Errorf("%s: %s", "%s：%s", region, bilingual.Text{EN: problem.Detail, ZH: problem.DetailZH})
		}
		return fmt.Errorf("%s: %s %s: %s", region, response.Request.Method, response.Request.URL.Path, response.Status)
	}
	return json.Unmarshal(data, result)
}
