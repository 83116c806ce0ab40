package command_test

import (
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// TestStoredLoginDoesNotReachAnAddedCluster: the old cluster is off, and its address is still in the list.
func TestStoredLoginDoesNotReachAnAddedCluster(t *testing.T) {
	t.Parallel()
	r := newTrial(t)
	r.write("secret", "a password")
	options := []kfake.Opt{
		kfake.EnableSASL(), kfake.EnableACLs(), kfake.Superuser("SCRAM-SHA-512", "admin", "a password"),
	}
	old, other := r.startBroker(options...), r.startBroker(options...)
	var logins atomic.Int64
	other.ControlKey(kmsg.SASLAuthenticate.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
		logins.Add(1)
		return nil, nil, false //nolint:nilnil // The broker then handles the request itself.
	})
	address := old.ListenAddrs()[0]
	r.must(rememberLine + address + " --mechanism scram-sha-512 --user office --password-file @secret " +
		"--admin-user admin --admin-password-file @secret")
	old.Close()
	if said, _ := r.want(rememberLine + address + "," + other.ListenAddrs()[0]); logins.Load() > 0 {
		t.Errorf("the stored login of the administrator was used at another cluster: %s", said)
	}
}
