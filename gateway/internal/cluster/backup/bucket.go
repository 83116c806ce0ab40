package backup

// This file has the S3-compatible store. Address and credentials come from one private file and from nowhere else: no
// environment, no proxy, no metadata service, no default endpoint. minio-go follows no redirect.

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"go.yaml.in/yaml/v3"

	"gongji/gateway/internal/support/textfile"
	"gongji/internal/bilingual"
	"gongji/internal/servercert"
	"gongji/internal/yamltext"
)

const (
	settingsMax  = 16 << 10
	callAttempts = 4
	// A call may take callTime, and a second more for each slowestRate bytes: a store that hangs must not pile up the
	// jobs of cron.
	callTime    = 10 * time.Minute
	slowestRate = 256 << 10
	connectTime = 15 * time.Second
	// signingRegion is what stores without regions expect in signatures. It chooses no address.
	signingRegion = "us-east-1"
)

// ErrSettings: the address of a store or its file of settings cannot be used.
var ErrSettings = bilingual.Errorf("S3 settings", "S3 设置")

// ErrCold means that the store has moved a file to a storage class from which it cannot be read directly.
var ErrCold = bilingual.Errorf(
	"the file is in an archive storage class: move it back to a standard class, and remove the bucket's transition rule",
	"文件处于归档存储类型：请将其转回标准存储，并删除存储桶的转换规则")

var errListRepeats = bilingual.Errorf("the store repeats the first page of a list", "存储重复返回列表的第一页")

type bucketSettings struct {
	Endpoint    string `yaml:"endpoint"`
	Region      string `yaml:"region"`
	AccessKey   string `yaml:"access_key"`
	SecretKey   string `yaml:"secret_key"`
	CAFile      string `yaml:"ca_file"`
	VirtualHost bool   `yaml:"virtual_host"`
}

type bucket struct {
	client *textfile.Cache[*minio.Client]
	name   string
	prefix string // empty, or ends with a slash

	listsV1 atomic.Bool // the store has only the first version of the listing
}

func openBucket(address, file string, d Deps) (*bucket, error) {
	rest, ok := strings.CutPrefix(address, "s3://")
	rest = strings.TrimRight(rest, "/")
	if !ok || file == "" || !fs.ValidPath(rest) || strings.ContainsAny(rest, "@:?#") {
		return nil, bilingual.Errorf("%w: specify s3://BUCKET/PREFIX together with --s3-file",
			"请同时给出 s3://桶/前缀 和 --s3-file", ErrSettings)
	}
	client, err := watchClient(file, d)
	if err != nil {
		return nil, fmt.Errorf("%w: %s: %w", ErrSettings, file, err)
	}
	name, prefix, _ := strings.Cut(rest+"/", "/")
	return &bucket{client: client, name: name, prefix: prefix}, nil
}

// watchClient follows new keys and authorities. Another endpoint could lack what this node has already uploaded.
func watchClient(file string, d Deps) (*textfile.Cache[*minio.Client], error) {
	var host string
	return textfile.NewCacheFunc(d.Files, "backup.s3_file or second_s3_file", func() (*minio.Client, error) {
		client, err := newClient(file, d.Certificates)
		if err != nil {
			return nil, err
		}
		if host = cmp.Or(host, client.EndpointURL().Host); host != client.EndpointURL().Host {
			return nil, bilingual.Errorf("the endpoint has changed: restart the node to use it",
				"endpoint 已改变：请重启节点使其生效")
		}
		return client, nil
	}, func() []string {
		if info, err := os.Stat(file); err != nil || !info.Mode().IsRegular() {
			return []string{file}
		}
		s, _ := readSettings(file) // newClient reports the error
		return []string{file, s.CAFile}
	})
}

func readSettings(file string) (bucketSettings, error) {
	var s bucketSettings
	text, err := textfile.ReadPrivate(file, settingsMax)
	if err = cmp.Or(err, yamltext.Check(text)); err != nil {
		return s, err
	}
	decoder := yaml.NewDecoder(bytes.NewReader(text))
	decoder.KnownFields(true)
	// The decoder's own words would quote the file.
	if decoder.Decode(&s) != nil || s.Endpoint == "" || s.AccessKey == "" || s.SecretKey == "" {
		fields := bilingual.Text{ // The Chinese text refers to this list.
			EN: "endpoint, access_key and secret_key, and optionally region, ca_file and virtual_host",
			ZH: "endpoint、access_key、secret_key、region、ca_file、virtual_host",
		}
		return s, bilingual.Errorf("the file must be YAML with %s", "请用 YAML 写明前三项，后三项可选", fields)
	}
	if s.CAFile != "" && !filepath.IsAbs(s.CAFile) {
		s.CAFile = filepath.Join(filepath.Dir(file), s.CAFile)
	}
	return s, nil
}

