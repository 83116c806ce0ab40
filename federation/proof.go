package federation

// This file proves to others that a region signed one message.

import (
	"container/list"
	"slices"
	"sync"
)

// Proof makes the proof of message i. For an i outside the parcel it is empty, and proves nothing.
func (o *Opened) Proof(h Hash, i int) Proof { return o.Prover(h)(i) }

// Prover is Proof for several messages of one parcel: it hashes the tree once, when the first is asked for.
func (o *Opened) Prover(h Hash) func(i int) Proof {
	levels := sync.OnceValue(func() tree { return hashTree(h, o.Leaves) })
	return func(i int) Proof {
		if i < 0 || i >= len(o.Messages) || len(o.Leaves) != len(o.Messages) {
			return Proof{}
		}
		m := &o.Messages[i]
		return Proof{
			Header: slices.Clone(o.Raw), Signature: slices.Clone(o.Signature),
			Index: uint32(i), Count: o.Header.Count, Path: levels().pathOf(i),
			Class: m.Class, Number: m.Number, Chain: m.Chain, ID: m.ID, Salt: m.Salt, Body: slices.Clone(m.Body),
			PersonsSalt: m.PersonsSalt, PersonsDigest: m.PersonsDigest,
		}
	}
}

// Blind returns the proof without the salt of the persons, for a third region: with the salt
// somebody could guess an identity number and compare it with the digest. It proves as much as
// before.
func (p Proof) Blind() Proof {
	p.PersonsSalt = [SaltSize]byte{}
	return p
}

// VerifyProof checks that a region signed the message in p: form, the sender's key in the directory
// (known, not revoked, valid at the header's time), signature, and the path from the leaf. It
// returns the header, whose From is who signed and whose To is whom they told. Error:
// *RefusedError.
func VerifyProof(dir *Directory, s Sealer, p Proof) (Header, error) {
	return verifyProof(dir, s, nil, p)
}

func verifyProof(dir *Directory, s Sealer, cache *RootCache, p Proof) (Header, error) {
	if !validProof(&p) {
		return Header{}, refuse(RefusedMalformed, "proof")
	}
	h, key, err := headerWithKey(dir, p.Header)
	if err != nil {
		return Header{}, err
	}
	// The path costs a few hashes, the signature a hundred times that: the cheap check first.
	m := p.message()
	if p.Count != h.Count || !VerifyPath(s.Hash, Leaf(s.Hash, &m), p.Index, p.Count, p.Path, h.Root) {
		return Header{}, refuse(RefusedProof, string(h.From))
	}
	if err := signatureRefusal(cache.checkSignature(s, key.Public, p.Header, p.Signature), &h); err != nil {
		return Header{}, err
	}
	return h, nil
}

// RootCache remembers which headers' signatures were found good, so that many proofs from one
// parcel cost one signature check. It is keyed by public key, header and signature,
// filled only after success, and bounded: the least recently used goes. The directory is asked
// every time, so a key revoked later is refused at once. Safe for concurrent use.
type RootCache struct {
	s     Sealer
	limit int

	mu   sync.Mutex
	seen map[signedHeader]*list.Element
	used *list.List // front: last used
}

type signedHeader struct{ public, header, signature string }

// NewRootCache makes a cache of at most limit headers (at least 1), about 500 bytes each.
func NewRootCache(s Sealer, limit int) *RootCache {
	return &RootCache{s: s, limit: max(limit, 1), seen: map[signedHeader]*list.Element{}, used: list.New()}
}

// VerifyProof is VerifyProof with the signature checked through the cache.
func (c *RootCache) VerifyProof(dir *Directory, p Proof) (Header, error) {
	return verifyProof(dir, c.s, c, p)
}

// Len is how many headers are remembered.
func (c *RootCache) Len() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.used.Len()
}

// checkSignature checks the signature of header under public; c may be nil.
func (c *RootCache) checkSignature(s Sealer, public, header, signature []byte) error {
	if c == nil {
		return s.Verify(public, headerMessage(header), signature)
	}
	key := signedHeader{string(public), string(header), string(signature)}
	if c.hasVerified(key) {
		return nil
	}
	if err := s.Verify(public, headerMessage(header), signature); err != nil {
		return err
	}
	c.addVerified(key)
	return nil
}

func (c *RootCache) hasVerified(key signedHeader) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	e, ok := c.seen[key]
	if ok {
		c.used.MoveToFront(e)
	}
	return ok
}

func (c *RootCache) addVerified(key signedHeader) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if _, ok := c.seen[key]; ok {
		return
	}
	c.seen[key] = c.used.PushFront(key)
	for c.used.Len() > c.limit {
		if k, ok := c.used.Remove(c.used.Back()).(signedHeader); ok {
			delete(c.seen, k)
		}
	}
}

// VerifyHeader checks that a region signed a header: form, the sender's key in the directory (known, not revoked, valid
// at the header's time), signature. A header with an ack is a receipt. Error: *RefusedError.
func VerifyHeader(dir *Directory, s Sealer, header, signature []byte) (Header, error) {
	h, key, err := headerWithKey(dir, header)
	if err != nil {
		return Header{}, err
	}
	if err := signatureRefusal(s.Verify(key.Public, headerMessage(header), signature), &h); err != nil {
		return Header{}, err
	}
	return h, nil
}

// headerWithKey decodes a header and finds its signing key, if a member sent it.
func headerWithKey(dir *Directory, header []byte) (Header, Key, error) {
	h, err := DecodeHeader(header)
	if err != nil {
		return Header{}, Key{}, err
	}
	if _, ok := dir.Member(h.From); !ok {
		return Header{}, Key{}, refuse(RefusedSenderUnknown, string(h.From))
	}
	key, err := signerOf(dir, &h)
	return h, key, err
}
