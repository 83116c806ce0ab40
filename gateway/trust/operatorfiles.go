package trust

// This file reads certificates and revocation lists in the forms that CAs and the tools of tokens export.

import (
	"bytes"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"

	"gongji/crypto/cert"
	"gongji/gateway/internal/support/textfile"
	"gongji/internal/bilingual"
)

func fileError(path, en, zh string, args ...any) error {
	return fmt.Errorf("%s: %w", path, bilingual.Errorf(en, zh, args...))
}

// readObjects returns the DER of each object in a file of PEM, DER or plain Base64. Unlike package pem, it never skips
// a corrupted block, which could be a revocation list.
func readObjects(path, kind string, limit int64) ([][]byte, error) {
	text, err := textfile.Read(path, limit)
	if err != nil {
		return nil, err
	}
	if len(text) > 1 && text[0] == 0x30 && text[1] > 0x80 { // a long ASN.1 sequence
		return [][]byte{text}, nil
	}
	invalid := fileError(path, "the file is incomplete, or has something other than %s in PEM, DER or Base64: export it "+
		"again", "文件不完整，或内容不是 PEM、DER 或 Base64 格式的 %s：请重新导出", kind)
	if text, err = textfile.DecodeText(text); err != nil {
		return nil, invalid
	}
	blocks := bytes.Split(text, []byte("-----BEGIN "))[1:]
	for i, block := range blocks {
		body, begins := bytes.CutPrefix(block, []byte(kind+"-----"))
		body, _, ends := bytes.Cut(body, []byte("-----END "+kind))
		if blocks[i] = body; !begins || !ends {
			return nil, invalid
		}
	}
	if len(blocks) == 0 {
		blocks = [][]byte{text}
	}
	var all [][]byte
	for _, block := range blocks {
		der, failed := base64.StdEncoding.AppendDecode(nil, bytes.Join(bytes.Fields(block), nil))
		if failed != nil || len(der) == 0 {
			return nil, invalid
		}
		if len(all) == cert.AuthoritiesMax {
			return nil, fileError(path, "the file has more than %d blocks: remove the unused ones",
				"文件内容超过 %d 项：请删除不用的项", cert.AuthoritiesMax)
		}
		if !slices.ContainsFunc(all, func(o []byte) bool { return bytes.Equal(o, der) }) { // chains share their root
			all = append(all, der)
		}
	}
	return all, nil
}

// ReadOperatorCertificate returns the one signing certificate in a file, which may also have the token's encryption
// certificate and the CAs. It checks neither the issuer nor the dates.
func ReadOperatorCertificate(path string) (*cert.Certificate, error) {
	all, err := readObjects(path, "CERTIFICATE", textfile.SmallMax)
	if err != nil {
		return nil, err
	}
	var signing []*cert.Certificate
	for _, der := range all {
		c, failed := cert.Parse(der)
		if err = errors.Join(err, failed); failed == nil && c.AllowsSignatures() {
			signing = append(signing, c)
		}
	}
	isWider := func(c *cert.Certificate) bool { return c.Use != cert.UseSign }
	if exact := slices.DeleteFunc(slices.Clone(signing), isWider); len(exact) > 0 {
		signing = exact // Some encryption certificates allow signatures too.
	}
	if len(signing) != 1 {
		return nil, errors.Join(fileError(path,
			"the file has %d SM2 signing certificates: export the token's signing certificate, not its encryption certificate",
			"文件中有 %d 张 SM2 签名证书：请导出 UKey 的签名证书，而不是加密证书", len(signing)), err)
	}
	return signing[0], nil
}

func readOperatorLists(path string, authorities *cert.Trust) (*cert.Trust, error) {
	if path == "" {
		return authorities, nil
	}
	all, err := readObjects(path, "X509 CRL", cert.LargeListMax*3/2) // Base64 and line ends
	if err != nil {
		return nil, err
	}
	lists := make([]*cert.List, len(all))
	for i := 0; i < len(all) && err == nil; i++ {
		lists[i], err = cert.ParseLargeList(all[i])
	}
	if err == nil {
		authorities, err = authorities.WithLists(lists)
	}
	if err != nil {
		return nil, errors.Join(fileError(path, "use one complete revocation list for each CA of operators.ca_file",
			"请为 operators.ca_file 中的每个 CA 提供一份完整的吊销列表"), err)
	}
	return authorities, nil
}
