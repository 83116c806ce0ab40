// Package sdf uses a certified cryptographic device through its vendor's GM/T 0018 library (SDF). Its Device is a
// keyfile.Device. A program that imports this package is linked dynamically, so only gateway-sdf does.
//
// The library is not trusted to be correct. Input passes the checks of crypto/sm before it reaches C code, and results
// are checked before they are returned. Error codes are never interpreted: after a failure, an input that is known to
// be good tells bad data from a broken device. No operation falls back to software.
package sdf

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"gongji/crypto"
	"gongji/crypto/keyfile"
)

const (
	watchEvery   = 500 * time.Millisecond
	openTimeouts = 10 // The first connection may take this many times Config.Timeout.
)

// Device is an open device. It is safe for concurrent use.
type Device struct {
	conf  Config
	suite crypto.Suite
	pool  *pool
	pin   pinGuard
	name  string
	// own is the known-good input of this process, and the key with which it protects software keys.
	own    wrappedKey
	signed *verification // the known-good input of Verify
	pairs  sync.Map      // the *pair of each use that was loaded last, for MeasurePair

	mu       sync.Mutex
	outage   error
	suspects map[testedKey]error // the keys whose use has failed, each with the result of its last test
}

var _ keyfile.Device = (*Device)(nil)

// testedKey is a key that can be tried with a known-good input.
type testedKey interface{ test(s *session) error }

// Open loads the library and connects to the device. It does not use the PIN yet. Errors: ErrSetup, crypto.ErrAway.
func Open(c Config, suite crypto.Suite) (*Device, error) {
	if err := c.Validate(); err != nil {
		return nil, err
	}
	d := &Device{conf: c, suite: suite, name: c.Library, suspects: map[testedKey]error{}}
	lib, err := loadLibrary(&d.conf)
	if err != nil {
		return nil, err
	}
	d.pin = pinGuard{conf: &d.conf, accepted: map[uint32]string{}, rejected: map[uint32]string{}}
	if err = d.CheckPIN(); err != nil {
		return nil, err
	}
	if d.signed, err = signSample(suite); err != nil {
		return nil, err
	}
	d.pool = newPool(lib, &d.conf)
	ctx, cancel := context.WithTimeout(context.Background(), openTimeouts*c.Timeout)
	defer cancel()
	d.pool.awaitConnection(ctx, nil)
	model, err := attempt(ctx, d.pool, readModel)
	if d.name += model; err == nil {
		d.own, err = attempt(ctx, d.pool, (*session).newWrappedKey)
	}
	if err != nil {
		d.Close()
		return nil, d.blame(err)
	}
	return d, nil
}

func readModel(s *session) (string, error) {
	if info := new(deviceInfo); s.lib.deviceInfo != nil && s.lib.deviceInfo(s.handle, info) == 0 {
		return " (" + info.String() + ")", nil
	}
	return "", nil
}

// Close ends the sessions. Call it once.
func (d *Device) Close() { d.pool.close() }

// String returns the library's path, with the vendor, model and serial number if the device reports them.
func (d *Device) String() string { return d.name }

// blame turns every error that does not reject the caller's input into an outage that names the device.
func (d *Device) blame(err error) error {
	switch {
	case err == nil, errors.Is(err, crypto.ErrOpen), errors.Is(err, crypto.ErrSignature):
		return err
	case errors.Is(err, crypto.ErrKey):
		return explain(ErrSetup, err, "the cryptographic device %s", "密码设备 %s", d.name)
	}
	return explain(crypto.ErrAway, err, "the cryptographic device %s is unavailable", "密码设备 %s 不可用", d.name)
}

// call runs work within Config.Timeout. During a known outage, it fails immediately.
func call[T any](d *Device, work func(*session) (T, error)) (T, error) {
	d.mu.Lock()
	err := d.outage
	d.mu.Unlock()
	var result T
	if err == nil {
		result, err = attemptTwice(d.pool, work)
	}
	return result, d.blame(err)
}

func withoutResult(work func(*session) error) func(*session) (struct{}, error) {
	return func(s *session) (struct{}, error) { return struct{}{}, work(s) }
}

// useKey is call for a loaded key. After a failure, Watch tests that key until it works again.
func (d *Device) useKey(k testedKey, work func(*session) ([]byte, error)) ([]byte, error) {
	result, err := call(d, work)
	if errors.Is(err, crypto.ErrAway) {
		d.mu.Lock()
		defer d.mu.Unlock()
		if _, known := d.suspects[k]; !known {
			d.suspects[k] = nil
		}
	}
	return result, err
}

