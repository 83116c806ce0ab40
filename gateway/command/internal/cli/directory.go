package cli

// This file has what commands need to read the federation's directory.

import (
	"gongji/crypto/sm/emm"
	"gongji/federation"
)

// TwoPersons is the least number of those who decide together: holders of the root's keys, security officers.
const TwoPersons = 2

// ReadDirectory reads a directory without checking its signatures.
func ReadDirectory(path string) (*federation.Directory, error) {
	return ParseFile(path, federation.DirectoryMax, func(signed []byte) (*federation.Directory, error) {
		return federation.LoadDirectory(emm.New().Sum, signed)
	})
}