func newClient(file string, certificates *servercert.List) (*minio.Client, error) {
	s, err := readSettings(file)
	if err != nil {
		return nil, err
	}
	u, err := url.Parse(s.Endpoint)
	if err != nil || !isSafeEndpoint(u) {
		return nil, bilingual.Errorf("endpoint must be https://HOST[:PORT] (http is allowed only for loopback addresses)",
			"endpoint 应写作 https://主机[:端口]；http 仅限本机回环地址")
	}
	secure := &tls.Config{MinVersion: tls.VersionTLS12}
	if s.CAFile != "" {
		if secure.RootCAs, err = textfile.ReadCertPool(s.CAFile); err != nil {
			return nil, err
		}
	}
	certificates.Watch("S3 "+u.Host, secure)
	lookup := minio.BucketLookupPath
	if s.VirtualHost {
		lookup = minio.BucketLookupDNS
	}
	return minio.New(u.Host, &minio.Options{
		Creds: credentials.NewStaticV4(s.AccessKey, s.SecretKey, ""), Secure: u.Scheme == "https",
		Region: cmp.Or(s.Region, signingRegion), BucketLookup: lookup, MaxRetries: callAttempts,
		Transport: &servercert.Transport{Transport: &http.Transport{
			DialContext: (&net.Dialer{Timeout: connectTime}).DialContext, TLSClientConfig: secure,
			TLSHandshakeTimeout: connectTime, ResponseHeaderTimeout: time.Minute, IdleConnTimeout: time.Minute,
			DisableCompression: true,
		}},
	})
}

func isSafeEndpoint(u *url.URL) bool {
	loopback := u.Hostname() == "localhost" || net.ParseIP(u.Hostname()).IsLoopback()
	return u.Hostname() != "" && u.User == nil && u.RequestURI() == "/" &&
		(u.Scheme == "https" || u.Scheme == "http" && loopback)
}

func limitCall(ctx context.Context, size int64) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, callTime+time.Duration(size/slowestRate)*time.Second)
}

func (b *bucket) explainError(key string, err error) error {
	if _, local := errors.AsType[*fs.PathError](err); err == nil || local {
		return err
	}
	fix := bilingual.Errorf("check --s3-file (endpoint, keys, virtual_host), the bucket, its permissions and the clock",
		"请检查 --s3-file（endpoint、密钥、virtual_host）、存储桶及其权限和时钟")
	switch response := minio.ToErrorResponse(err); {
	case response.Code == minio.NoSuchKey:
		err = fs.ErrNotExist
	case response.Code == "InvalidObjectState":
		return fmt.Errorf("s3://%s/%s%s: %w", b.name, b.prefix, key, ErrCold)
	case strings.Contains(strings.ToLower(response.Code+response.Message), "virtual"): // each vendor has its own code
		fix = bilingual.Errorf(
			"the store requires the bucket in the host name: set virtual_host: true in the S3 settings file",
			"该存储要求在主机名中指定存储桶：请在 S3 设置文件中设置 virtual_host: true")
	}
	return fmt.Errorf("s3://%s/%s%s: %w: %w", b.name, b.prefix, key, err, fix)
}

// listFiles falls back to the first version of the listing. A store that has only that version may ignore the request
// for the second, which then fails only when a list needs another page.
func (b *bucket) listFiles(ctx context.Context, from, until string) (map[string]int64, error) {
	v1 := b.listsV1.Load()
	sizes, err := b.listRange(ctx, from, until, minio.ListObjectsOptions{UseV1: v1})
	response, _ := errors.AsType[minio.ErrorResponse](err)
	if !v1 && (response.Code == minio.NotImplemented || errors.Is(err, errListRepeats)) {
		sizes, err = b.listRange(ctx, from, until, minio.ListObjectsOptions{UseV1: true})
		b.listsV1.Store(err == nil)
	}
	return sizes, err
}

