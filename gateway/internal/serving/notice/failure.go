package notice

// This file says why a call has failed and what to check. The text is stored in the log and shown to the platform, so
// it contains nothing of the response's body and nothing of the region's own network.

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"strconv"
	"sync/atomic"
	"syscall"
	"time"

	"gongji/gateway/client"
	"gongji/gateway/internal/domain/code"
)

// failureKind says whether a shorter list can help.
type failureKind int

const (
	failureNone      failureKind = iota
	failureUnrelated             // the receiver has not seen the list, or asks for fewer calls
	failureUnclear               // servers report a body limit in many ways
	failureSize
	failureTimeout
)

// callFailure is why a list was not taken.
type callFailure struct {
	kind failureKind
	text string
	wait time.Duration // that the receiver has asked for
}

func unrelated(text string) callFailure { return callFailure{kind: failureUnrelated, text: text} }

// describeStatus judges the response to a list. It names a notice that is refused on its own.
func describeStatus(response *http.Response, notices []client.Notice) callFailure {
	status := response.StatusCode
	seconds, _ := strconv.ParseUint(response.Header.Get("Retry-After"), 10, 16)
	f := callFailure{kind: failureUnclear, wait: time.Duration(seconds) * time.Second}
	advice, adviceZH := "only 2xx counts as delivered", "仅 2xx 视为已接收"
	switch {
	case status/100 == 2:
		return callFailure{}
	case status/100 == 3:
		advice, adviceZH = "redirects are not followed, so register the final address", "不跟随重定向，请登记最终地址"
	case status == http.StatusRequestEntityTooLarge:
		f.kind, advice, adviceZH = failureSize, "the body is too large, so raise the server's limit", "请求体过大，请调高服务器的限制"
	case status == http.StatusTooManyRequests, status == http.StatusServiceUnavailable && f.wait > 0:
		f.kind, advice, adviceZH = failureUnrelated, "the server asks for fewer calls", "服务器要求降低调用频率"
	}
	alone, aloneZH := "", ""
	if len(notices) == 1 && f.kind != failureUnrelated {
		alone = fmt.Sprintf(" Notice %d was sent alone and rejected. Later notices wait behind it.", notices[0].Number)
		aloneZH = fmt.Sprintf("第 %d 号通知单独发送仍被拒收，后续通知在其后等待。", notices[0].Number)
	}
	f.text = fmt.Sprintf("The response status is %d: %s.%s 响应状态码为 %[1]d，%[4]s。%[5]s",
		status, advice, alone, adviceZH, aloneZH)
	return f
}

// The stages of a call. The errors of net/http do not say in which one the time has run out.
const (
	stageRequest int32 = iota
	stageDNS
	stageConnect
	stageHandshake
)

// callProgress is the stage that a call has reached.
type callProgress struct{ stage atomic.Int32 }

// trace returns the context of a call whose stages are to be followed.
func (p *callProgress) trace(ctx context.Context) context.Context {
	return httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		GetConn:           func(string) { p.stage.Store(stageConnect) },
		DNSStart:          func(httptrace.DNSStartInfo) { p.stage.Store(stageDNS) },
		ConnectStart:      func(string, string) { p.stage.Store(stageConnect) },
		TLSHandshakeStart: func() { p.stage.Store(stageHandshake) },
		GotConn:           func(httptrace.GotConnInfo) { p.stage.Store(stageRequest) },
	})
}

// describeError explains a call that has got no response.
func (p *callProgress) describeError(err error) callFailure {
	if r, ok := code.AsRefusal(err); ok {
		return unrelated(r.Detail + " " + r.DetailZH)
	}
	if text := describeTLS(err); text != "" {
		return unrelated(text)
	}
	network, ok := errors.AsType[net.Error](err)
	stage, timedOut := p.stage.Load(), ok && network.Timeout()
	dns, isDNS := errors.AsType[*net.DNSError](err)
	switch {
	case isDNS && dns.IsNotFound:
		return unrelated("The host name was not found. Check the DNS. 无法解析主机名，请检查 DNS。")
	case isDNS || stage == stageDNS:
		return unrelated("The DNS lookup failed: check the region's DNS servers. DNS 查询失败，请检查统筹区的 DNS 服务器。")
	case errors.Is(err, syscall.ECONNREFUSED):
		return unrelated("The connection was refused. Check the port, and check that the server is running. 连接被拒绝，" +
			"请检查端口并确认服务已启动。")
	case stage == stageConnect && timedOut:
		return unrelated("Connecting timed out after 10 s: check the address and the firewall. 连接超时（10 秒），请检查地址和防火墙。")
	case stage == stageConnect:
		return unrelated("The host is unreachable: check the address and the route. 主机不可达，请检查地址和路由。")
	case stage == stageHandshake && timedOut:
		return unrelated("The TLS handshake timed out: check that the port serves HTTPS. TLS 握手超时，请确认该端口提供 HTTPS。")
	case stage == stageHandshake:
		return unrelated("The TLS handshake failed: check that the port serves HTTPS with TLS 1.2 or 1.3. " +
			"TLS 握手失败，请确认该端口提供 HTTPS 并支持 TLS 1.2 或 1.3。")
	case timedOut:
		return callFailure{kind: failureTimeout, text: "No response within 10 s (timeout). Store the notices and respond " +
			"before you process them. 10 秒内无响应（超时），请先保存通知并响应，再做耗时处理。"}
	case isClosed(err):
		return callFailure{kind: failureUnclear, text: "The server closed or reset the connection without a response: " +
			"check its log and its body limit. 服务器未响应即关闭或重置连接，请检查其日志和请求体大小限制。"}
	}
	return callFailure{kind: failureUnclear, text: "The response is not valid HTTP, or its headers exceed 16 KiB: " +
		"check the server. 响应不是有效的 HTTP，或响应头超过 16 KiB，请检查服务器。"}
}

// isClosed reports whether an open connection has ended. net/http does not export its error for an idle one.
func isClosed(err error) bool {
	_, failed := errors.AsType[*net.OpError](err)
	return failed || errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) ||
		err.Error() == "http: server closed idle connection"
}

// describeTLS explains a certificate that is not accepted, or an alert of the server; empty for other errors.
func describeTLS(err error) string {
	if _, ok := errors.AsType[x509.HostnameError](err); ok {
		return "The TLS certificate is for another host name: issue one for this address. TLS 证书与主机名不符，请为该地址签发证书。"
	}
	if invalid, ok := errors.AsType[x509.CertificateInvalidError](err); ok && invalid.Reason == x509.Expired {
		return "The TLS certificate has expired or is not valid yet: renew it. TLS 证书已过期或尚未生效，请更换。"
	}
	if _, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return "The TLS certificate is not trusted: check its chain and notices.ca_file. TLS 证书不受信任，请检查证书链和 notices.ca_file。"
	}
	if op, ok := errors.AsType[*net.OpError](err); ok && op.Op == "remote error" { // Err is one of crypto/tls's texts
		return fmt.Sprintf("The server refused TLS (%v): it must offer TLS 1.2 or 1.3 and not require a client "+
			"certificate. 服务器拒绝 TLS 连接，须支持 TLS 1.2 或 1.3，且不要求客户端证书。", op.Err)
	}
	return ""
}
