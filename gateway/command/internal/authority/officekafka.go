package authority

// This file stores the Kafka flags in the authority's folder.

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"gongji/gateway/command/internal/cli"
	"gongji/gateway/command/internal/kafkacmd"
	"gongji/gateway/command/internal/mail"
	"gongji/gateway/config"
)

// kafkaName is the file with the values of rememberedFlags.
const kafkaName = "kafka.json"

// rememberedFlags has no flag whose value is a secret.
var rememberedFlags = []string{
	"brokers", "broker-ca", "broker-cert", "broker-key", "broker-name", "mechanism", "user", "password-file", "replicas",
	"principal", "admin-user", "admin-password-file",
}

// offlineFlag belongs to the commands that also work without Kafka.
type offlineFlag struct {
	Offline bool `help:"Work without Kafka. You exchange files with the regions yourself."`
}

// recallKafka fills in the flags that the command line lacks. With --brokers it fills in none, so that a remembered
// password does not go to other brokers.
func (o OfficeFolder) recallKafka(line *kong.Context) error {
	isGiven := func(name string) bool {
		return slices.ContainsFunc(line.Path, func(p *kong.Path) bool {
			return p.Flag != nil && p.Flag.Name == name && (!p.Flag.IsBool() || p.Flag.Target.Bool())
		})
	}
	if isGiven("brokers") || isGiven("offline") {
		return nil
	}
	stored, err := cli.ParseFile(o.Path(kafkaName), config.FileMax, mail.ParseMailed[map[string]json.RawMessage])
	for _, f := range line.Flags() {
		isNeeded := !isGiven(f.Name) && (isGiven("make") || !strings.HasPrefix(f.Name, "admin-"))
		if err == nil && isNeeded && stored[f.Name] != nil && slices.Contains(rememberedFlags, f.Name) {
			err = json.Unmarshal(stored[f.Name], f.Target.Addr().Interface())
		}
	}
	if err == nil || errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return errors.Join(err, cli.RefuseWith("%s is unusable: repeat gateway office needs with all Kafka flags",
		"%s 不可用：请加上全部 Kafka 选项，重新执行 gateway office needs", o.Path(kafkaName)))
}

type officeNeeds struct {
	OfficeFolder
	kafkacmd.OfficeNeeds
}

// Run remembers the flags after a success. With --brokers, it forgets all earlier ones.
func (c *officeNeeds) Run(ctx context.Context, p *cli.Program, line *kong.Context) error {
	stored := map[string]any{}
	if len(c.Brokers) == 0 {
		earlier, _ := cli.ParseFile(c.Path(kafkaName), config.FileMax, mail.ParseMailed[map[string]any])
		maps.Copy(stored, earlier) // recallKafka reports an unusable file.
	}
	err := cmp.Or(c.requireOffice(), c.recallKafka(line))
	for _, path := range []*string{&c.BrokerCA, &c.BrokerCert, &c.BrokerKey, &c.PasswordFile, &c.AdminPasswordFile} {
		if err == nil && *path != "" {
			if _, err = os.Stat(*path); err == nil { // It may be the password itself, typed by mistake.
				*path, err = filepath.Abs(*path)
			}
		}
	}
	if err != nil {
		return err
	}
	for _, f := range line.Flags() {
		if slices.Contains(rememberedFlags, f.Name) && !f.Target.IsZero() {
			stored[f.Name] = f.Target.Interface()
		}
	}
	if err = c.OfficeNeeds.Run(ctx, p); err != nil {
		return err
	}
	if err = writeOfficeJSON(c.Path(kafkaName), stored); err == nil {
		p.Warn("%s: the office commands now use these Kafka settings / office 命令此后使用这些 Kafka 设置\n", c.Path(kafkaName))
	}
	return err
}