// listRange is listFiles for one kind of listing. With versions, it returns each key that has any stored version.
func (b *bucket) listRange(
	ctx context.Context, from, until string, options minio.ListObjectsOptions,
) (map[string]int64, error) {
	ctx, cancel := limitCall(ctx, 0)
	defer cancel()
	sizes, first := map[string]int64{}, ""
	shared := 0
	for shared < min(len(from), len(until)) && from[shared] == until[shared] {
		shared++
	}
	options.Prefix, options.Recursive = b.prefix+from[:shared], true
	if len(from) > shared+1 { // no key equals from, which is only the beginning of one
		options.StartAfter = b.prefix + from
	}
	for o := range b.client.Get().ListObjectsIter(ctx, b.name, options) {
		switch {
		case o.Err != nil:
			return nil, b.explainError("", o.Err)
		case o.Key == first && !options.WithVersions:
			return nil, b.explainError("", errListRepeats)
		case len(sizes) == filesMax:
			return nil, errTooMany
		}
		first = cmp.Or(first, o.Key)
		key, ok := strings.CutPrefix(o.Key, b.prefix)
		if ok && key >= until && !o.IsDeleteMarker { // keys ascend, but a page may list its markers separately
			break
		}
		if ok && key >= from && isOurs(key) && !o.IsDeleteMarker {
			sizes[key] = o.Size
		}
	}
	return sizes, b.explainError("", ctx.Err()) // a list that was broken off must not pass for a whole one
}

// keepsVersions needs no permission beyond reading objects. If it may not read the bucket's setting, it looks at the
// file at key, which was written recently.
func (b *bucket) keepsVersions(ctx context.Context, key string) (bool, error) {
	ctx, cancel := limitCall(ctx, 0)
	defer cancel()
	if setting, err := b.client.Get().GetBucketVersioning(ctx, b.name); err == nil {
		return setting.Enabled() || setting.Suspended(), nil // a suspended bucket keeps the versions that it has
	}
	info, err := b.client.Get().StatObject(ctx, b.name, b.prefix+key, minio.StatObjectOptions{})
	return info.VersionID != "" && info.VersionID != "null", b.explainError(key, err)
}

func (b *bucket) listVersions(ctx context.Context, from, until string) (map[string]int64, error) {
	return b.listRange(ctx, from, until, minio.ListObjectsOptions{WithVersions: true})
}

func (b *bucket) putFile(ctx context.Context, key string, in io.Reader, size int64) error {
	ctx, cancel := limitCall(ctx, size)
	defer cancel()
	// Content-MD5 is what all stores understand, and buckets with object lock demand; signed chunks are neither.
	options := minio.PutObjectOptions{SendContentMd5: true, DisableContentSha256: true}
	_, err := b.client.Get().PutObject(ctx, b.name, b.prefix+key, in, size, options)
	return b.explainError(key, err)
}

// getFile continues a download that breaks off. minio-go retries a request only until its headers have arrived.
func (b *bucket) getFile(ctx context.Context, key string, out io.Writer, limit int64) error {
	ctx, cancel := limitCall(ctx, limit)
	defer cancel()
	in := &download{open: func(options minio.GetObjectOptions) (io.ReadCloser, http.Header, error) {
		body, _, header, err := minio.Core{Client: b.client.Get()}.GetObject(ctx, b.name, b.prefix+key, options)
		return body, header, err
	}}
	err := in.request()
	if err == nil {
		_, err = io.Copy(out, io.LimitReader(in, limit))
		_ = in.body.Close() // the result does not depend on it
	}
	return b.explainError(key, err)
}

// download reads one object with at most callAttempts requests.
type download struct {
	open func(minio.GetObjectOptions) (io.ReadCloser, http.Header, error)

	body     io.ReadCloser
	etag     string // of the first response
	done     int64  // bytes
	requests int
}

// request asks for the rest of the object.
func (d *download) request() error {
	var options minio.GetObjectOptions
	if d.done > 0 {
		options.Set("Range", fmt.Sprintf("bytes=%d-", d.done))
	}
	body, header, err := d.open(options)
	if d.requests++; err != nil {
		return err
	}
	if d.body = body; d.done > 0 && header.Get("ETag") != d.etag {
		return bilingual.Errorf("the file was replaced during its download: try again", "文件在下载期间被替换：请重试")
	}
	if d.etag = header.Get("ETag"); header.Get("Content-Range") == "" { // the store sends the whole object
		_, err = io.CopyN(io.Discard, body, d.done)
	}
	if errors.Is(err, io.EOF) {
		return io.ErrUnexpectedEOF
	}
	return err
}

func (d *download) Read(p []byte) (int, error) {
	n, err := d.body.Read(p)
	if d.done += int64(n); err == nil || errors.Is(err, io.EOF) || d.requests >= callAttempts {
		return n, err
	}
	_ = d.body.Close() // it is broken
	return n, d.request()
}

func (b *bucket) removeFile(ctx context.Context, key string) error {
	ctx, cancel := limitCall(ctx, 0)
	defer cancel()
	return b.explainError(key, b.client.Get().RemoveObject(ctx, b.name, b.prefix+key, minio.RemoveObjectOptions{}))
}
