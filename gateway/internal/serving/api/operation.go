package api

import (
	"context"
	"net/http"
	"net/url"
	"time"
)

// This file lists the operations of the API: id, method, path, and what answers each.

// Operation is one call of the API.
type Operation struct {
	ID     string // as in the OpenAPI document
	Method string
	Path   string // with {grant_id}, {payment_id}, {refund_id}, {day}
	Write  bool   // has an effect, and needs the role for it
}

// operation is an Operation with what answers it on the leader.
type operation struct {
	Operation

	hotline   bool          // its 4xx tell where to call
	timeLimit time.Duration // at most, at the leader
	run       func(ctx context.Context, s *Server, c *call) (answer, error)
}

func (o *operation) pattern() string { return o.Method + " " + o.Path }

// Times that the operations may take. A payment waits 10 s for its holds and asks the beneficiary's home before.
const (
	readTimeLimit    = 10 * time.Second
	writeTimeLimit   = 15 * time.Second
	paymentTimeLimit = 25 * time.Second
	forwardSlack     = 2 * time.Second // for forwarding to the leader and back
)

// timeLimitWith is how long the operation may take with its query.
func (o *operation) timeLimitWith(query url.Values) time.Duration {
	return o.timeLimit + waitForm(&form{}, query["wait"])
}

// timeLimitOf is timeLimitWith for a request in either form: one of the national convention has its wait inside.
func (o *operation) timeLimitOf(r *http.Request) time.Duration {
	if isNational(r) {
		return o.timeLimit + waitMax*time.Second
	}
	return o.timeLimitWith(r.URL.Query())
}

// Operations returns all calls.
func Operations() []Operation {
	ops := operations()
	list := make([]Operation, len(ops))
	for i := range ops {
		list[i] = ops[i].Operation
	}
	return list
}

func operations() []operation {
	read := func(id, method, path string, run func(context.Context, *Server, *call) (answer, error)) operation {
		return operation{Operation: Operation{ID: id, Method: method, Path: path}, timeLimit: readTimeLimit, run: run}
	}
	write := func(id, method, path string, run func(context.Context, *Server, *call) (answer, error)) operation {
		return operation{
			Operation: Operation{ID: id, Method: method, Path: path, Write: true}, timeLimit: writeTimeLimit, run: run,
		}
	}
	const get, post, grant, payment = http.MethodGet, http.MethodPost, "/v1/grants/{grant_id}", "/v1/payments/{payment_id}"
	createGrant := write("createGrant", post, "/v1/grants", createGrant)
	createGrant.hotline = true
	createPayment := write("createPayment", post, "/v1/payments", createPayment)
	createPayment.timeLimit = paymentTimeLimit
	settlePayment := write(settleID, post, "/v1/payments/settle", settlePayment)
	settlePayment.timeLimit = paymentTimeLimit
	completePayment := write("completePayment", post, payment+"/complete", completePayment)
	completePayment.timeLimit = paymentTimeLimit
	return []operation{
		read("getCommitment", get, "/v1/commitment", getCommitment),
		read("getRules", get, "/v1/rules", getRules),
		read("listRegions", get, "/v1/regions", listRegions),
		read("getInfo", get, "/v1/info", getInfo),
		read(certificateID, get, "/v1/certificate", approveCertificate),
		createGrant,
		read("getGrant", get, grant, getGrant),
		read("searchGrants", post, "/v1/grants/search", searchGrants),
		write("patchGrant", http.MethodPatch, grant, patchGrant),
		write("revokeGrant", http.MethodDelete, grant, revokeGrant),
		write("suspendGrant", post, grant+"/suspend", suspendGrant),
		write("resumeGrant", post, grant+"/resume", resumeGrant),
		write("acceptGrant", post, grant+"/accept", acceptGrant),
		write("renounceGrant", post, grant+"/renounce", renounceGrant),
		write("setOrder", http.MethodPut, "/v1/beneficiaries/order", setOrder),
		read("summarizeGrants", post, "/v1/beneficiaries/summary", summarizeGrants),
		write("createTopUp", post, grant+"/top-ups", createTopUp),
		read("listTopUps", get, grant+"/top-ups", listTopUps),
		write("createMandate", post, grant+"/mandates", createMandate),
		read("listMandates", get, grant+"/mandates", listMandates),
		write("deleteMandates", http.MethodDelete, grant+"/mandates", deleteMandates),
		settlePayment,
		write(reverseID, post, "/v1/payments/reverse", reversePayment),
		createPayment,
		read("quote", post, "/v1/quotes", answerQuote),
		read("getPayment", get, payment, getPayment),
		read("searchPayments", post, "/v1/payments/search", searchPayments),
		write("confirmPayment", post, payment+"/confirm", confirmPayment),
		write("cancelPayment", post, payment+"/cancel", cancelPayment),
		write("createRefund", post, payment+"/refunds", createRefund),
		read("listRefunds", get, payment+"/refunds", listRefunds),
		read("getRefund", get, payment+"/refunds/{refund_id}", getRefund),
		completePayment,
		read("getTrace", get, payment+"/trace", getTrace),
		read("getEvidence", get, payment+"/evidence", getEvidence),
		read("quotas", post, "/v1/quotas", answerQuota),
		read("statements", post, "/v1/statements", answerStatement),
		read("listPayments", get, "/v1/payments", listPayments),
		read("listRefundsOfDay", get, "/v1/refunds", listRefundsOfDay),
		read(dailyBillID, get, "/v1/daily-bills/{day}", getDailyBill),
		read("listNotices", get, "/v1/notices", listNotices),
		read("getNoticeKeys", get, "/v1/notices/keys", getNoticeKeys),
		read("getNoticeAddresses", get, "/v1/notices/addresses", getNoticeAddresses),
		write("setNoticeAddresses", http.MethodPut, "/v1/notices/addresses", setNoticeAddresses),
		write("setNoticeKinds", http.MethodPut, "/v1/notices/kinds", setNoticeKinds),
		read(supervisionID, get, "/v1/supervision/movements", listMovements),
	}
}
