package topology

// This file renews the directory and all certificates. The keys of the first certificate authorities were never stored,
// so new authorities certify the existing keys. The certificates are also valid by the machine's clock.

import (
	"crypto/ecdsa"
	"crypto/tls"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"gongji/crypto/keyfile"
	"gongji/crypto/sm/emm"
	"gongji/federation"
	"gongji/federation/root"
)

// NewestDirectory returns the directory of the data folder, or a newer one that operators have given to a node.
func NewestDirectory(l Layout, plan Plan) (*federation.Directory, error) {
	hash := emm.New().Sum
	newest, err := ReadDirectory(l, hash)
	if err != nil {
		return nil, err
	}
	for _, n := range plan.Nodes() {
		signed, _ := os.ReadFile(filepath.Join(l.Node(n.ID), "data", "directory-in-force.json")) // it may not exist yet
		if d, err := federation.LoadDirectory(hash, signed); err == nil && d.Version() > newest.Version() {
			newest = d
		}
	}
	return newest, nil
}

// GiveInboxes publishes the version after d if that has members without an inbox, as a folder of an earlier release
// may. It reports whether it has.
func GiveInboxes(l Layout, d *federation.Directory, now time.Time) (bool, error) {
	lacking := slices.DeleteFunc(slices.Clone(d.Members()), federation.Member.HasInbox)
	if len(lacking) == 0 {
		return false, nil
	}
	return true, publishAfter(l, d, now, func(data *federation.DirectoryData) error {
		var err error
		for _, m := range lacking {
			err = errors.Join(err, root.SetProtocol(data, m.Code, federation.ProtocolInbox))
		}
		return err
	})
}

// Renew replaces all certificates, and publishes the version after d. Running nodes read the new files automatically.
// The directory is written last, so an interrupted renewal is still due.
func Renew(l Layout, plan Plan, d *federation.Directory, now time.Time) error {
	if err := renewTLS(l, plan, now); err != nil {
		return err
	}
	data, since := root.Next(d, now, now.Add(validFor)), now
	for _, m := range data.Members {
		for _, k := range m.Keys {
			if k.NotBefore.Before(since) {
				since = k.NotBefore
			}
		}
	}
	a, err := newCertifier(since, now)
	if err != nil {
		return err
	}
	data.Authorities, data.RevocationLists = nil, nil
	root.Trust(&data, [][]byte{a.root, a.issuer.Certificate().Raw}, [][]byte{a.list})
	for _, m := range data.Members {
		if err = a.renewKeys(l.Region(string(m.Code)), m); err != nil {
			return err
		}
	}
	ring, err := RootRing(l)
	if err != nil {
		return err
	}
	_, err = signDirectory(l, ring, data)
	return errors.Join(err, ring.Close())
}

// renewKeys gives each of a member's keys a new certificate and a new expiry, unless it is revoked.
func (a *certifier) renewKeys(dir string, m federation.Member) error {
	kek, err := keyfile.ReadKEK(filepath.Join(dir, kekName))
	if err != nil {
		return err
	}
	ring, err := keyfile.Open(filepath.Join(dir, keysName), kek, a.suite)
	if err != nil {
		return err
	}
	ids := make(map[federation.KeyUse]string)
	for _, k := range m.Keys {
		ids[k.Use] = k.ID
	}
	renewed, err := a.certifyKeys(ring, string(m.Code), ids[federation.UseSign], ids[federation.UseSeal])
	for _, fresh := range renewed {
		for i, k := range m.Keys {
			if k.ID == fresh.ID && !k.Revoked {
				m.Keys[i].Certificate, m.Keys[i].NotAfter = fresh.Certificate, fresh.NotAfter
			}
		}
	}
	return errors.Join(err, ring.Close())
}

func renewTLS(l Layout, plan Plan, now time.Time) error {
	holders := map[string][]string{} // folders with a certificate, by the folder of their authority
	for _, n := range plan.Nodes() {
		holders[l.Region(n.Region)] = append(holders[l.Region(n.Region)], l.Node(n.ID))
	}
	if dir := filepath.Join(l.Dir, platformFolder); plan.Platform {
		holders[dir] = []string{dir, filepath.Join(dir, "server")}
	}
	for dir, folders := range holders {
		ca, err := newAuthority(dir, "testnet "+filepath.Base(dir), now)
		for i := 0; i < len(folders) && err == nil; i++ {
			err = ca.renewCertificate(folders[i])
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// renewCertificate keeps the key, because the nodes know a platform by the digest of its key.
func (a *authority) renewCertificate(dir string) error {
	old, err := tls.LoadX509KeyPair(filepath.Join(dir, certName), filepath.Join(dir, keyName))
	if err != nil {
		return fmt.Errorf("topology: renew the certificate in %s: %w", dir, err)
	}
	key, ok := old.PrivateKey.(*ecdsa.PrivateKey)
	if !ok {
		return fmt.Errorf("topology: the testnet did not create the certificate in %s; use --no-upkeep", dir)
	}
	return a.certify(dir, old.Leaf.Subject.CommonName, key)
}
