package accesscmd

// This file has gateway platforms check, with which integrators try their key and their way to a region.

import (
	"cmp"
	"context"
	"errors"
	"path/filepath"
	"strings"

	"gongji/crypto"
	"gongji/crypto/sm/emm"
	"gongji/gateway/command/internal/cli"
	"gongji/gateway/internal/ops/platformcheck"
)

// PlatformTestCommands are those of a platform's own staff.
type PlatformTestCommands struct {
	Request platformRequestCommand `cmd:"" help:"For integrators: create a platform's keys and its request to a region."`

	Check platformCheck `cmd:"" help:"For integrators: test a key, address, clock and permissions."`
	Call  platformCall  `cmd:"" help:"For integrators: sign and send one request, and print the response."`

	Reconcile platformReconcile `cmd:"" help:"For integrators: compare your books with the gateway's daily bills."`
}

type platformCheck struct {
	URL     string `placeholder:"URL" help:"Platform API, such as https://HOST:PORT. Default: send nothing."`
	Key     string `required:"" placeholder:"FILE" help:"The platform's folder, or SM2 key: PEM, DER, hex or Base64."`
	KeyID   string `placeholder:"ID" help:"Registered key ID. Default: the file name without its extension."`
	Request string `placeholder:"FILE" help:"HTTP request that your program has signed, to check offline."`
	CA      string `placeholder:"FILE" help:"CA of the node's certificate. Default: the system's CAs."`
	TLSCert string `and:"tls" placeholder:"FILE" help:"The platform's client certificate."`
	TLSKey  string `and:"tls" placeholder:"FILE" help:"Key of the client certificate."`
	Convert string `placeholder:"FILE" help:"Copy the key into a new file that the clients can load, and check that."`

	AllowPlaintext bool `help:"Allow an http:// address of another machine."`
}

// Run prints the findings. The error is ErrRefused if a step has failed.
func (k *platformCheck) Run(ctx context.Context, p *cli.Program) error {
	err := cmp.Or(cli.RefusePlaintext(k.AllowPlaintext, k.URL), fillFromFolder(&k.Key, &k.CA, &k.TLSCert, &k.TLSKey))
	if err == nil && k.Convert != "" {
		err = convertKey(k.Key, k.Convert)
	}
	if err != nil {
		return err
	}
	good := platformcheck.Run(ctx, platformcheck.Options{
		KeyFile: cmp.Or(k.Convert, k.Key), KeyID: cmp.Or(k.KeyID, KeyIDOf(k.Key)),
		URL: k.URL, RequestFile: k.Request, CAFile: k.CA, TLSCertFile: k.TLSCert, TLSKeyFile: k.TLSKey,
		Suite: emm.New(), Clock: p.Now,
		Report: func(f platformcheck.Finding) { err = errors.Join(err, p.Print("%s\n", p.Out.FormatFinding(f))) },
	})
	if !good {
		return errors.Join(cli.RefuseWith("a check failed: see the lines marked FAIL", "检查未通过：见标有 FAIL 的各行"), err)
	}
	return err
}

func convertKey(from, to string) error {
	key, err := readPrivateKey(from)
	if err != nil {
		return err
	}
	text, err := encodeSigningKey(key)
	if err != nil {
		return err
	}
	return cli.WriteNew(to, text)
}

func readPrivateKey(file string) (crypto.Private, error) {
	_, key, err := platformcheck.ReadKey(emm.New(), file)
	if err == nil && key == nil {
		err = cli.RefuseWith("%s is a public key: specify the private key", "%s 是公钥，请指定私钥", file)
	}
	return key, err
}

// KeyIDOf returns the id that a platform's key has by default: the name of its file, without the ending.
func KeyIDOf(file string) string { return strings.TrimSuffix(filepath.Base(file), filepath.Ext(file)) }
