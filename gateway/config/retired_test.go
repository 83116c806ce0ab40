package config_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gongji/gateway/config"
	"gongji/internal/bilingual"
)

// TestRetiredKeys: a node starts if today's behavior is the same or stricter, and otherwise names the upgrade
// step. A restore reads every value, and writes a file that the node accepts.
func TestRetiredKeys(t *testing.T) {
	t.Parallel()
	for value, isHarmless := range map[string]bool{
		"": true, `""`: true, `"1.3"`: true, "1.3": true, `"1.2"`: true, `"1.4"`: false, "[1]": false,
	} {
		path := filepath.Join(t.TempDir(), "gateway.yaml")
		save := func(text string) {
			if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		save(strings.Replace(readFile(t, sample), "\n\naudit:", "\n  min_tls: "+value+"\n\naudit:", 1))
		_, err := config.Load(path)
		if (err == nil) != isHarmless || err != nil && !namesStep(err) {
			t.Errorf("%s: %v", value, err)
		}
		c, err := config.LoadForRestore(path)
		if got := c.ListRetired(); err != nil || len(got) != 1 || c.AdminTLS.MinTLS != "" || c.RejectMisleading() != nil {
			t.Fatalf("%s: a restore finds %v, %v", value, got, err)
		}
		c, err = config.Read(path) // as the restore of a whole region does
		text, failed := c.EncodeChanges()
		save(string(text))
		if c, unread := config.Load(path); errors.Join(err, failed, unread) != nil || len(c.ListRetired()) > 0 {
			t.Errorf("%s: after a restore: %v, %v", value, c.ListRetired(), errors.Join(err, failed, unread))
		}
	}
}

// TestApproveImportsIsRetired: a node starts with either value, because dual control is always on.
func TestApproveImportsIsRetired(t *testing.T) {
	t.Parallel()
	for _, value := range []string{"true", "false"} {
		path := filepath.Join(t.TempDir(), "gateway.yaml")
		text := strings.Replace(readFile(t, sample), "\n\nadmin_tls:", "\n  approve_imports: "+value+"\n\nadmin_tls:", 1)
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if c, err := config.Load(path); err != nil || len(c.ListRetired()) != 1 {
			t.Errorf("%s: %v, %v", value, c.ListRetired(), err)
		}
	}
}

// TestPairTopicsAreRetired: a node starts with the settings of 0.6.0 unless it has asked for topics of its own.
func TestPairTopicsAreRetired(t *testing.T) {
	t.Parallel()
	for value, isHarmless := range map[string]bool{"[]": true, "": true, `["310000"]`: false, "[310000]": false} {
		path := filepath.Join(t.TempDir(), "gateway.yaml")
		text := strings.NewReplacer("\n  replicas:", "\n  pair_topics: "+value+"\n  replicas:",
			"\n  resend_after:", "\n  heartbeat: 2s\n  unreachable_after: 9s\n  resend_after:").Replace(readFile(t, sample))
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := config.Load(path); (err == nil) != isHarmless {
			t.Errorf("%s: %v", value, err)
		}
		if c, err := config.LoadForRestore(path); err != nil || len(c.ListRetired()) != 3 {
			t.Errorf("%s: a restore finds %v, %v", value, c.ListRetired(), err)
		}
	}
}

func namesStep(err error) bool {
	text := bilingual.Describe(err)
	return errors.Is(err, config.ErrInvalid) && strings.Contains(text.EN, ": admin_tls.min_tls: ") &&
		strings.Contains(text.EN, "remove the key") && strings.Contains(text.ZH, "请删除此项")
}
