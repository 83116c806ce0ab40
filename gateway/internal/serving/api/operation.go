package api

import (
	"context"
	"net/http"
	"time"

	"gongji/gateway/internal/domain/grant"
	"gongji/gateway/internal/support/lists"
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
	run       handler
}

func (o *operation) pattern() string { return o.Method + " " + o.Path }

// handler carries out a call at the leader.
type handler func(ctx context.Context, c *call) (answer, error)

// Times that the operations may take. A payment waits 10 s for its holds and asks the beneficiary's home before.
const (
	readTimeLimit    = 10 * time.Second
	writeTimeLimit   = 15 * time.Second
	paymentTimeLimit = 25 * time.Second
	forwardSlack     = 2 * time.Second // for forwarding to the leader and back
)

// timeLimitOf is timeLimitWith for a request in either form: one of the national convention has its wait inside.
func (o *operation) timeLimitOf(r *http.Request) time.Duration {
	if isNational(r) {
		return o.timeLimit + waitMax*time.Second
	}
	return o.timeLimit + waitForm(&form{}, r.URL.Query()["wait"])
}

// Operations returns all calls.
func Operations() []Operation {
	return lists.Map(operations(), func(op operation) Operation { return op.Operation })
}

func operations() []operation {
	read := func(id, method, path string, run handler) operation {
		return operation{Operation: Operation{ID: id, Method: method, Path: path}, timeLimit: readTimeLimit, run: run}
	}
	write := func(id, method, path string, run handler) operation {
		return operation{
			Operation: Operation{ID: id, Method: method, Path: path, Write: true}, timeLimit: writeTimeLimit, run: run,
		}
	}
	const get, post = http.MethodGet, http.MethodPost
	const grantPath, payment = "/v1/grants/{grant_id}", "/v1/payments/{payment_id}"
	createGrant := write("createGrant", post, "/v1/grants", createGrant)
	createGrant.hotline = true
	createPayment := write("createPayment", post, "/v1/payments", createPayment)
	createPayment.timeLimit = paymentTimeLimit
	settlePayment := write(settleID, post, "/v1/payments/settle", settlePayment)
	settlePayment.timeLimit = paymentTimeLimit
	completePayment := write("completePayment", post, payment+"/complete", completePayment)
	completePayment.timeLimit = paymentTimeLimit
	return []operation{
		read("getCommitment", get, "/v1/commitment", serveInfo(Service.Commitment)),
		read("getRules", get, "/v1/rules", serveInfo(Service.Rules)),
		read("listRegions", get, "/v1/regions", serveInfo(Service.Regions)),
		read("getInfo", get, "/v1/info", serveInfo(Service.Info)),
		read(certificateID, get, "/v1/certificate", approveCertificate),
		createGrant,
		read("getGrant", get, grantPath, serveGrantRead(Service.Grant)),
		read("searchGrants", post, "/v1/grants/search", searchGrants),
		write("patchGrant", http.MethodPatch, grantPath, patchGrant),
		write("revokeGrant", http.MethodDelete, grantPath, revokeGrant),
		write("suspendGrant", post, grantPath+"/suspend", setStatus(grant.StatusSuspended)),
		write("resumeGrant", post, grantPath+"/resume", setStatus(grant.StatusActive)),
		write("acceptGrant", post, grantPath+"/accept", serveBeneficiary(Service.AcceptGrant)),
		write("renounceGrant", post, grantPath+"/renounce", serveBeneficiary(Service.RenounceGrant)),
		write("setOrder", http.MethodPut, "/v1/beneficiaries/order", setOrder),
		read("summarizeGrants", post, "/v1/beneficiaries/summary", summarizeGrants),
		write("createTopUp", post, grantPath+"/top-ups", createTopUp),
		read("listTopUps", get, grantPath+"/top-ups", serveGrantRead(Service.TopUps)),
		write("createMandate", post, grantPath+"/mandates", createMandate),
		read("listMandates", get, grantPath+"/mandates", serveGrantRead(Service.Mandates)),
		write("deleteMandates", http.MethodDelete, grantPath+"/mandates", deleteMandates),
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
		read("getNoticeKeys", get, "/v1/notices/keys", serveInfo(Service.NoticeKeys)),
		read("getNoticeAddresses", get, "/v1/notices/addresses", getNoticeAddresses),
		write("setNoticeAddresses", http.MethodPut, "/v1/notices/addresses", setNoticeAddresses),
		write("setNoticeKinds", http.MethodPut, "/v1/notices/kinds", setNoticeKinds),
		read(supervisionID, get, "/v1/supervision/movements", listMovements),
	}
}
