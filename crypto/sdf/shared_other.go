//go:build !linux || !(amd64 || arm64 || loong64)

package sdf

func openShared(string) (func(symbol string, function any) bool, error) {
	return nil, refuseSetup("a device needs Linux on amd64, arm64 or loong64", "密码设备需要 amd64、arm64 或 loong64 上的 Linux")
}
