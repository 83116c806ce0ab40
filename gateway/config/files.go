package config

// This file lists the files and folders that a configuration names, and writes a configuration for another node.

import (
	"bytes"
	"fmt"
	"path/filepath"

	yamlv3 "go.yaml.in/yaml/v3"

	"gongji/internal/yamltext"
)

// SharedFiles returns the settings that name a file which every node of the region may have, by a name that suits a
// copy of that file.
func (c *Config) SharedFiles() map[string]*string {
	return map[string]*string{
		"s3.yaml": &c.Backup.S3File, "second-s3.yaml": &c.Backup.SecondS3File, "directory.json": &c.Directory.File,
		"rules.yaml": &c.RulesFile, "operators.json": &c.Operators.File, "setup.json": &c.SetupFile,
		"traces-ca.pem": &c.Traces.CAFile, "notices-ca.pem": &c.Notices.CAFile, "national.secrets": &c.National.SecretsFile,
		"ca.crt": &c.TLS.CAFile, "platforms-ca.crt": &c.APITLS.ClientCAFile, "operators-ca.crt": &c.AdminTLS.ClientCAFile,
		"tokens-ca.crt": &c.Operators.CAFile, "tokens.crl": &c.Operators.CRLFile,
		"api.crt": &c.APITLS.CertFile, "api.key": &c.APITLS.KeyFile,
		"admin.crt": &c.AdminTLS.CertFile, "admin.key": &c.AdminTLS.KeyFile,
		"front.crt": &c.Front.CertFile, "front.key": &c.Front.KeyFile, "front-ca.crt": &c.Front.ClientCAFile,
		"kafka-ca.pem": &c.Kafka.TLS.CAFile, "kafka.crt": &c.Kafka.TLS.CertFile, "kafka.key": &c.Kafka.TLS.KeyFile,
		"kafka-password": &c.Kafka.SASL.PasswordFile, "people.json": &c.Adapter.PeopleFile,
		"postgres.connection": &c.Adapter.Postgres.ConnectionFile, "mysql.connection": &c.Adapter.MySQL.ConnectionFile,
		"core-ca.pem": &c.Adapter.REST.CAFile, "core.crt": &c.Adapter.REST.CertFile, "core.key": &c.Adapter.REST.KeyFile,
		"core.secret": &c.Adapter.REST.Sign.SecretFile,
	}
}

// MakePathsAbsolute resolves the relative paths of a configuration against a folder.
func (c *Config) MakePathsAbsolute(dir string) {
	paths := []*string{
		&c.DataDir, &c.Keys.Dir, &c.Keys.KEKFile, &c.Keys.PassphraseFile, &c.Keys.PINFile, &c.Keys.OfficerPINFile,
		&c.Payments.ArchiveDir, &c.Audit.ArchiveDir, &c.Evidence.ArchiveDir, &c.TLS.CertFile, &c.TLS.KeyFile,
	}
	for _, p := range c.SharedFiles() {
		paths = append(paths, p)
	}
	for _, target := range []*string{&c.Backup.Target, &c.Backup.SecondTarget} {
		if isFolder(*target) {
			paths = append(paths, target)
		}
	}
	for _, p := range paths {
		if *p != "" && !filepath.IsAbs(*p) {
			*p = filepath.Join(dir, *p)
		}
	}
}

// EncodeChanges is like Encode, but omits every setting that has its default, so that the file stays short and follows
// the defaults of later releases.
func (c Config) EncodeChanges() ([]byte, error) {
	var own, usual yamlv3.Node
	err := own.Encode(c)
	if err == nil {
		err = usual.Encode(Default())
	}
	if err != nil {
		return nil, fmt.Errorf("config: %w", err)
	}
	dropEqual(&own, &usual)
	yamltext.Quote(&own)
	return yamlv3.Marshal(&own)
}

// dropEqual removes the keys from a mapping that have the same value in another.
func dropEqual(own, usual *yamlv3.Node) {
	others := map[string]*yamlv3.Node{}
	for i := 0; i+1 < len(usual.Content); i += 2 {
		others[usual.Content[i].Value] = usual.Content[i+1]
	}
	var kept []*yamlv3.Node
	for i := 0; i+1 < len(own.Content); i += 2 {
		value, other := own.Content[i+1], others[own.Content[i].Value]
		if other != nil && haveSameValue(value, other) {
			continue
		}
		if other != nil && value.Kind == yamlv3.MappingNode {
			dropEqual(value, other)
		}
		kept = append(kept, own.Content[i], value)
	}
	own.Content = kept
}

func haveSameValue(a, b *yamlv3.Node) bool {
	x, err := yamlv3.Marshal(a)
	y, failed := yamlv3.Marshal(b)
	return err == nil && failed == nil && bytes.Equal(x, y)
}
