package hsm

// This file has the operations of a module with a cryptographic device, on both sides. The response to a ping says
// whether a module has them, so that a client never sends them to a module of an earlier release.

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"

	"gongji/crypto"
	"gongji/crypto/keyfile"
	"gongji/internal/bilingual"
)

// featureDevice is a bit in the first byte of the response to a ping.
const featureDevice = 1

var errNoDevice = bilingual.Errorf("%w: the key module has no cryptographic device", "密钥模块未连接密码设备",
	crypto.ErrAccess)

// deviceRing is what a module needs from a keyfile.Ring. With a device, its copies are useless without that device.
type deviceRing interface {
	Device() keyfile.Device
	Health() error
	CopyOut(secret []byte) ([]byte, error)
	CopyIn(copied, secret []byte) ([]string, error)
	SampleDevice() ([]byte, error)
	MatchDevice(sample []byte) error
}

func (s *Server) answerPing() ([]byte, error) {
	switch ring, ok := s.m.Keys.(deviceRing); {
	case !ok:
		return []byte{featureMACs}, nil
	case ring.Device() == nil:
		return []byte{featureMACs}, ring.Health()
	default:
		return fmt.Append([]byte{featureMACs | featureDevice}, s.instance, " ", ring.Device().String()), ring.Health()
	}
}

// findDeviceRing returns nil for a module without a device.
func (s *Server) findDeviceRing() deviceRing {
	if ring, ok := s.m.Keys.(deviceRing); ok && ring.Device() != nil {
		return ring
	}
	return nil
}

func (s *Server) readDeviceRequest(ctx context.Context, op operation, d *decoder) func() ([]byte, error) {
	ring := s.findDeviceRing()
	if ring == nil {
		d.rest = nil
		return func() ([]byte, error) { return nil, errNoDevice }
	}
	if op == opSample {
		return ring.SampleDevice
	}
	if op == opMatch {
		sample := d.bytes()
		return func() ([]byte, error) { return nil, ring.MatchDevice(sample) }
	}
	if op == opVerify {
		public, message, sig := d.bytes(), d.bytes(), d.bytes()
		return func() ([]byte, error) { return nil, ring.Device().Verify(public, message, sig) }
	}
	secret := d.bytes()
	if op == opCopyOut {
		return func() ([]byte, error) { return ring.CopyOut(secret) }
	}
	copied := d.bytes()
	return func() ([]byte, error) {
		ids, err := ring.CopyIn(copied, secret)
		added := strings.Join(ids, " ")
		s.writeAudit(ctx, "hsm_import", slog.String("key", added), slog.Bool("done", err == nil))
		return []byte(added), err
	}
}

// Health returns nil if the module and its device work. If the device does not, the error names it.
func (c *Client) Health() error {
	features, err := c.users.sendRequest(opPing, &encoder{})
	if err == nil {
		c.hasDevice.Store(len(features) > 0 && features[0]&featureDevice != 0)
		c.hasMACs.Store(len(features) > 0 && features[0]&featureMACs != 0)
		c.about.Store(string(features[min(len(features), 1):]))
		return nil
	}
	_, isFromModule := errors.AsType[moduleError](err)
	if _, device := c.describe(); device != "" && !isFromModule { // A module exits when its device hangs.
		return bilingual.Errorf("%w: see the log of gateway-sdf, and check the device",
			"请查看 gateway-sdf 的日志并检查密码设备: %[2]s", err, device)
	}
	return err
}

// describe returns the module's instance and the name of its device.
func (c *Client) describe() (string, string) {
	about, _ := c.about.Load().(string)
	instance, device, _ := strings.Cut(about, " ")
	return instance, device
}

// Instance changes when Health finds that a module with a device has restarted. The device may then have other keys,
// and so may not open an earlier result of CopyOut.
func (c *Client) Instance() string {
	instance, _ := c.describe()
	return instance
}

// HasDevice reports whether the module had a device when Open or Health last succeeded.
func (c *Client) HasDevice() bool { return c.hasDevice.Load() }

func (c *Client) askDevice(op operation, contents ...[]byte) ([]byte, error) {
	if !c.HasDevice() {
		return nil, errNoDevice
	}
	var e encoder
	for _, b := range contents {
		e.appendBytes(b)
	}
	return c.users.sendRequest(op, &e)
}

// Verify has the device verify a signature. Only crypto.ErrSignature means that it is invalid. Without a device, the
// error is crypto.ErrAccess.
func (c *Client) Verify(public crypto.Public, message, sig []byte) error {
	_, err := c.askDevice(opVerify, public, message, sig)
	return err
}

// CopyOut returns all keys like keyfile.Ring.CopyOut, in a form that only a device with the same keys can use. Without
// a device, the error is crypto.ErrAccess.
func (c *Client) CopyOut(secret []byte) ([]byte, error) { return c.askDevice(opCopyOut, secret) }

// CopyIn adds the keys of a copy like keyfile.Ring.CopyIn. Without a device, the error is crypto.ErrAccess.
func (c *Client) CopyIn(copied, secret []byte) ([]string, error) {
	added, err := c.askDevice(opCopyIn, secret, copied)
	return strings.Fields(string(added)), err
}

// SampleDevice is like keyfile.Ring.SampleDevice. Without a device, the error is crypto.ErrAccess.
func (c *Client) SampleDevice() ([]byte, error) { return c.askDevice(opSample) }

// MatchDevice is like keyfile.Ring.MatchDevice. Without a device, the error is crypto.ErrAccess.
func (c *Client) MatchDevice(sample []byte) error {
	_, err := c.askDevice(opMatch, sample)
	return err
}

// causeMax bounds the text that follows a status, in bytes.
const causeMax = 1 << 10

// describeCause returns the text for the failures that an operator must repair. It never says why a signature or a
// ciphertext was rejected.
func (s *Server) describeCause(err error) string {
	code := statusOf(err)
	if code != statusAway && (s.findDeviceRing() == nil || code == statusOpen || code == statusSignature) {
		return ""
	}
	text := err.Error()
	return strings.ToValidUTF8(text[:min(len(text), causeMax)], "")
}

// moduleError is a status with the module's own text.
type moduleError struct {
	kind error
	text string
}

func (e moduleError) Error() string { return e.text }
func (e moduleError) Unwrap() error { return e.kind }

// Describe splits the text, because the module sends both languages as one string.
func (e moduleError) Describe() bilingual.Text { return bilingual.Split(e.text) }

// readRefusal returns nil if a response has statusOK.
func readRefusal(response []byte) error {
	kind := errorOf(status(response[0]))
	if kind == nil || len(response) == 1 || len(response) > 1+causeMax {
		return kind
	}
	return moduleError{kind, string(response[1:])}
}
