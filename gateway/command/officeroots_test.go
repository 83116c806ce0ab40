package command_test

import (
	"os"
	"strings"
	"testing"

	"gongji/crypto/sm/emm"
	"gongji/gateway/command"
	"gongji/gateway/command/internal/cli"
	"gongji/gateway/internal/formats/papers"
)

// typeRoots returns the flag with the fingerprints that the holders of these files read out.
func (r *trial) typeRoots(files ...string) string {
	r.t.Helper()
	var all []string
	for _, file := range files {
		roots, err := cli.ParseRoots(append([]byte("threshold: 1\nroots:\n"), r.readFile(file)...))
		r.check(err)
		all = append(all, papers.Fingerprint(emm.New(), roots.Keys[0].Public))
	}
	return " --fingerprint " + strings.Join(all, ",")
}

// TestRootKeysAreConfirmed: a file that was replaced on its way becomes no root key, and nothing is created.
func TestRootKeysAreConfirmed(t *testing.T) {
	t.Parallel()
	r := newTrial(t)
	c := lastFingerprint(r.must("office key --keys @c --kek-file @c.kek --out @c.root"))
	const second = "office init --name T --office @second --keys @ca --kek-file @ca.kek --roots @a.root,"
	typed := r.typeRoots("a.root") + "," + c
	r.mustRefuse(second+"@c.root", "a.root for its fingerprint")
	r.mustRefuse(second+"@c.root"+r.typeRoots("a.root"), "c.root for its fingerprint")
	r.mustRefuse(second+"@stranger.root"+typed, "stranger.root does not have the fingerprint")
	if _, err := os.Stat(r.path("second")); err == nil {
		t.Error("a rejected command has created the folder")
	}
	r.must(second + "@c.root" + typed)

	const add = "office roots --office @office --add "
	r.mustRefuse(add+"@c.root", "c.root for its fingerprint")
	r.mustRefuse(add+"@stranger.root --fingerprint "+c, "does not have the fingerprint")
}

// TestVerifiersTakeTheRootsFile: no command verifies without roots, or with fewer signatures than they require.
func TestVerifiersTakeTheRootsFile(t *testing.T) {
	t.Parallel()
	o := newOfficeTrial(t, 1)
	o.must("office renew --offline" + asAuthority)
	o.must(signAs("a"))
	o.copyChanged("office/roots.yaml", "bare.yaml", "threshold: 2\n", "")
	for _, verify := range []string{"audit verify @a.root", "evidence verify @a.root", "evidence verify-archive @a"} {
		for _, roots := range []string{"", " --roots @bare.yaml"} {
			said, err := o.want(verify + " --directory @office/directory.json" + roots)
			if command.Status(err) != command.StatusUsage {
				t.Errorf("%s%s: %s", verify, roots, said)
			}
		}
		const unsigned = "cannot use the directory"
		verify += " --roots @office/roots.yaml --directory @office/"
		o.mustRefuse(verify+"signed.json", unsigned)
		if said, _ := o.want(verify + "directory.json"); strings.Contains(said, unsigned) {
			t.Errorf("%s: %s", verify, said)
		}
	}
}

// anyTrust returns flags with which a verifier gets as far as its file.
func anyTrust(t *testing.T) string {
	t.Helper()
	o := newOfficeTrial(t, 1)
	return " --roots " + o.path("office/roots.yaml") + " --directory " + o.path("office/directory.json")
}
