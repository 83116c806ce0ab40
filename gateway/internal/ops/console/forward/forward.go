// Package forward shows the consoles of a region's nodes on an operator's own machine.
//
// Every user of that machine, and every page in their browsers, can reach the listener. So it adds no token, passes no
// cookie, and lends its client certificate only to its own session.
package forward

import (
	"bytes"
	"context"
	"crypto/subtle"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httputil"
	"net/url"
	"slices"
	"strings"

	"gongji/gateway/client/admin"
)

const (
	redeemPath    = "/admin/v1/console/sessions"
	redeemBodyMax = 4 << 10
)

// Forwarder is the handler of the local listener. Its fields must not change while it serves.
type Forwarder struct {
	Host      string // the listener's address
	Region    string
	Nodes     map[string]*url.URL // by ID
	Transport http.RoundTripper   // verifies the nodes

	HasCertificate bool   // Transport presents a client certificate
	Token, Code    string // of the command's own session
}

// Prefix is the path below which a node is shown. The console's state.js knows its form.
func (f *Forwarder) Prefix(node string) string {
	return "/local/" + f.Region + "/" + url.PathEscape(node)
}

// ServeHTTP implements http.Handler.
func (f *Forwarder) ServeHTTP(w http.ResponseWriter, q *http.Request) {
	if origin := q.Header.Get("Origin"); q.Host != f.Host || origin != "" && origin != "http://"+f.Host {
		refuse(w, http.StatusForbidden, "Open the address that gateway console has printed.", "请打开 gateway console 输出的地址。")
		return
	}
	for id, node := range f.Nodes {
		if rest, ok := strings.CutPrefix(q.URL.EscapedPath(), f.Prefix(id)); ok && isForwarded(rest) {
			f.forward(w, q, node, rest)
			return
		}
	}
	refuse(w, http.StatusNotFound, "There is no such page. If the node is new, start gateway console again.",
		"没有这个页面。如该节点是新加入的，请重新执行 gateway console。")
}

func isForwarded(escaped string) bool {
	path, err := url.PathUnescape(escaped)
	return err == nil && !slices.Contains(strings.Split(path, "/"), "..") &&
		(strings.HasPrefix(escaped, "/console/") || strings.HasPrefix(escaped, "/admin/v1/"))
}

func (f *Forwarder) forward(w http.ResponseWriter, q *http.Request, node *url.URL, escaped string) {
	if f.HasCertificate && !f.mayUseCertificate(q, escaped) {
		refuse(w, http.StatusUnauthorized, "This is not the session of gateway console. Start that command again.",
			"这不是 gateway console 的会话，请重新执行该命令。")
		return
	}
	proxy := httputil.ReverseProxy{
		Transport: f.Transport,
		Rewrite: func(r *httputil.ProxyRequest) {
			r.Out.URL.Path, _ = url.PathUnescape(escaped) // isForwarded has checked it
			r.Out.URL.RawPath = escaped
			r.SetURL(node)
			r.Out.Header.Del("Cookie") // a browser sends the cookies of every port of 127.0.0.1
			r.Out.Header.Del("Origin")
		},
		ModifyResponse: func(r *http.Response) error {
			r.Header.Del("Set-Cookie")
			return nil
		},
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, _ error) {
			refuse(w, http.StatusBadGateway,
				"The node did not respond, so the outcome is unknown. Check the result before you retry, or use another node.",
				"节点无响应，结果未知。请先核实，或改用其他节点。")
		},
	}
	proxy.ServeHTTP(w, q)
}

// mayUseCertificate reports whether a request belongs to the command's own session, or reads the console's files, which
// have no data.
func (f *Forwarder) mayUseCertificate(q *http.Request, escaped string) bool {
	isOwn := func(got, own string) bool {
		return own != "" && subtle.ConstantTimeCompare([]byte(got), []byte(own)) == 1
	}
	if escaped != redeemPath {
		return q.Method == http.MethodGet && strings.HasPrefix(escaped, "/console/") ||
			isOwn(strings.TrimPrefix(q.Header.Get("Authorization"), "Bearer "), f.Token)
	}
	body, err := io.ReadAll(io.LimitReader(q.Body, redeemBodyMax))
	q.Body, q.ContentLength = io.NopCloser(bytes.NewReader(body)), int64(len(body))
	var sent admin.ConsoleCode
	return err == nil && json.Unmarshal(body, &sent) == nil && isOwn(sent.Code, f.Code)
}

// refuse writes what the console shows of a problem document.
func refuse(w http.ResponseWriter, status int, en, zh string) {
	w.Header().Set("Content-Type", "application/json; charset=utf-8")
	w.WriteHeader(status)
	_, _ = fmt.Fprintf(w, "{\"detail\": %q, \"detail_zh\": %q}\n", en, zh) // a browser that has left needs no response
}

// EndSession logs the command's session out. It asks all nodes together, because one of them may hang.
func (f *Forwarder) EndSession(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	results := make(chan error, len(f.Nodes))
	for _, node := range f.Nodes {
		go func() { results <- f.logOutAt(ctx, node) }()
	}
	var all error
	for range f.Nodes {
		err := <-results
		if err == nil {
			return nil
		}
		all = errors.Join(all, err)
	}
	return all
}

var errSessionOpen = errors.New("forward: the node has not ended the session")

func (f *Forwarder) logOutAt(ctx context.Context, node *url.URL) error {
	q, err := http.NewRequestWithContext(ctx, http.MethodDelete, node.JoinPath("/admin/v1/sessions").String(), http.NoBody)
	if err != nil {
		return err
	}
	q.Header.Set("Authorization", "Bearer "+f.Token)
	response, err := f.Transport.RoundTrip(q)
	if err != nil {
		return err
	}
	if response.StatusCode >= http.StatusBadRequest && response.StatusCode != http.StatusUnauthorized {
		err = errSessionOpen
	}
	return errors.Join(err, response.Body.Close())
}
