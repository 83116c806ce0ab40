package directorywatch

// This file warns operators of a directory that is about to expire, and has the metrics.

import (
	"context"
	"fmt"
	"log/slog"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"gongji/federation"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/support/telemetry"
)

// Stage is how close a directory is to its expiry.
type Stage string

// lateFrom is the remaining time at which StageLate begins.
const lateFrom = 14 * 24 * time.Hour

// The stages. Their values are in the audit log, and keep the names of earlier releases.
const (
	StageFresh   Stage = ""
	StageHalf    Stage = "half"        // 60 days are left: a successor should be prepared
	StageLate    Stage = "four_fifths" // 14 days are left: a successor is urgent
	StageExpired Stage = "expired"     // see ledger.InForce.ExpiryStops
)

// StageOf is the stage that a directory is in.
func StageOf(d *federation.Directory, now time.Time) Stage {
	switch left := d.Expires().Sub(now); {
	case left <= 0:
		return StageExpired
	case left <= lateFrom:
		return StageLate
	case left <= federation.ExpiryWarning:
		return StageHalf
	}
	return StageFresh
}

// Warnings are what a node reports of the directory in force while it is ready for work: in English and Chinese.
func Warnings(in ledger.InForce, now time.Time) []string {
	d := in.Directory
	if d == nil {
		return nil
	}
	at := d.Expires().UTC().Format(time.RFC3339)
	switch StageOf(d, now) {
	case StageExpired:
		if !in.ExpiryStops(now, in.Self) {
			return []string{fmt.Sprintf("the directory expired at %[1]s: new holds with other regions are rejected, and "+
				"those inside the region stop at %[2]s / 目录已于 %[1]s 过期：不再办理新的跨区资金冻结，区内的将于 %[2]s 停止",
				at, d.Expires().Add(ledger.LocalGrace).UTC().Format(time.RFC3339))}
		}
		return []string{"the directory expired at " + at +
			": new holds are rejected, but all other operations continue / 目录已于 " + at + " 过期：不再办理新的资金冻结，其余业务照常"}
	case StageLate, StageHalf:
		return []string{fmt.Sprintf("the directory expires at %[1]s (days left: %[2]d): request the next version from "+
			"the federation authority / 目录将于 %[1]s 到期，剩余 %[2]d 天：请联盟办公室签发下一版",
			at, int(d.Expires().Sub(now).Hours()/24))}
	case StageFresh:
	}
	return nil
}

// auditAge audits each new stage of the directory in force, once in a leadership.
func (w *Watch) auditAge(ctx context.Context) {
	var version uint64
	stage := StageFresh
	for ctx.Err() == nil {
		if d := w.Ledger.InForce().Directory; d != nil {
			now := StageOf(d, w.Now())
			if d.Version() != version {
				version, stage = d.Version(), StageFresh
			}
			if now != stage {
				stage = now
				w.Logger.WarnContext(ctx, "the directory is nearing expiry or has expired",
					slog.String("stage", string(now)),
					slog.Uint64("version", version), slog.Time("expires", d.Expires()))
				w.Audit("directory_ages", slog.String("stage", string(now)), slog.Uint64("version", version),
					slog.Time("expires", d.Expires()))
			}
		}
		leader.Pause(ctx, ageEvery)
	}
}

// Metrics are the counts of a Watch, and what every node shows of the directory in force.
type Metrics struct {
	taken   *prometheus.CounterVec
	refused *prometheus.CounterVec
}

// NewMetrics registers the counts, and gauges that show the directory in force on every node, whoever leads.
func NewMetrics(reg prometheus.Registerer, l *ledger.Ledger, now func() time.Time) (*Metrics, error) {
	set := telemetry.NewMetricSet(reg)
	m := &Metrics{
		taken: set.CounterVec("gongji_directories_taken_total",
			"Directories that took effect on this node, by source (topic or file).", "source"),
		refused: set.CounterVec("gongji_directories_refused_total",
			"Directories that were rejected, by source and reason.", "source", "reason"),
	}
	gauge := func(name, help string, value func(d *federation.Directory) float64) {
		set.GaugeFunc(name, help, func() float64 {
			if d := l.InForce().Directory; d != nil {
				return value(d)
			}
			return 0
		})
	}
	gauge("gongji_directory_version", "Version of the current directory on this node. 0 before the first directory.",
		func(d *federation.Directory) float64 { return float64(d.Version()) })
	gauge("gongji_directory_seconds_left", "Seconds until the current directory expires. Negative after it has expired.",
		func(d *federation.Directory) float64 { return d.Expires().Sub(now()).Seconds() })
	gauge("gongji_directory_used_ratio",
		"Elapsed fraction of the directory's validity period, which counts as at least 180 days. 1 means expired.",
		func(d *federation.Directory) float64 {
			return 1 - d.Expires().Sub(now()).Seconds()/d.Validity().Seconds()
		})
	m.declareSeries()
	return m, set.Err()
}
