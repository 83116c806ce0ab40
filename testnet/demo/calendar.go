package demo

// This file has the calls that read and advance the testnet's clock, and the one that shows last month's clearing.

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"time"

	"gongji/testnet/topology"
)

// AdvanceRequest is the body of POST /demo/advance. It has either Days or To.
type AdvanceRequest struct {
	Days     *int   `json:"days,omitempty"`
	To       string `json:"to,omitempty"` // YYYY-MM-DD
	NoUpkeep bool   `json:"no_upkeep,omitempty"`
	// Data is the data folder that the caller means. Another testnet may have taken the port of one that was stopped.
	Data string `json:"data,omitempty"`
}

// AdvanceResult is the response to POST /demo/advance.
type AdvanceResult struct {
	Today string `json:"today"`
	// Moved says that the clock has reached the date. Detail then describes unfinished work, and otherwise the error.
	Moved    bool   `json:"moved"`
	Detail   string `json:"detail,omitempty"`
	DetailZH string `json:"detail_zh,omitempty"`
}

func (s *Server) serveTime(w http.ResponseWriter, _ *http.Request) {
	_, _ = fmt.Fprintln(w, s.o.Now().In(topology.Beijing()).Format(time.RFC3339))
}

func (s *Server) serveAdvance(w http.ResponseWriter, q *http.Request) {
	var request AdvanceRequest
	body := json.NewDecoder(http.MaxBytesReader(w, q.Body, documentMax))
	if body.DisallowUnknownFields(); body.Decode(&request) != nil {
		refuse(w, http.StatusBadRequest, "The body must be a JSON object with days or to.",
			"请求体应为含 days 或 to 的 JSON 对象。")
		return
	}
	_ = http.NewResponseController(w).SetWriteDeadline(time.Time{}) // each day has its own time limit
	result, status := s.o.Advance(q.Context(), request), http.StatusOK
	if !result.Moved {
		status = http.StatusConflict
	}
	respond(w, status, result)
}

// serveClearing returns each region's clearing statement of last month, with the closed days.
func (s *Server) serveClearing(w http.ResponseWriter, q *http.Request) {
	var statements []json.RawMessage
	for _, r := range s.o.Session.Regions {
		data, err := []byte(nil), errors.ErrUnsupported
		for i := 0; i < len(r.Nodes) && err != nil; i++ {
			data, err = s.download(q.Context(), r.Nodes[i].Admin+"/admin/v1/clearing?detail")
		}
		if err != nil {
			refuse(w, http.StatusBadGateway, "The clearing report of "+r.Code+" is unavailable. Start its nodes.",
				"无法读取 "+r.Code+" 的清算单，请启动其节点。")
			return
		}
		statements = append(statements, data)
	}
	respond(w, http.StatusOK, statements)
}
