package upkeep

// This file reports to the federation authority. Regions without upkeep do so too.

import (
	"context"
	"fmt"
	"slices"
	"time"

	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/formats/papers"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/version"
)

const (
	reportWithin = 10 * time.Second
	reportRetry  = time.Hour // for a report that has nothing urgent
	vetoReported = 90 * day  // a veto of a key that is not listed; the authority may still have its request
)

// reported is the last report of this node.
type reported struct {
	situation string
	at        time.Time
	next      time.Duration
}

func listReportedVetoes(in *ledger.InForce, now time.Time) []string {
	if in.Upkeep == nil {
		return nil
	}
	ids := listVetoedLive(in, now)
	for _, v := range in.Upkeep.Vetoes {
		if _, listed := findListed(in, v.Key); !listed && now.Sub(v.At) < vetoReported {
			ids = append(ids, v.Key)
		}
	}
	slices.Sort(ids)
	return ids
}

// sendReport publishes daily, and after each change. A failure counts only while the authority has something to do,
// because federations of earlier releases have no topic for reports.
func (k *Keeper) sendReport(ctx context.Context, _ bool) error {
	in, now := k.Ledger.InForce(), k.Now()
	if in.Directory == nil {
		return nil
	}
	if _, listed := in.Directory.Member(k.self); !listed {
		return nil
	}
	report := papers.Report{
		Region: k.Config.Region, Made: now.UTC(), Release: version.String(), Effects: in.Format,
		Upkeep: in.Upkeep != nil, Subjects: true, Vetoes: listReportedVetoes(&in, now),
	}
	var pending uint64
	if StageOf(&in) == admin.RenewalRequested {
		pending = in.Upkeep.Renewal.Number
	}
	lead, _ := k.Log.Leadership()
	situation := fmt.Sprint(lead.Term, report.Effects, report.Upkeep, report.Vetoes, pending)
	if situation == k.reported.situation && !k.hasPassed(k.reported.next, k.reported.at) {
		return nil
	}
	var err error
	if pending > 0 {
		if report.Renewal, err = k.readRequest(&in); err != nil {
			return err
		}
	}
	isUrgent, next := pending > 0 || len(report.Vetoes) > 0, day
	if err = k.publish(ctx, report, isUrgent); err != nil {
		if next = reportRetry; isUrgent {
			return err
		}
	}
	k.reported = reported{situation, now, next}
	return nil
}

func (k *Keeper) publish(ctx context.Context, report papers.Report, isUrgent bool) error {
	ctx, cancel := context.WithTimeout(ctx, reportWithin)
	defer cancel()
	lane := federation.OfficeInbox()
	if !isUrgent { // Publish would retry a missing topic, and log it
		if err := k.Bus.Ready(ctx, []federation.Lane{lane}); err != nil {
			return err
		}
	}
	text, err := papers.Sign(report, k.Sign)
	if err == nil {
		err = k.Bus.Publish(ctx, lane, text)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", lane.Topic(), err)
	}
	return nil
}
