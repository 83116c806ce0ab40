// Package mail has the files that pass between a region and the federation authority.
package mail

import (
	"cmp"
	"encoding/json"

	"gongji/crypto/sm/emm"
	"gongji/federation"
	"gongji/gateway/command/internal/cli"
	"gongji/gateway/internal/support/textfile"
)

// Files that a region and the office hand each other.
const (
	RootsName     = "roots.yaml"
	DirectoryName = "directory.json"
)

// AdmissionRequest is the request of a region that release 0.6.0 has set up by hand. No secret is in it.
type AdmissionRequest struct {
	Offer federation.Member `json:"offer"`
	CSR   []byte            `json:"csr"` // DER
	// Protocol is the highest protocol of the release that wrote the request. It is not part of the offer, because an
	// office of an earlier release would copy it into the directory, and so open pairs without showing them.
	Protocol uint16 `json:"protocol,omitempty"`
}

// Identity returns the part of the request that its fingerprint covers in all releases.
func (r AdmissionRequest) Identity() AdmissionRequest {
	return AdmissionRequest{Offer: r.Offer, CSR: r.CSR}
}

// PrintFingerprint prints 128 bits for two persons to compare by telephone. They are of the content, since mail changes
// the line ends of a file.
func PrintFingerprint(p *cli.Program, file string, content any) error {
	text, err := json.Marshal(content)
	if err != nil {
		return err
	}
	sum := emm.New().Sum(text)
	return p.Print("%s: fingerprint / 指纹 %x-%x-%x-%x\n", file, sum[:4], sum[4:8], sum[8:12], sum[12:16])
}

// ReadMailed reads a text that a person has saved, perhaps with a byte order mark or in another encoding.
func ReadMailed(path string, limit int64) ([]byte, error) {
	return cli.ParseFile(path, limit, textfile.DecodeText)
}

// ParseMailed is cli.ParseJSON for such a text.
func ParseMailed[T any](text []byte) (T, error) {
	text, undecoded := textfile.DecodeText(text)
	out, err := cli.ParseJSON[T](text)
	return out, cmp.Or(undecoded, err)
}

// DescribeBank returns the account of a request as one line.
func DescribeBank(v cli.Voice, a federation.BankAccount) string {
	if a == (federation.BankAccount{}) {
		return v.Text("none / 无")
	}
	return cli.DropControls(a.Number + ", " + a.Holder + ", " + a.Bank)
}
