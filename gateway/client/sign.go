package client

// This file signs requests. Nodes refuse one whose time is not theirs, so the client follows their clock.

import (
	"crypto/rand"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"net"
	"net/http"
	"net/url"
	"time"
)

// signRequest adds the headers Gongji-Key, Gongji-Time, Gongji-Nonce and Gongji-Signature. Each try has a time and
// nonce of its own, since a nonce is taken once.
func (c *Client) signRequest(r *http.Request, body []byte) error {
	if c.sign == nil {
		return nil
	}
	at, nonce := FormatTime(c.nodeTime()), rand.Text()
	sum := c.hash(body)
	message := r.Method + "\n" + r.URL.RequestURI() + "\n" + at + "\n" + nonce + "\n" + hex.EncodeToString(sum[:]) + "\n"
	keyID, sig, err := c.sign([]byte(message))
	if err != nil {
		return errors.Join(errSign, err)
	}
	r.Header.Set("Gongji-Key", keyID)
	r.Header.Set("Gongji-Time", at)
	r.Header.Set("Gongji-Nonce", nonce)
	r.Header.Set("Gongji-Signature", base64.StdEncoding.EncodeToString(sig))
	return nil
}

// skewIgnored is what the clocks may differ by without being set right: Date has whole seconds, and answers take time.
// It is far below what a gateway takes, 300 s.
const skewIgnored = 30 * time.Second

// adjustClock takes the difference between a node's clock and this one from the Date of an answer that refused a
// request for its time. The header could have been forged on the way, so it counts only from a node reached by TLS or
// on this machine.
func (c *Client) adjustClock(node, date string) {
	if c.sign == nil || IsExposed(node) {
		return
	}
	theirs, err := http.ParseTime(date)
	if err != nil {
		return
	}
	off := theirs.Sub(c.clock())
	if off.Abs() < skewIgnored {
		off = 0
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.skew = off
}

// IsExposed reports whether an address is plain HTTP to another machine, which the network can read and forge.
func IsExposed(address string) bool {
	u, err := url.Parse(address)
	return err == nil && u.Scheme == "http" && u.Hostname() != "localhost" && !net.ParseIP(u.Hostname()).IsLoopback()
}

// nodeTime is the time as the nodes have it.
func (c *Client) nodeTime() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.clock().Add(c.skew)
}
