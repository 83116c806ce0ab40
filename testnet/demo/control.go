package demo

// This file has the calls that only a testnet can offer: its people, the state of its nodes, and the invariant check.

import (
	"context"
	"encoding/json"
	"math"
	"net/http"
	"slices"
	"sync"
	"time"

	"gongji/gateway/client"
	"gongji/gateway/client/admin"
	"gongji/testnet/topology"
)

const (
	// StopTime is how long a node stays stopped unless the user starts it. A forgotten node would fail every check.
	StopTime = time.Minute
	// statusTimeout keeps a frozen node from delaying the state of the others.
	statusTimeout = 2 * time.Second
	// family has a retired parent with two working children, each in a different region. Nothing else uses it.
	family = 20
)

// setup is what the page needs before its first call.
type setup struct {
	Regions      []region               `json:"regions"`
	Patient      client.Person          `json:"patient"`
	Payers       []client.Person        `json:"payers"`
	Institutions []topology.Institution `json:"institutions"`
	Federation   string                 `json:"federation"`
	CanCheck     bool                   `json:"can_check"`
	CanAdvance   bool                   `json:"can_advance"`
	Now          time.Time              `json:"now"`
}

type region struct {
	Code   string                 `json:"code"`
	Name   string                 `json:"name"`
	NameZH string                 `json:"name_zh"`
	Nodes  []topology.SessionNode `json:"nodes"`
}

// NodeStates is the response to GET /demo/nodes.
type NodeStates struct {
	Federation string      `json:"federation"`
	Nodes      []NodeState `json:"nodes"`
	Now        time.Time   `json:"now"` // the testnet's time
}

// NodeState is the state of one node.
type NodeState struct {
	ID string `json:"id"`
	// Role is what the node reports: leader, follower, candidate or stopped. It is empty if the node does not respond.
	Role string `json:"role"`
	// StartsIn is the number of seconds until a node that the page has stopped starts again.
	StartsIn int `json:"starts_in"`
}

func (s *Server) serveSetup(w http.ResponseWriter, _ *http.Request) {
	out := setup{Institutions: s.o.Session.Institutions, Federation: s.o.Federation, CanCheck: s.o.Check != nil}
	out.CanAdvance, out.Now = s.o.Advance != nil, s.o.Now()
	for _, r := range topology.Regions() {
		running, _ := s.o.Session.Region(r.Code)
		out.Regions = append(out.Regions, region{r.Code, r.Name, r.NameZH, running.Nodes})
	}
	const patientHome = "310000"
	for _, p := range s.o.Session.People {
		switch {
		case p.Family != family:
		case p.Region == patientHome && p.Scheme == topology.Resident:
			out.Patient = p.ForAPI()
		case p.Region != patientHome && p.Scheme == topology.Employee:
			out.Payers = append(out.Payers, p.ForAPI())
		}
	}
	respond(w, http.StatusOK, out)
}

func (s *Server) serveNodes(w http.ResponseWriter, q *http.Request) {
	ctx, cancel := context.WithTimeout(q.Context(), statusTimeout)
	defer cancel()
	var nodes []topology.SessionNode
	for _, r := range s.o.Session.Regions {
		nodes = slices.Concat(nodes, r.Nodes)
	}
	out := NodeStates{Federation: s.o.Federation, Nodes: make([]NodeState, len(nodes))}
	var group sync.WaitGroup
	for i, n := range nodes {
		group.Go(func() {
			out.Nodes[i] = NodeState{ID: n.ID, StartsIn: int(math.Ceil(s.o.Nodes.StoppedFor(n.ID).Seconds()))}
			var status admin.Status
			if data, err := s.download(ctx, n.Admin+"/admin/v1/status"); err == nil && json.Unmarshal(data, &status) == nil {
				out.Nodes[i].Role = status.Log.State
			}
		})
	}
	group.Wait()
	out.Now = s.o.Now()
	respond(w, http.StatusOK, out)
}

// stopFor returns a handler that stops the node or region in the path for the given time.
func (s *Server) stopFor(duration time.Duration) http.HandlerFunc {
	return func(w http.ResponseWriter, q *http.Request) {
		target, changed := q.PathValue("target"), []string{}
		for _, r := range s.o.Session.Regions {
			for _, n := range r.Nodes {
				if target == r.Code || target == n.ID {
					s.o.Nodes.StopNode(n.ID, duration)
					changed = append(changed, n.ID)
				}
			}
		}
		if len(changed) == 0 {
			refuse(w, http.StatusNotFound, "This testnet has no such node or region. Check the ID.",
				"本测试网没有该节点或统筹区，请核对编号。")
			return
		}
		respond(w, http.StatusAccepted, map[string]any{"nodes": changed, "starts_in": int(duration.Seconds())})
	}
}

func (s *Server) serveCheck(w http.ResponseWriter, q *http.Request) {
	if s.o.Check == nil {
		refuse(w, http.StatusConflict, "A sandbox cannot be checked. Start the testnet without --sandbox.",
			"沙箱不支持账务核对，请不带 --sandbox 启动测试网。")
		return
	}
	if !s.checking.TryLock() {
		refuse(w, http.StatusTooManyRequests, "A check is already running. Retry later.", "已有一次核对正在进行，请稍后重试。")
		return
	}
	defer s.checking.Unlock()
	report, err := s.o.Check(q.Context())
	if err != nil {
		refuse(w, http.StatusInternalServerError, "The check did not finish: "+err.Error(), "核对未完成："+err.Error())
		return
	}
	respond(w, http.StatusOK, report.Texts())
}
