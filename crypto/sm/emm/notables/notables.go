// Package notables makes github.com/emmansun/gmsm encrypt single SM4 blocks with AES instructions.
//
// By default, the library uses lookup tables for single blocks, and GCM encrypts one for the tag of every message. The
// only switch is an environment variable, which the library reads during its initialization.
//
// Go initializes the first package, in the order of import paths, whose imports are initialized. This package must
// import only syscall. It then precedes os, which the library imports.
package notables

import "syscall"

var _ = syscall.Setenv("FORCE_SM4BLOCK_AESNI", "1")
