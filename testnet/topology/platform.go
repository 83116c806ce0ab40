package topology

// This file makes the platform of the load generator, which signs its requests and connects over mutual TLS.
//
// The plain listener stays open for curl and the demo scenario. The platform therefore uses each node's listener for
// fronts, which requires a client certificate and serves the same API.

import (
	"context"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"time"

	yaml "go.yaml.in/yaml/v3"

	"gongji/crypto/sm/emm"
	"gongji/gateway/client"
	"gongji/gateway/config"
)

const (
	platformName     = "testnet-load" // of the platform and of its key
	quietName        = "testnet-quiet"
	platformFolder   = "platform"
	securePortOffset = 3 // from the port of a node's API
	idlePerNode      = 4096
	connectMax       = 30 * time.Second // Hundreds of clients may do their handshakes together.
)

// signingKeyNames has the file of each platform's signing key.
var signingKeyNames = map[string]string{platformName: "signing.key", quietName: "quiet.key"}

// AddPlatform creates the platform's keys and certificates, and adds them to the configuration of each node. It must
// run before the nodes first start. The folder may have been made by release 0.2.0.
func AddPlatform(l Layout, plan Plan, now time.Time) error {
	return addPlatforms(l, plan, now, platformName)
}

// AddTwoPlatforms is AddPlatform with a second, quiet platform. It has its own name and signing key, and shares the
// certificate of the first.
func AddTwoPlatforms(l Layout, plan Plan, now time.Time) error {
	return addPlatforms(l, plan, now, platformName, quietName)
}

func addPlatforms(l Layout, plan Plan, now time.Time, names ...string) error {
	dir := filepath.Join(l.Dir, platformFolder)
	server := filepath.Join(dir, "server")
	if err := os.MkdirAll(server, 0o700); err != nil {
		return fmt.Errorf("topology: %w", err)
	}
	ca, err := newAuthority(dir, "testnet platforms", now)
	if err != nil {
		return err
	}
	err = errors.Join(ca.issueCertificate(dir, platformName), ca.issueCertificate(server, "gateway"))
	if err != nil {
		return err
	}
	_, digest, err := readPlatformCertificate(dir)
	if err != nil {
		return err
	}
	var platforms []Settings
	for _, name := range names {
		key, failed := emm.New().Generate()
		if failed != nil {
			return failed
		}
		if err = WriteFile(filepath.Join(dir, signingKeyNames[name]), key.Bytes()); err != nil {
			return err
		}
		platforms = append(platforms, Settings{
			"key_id": name, "platform": name, "role": config.RolePlatform, "for": []string{client.ForAll},
			"public": base64.StdEncoding.EncodeToString(key.Public()), "certificate_digest": digest,
		})
	}
	relative := filepath.Join("..", "..", platformFolder)
	return EditConfigs(l, plan, func(n Node) Settings {
		return Settings{
			"listen": Settings{"api_front": secureAddress(n.API)},
			"front": config.Front{
				CertFile: filepath.Join(relative, "server", certName), KeyFile: filepath.Join(relative, "server", keyName),
				ClientCAFile: filepath.Join(relative, caName), Pins: []string{digest},
			},
			"platforms": platforms,
		}
	})
}

// Settings are keys of a configuration file with their values.
type Settings = map[string]any

// EditConfigs sets keys in each node's configuration file. A section given as Settings keeps its other keys. No default
// is added, so a file of an earlier release stays valid for that release.
func EditConfigs(l Layout, plan Plan, changes func(n Node) Settings) error {
	for _, n := range plan.Nodes() {
		file := Settings{}
		raw, err := os.ReadFile(l.Config(n.ID))
		if err = errors.Join(err, yaml.Unmarshal(raw, &file)); err != nil {
			return fmt.Errorf("topology: %w", err)
		}
		for key, value := range changes(n) {
			section, exists := file[key].(Settings)
			if changed, ok := value.(Settings); ok && exists {
				maps.Copy(section, changed)
			} else {
				file[key] = value
			}
		}
		if raw, err = yaml.Marshal(file); err != nil {
			return fmt.Errorf("topology: %w", err)
		}
		if err = WriteFile(l.Config(n.ID), raw); err != nil {
			return err
		}
	}
	return nil
}

