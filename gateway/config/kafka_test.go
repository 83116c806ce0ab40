package config_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gongji/gateway/config"
)

// TestValidateKafka: a login or TLS that cannot work is named with its field; the good ones pass.
func TestValidateKafka(t *testing.T) {
	scram := config.KafkaSASL{Mechanism: config.SASLSCRAM512, User: "gongji-110000", PasswordFile: "p"}
	plain := config.KafkaSASL{Mechanism: config.SASLPlain, User: "u", PasswordFile: "p"}
	for field, wrong := range map[string][]config.Kafka{
		"kafka.tls":            {{TLS: config.KafkaTLS{CertFile: "c"}}, {TLS: config.KafkaTLS{KeyFile: "k"}}},
		"kafka.sasl.user":      {{SASL: config.KafkaSASL{Mechanism: config.SASLSCRAM256, PasswordFile: "p"}}},
		"kafka.sasl.mechanism": {{SASL: config.KafkaSASL{Mechanism: "SCRAM", User: "u", PasswordFile: "p"}}, {SASL: plain}},
		"kafka.sasl.password_file": {
			{SASL: config.KafkaSASL{Mechanism: config.SASLSCRAM256, User: "u"}},
		},
		"": {{SASL: scram}, {SASL: plain, TLS: config.KafkaTLS{CAFile: "ca"}}},
	} {
		for _, k := range wrong {
			c, err := config.Load(sample)
			if err != nil {
				t.Fatal(err)
			}
			c.Kafka.TLS, c.Kafka.SASL = k.TLS, k.SASL
			err = c.Validate()
			if (field == "") != (err == nil) || err != nil && !strings.Contains(err.Error(), "\n  "+field+": ") {
				t.Errorf("%+v: %v, want a line for %q", k, err, field)
			}
		}
	}
}

// TestKafkaFilesBesideTheConfiguration: relative paths are looked for beside the configuration, as all others.
func TestKafkaFilesBesideTheConfiguration(t *testing.T) {
	raw, err := os.ReadFile(sample)
	if err != nil {
		t.Fatal(err)
	}
	text := strings.Replace(string(raw), `password_file: "" `, `password_file: secret/kafka `, 1)
	text = strings.Replace(text, "mechanism: \"\"", "mechanism: scram-sha-512", 1)
	text = strings.Replace(text, "user: \"\"", "user: gongji", 1)
	path := filepath.Join(t.TempDir(), "gateway.yaml")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	c, err := config.Load(path)
	if want := filepath.Join(filepath.Dir(path), "secret", "kafka"); err != nil || c.Kafka.SASL.PasswordFile != want {
		t.Errorf("%s, %v, want %s", c.Kafka.SASL.PasswordFile, err, want)
	}
}
