//go:build integration && !race

package node_test

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"gongji/adapters/adaptertest"
	"gongji/gateway/internal/cluster/backup"
	"gongji/internal/freeport"
)

const seaweedIdentity = `{"identities": [{"name": "drill", "actions": ["Admin", "Read", "Write", "List"],
	"credentials": [{"accessKey": "drill", "secretKey": "synthetic"}]}]}`

// startSeaweed starts a real S3-compatible server on loopback with the bucket "backups", and returns its address.
func startSeaweed(t *testing.T) (*minio.Client, string) {
	t.Helper()
	dir := t.TempDir()
	if err := os.WriteFile(dir+"/s3.json", []byte(seaweedIdentity), 0o600); err != nil {
		t.Fatal(err)
	}
	args := []string{
		"server", "-dir=.", "-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-master.telemetry=false", "-s3", "-s3.config=s3.json",
		"-s3.port.iceberg=0", "-s3.localSocket=s3.sock", "-filer.localSocket=filer.sock", "-master.volumeSizeLimitMB=64",
		"-volume.max=32", "-volume.minFreeSpace=0", "-master.raftHashicorp", "-master.electionTimeout=1s",
	}
	var address string // of the last part
	for _, part := range []string{"master", "volume", "filer", "s3"} {
		for _, flag := range []string{"port.grpc", "port"} {
			address = freeport.Addr(t)
			args = append(args, fmt.Sprintf("-%s.%s=%s", part, flag, strings.TrimPrefix(address, "127.0.0.1:")))
		}
	}
	server, said := exec.CommandContext(t.Context(), "weed", args...), new(output)
	server.Dir, server.Stdout, server.Stderr = dir, said, said
	if err := server.Start(); err != nil {
		t.Fatalf("SeaweedFS is needed; .ci/integration installs it: %v", err)
	}
	t.Cleanup(func() {
		if _ = server.Wait(); t.Failed() { // the end of the test has killed it
			t.Logf("%s", said.bytes())
		}
	})
	store, err := minio.New(address, &minio.Options{
		Creds: credentials.NewStaticV4("drill", "synthetic", ""), Region: "us-east-1", MaxRetries: 1,
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(store.CredContext().Client.CloseIdleConnections)
	until(t, "SeaweedFS has a bucket", func() bool {
		return store.MakeBucket(t.Context(), "backups", minio.MakeBucketOptions{}) == nil
	})
	return store, address
}

func writeS3File(t *testing.T, address, secret string) string {
	t.Helper()
	name, text := filepath.Join(t.TempDir(), "s3.yaml"), "endpoint: http://%s\naccess_key: drill\nsecret_key: %s\n"
	if err := os.WriteFile(name, fmt.Appendf(nil, text, address, secret), 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}

// TestRealS3KeepsContinuousAndManualBackups: a fence, shipping across a change of leader, thinning, refusals and a
// restore, all against SeaweedFS.
func TestRealS3KeepsContinuousAndManualBackups(t *testing.T) {
	t.Parallel()
	store, address := startSeaweed(t)
	settings := writeS3File(t, address, "synthetic")
	fence, err := backup.Open("s3://backups/fence", settings, backup.Deps{})
	if err != nil {
		t.Fatal(err)
	}
	adaptertest.RunFenceContract(t, fence)

	r := newShippingRegion(t, 3, func(d *backupDrill) {
		d.target, d.flags = "s3://backups/sh", []string{"--s3-file", settings}
	})
	r.take(nil, "--now")
	r.pay(r.nodes)
	r.wantText(r.take(nil, "--now"), "removed ")
	r.pay(r.nodes)
	first := awaitShipped(t, r.nodes)
	first.stop()
	startAll(t, first)
	for range 2 {
		r.pay(r.nodes)
		awaitShipped(t, r.nodes)
	}
	r.loseAll()

	wrongKey := []string{"restore", "--s3-file", writeS3File(t, address, "wrong")}
	if _, err = r.runOnMachine(wrongKey...); err == nil || !strings.Contains(err.Error(), "check --s3-file") {
		t.Errorf("with a wrong secret: %v", err)
	}
	if _, err = os.Stat(r.cfg.DataDir); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a refused restore has made the data folder: %v", err)
	}
	var keys []string
	segments := minio.ListObjectsOptions{Prefix: "sh/encrypted/log/", Recursive: true}
	for o := range store.ListObjectsIter(t.Context(), "backups", segments) {
		keys = append(keys, o.Key)
	}
	move := func(from, to string) {
		_, err = store.CopyObject(t.Context(), minio.CopyDestOptions{Bucket: "backups", Object: to},
			minio.CopySrcOptions{Bucket: "backups", Object: from})
		r.must(err, store.RemoveObject(t.Context(), "backups", from, minio.RemoveObjectOptions{}))
	}
	move(keys[len(keys)-2], "aside")
	r.restoreNode(r.testNode, backup.ErrGap)
	move("aside", keys[len(keys)-2])
	r.checkRestore()
}
