package notice

// This file decides which addresses a node calls. A platform must not be able to make it call its own machine, or any
// place that the officers have not seen.

import (
	"crypto/tls"
	"crypto/x509"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"regexp"
	"syscall"
	"time"

	"gongji/gateway/internal/domain/code"
)

const (
	addressMax = 512      // bytes
	headerMax  = 16 << 10 // bytes of the headers of an answer
)

// addressForm has no user, query or escape, and no segment that begins with a dot: so an address that begins like an
// allowed one lies below it, however its server reads it.
var addressForm = regexp.MustCompile(
	`^https?://([a-z0-9.-]+|\[[0-9a-f:.]+\])(:[0-9]{1,5})?(/[A-Za-z0-9_~-][A-Za-z0-9._~-]*)*/?$`)

// CheckForm refuses what is no address for notices; field is where the request has it.
func CheckForm(address, field string) error {
	if len(address) <= addressMax && addressForm.MatchString(address) {
		return nil
	}
	return code.RefuseWith(code.InvalidRequest, field, "Use the format https://host[:port]/path, with at most 512 "+
		"characters and no query. The host must be lowercase. The path may contain A-Z a-z 0-9 . _ ~ -.",
		"地址格式为 https://主机[:端口]/路径：主机名小写，路径仅含 A-Z a-z 0-9 . _ ~ -，不带查询参数，最长 512 个字符。")
}

// CheckAddress is CheckForm, and refuses what a node would not call by its configuration. Where a name leads is checked
// at each call.
func CheckAddress(address string, allowLocal bool) error {
	u, err := url.Parse(address)
	if err != nil || CheckForm(address, "") != nil {
		return CheckForm("", "")
	}
	ip, _ := netip.ParseAddr(u.Hostname()) // a name gives the zero value, which is not local
	if u.Hostname() == "localhost" {
		ip = netip.IPv6Loopback()
	}
	if u.Scheme != "https" && !ip.IsLoopback() {
		return code.RefuseWith(code.InvalidRequest, "", "Notices can be sent only over HTTPS.", "通知只通过 HTTPS 发送。")
	}
	return checkIP(ip, allowLocal)
}

func checkIP(ip netip.Addr, allowLocal bool) error {
	if allowLocal || !ip.IsValid() || ip.Unmap().IsGlobalUnicast() { // private networks count as global
		return nil
	}
	return code.RefuseWith(code.InvalidRequest, "",
		"The address is a loopback or link-local address. Use another address, or set notices.allow_local on every node.",
		"该地址为本机回环或链路本地地址，请改用其他地址，或在每个节点上设置 notices.allow_local。")
}

// NewTransport connects to platforms, without a proxy. authorities are those of their certificates; nil: the system's.
func NewTransport(authorities *x509.CertPool, allowLocal bool) *http.Transport {
	// Control sees the address that is really connected to, so a name cannot lead elsewhere after it was checked.
	dialer := net.Dialer{Timeout: callTimeout, Control: func(_, address string, _ syscall.RawConn) error {
		to, err := netip.ParseAddrPort(address)
		if err != nil {
			return err
		}
		return checkIP(to.Addr(), allowLocal)
	}}
	return &http.Transport{
		DialContext: dialer.DialContext, TLSClientConfig: &tls.Config{RootCAs: authorities, MinVersion: tls.VersionTLS12},
		TLSHandshakeTimeout: callTimeout, IdleConnTimeout: time.Minute, MaxResponseHeaderBytes: headerMax,
	}
}
