package trust

// This file lists when the keys, authorities and revocation lists of a directory end.

import (
	"slices"
	"time"

	"gongji/crypto/cert"
	"gongji/federation"
)

// Kind is what expires.
type Kind string

// The kinds of a region's own TLS, which package certkeeper lists.
const (
	KindPlatform Kind = "platform"  // the client certificate of a platform key
	KindOnlineCA Kind = "online_ca" // of the nodes or of the platforms
	KindRootCA   Kind = "root_ca"   // above an online CA
)

// The kinds.
const (
	KindKey       Kind = "key"             // a region's key, with its certificate if it has one
	KindAuthority Kind = "authority"       // an authority's certificate
	KindList      Kind = "revocation_list" // the next one is due

	KindNode          Kind = "node"           // a node's certificate for the other nodes of its region
	KindNodeAuthority Kind = "node_authority" // the authority of those

	KindTLS          Kind = "tls"           // a certificate in one of a node's other files, or of an outside server
	KindTLSAuthority Kind = "tls_authority" // a CA in one of a node's other files
	KindPlatformKey  Kind = "platform_key"  // a platform's key with an end date
	KindPair         Kind = "pair"          // a pair with a last day in the directory
	KindRulesPair    Kind = "rules_pair"    // a pair with a last day in the region's rules
)

// IsReplicated reports whether a kind comes from the region's state, so that the leader knows it best. Each node may
// have its own items of the other kinds.
func (k Kind) IsReplicated() bool {
	return slices.Contains([]Kind{KindKey, KindAuthority, KindList, KindPlatformKey, KindPair, KindRulesPair}, k)
}

// Expiry is when something of the directory, or of a node, ends.
type Expiry struct {
	Kind   Kind
	Region federation.Region // of a key
	Name   string            // a key's id, or the subject of an authority
	Use    federation.KeyUse // of a key
	At     time.Time
}

// DaysLeft is how many days are left, below zero if it is over.
func (e Expiry) DaysLeft(now time.Time) float64 { return e.At.Sub(now).Hours() / 24 }

// Expiries lists what ends: of every member and use the newest key that is not revoked, judged by the shorter of key
// and certificate, since the others are being replaced; every authority; every list. What cannot be read is left out.
func Expiries(data federation.DirectoryData) []Expiry {
	var out []Expiry
	for _, m := range data.Members {
		for _, use := range []federation.KeyUse{federation.UseSign, federation.UseSeal} {
			if k, ok := newestKey(m.Keys, use); ok {
				out = append(out, Expiry{Kind: KindKey, Region: m.Code, Name: k.ID, Use: use, At: endOfKey(k)})
			}
		}
	}
	for _, der := range data.Authorities {
		if c, err := cert.Parse(der); err == nil {
			out = append(out, Expiry{Kind: KindAuthority, Name: c.Subject, At: c.NotAfter})
		}
	}
	for _, der := range data.RevocationLists {
		if l, err := cert.ParseList(der); err == nil {
			out = append(out, Expiry{Kind: KindList, Name: l.Issuer, At: l.NextUpdate})
		}
	}
	return out
}

// newestKey is the key of a use that ends last.
func newestKey(keys []federation.Key, use federation.KeyUse) (federation.Key, bool) {
	var best federation.Key
	for _, k := range keys {
		if k.Use == use && !k.Revoked && k.NotAfter.After(best.NotAfter) {
			best = k
		}
	}
	return best, best.ID != ""
}

func endOfKey(k federation.Key) time.Time {
	c, err := cert.Parse(k.Certificate)
	if err == nil && c.NotAfter.Before(k.NotAfter) {
		return c.NotAfter
	}
	return k.NotAfter
}
