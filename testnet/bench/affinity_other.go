//go:build !linux

package bench

import "errors"

func separateCores(int) (func(), error) { return func() {}, errors.New("only Linux can separate them") }