func (d *Device) noteTest(k testedKey, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if _, known := d.suspects[k]; known && err != nil {
		d.suspects[k] = err
	} else {
		delete(d.suspects, k)
	}
}

// Health returns the result of the last tests of Watch. A caller's input never affects it.
func (d *Device) Health() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	err := d.outage
	for _, failed := range d.suspects {
		if err == nil {
			err = failed
		}
	}
	return d.blame(err)
}

// Watch tests the device until ctx ends, and reconnects it. It returns an error when all sessions hang. The process
// must then exit, because nothing else frees them.
func (d *Device) Watch(ctx context.Context, logger *slog.Logger) error {
	ticker := time.NewTicker(watchEvery)
	defer ticker.Stop()
	for wasHealthy := true; ; {
		select {
		case <-ctx.Done():
			return nil
		case <-ticker.C:
		}
		if err := d.testAll(); err != nil { //nolint:contextcheck // A call into C cannot be cancelled.
			return err
		}
		err := d.Health()
		if err != nil && wasHealthy {
			logger.ErrorContext(ctx, "the cryptographic device is unavailable", slog.String("error", err.Error()))
		} else if err == nil && !wasHealthy {
			logger.InfoContext(ctx, "the cryptographic device works again", slog.String("device", d.name))
		}
		wasHealthy = err == nil
	}
}

func (d *Device) testAll() error {
	before := d.pool.finished.Load()
	_, outage := attemptTwice(d.pool, withoutResult(d.own.test))
	d.mu.Lock()
	suspects := slices.Collect(maps.Keys(d.suspects))
	d.mu.Unlock()
	for i := 0; i < len(suspects) && outage == nil; i++ {
		_, err := attemptTwice(d.pool, withoutResult(suspects[i].test))
		d.noteTest(suspects[i], err)
	}
	d.mu.Lock()
	d.outage = outage
	d.mu.Unlock()
	if errors.Is(outage, errHung) && len(d.pool.idle) == 0 && d.pool.finished.Load() == before {
		return d.blame(newError(errHung, "all sessions hang, so check the device and restart gateway-sdf",
			"所有会话均无响应，请检查设备并重启 gateway-sdf"))
	}
	return nil
}

// NewKey implements keyfile.Device. It returns crypto.ErrFull if no spare key pair is left.
func (d *Device) NewKey(use crypto.Use, isUsed func(crypto.Public) bool) (crypto.Public, []byte, error) {
	if use == crypto.UseData {
		k, err := call(d, func(s *session) (wrappedKey, error) {
			if err := d.own.test(s); err != nil { // The device must still have the key-encryption key of the others.
				return wrappedKey{}, err
			}
			return s.newWrappedKey()
		})
		return nil, k.encode(), err
	}
	if !slices.Contains(d.PairUses(), use) {
		return nil, nil, crypto.ErrUse
	}
	return d.takeSpare(use, isUsed)
}

// LoadKey implements keyfile.Device.
func (d *Device) LoadKey(use crypto.Use, public crypto.Public, reference []byte) (keyfile.DeviceKey, error) {
	if use == crypto.UseData {
		return d.loadDataKey(reference)
	}
	return d.loadPair(use, public, reference)
}

// isRejected reports whether the device fails at some work, although it handles a known-good input. It tries twice, so
// that a single glitch is not blamed on the input.
func isRejected(s *session, work, knownGood func(*session) error) (bool, error) {
	for range 2 {
		if err := work(s); !errors.Is(err, errFault) {
			return false, err
		}
		if err := knownGood(s); err != nil {
			return false, err
		}
	}
	return true, nil
}

// otherUses has the methods of keyfile.DeviceKey that do not fit a key's use.
type otherUses struct{}

func (otherUses) Sign([]byte) ([]byte, error)      { return nil, crypto.ErrNoKey }
func (otherUses) Unwrap([]byte) ([]byte, error)    { return nil, crypto.ErrNoKey }
func (otherUses) Seal(_, _ []byte) ([]byte, error) { return nil, crypto.ErrNoKey }
func (otherUses) Open(_, _ []byte) ([]byte, error) { return nil, crypto.ErrNoKey }
