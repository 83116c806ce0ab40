// Command gateway-sdf is a key module for a certified cryptographic device. It loads the vendor's GM/T 0018 library, so
// that no C code runs in the gateway's own process.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"

	"github.com/alecthomas/kong"

	"gongji/crypto"
	"gongji/crypto/sdf"
)

// version repeats that of the gateway, whose packages this folder must not import. deploy/build can replace it.
var version = "0.7.0-dev"

// Exit statuses.
const (
	statusUnavailable = 1  // A restart may help.
	statusSetup       = 78 // A person must act first. This is EX_CONFIG.
)

type commands struct {
	Config  string           `default:"/etc/gongji-sdf/sdf.yaml" help:"Settings of the device. / 设备配置文件。"`
	Version kong.VersionFlag `help:"Print the version. / 显示版本。"`

	Serve serve `cmd:"" help:"Serve the keys to the gateway. / 向网关提供密钥服务。"`
	Check check `cmd:"" help:"Test the device, and list the keys that remain in software. / 检测设备，并列出仍在软件中的密钥。"`
	Adopt adopt `cmd:"" help:"Record a key pair of the device for the next renewal. / 登记设备中的密钥对，供下次换钥使用。"`
}

func main() {
	var c commands
	parsed := kong.Parse(&c, kong.Name("gateway-sdf"), kong.Vars{"version": version}, kong.UsageOnError(),
		kong.Description("A key module for a GM/T 0018 cryptographic device. / GM/T 0018 密码设备的密钥模块。"))
	if err := run(parsed, c.Config, os.Stdout); err != nil {
		_, _ = fmt.Fprintln(os.Stderr, "gateway-sdf:", err)
		if errors.Is(err, crypto.ErrAway) && !errors.Is(err, sdf.ErrSetup) {
			os.Exit(statusUnavailable)
		}
		os.Exit(statusSetup)
	}
}

func run(parsed *kong.Context, config string, out io.Writer) error {
	m, err := openModule(config, out)
	if err != nil {
		return err
	}
	defer m.device.Close()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	parsed.BindTo(ctx, (*context.Context)(nil))
	return parsed.Run(m)
}
