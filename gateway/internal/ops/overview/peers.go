package overview

// This file keeps the overview short when a region has many peers.

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"gongji/gateway/client/admin"
)

const (
	samePeerTroublesMax = 3  // more peers with one trouble are reported together
	peersNamedMax       = 20 // in one trouble
)

// groupTitles are the titles of the troubles that each peer can have, for a number of peers.
var groupTitles = map[string]admin.Words{
	"link_stopped":    say("The links with {} peers have stopped", "与 {} 个统筹区的链路已停止"),
	"peer_away":       say("{} peers are not responding", "{} 个统筹区无响应"),
	"pair_paused":     say("Payments with {} peers are paused", "与 {} 个统筹区的互通已暂停"),
	"peer_paused":     say("{} peers have paused payments with this region", "{} 个统筹区已暂停与本区的互通"),
	"peer_recovering": say("{} peers are recovering after a restore", "{} 个统筹区正在进行灾后恢复"),
	"peer_closed":     say("{} peers have paused or closed payments with this region", "{} 个统筹区已暂停或关闭与本区的互通"),
	"peer_stopped":    say("{} peers have stopped their links with this region", "{} 个统筹区已停止与本区的链路"),
	"peer_late":       say("{} peers did not place the last hold in time", "{} 个统筹区未及时响应最近的冻结请求"),
	"peer_disk":       say("The disks of {} peers are full", "{} 个统筹区的网关磁盘已满"),
	"peer_core":       say("The core systems of {} peers have failed", "{} 个统筹区的核心系统出现故障"),
	"peer_slow":       say("{} peers are responding slowly", "{} 个统筹区响应缓慢"),
}

// reportPeer reports a trouble of one peer.
func (j *judge) reportPeer(code string, n *admin.Neighbour, seen string, since time.Time) admin.Judgement {
	j.affected[code] = append(j.affected[code], n.Region)
	return j.addContact(j.report(code, n.Name, seen, since), n)
}

// groupTroubles replaces the same trouble of many peers with one. Each neighbour keeps its own judgement.
func (j *judge) groupTroubles() {
	if len(j.best.Links) <= admin.FewPeersMax {
		return
	}
	for code, peers := range j.affected {
		if len(peers) <= samePeerTroublesMax {
			continue
		}
		group := troubles[rankTrouble(code)]
		group.Title, group.Seen = groupTitles[code], NameSome(peers)
		group.Title = fillIn(group.Title, strconv.Itoa(len(peers)))
		if group.Who == owners["them"] {
			group.Who = say("The operators of each affected peer", "各对端统筹区的值班人员")
		}
		j.replaceWithGroup(group)
	}
}

// replaceWithGroup replaces the troubles that have the group's code. It keeps the earliest time and the first contacts.
func (j *judge) replaceWithGroup(group admin.Trouble) {
	j.out.Troubles = slices.DeleteFunc(j.out.Troubles, func(t admin.Trouble) bool {
		if t.Code != group.Code {
			return false
		}
		if !t.Since.IsZero() && (group.Since.IsZero() || t.Since.Before(group.Since)) {
			group.Since = t.Since
		}
		appendContacts(&group, t.ListContacts()...)
		return true
	})
	j.out.Troubles = append(j.out.Troubles, group)
}

// NameSome joins the first names of a list, and gives the total if there are more.
func NameSome(names []string) string {
	if len(names) <= peersNamedMax {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s … (%d)", strings.Join(names[:peersNamedMax], ", "), len(names))
}

// limitCharts keeps the points of the first neighbours that have any, because the overview is sent every second.
func (j *judge) limitCharts() {
	charts := 0
	for i := range j.out.Neighbours {
		if t := &j.out.Neighbours[i].Traffic; len(t.Points) > 0 {
			if charts++; charts > admin.FewPeersMax {
				t.Points = nil
			}
		}
	}
}

// findLastHeard returns when a reachable and an unreachable peer were last heard. It also reports whether any peer is
// considered reachable. That peer may be idle.
func findLastHeard(links []admin.Link) (time.Time, time.Time, bool) {
	var reachable, unreachable time.Time
	some := false
	for i := range links {
		l, last := &links[i], &unreachable
		if l.Reachable {
			last, some = &reachable, true
		}
		if l.Heard.After(*last) {
			*last = l.Heard
		}
	}
	return reachable, unreachable, some
}