// secureAddress returns the address of the TLS listener that belongs to an API address, or "" for an invalid address.
func secureAddress(api string) string { return addToPort(api, securePortOffset) }

// addToPort returns an address with a higher port, or "" for an invalid address.
func addToPort(api string, offset uint16) string {
	a, err := netip.ParseAddrPort(api)
	if err != nil {
		return ""
	}
	return netip.AddrPortFrom(a.Addr(), a.Port()+offset).String()
}

func readPlatformCertificate(dir string) (tls.Certificate, string, error) {
	pair, err := tls.LoadX509KeyPair(filepath.Join(dir, certName), filepath.Join(dir, keyName))
	if err != nil {
		return pair, "", fmt.Errorf("topology: the platform's certificate: %w", err)
	}
	digest := sha256.Sum256(pair.Leaf.RawSubjectPublicKeyInfo)
	return pair, hex.EncodeToString(digest[:]), nil
}

// PlatformOptions returns the options, without Nodes, of a client that signs each request and uses mutual TLS. The
// client takes the plain addresses of the session, because the nodes name their leader by that address. The error
// matches fs.ErrNotExist if the folder has no platform.
func PlatformOptions(l Layout) (client.Options, error) { return platformOptions(l, platformName) }

// QuietPlatformOptions is PlatformOptions for the second platform of AddTwoPlatforms.
func QuietPlatformOptions(l Layout) (client.Options, error) { return platformOptions(l, quietName) }

func platformOptions(l Layout, name string) (client.Options, error) {
	dir, suite := filepath.Join(l.Dir, platformFolder), emm.New()
	secret, err := os.ReadFile(filepath.Join(dir, signingKeyNames[name]))
	if err != nil {
		return client.Options{}, fmt.Errorf("topology: %w", err)
	}
	key, err := suite.Private(secret)
	if err != nil {
		return client.Options{}, fmt.Errorf("topology: the platform's signing key: %w", err)
	}
	pair, digest, err := readPlatformCertificate(dir)
	if err != nil {
		return client.Options{}, err
	}
	ca, err := os.ReadFile(filepath.Join(dir, caName))
	if err != nil {
		return client.Options{}, fmt.Errorf("topology: %w", err)
	}
	dialer := tls.Dialer{
		NetDialer: &net.Dialer{Timeout: connectMax},
		Config: &tls.Config{
			Certificates: []tls.Certificate{pair}, RootCAs: x509.NewCertPool(), MinVersion: tls.VersionTLS13,
		},
	}
	dialer.Config.RootCAs.AppendCertsFromPEM(ca)
	transport := &http.Transport{
		MaxIdleConnsPerHost: idlePerNode, IdleConnTimeout: time.Minute,
		DialContext: func(ctx context.Context, network, api string) (net.Conn, error) {
			return dialer.DialContext(ctx, network, secureAddress(api))
		},
	}
	return client.Options{
		HTTP: &http.Client{Transport: frontTransport{transport, digest}},
		Hash: func(data []byte) [32]byte { return suite.Sum(data) },
		Sign: func(message []byte) (string, []byte, error) {
			signature, failed := key.Sign(message)
			return name, signature, failed
		},
	}, nil
}

// frontTransport names the client's certificate in each request, as the listener for fronts requires.
type frontTransport struct {
	*http.Transport

	digest string
}

// RoundTrip sends a copy of the request with the header.
func (t frontTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	r.Header.Set("Gongji-Client-Cert-Digest", t.digest)
	return t.Transport.RoundTrip(r)
}
