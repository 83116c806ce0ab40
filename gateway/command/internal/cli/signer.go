package cli

// This file signs with an operator's token (UKey), through a command that wraps the vendor's tool.

import (
	"bytes"
	"context"
	"encoding/base64"
	"errors"
	"io"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"gongji/crypto"
	"gongji/crypto/cert"
	"gongji/crypto/sm"
	"gongji/crypto/sm/emm"
	"gongji/gateway/trust"
)

const (
	signerTimeout   = 50 * time.Second // a login's challenge expires after a minute
	signerOutputMax = 64 << 10         // bytes on each of its two streams
)

// tokenSigner is the key in a token. Callers never retry after an error, because wrong PINs lock a token.
type tokenSigner struct {
	certificate   *cert.Certificate
	file, command string
	timeout       time.Duration
	stderr        io.Writer
}

func (f LoginFactors) usesToken() bool { return f.Certificate+f.Signer != "" }

// openToken reads the certificate. Only a node decides whether it is valid.
func (f LoginFactors) openToken(p *Program) (*tokenSigner, error) {
	if f.Certificate == "" || strings.TrimSpace(f.Signer) == "" {
		return nil, UsageErrorf("a token needs both --certificate and --signer / 使用 UKey 须同时指定 --certificate 和 --signer")
	}
	c, err := trust.ReadOperatorCertificate(f.Certificate)
	if err != nil {
		return nil, UsageErrorf("%w", err)
	}
	if c.NotAfter.Sub(p.Now()) < trust.OperatorNotice {
		p.Warn("warning: %s is valid only until %s: ask the CA to renew it / 警告：%[1]s 的有效期至 %[2]s：请向 CA 申请更新\n",
			f.Certificate, c.NotAfter.Format(time.RFC3339))
	}
	return &tokenSigner{c, f.Certificate, f.Signer, signerTimeout, p.Stderr}, nil
}

// sign runs the command once, and returns a verified signature in DER.
func (t *tokenSigner) sign(ctx context.Context, message []byte) ([]byte, error) {
	verifier, err := emm.New().Verifier(t.certificate.Public)
	if err != nil {
		return nil, err
	}
	printed, err := t.run(ctx, message)
	if err != nil {
		return nil, err
	}
	readings := decodeSignature(printed)
	if len(readings) == 0 { // The output is not quoted, because it could contain the PIN.
		return nil, RefuseWith("the signer printed no SM2 signature: it must print only the Base64 of DER, or of the 64 "+
			"bytes of r and s", "签名命令没有输出 SM2 签名：应只输出 DER 或 64 字节 r、s 的 Base64")
	}
	for _, der := range readings {
		if verifier.Verify(message, der) == nil {
			return der, nil
		}
	}
	return nil, RefuseWith("the signature does not match %s: insert the token of this certificate, and check that the "+
		"signer signs its whole input with SM2, SM3 and the user ID %s",
		"签名与 %s 不符：请插入该证书对应的 UKey，并确认签名命令用 SM2、SM3 和用户标识 %s 对全部输入签名", t.file, crypto.UserID)
}

// decodeSignature returns each possible reading in DER. 64 bytes can be either form.
func decodeSignature(printed string) [][]byte {
	raw, err := base64.RawStdEncoding.DecodeString(strings.TrimRight(strings.Join(strings.Fields(printed), ""), "="))
	if err != nil {
		return nil
	}
	var readings [][]byte
	if _, err = sm.ParseSignature(raw); err == nil {
		readings = append(readings, raw)
	}
	var s sm.Signature
	if len(raw) == len(s.R)+len(s.S) {
		copy(s.R[:], raw)
		copy(s.S[:], raw[len(s.R):])
		readings = append(readings, s.DER())
	}
	return readings
}

func (t *tokenSigner) run(ctx context.Context, message []byte) (string, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, t.timeout, RefuseWith(
		"the signer did not finish within %s: check the token, and repeat the command",
		"签名命令未在 %s 内结束：请检查 UKey，再重新执行命令", t.timeout))
	defer cancel()
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	var printed strings.Builder
	c := exec.CommandContext(ctx, "sh", "-c", t.command) //nolint:gosec // the user's own command
	// A profile's command must mean the same in every working folder.
	c.Dir, c.Stdin, c.WaitDelay = filepath.Dir(t.file), bytes.NewReader(message), time.Second
	c.Stdout, c.Stderr = &signerOutput{to: &printed, stop: stop}, &signerOutput{to: t.stderr, stop: stop}
	err := runInteractive(c)
	switch {
	case ctx.Err() != nil:
		return "", context.Cause(ctx)
	case errors.Is(err, exec.ErrWaitDelay), err == nil: // A driver may leave a daemon that keeps the streams open.
		if printed.Len() > 0 { // A pipeline hides the exit status of its first program.
			return printed.String(), nil
		}
		err = io.EOF
	}
	return "", RefuseWith("the signer failed in the folder %q (%v), and was not retried: check the token and its PIN "+
		"first, because wrong PINs lock a token",
		"签名命令在目录 %q 中执行失败（%v），未重试：请先检查 UKey 及其 PIN，多次输错会锁定 UKey", c.Dir, err)
}

// signerOutput stops a signer that prints too much.
type signerOutput struct {
	to      io.Writer
	stop    context.CancelCauseFunc
	written int
}

// Write implements io.Writer.
func (o *signerOutput) Write(data []byte) (int, error) {
	if o.written += len(data); o.written <= signerOutputMax {
		return o.to.Write(data)
	}
	o.stop(RefuseWith("the signer printed more than %d KiB: it must print only the signature",
		"签名命令的输出超过 %d KiB：应只输出签名", signerOutputMax>>10))
	return len(data), nil
}

// WarnUncheckedCertificate warns that the node does not check a token's certificate.
func (p *Program) WarnUncheckedCertificate() {
	p.Warn("warning: this node has no operators.ca_file, so it checks the token's key but not its certificate / " +
		"警告：该节点未设置 operators.ca_file，只核验 UKey 的密钥，不核验证书\n")
}
