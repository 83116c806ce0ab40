package textfile

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"os"

	"gongji/internal/bilingual"
)

// SmallMax is the limit for a certificate, a key, a token or a short document. It holds several hundred certificates.
const SmallMax = 1 << 20

// ErrTooLarge is wrapped in the error for a file that exceeds its limit.
var ErrTooLarge = bilingual.Errorf("check that it is the right file", "文件过大，请确认文件是否正确")

// Read reads a file of at most limit bytes.
func Read(path string, limit int64) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	data, err := readBounded(f, limit)
	return data, errors.Join(err, f.Close())
}

// ReadInput is Read, or reads the standard input for "-".
func ReadInput(path string, limit int64) ([]byte, error) {
	if path == "-" {
		return readBounded(os.Stdin, limit)
	}
	return Read(path, limit)
}

func readBounded(f *os.File, limit int64) ([]byte, error) {
	data, err := io.ReadAll(io.LimitReader(f, limit+1))
	if err == nil && int64(len(data)) > limit {
		return nil, tooLarge(f.Name(), limit)
	}
	return data, err
}

func tooLarge(path string, limit int64) error {
	return fmt.Errorf("%s has more than %d bytes: %w", path, limit, ErrTooLarge)
}

// Open opens a regular file of at most limit bytes, for a reader that does not keep it in memory or reads it twice.
func Open(path string, limit int64) (*os.File, error) {
	info, err := os.Stat(path)
	switch {
	case err != nil:
		return nil, err
	case !info.Mode().IsRegular():
		return nil, bilingual.Errorf("%s is not a regular file: check the path", "不是普通文件，请检查路径", path)
	case info.Size() > limit:
		return nil, tooLarge(path, limit)
	}
	return os.Open(path)
}

// ReadPrivate is Read of a file with a secret, to which nobody but its owner may have any right.
func ReadPrivate(path string, limit int64) ([]byte, error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, err
	}
	if info.Mode().Perm()&0o077 != 0 {
		return nil, fmt.Errorf("%s must be readable only by its owner: run chmod 600 %s", path, path)
	}
	return Read(path, limit)
}

// ReadCertPool reads the certificates of authorities, in PEM form.
func ReadCertPool(path string) (*x509.CertPool, error) {
	text, err := Read(path, SmallMax)
	if err != nil {
		return nil, err
	}
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(text) {
		return nil, fmt.Errorf("%s contains no PEM certificate", path)
	}
	return pool, nil
}

// ReadKeyPair reads a certificate and its private key, in PEM form.
func ReadKeyPair(certFile, keyFile string) (tls.Certificate, error) {
	cert, err := Read(certFile, SmallMax)
	if err != nil {
		return tls.Certificate{}, err
	}
	key, err := Read(keyFile, SmallMax)
	if err != nil {
		return tls.Certificate{}, err
	}
	return tls.X509KeyPair(cert, key)
}
