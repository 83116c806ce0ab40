package nodecmd

// This file has the command that repairs a core system that has lost its last transactions.

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"time"

	"gongji/gateway/client/admin"
	"gongji/gateway/command/internal/cli"
	"gongji/gateway/internal/domain/date"
)

type coreRepair struct {
	cli.RemoteAct

	Since string `placeholder:"TIME" help:"Start here instead of finding the time: YYYY-MM-DD hh:mm:ss in Beijing."`
}

// Run compares the core system with the log, proposes the repair, and prints what is missing.
func (r *coreRepair) Run(ctx context.Context, p *cli.Program) error {
	since, err := time.ParseInLocation(time.DateTime, r.Since, date.Beijing())
	if err != nil {
		since, err = time.Parse(time.RFC3339, r.Since)
	}
	if err != nil && r.Since != "" {
		return cli.UsageErrorf("--since must be a time in Beijing such as \"2027-01-05 03:00:00\", or a time with its zone " +
			"such as 2027-01-04T19:00:00Z / --since 应为北京时间，例如 \"2027-01-05 03:00:00\"，或带时区的时间，例如 2027-01-04T19:00:00Z")
	}
	request := admin.CoreRepair{Since: since}
	if r.WantsJSON() {
		return r.PostAct(ctx, p, cli.CoreRepairPath, request, "")
	}
	data, err := r.Remote.WithReason(r.Reason).DoJSON(ctx, p, http.MethodPost, cli.CoreRepairPath, request)
	var pending admin.PendingAct
	if !errors.Is(err, cli.ErrWaits) || json.Unmarshal(data, &pending) != nil {
		return err
	}
	act, unread := cli.GetAnswer[admin.Act](ctx, p, r.Remote, cli.ActsPath+"/"+pending.ID)
	return errors.Join(err, unread, p.Print("%s", cli.FormatTable(p.Out.ExplainSummary(act.Summary))))
}
