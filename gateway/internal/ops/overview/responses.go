package overview

// This file judges a reachable peer by its newest responses, to bills and to probes.

import (
	"slices"
	"strconv"
	"time"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/fsm/ledger"
)

// A neighbour is slow from slowMS on, if that is slowFactor times last week's.
const (
	slowMS     = 1000
	slowFactor = 3
)

// responseOutranksProbe is how long a response to a bill counts although the peer's probe names no obstacle.
const responseOutranksProbe = 20 * time.Second

// Response is a peer's response to a request for a hold.
type Response struct {
	At       time.Time
	TookMS   int64  // 0 if it is not known
	Obstacle string // empty unless the peer has declined for a reason that stops every bill
}

// obstacleTimeout stands for a request for a hold that got no response in time.
const obstacleTimeout = "timeout"

// obstacleTroubles has the trouble of each obstacle.
var obstacleTroubles = map[string]string{
	admin.ObstaclePaused: "peer_paused", admin.ObstacleClosed: "peer_closed", admin.ObstacleRecovery: "peer_recovering",
	admin.ObstacleDisk: "peer_disk", admin.ObstacleCore: "peer_core", admin.ObstacleStopped: "peer_stopped",
	obstacleTimeout: "peer_late",
}

// addResponses notes the responses to a payment whose first result took some time. A timeout has no duration.
func (s *slot) addResponses(p *ledger.PaymentRecord, took time.Duration) {
	for i := range p.Legs {
		l := &p.Legs[i]
		r := Response{At: p.Created.Add(took)}
		if l.GivenUp {
			s.noteResponse(l.Region, Response{At: r.At, Obstacle: obstacleTimeout})
		}
		if l.GivenUp || l.State == payment.LegRequested {
			continue
		}
		if len(p.Legs) == 1 && took > 0 { // with several payers, the record does not say who took how long
			r.TookMS = max(took.Milliseconds(), 1)
			s.answers[l.Region] = s.answers[l.Region].add(mean{r.TookMS, 1})
		}
		if at := slices.IndexFunc(p.Declines, func(d payment.Decline) bool { return d.GrantID == l.GrantID }); at >= 0 {
			r.Obstacle = findObstacle(p.Declines[at].Code, p.CauseOf(p.Declines[at]))
		}
		s.noteResponse(l.Region, r)
	}
}

func (s *slot) noteResponse(region string, r Response) {
	if !r.At.Before(s.newest[region].At) {
		s.newest[region] = r
	}
}

func findObstacle(why code.Code, cause code.Cause) string {
	switch {
	case why == code.RegionPairClosed:
		return admin.ObstacleClosed // or paused, which only a probe tells apart
	case why == code.CoreUnavailable:
		return admin.ObstacleCore
	case cause == code.CauseRecovery:
		return admin.ObstacleRecovery
	case cause == code.CauseDisk:
		return admin.ObstacleDisk
	}
	return ""
}

// judgeResponses rates a peer as good only if it has recently responded to a probe or a bill, and
// nothing that it has said stops bills.
func (j *judge) judgeResponses(n *admin.Neighbour, l admin.Link) (admin.Judgement, string) {
	newest := j.Counts.Newest[n.Region]
	age := j.Now.Sub(newest.At)
	isChecked := l.Obstacle != "" || age < admin.EvidenceLasts
	if l.Obstacle == admin.ObstacleNone && age > responseOutranksProbe ||
		newest.Obstacle == obstacleTimeout && age >= admin.EvidenceLasts {
		newest = Response{}
	}
	for _, obstacle := range []string{l.Obstacle, newest.Obstacle} {
		if trouble, stops := obstacleTroubles[obstacle]; stops {
			return j.reportPeer(trouble, n, "", time.Time{}), faultThem
		}
	}
	slow := max(slowMS, slowFactor*n.Traffic.LastWeekMS)
	switch {
	case !isChecked:
		unchecked := rate(admin.LevelUnknown, "Not checked", "未检测")
		if unchecked.Since = l.Heard; l.Heard.IsZero() {
			unchecked.Since = j.best.Since[sinceLeads]
		}
		return unchecked, ""
	case n.Traffic.AnswerMS >= slow && newest.TookMS >= slow:
		return j.reportPeer("peer_slow", n, strconv.FormatInt(n.Traffic.AnswerMS, 10)+" ms", time.Time{}), faultUnclear
	}
	return j.out.Pay, ""
}
