package api

// This file decides which requests an overloaded node rejects first. Package admission has the limits.

import (
	"net/http"
	"time"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/ledger"
)

// NewOverload returns the error for a new payment that a region's limit has rejected.
func NewOverload(region string) *Error {
	return &Error{
		Code: code.RateLimited, Region: region, overload: true,
		Detail: "Too many payments are waiting for region " + region + ". This attempt had no effect. " +
			"Retry the same request after the time in Retry-After.",
		DetailZH: "等待统筹区 " + region + " 处理的支付过多，本次请求未生效，请在 Retry-After 所示时间后用同一请求重试。",
	}
}

// beginsPayment reports whether an operation can create a payment.
func beginsPayment(id string) bool { return id == "createPayment" || id == settleID }

// finishesPayment reports whether an operation ends or reverses a payment. Such a request may use the reserve of the
// node's slots and of its key's rate, so that new payments cannot crowd it out.
func (o Operation) finishesPayment() bool {
	return o.ID == "confirmPayment" || o.ID == "cancelPayment" || o.ID == "createRefund" || o.ID == reverseID
}

// slotReserve is the part by which such requests may exceed Deps.ConcurrentMax.
const slotReserve = 4

// takeSlot takes one of the slots for concurrent requests; false if none is free. The function that it returns frees
// the slot.
func (s *Server) takeSlot(op *operation) (func(), bool) {
	most := int64(s.ConcurrentMax)
	if op.finishesPayment() {
		most += most / slotReserve
	}
	if s.slots.Add(1) > most {
		s.slots.Add(-1)
		return nil, false
	}
	s.metrics.inFlight.Inc()
	return func() {
		s.metrics.inFlight.Dec()
		s.slots.Add(-1)
	}, true
}

// isExcess reports whether a request is a new payment that would be rejected anyway, so that its signature need not be
// verified. The queue that it looks at has only verified requests, so a forged one cannot crowd anybody out.
func (s *Server) isExcess(op *operation, r *http.Request, body []byte) bool {
	if !beginsPayment(op.ID) || s.RejectsPayments == nil {
		return false
	}
	key := s.Keys(r.Header.Get(headerKey))
	if key == nil || !s.RejectsPayments(key.Platform) || !key.isUsable(s.Clock()) || !key.allowsPeer(peerOf(r)) {
		return false
	}
	fields, err := parseJSON(body, false)
	if err != nil {
		return false
	}
	id := new(form).rootObject(&fields).requestID()
	return validID(id) && !s.Service.HasRequest(ledger.Request{Platform: key.Platform, ID: id})
}

// countOverload counts an error of NewOverload on the leader.
func (s *Server) countOverload(e *Error) {
	if !e.overload {
		return
	}
	m, region := s.metrics.payments, e.Region
	if _, known := m.homes.Load(region); !known {
		region = labelOther
	}
	m.overloads.WithLabelValues(region).Inc()
	s.lastOverload.Store(&overloadSeen{e.Region, time.Now()})
}

// overloadShown is how long a rejection stays among the warnings.
const overloadShown = time.Minute

// overloadSeen is the last rejection because of overload.
type overloadSeen struct {
	region string
	at     time.Time
}

// ListWarnings reports a recent overload.
func (s *Server) ListWarnings() []string {
	last := s.lastOverload.Load()
	if last == nil || time.Since(last.at) > overloadShown {
		return nil
	}
	return []string{"overload: within the last minute, new payments were rejected because too many were waiting for " +
		"region " + last.region + " or one of its accounts: see the alert GongjiPaymentsSlow " +
		"/ 过载：最近一分钟内，因等待统筹区 " + last.region + " 或其某个账户的支付过多，有新的支付被拒绝：处理办法见告警 GongjiPaymentsSlow"}
}
