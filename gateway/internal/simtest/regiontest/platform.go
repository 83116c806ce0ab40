package regiontest

// This file makes platforms that sign requests.

import (
	"context"
	"encoding/hex"
	"fmt"
	"time"

	"gongji/crypto"
	"gongji/gateway/client"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/ledger"
)

// Platform is a platform with a signing key, registered at a region.
type Platform struct {
	Name, KeyID string
	Key         crypto.Private

	r *Region
	n int
}

// RegisterPlatform registers a platform at the region.
func (r *Region) RegisterPlatform(ctx context.Context, name string) (*Platform, error) {
	key, err := r.Sealer.suite.Generate()
	if err != nil {
		return nil, err
	}
	p := &Platform{Name: name, KeyID: "key-" + name, Key: key, r: r}
	_, err = r.Put(ctx, &access.RegisterPlatform{Platform: access.PlatformKey{
		ID: p.KeyID, Platform: name, Region: string(r.Code), Public: key.Public(), Roles: []string{"all"},
	}})
	return p, err
}

// NewKey makes a signing key that is registered nowhere.
func (f *Federation) NewKey() (crypto.Private, error) { return f.Root.suite.Generate() }

// SignRequest signs a request with a new id and nonce, and returns it as the HTTP API hands it on.
func (p *Platform) SignRequest(method, target string, body []byte) (ledger.Request, error) {
	p.n++
	at := p.r.clock().UTC().Truncate(time.Second)
	s := &access.SignedRequest{
		Method: method, Target: target, Time: client.FormatTime(at), Nonce: fmt.Sprintf("nonce-%s-%08d", p.Name, p.n),
		Body: p.r.Sealer.suite.Sum(body),
	}
	k := ledger.Request{Platform: p.Name, ID: fmt.Sprintf("%s-%d", p.Name, p.n), Digest: s.Body}
	var err error
	s.Signature, err = p.Key.Sign([]byte(s.Method + "\n" + s.Target + "\n" + s.Time + "\n" + s.Nonce + "\n" +
		hex.EncodeToString(s.Body[:]) + "\n"))
	k.Auth = &access.RequestAuth{Key: p.KeyID, At: at, Attempt: uint64(p.n), Request: s} //nolint:gosec // counts from 1
	copy(k.Auth.Nonce[:], s.Nonce[len(s.Nonce)-16:])
	return k, err
}
