package archive

// This file verifies payment archives without the gateway that wrote them.

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"strings"

	"gongji/federation"
	"gongji/gateway/internal/audit/archive/table"
	"gongji/gateway/internal/fsm/ledger"
)

// paymentFileMax limits a file that arrives as a stream. The largest archives have about 100 MB.
const paymentFileMax = 1 << 30

// readPaymentFile checks all pages of a file against the file's own seal, but not the signature.
func readPaymentFile(in io.Reader, h federation.Hash) (*paymentFile, error) {
	decoder, err := table.NewDecoder()
	if err != nil {
		return nil, err
	}
	var t *table.Reader
	if onDisk, ok := in.(*os.File); ok {
		t, err = table.OpenFile(onDisk, decoder)
	} else {
		var data []byte
		if data, err = io.ReadAll(io.LimitReader(in, paymentFileMax)); err == nil {
			t, err = table.Open(bytes.NewReader(data), int64(len(data)), decoder)
		}
	}
	var f *paymentFile
	if err == nil {
		f, err = openPaymentFile(t)
	}
	if err == nil {
		err = f.verify(h)
	}
	if errors.Is(err, table.ErrCorrupted) {
		err = fmt.Errorf("%w: %w", ErrArchive, err)
	}
	return f, err
}

// HasPayments reports whether a folder contains payment archives.
func HasPayments(root *os.Root) bool {
	names, _ := fs.Glob(root.FS(), "payments-*.gpa") // the pattern is valid
	return len(names) > 0
}

// VerifyPayments checks that a folder's payment archives are consecutive, and that each matches its seal. With
// Directories, it also checks the signatures. The report counts bundles as records. Error: ErrArchive.
func (v *EvidenceVerifier) VerifyPayments(root *os.Root) (*EvidenceReport, error) {
	if v.Checkpoint != nil {
		return nil, invalidf("the checkpoint is the seal of an evidence archive, but the folder has payment archives")
	}
	entries, err := fs.ReadDir(root.FS(), ".")
	if err != nil {
		return nil, err
	}
	out := new(EvidenceReport)
	for _, e := range entries {
		name := e.Name()
		no, ok := parsePaymentsName(name)
		switch {
		case !ok && !strings.HasSuffix(name, monthIndexSuffix) && !strings.HasSuffix(name, partSuffix):
			out.Extra = append(out.Extra, name)
		case !ok:
		case out.Last > 0 && no != out.Last+1:
			return nil, invalidf("%s is missing", PaymentsName(out.Last+1))
		default:
			if err = v.verifyPaymentFile(root, no, out); err != nil {
				return nil, fmt.Errorf("%s: %w", name, err)
			}
		}
	}
	return out, nil
}

func (v *EvidenceVerifier) verifyPaymentFile(root *os.Root, no uint64, out *EvidenceReport) error {
	in, err := root.Open(PaymentsName(no))
	if err != nil {
		return err
	}
	f, err := readPaymentFile(in, v.Sealer.Hash)
	if err = errors.Join(err, in.Close()); err != nil {
		return err
	}
	seal := &f.seal
	if out.Last == 0 {
		out.Region, out.First = seal.Region, no
	}
	if seal.No != no || seal.Region != out.Region {
		return invalidf("the file is archive %d of region %s", seal.No, seal.Region)
	}
	if v.Directories != nil {
		if err = checkSignature(v.Sealer, v.Directories, &seal.Seal, seal.message()); err != nil {
			return err
		}
		out.Signatures++
	}
	out.Last, out.Digest, out.Records, out.Seals = no, seal.Digest, out.Records+seal.Entries, out.Seals+1
	return nil
}

func identifyPaymentFile(in io.Reader, h federation.Hash) (Identity, error) {
	f, err := readPaymentFile(in, h)
	if err != nil {
		return Identity{}, err
	}
	return Identity{Digest: f.seal.identify()}, nil
}

// IdentifyPayments returns the digest that Identify finds in the file of an archive.
func IdentifyPayments(a *ledger.PaymentArchive) string { return newPaymentSeal("", a).identify() }

// identify covers the signature as well as the content, because a restored region can seal the same content again and
// then rejects the earlier file. It omits the region, which the state does not name.
func (s *paymentSeal) identify() string {
	plain := *s
	plain.Region = ""
	return fmt.Sprintf("%x", sha256.Sum256(fmt.Appendf(plain.message(), " %q %x", s.KeyID, s.Signature)))
}

// findPaymentFiles is FindFiles for payment archives.
func findPaymentFiles(v ledger.View, find Finder) ([]string, error) {
	c, err := readCatalog(v)
	var missing []string
	for _, a := range c.retained {
		name := path.Join(KindPayments, PaymentsName(a.No))
		if _, ok := find(name, IdentifyPayments(a)); !ok && hasLeftState(a) {
			missing = append(missing, name)
		}
	}
	return missing, err
}
