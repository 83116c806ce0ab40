package setup

// This file has the token with which a new node joins.

import (
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/hex"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"time"

	"gongji/crypto"
	"gongji/gateway/internal/formats/papers"
	"gongji/gateway/internal/fsm/access"
)

const tokenBytes = 16 // of the pin, and of the secret

// Token tells a new node whom to call and how to recognize it, and proves that the node was invited.
type Token struct {
	Addr   string // the admin address of a node of the region
	Node   string // the ID of the new node
	Anchor string // pins the key of the last certificate that Addr presents, which is normally the online CA's
	Secret string
}

var tokenForm = regexp.MustCompile(`^([^/\s]+:\d+)/([\w.-]+)/([0-9a-f]{32})/([0-9a-f]{32})$`)

// NewToken creates a token for a server with this chain of certificates.
func NewToken(addr, node string, chain []*x509.Certificate) Token {
	return Token{addr, node, anchorOf(chain[len(chain)-1]), hex.EncodeToString(papers.NewSecret(tokenBytes))}
}

// ParseToken reports whether a text is a token. It accepts what copying adds: white space, line breaks, quotation
// marks, and the printed command before the token.
func ParseToken(text string) (Token, bool) {
	if _, token, found := strings.Cut(text, "region join "); found {
		text = token
	}
	m := tokenForm.FindStringSubmatch(papers.TidyPasted(text))
	if m == nil {
		return Token{}, false
	}
	return Token{m[1], m[2], m[3], m[4]}, true
}

// String returns the token as people pass it on.
func (t Token) String() string { return fmt.Sprintf("%s/%s/%s/%s", t.Addr, t.Node, t.Anchor, t.Secret) }

// DigestOf returns what the region stores of a token. The token works only for the node that it names.
func DigestOf(d crypto.Digester, node, secret string) [crypto.HashSize]byte {
	return d.Sum([]byte("gongji node token v1\x00" + node + "\x00" + secret))
}

func anchorOf(c *x509.Certificate) string {
	sum := sha256.Sum256(c.RawSubjectPublicKeyInfo)
	return hex.EncodeToString(sum[:tokenBytes])
}

var errPin = &RefusalError{Reason: WrongFingerprint, Text: tell(
	"the server is not the one that issued this token: check the address in the token, or ask for a new token",
	"该服务器不是签发此令牌的服务器：请核对令牌中的地址，或索取新令牌")}

// verifyServer checks that the server's certificate leads to the pinned key.
func (t Token) verifyServer(state tls.ConnectionState, host string, now time.Time) error {
	options := x509.VerifyOptions{
		Roots: x509.NewCertPool(), Intermediates: x509.NewCertPool(), DNSName: host, CurrentTime: now,
	}
	for _, c := range state.PeerCertificates {
		if options.Intermediates.AddCert(c); anchorOf(c) == t.Anchor {
			options.Roots.AddCert(c)
		}
	}
	_, err := state.PeerCertificates[0].Verify(options)
	if _, unknown := errors.AsType[x509.UnknownAuthorityError](err); unknown {
		return errPin
	}
	return err
}

// RefuseToken explains one of the reasons in package access.
func RefuseToken(reason string) *RefusalError {
	why := map[string][2]string{
		access.TokenUnknown: {"is unknown, or a newer one has replaced it", "无效，或已被新令牌取代"},
		access.TokenExpired: {"has expired", "已过期"},
		access.TokenReused:  {"was already used by a node with other keys", "已被持有其他密钥的节点使用"},
	}[reason]
	return &RefusalError{Reason: reason, Text: tell(
		"The token "+why[0]+". Get a new one by repeating the command that printed it.",
		"令牌"+why[1]+"。请重新执行输出该令牌的命令，获取新令牌。")}
}

// Check rejects keys that cannot be used.
func (k NodeKeys) Check(suite crypto.Suite) error {
	_, unusable := suite.Wrapper(k.Seal)
	if _, err := x509.ParsePKIXPublicKey(k.TLS); err != nil || unusable != nil {
		return refuse("malformed", "The node's public keys are invalid. Run gateway region join in an empty folder.",
			"节点的公钥无效。请在空目录中执行 gateway region join。")
	}
	return nil
}
