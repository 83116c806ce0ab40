package demo

// This file forwards the page's calls to the platform API of the node that the page has chosen.

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/http/httputil"
	"strings"

	"gongji/gateway/client"
)

// forwardedCalls are the only calls that the server forwards, each below /nodes/{node ID}. The value says what the
// response contains, if the journal records it.
var forwardedCalls = map[string]string{
	"GET /v1/commitment":             "",
	"POST /v1/grants":                "",
	"POST /v1/grants/search":         "",
	"PATCH /v1/grants/{id}":          "",
	"DELETE /v1/grants/{id}":         "",
	"POST /v1/grants/{id}/top-ups":   "",
	"PUT /v1/beneficiaries/order":    "",
	"POST /v1/beneficiaries/summary": "",
	"POST /v1/quotas":                "",
	"POST /v1/statements":            "",
	"POST /v1/payments":              paymentDocument,
	"POST /v1/payments/settle":       "",
	"POST /v1/payments/reverse":      "",
	"GET /v1/payments/{id}":          paymentDocument,
	"POST /v1/payments/{id}/confirm": paymentDocument,
	"POST /v1/payments/{id}/cancel":  paymentDocument,
	"POST /v1/payments/{id}/refunds": refundDocument,
	"GET /v1/payments/{id}/refunds":  "",
	"GET /v1/payments/{id}/trace":    "",
}

const (
	paymentDocument = "payment"
	refundDocument  = "refund"
)

// addProxies adds a route for each call and node. The target is fixed in the route, so no request can choose another.
func (s *Server) addProxies(mux *http.ServeMux) {
	for _, region := range s.o.Session.Regions {
		for _, node := range region.Nodes {
			for call, document := range forwardedCalls {
				method, path, _ := strings.Cut(call, " ")
				prefix := "/nodes/" + node.ID
				proxy := s.newProxy(region.Code, strings.TrimPrefix(node.API, "http://"), document)
				mux.Handle(method+" "+prefix+path, sameOrigin(withPlainID(http.StripPrefix(prefix, proxy))))
			}
		}
	}
}

// withPlainID rejects an ID that could turn the path into that of another call.
func withPlainID(next http.Handler) http.HandlerFunc {
	return func(w http.ResponseWriter, q *http.Request) {
		if strings.ContainsAny(q.PathValue("id"), "./") {
			refuse(w, http.StatusBadRequest, "An ID cannot contain a dot or a slash. Check it.", "编号不能包含点号或斜杠，请核对。")
			return
		}
		next.ServeHTTP(w, q)
	}
}

func (s *Server) newProxy(region, host, document string) http.Handler {
	return &httputil.ReverseProxy{
		Transport: s.client.Transport,
		Rewrite: func(r *httputil.ProxyRequest) {
			r.Out.URL.Scheme, r.Out.URL.Host, r.Out.Host = "http", host, host
			r.Out.Header = http.Header{}
			for _, name := range []string{"Content-Type", "Gongji-Call"} {
				if value := r.In.Header.Get(name); value != "" {
					r.Out.Header.Set(name, value)
				}
			}
		},
		ModifyResponse: func(r *http.Response) error { return s.record(region, document, r) },
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, _ error) {
			refuse(w, http.StatusBadGateway, "The node did not respond. Retry the same request on another node.",
				"节点无响应，请向其他节点重试同一请求。")
		},
	}
}

// record adds a payment or refund to the journal before the page sees it.
func (s *Server) record(region, document string, r *http.Response) error {
	if document == "" || r.StatusCode >= http.StatusMultipleChoices {
		return nil
	}
	data, err := io.ReadAll(io.LimitReader(r.Body, documentMax))
	if err = errors.Join(err, r.Body.Close()); err != nil {
		return err
	}
	r.Body = io.NopCloser(bytes.NewReader(data))
	if document == refundDocument {
		var refund client.Refund
		if err = json.Unmarshal(data, &refund); err != nil {
			return err
		}
		return s.o.Journal.AddRefund(region, &refund)
	}
	var payment client.Payment
	if err = json.Unmarshal(data, &payment); err != nil {
		return err
	}
	return s.o.Journal.AddPayment(region, &payment)
}
