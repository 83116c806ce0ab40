package device

// This file reads the user's settings.

import (
	"bytes"
	"cmp"
	"errors"
	"io"
	"os"
	"path/filepath"

	"go.yaml.in/yaml/v3"

	"gongji/gateway/usage"
	"gongji/internal/yamltext"
	"gongji/testnet/topology"
)

const (
	programName = "gateway-sdf"
	pinSetting  = "pin_file"
	settingsMax = 64 << 10 // bytes
)

// The library of crypto/sdf/sdftest is recognized by its issuer. No other library gets its PIN, because devices lock.
const (
	testIssuer     = "Gongji INSECURE test library"
	testLibraryMax = 1 << 20 // bytes
	testPIN        = "12345678"
	testPINName    = "device-pin"
)

// Options names the device. Both paths are absolute.
type Options struct {
	Library string // the vendor's library; "": no device
	Config  string // an optional file with settings of sdf.yaml
}

// readSettings leaves most checks to gateway-sdf.
func (o Options) readSettings() (topology.Settings, error) {
	library, err := readStart(o.Library, testLibraryMax)
	if err != nil {
		return nil, usage.Errorf("--sdf needs the path of a GM/T 0018 library: %w", err)
	}
	settings := topology.Settings{}
	if o.Config != "" {
		if err = readYAML(o.Config, settings); err != nil {
			return nil, usage.Errorf("--sdf-config needs a YAML file with settings of sdf.yaml: %w", err)
		}
	}
	for _, name := range []string{"library", "keys", "kek_file", "passphrase_file", "socket", "uids"} {
		if _, ok := settings[name]; ok {
			return nil, usage.Errorf("the testnet chooses %s itself; remove it from %s", name, o.Config)
		}
	}
	settings["library"] = o.Library
	if settings[pinSetting] == nil && bytes.Contains(library, []byte(testIssuer)) {
		return settings, nil
	}
	pin, _ := settings[pinSetting].(string)
	if pin == "" || pin == "prompt" {
		return nil, usage.Errorf("the device needs its PIN: write it to a file, and set pin_file in --sdf-config FILE")
	}
	if !filepath.IsAbs(pin) {
		settings[pinSetting] = filepath.Join(filepath.Dir(o.Config), pin)
	}
	return settings, nil
}

// readStart returns at most limit bytes of a file.
func readStart(path string, limit int64) ([]byte, error) {
	file, err := os.Open(filepath.Clean(path))
	if err != nil {
		return nil, err
	}
	raw, err := io.ReadAll(io.LimitReader(file, limit))
	return raw, errors.Join(err, file.Close())
}

func readYAML(path string, settings topology.Settings) error {
	raw, err := readStart(path, settingsMax+1)
	if err = cmp.Or(err, yamltext.Check(raw)); err != nil {
		return err
	}
	decoder := yaml.NewDecoder(bytes.NewReader(raw))
	if err = decoder.Decode(&settings); err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	if len(raw) > settingsMax || !errors.Is(decoder.Decode(new(any)), io.EOF) {
		return usage.Errorf("%s must contain one document of at most 64 KiB", path)
	}
	return nil
}
