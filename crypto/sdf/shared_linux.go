//go:build amd64 || arm64 || loong64

package sdf

import "github.com/ebitengine/purego"

// openShared loads a shared library. The result sets a function variable to a symbol, if the library has it.
func openShared(path string) (func(symbol string, function any) bool, error) {
	handle, err := purego.Dlopen(path, purego.RTLD_NOW|purego.RTLD_LOCAL)
	if err != nil {
		return nil, err
	}
	return func(symbol string, function any) bool {
		address, missing := purego.Dlsym(handle, symbol)
		if missing == nil {
			purego.RegisterFunc(function, address)
		}
		return missing == nil
	}, nil
}
