package command

// This file has the command gateway platform check, with which integrators try their key and their way to a region.

import (
	"cmp"
	"context"
	"errors"
	"path/filepath"
	"strings"

	"gongji/crypto/sm/emm"
	"gongji/gateway/internal/ops/platformcheck"
)

// platformCommands are those of a platform's own staff.
type platformCommands struct {
	Check platformCheck `cmd:"" help:"Try a platform's key, address, clock and rights; say how to mend what is wrong."`
	Call  platformCall  `cmd:"" help:"Sign one call of the API, send it, and print the answer."`
}

type platformCheck struct {
	URL     string `placeholder:"URL" help:"A node's API, as https://HOST:PORT. Without it nothing is sent."`
	Key     string `required:"" placeholder:"FILE" help:"The platform's SM2 key: PEM, DER, hex or Base64."`
	KeyID   string `placeholder:"ID" help:"Its registered id (default: the file's name without its ending)."`
	Request string `placeholder:"FILE" help:"An HTTP request that your program has signed; it is checked offline."`
	CA      string `placeholder:"FILE" help:"Authority of the node's certificate (default: the system's)."`
	TLSCert string `and:"tls" placeholder:"FILE" help:"The platform's client certificate."`
	TLSKey  string `and:"tls" placeholder:"FILE" help:"The key of that certificate."`
}

// Run prints the findings. The error is ErrRefused if a step has failed.
func (k *platformCheck) Run(ctx context.Context, p *Program) error {
	var err error
	good := platformcheck.Run(ctx, platformcheck.Options{
		KeyFile: k.Key, KeyID: cmp.Or(k.KeyID, keyIDOf(k.Key)),
		URL: k.URL, RequestFile: k.Request, CAFile: k.CA, TLSCertFile: k.TLSCert, TLSKeyFile: k.TLSKey,
		Suite: emm.New(), Clock: p.now,
		Report: func(f platformcheck.Finding) { err = errors.Join(err, p.print("%s\n", f)) },
	})
	if !good {
		return errors.Join(ErrRefused, err)
	}
	return err
}

// keyIDOf returns the id that a platform's key has by default: the name of its file, without the ending.
func keyIDOf(file string) string { return strings.TrimSuffix(filepath.Base(file), filepath.Ext(file)) }
