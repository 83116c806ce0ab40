package authority

// This file stores the Kafka flags in the authority's folder.

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"maps"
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
	if cli.IsGiven(line, "brokers") || cli.IsGiven(line, "offline") {
		return nil
	}
	return o.fillKafkaFlags(line)
}

func (o OfficeFolder) fillKafkaFlags(line *kong.Context) error {
	stored, err := cli.ParseFile(o.Path(kafkaName), config.FileMax, mail.ParseMailed[map[string]json.RawMessage])
	for _, f := range line.Flags() {
		isNeeded := !cli.IsGiven(line, f.Name) && (cli.IsGiven(line, "make") || !strings.HasPrefix(f.Name, "admin-"))
		if err == nil && isNeeded && stored[f.Name] != nil && slices.Contains(rememberedFlags, f.Name) {
			err = json.Unmarshal(stored[f.Name], f.Target.Addr().Interface())
		}
	}
	if err == nil || errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return errors.Join(err, cli.RefuseWith("%s is unusable: delete it, and run gateway office needs with all Kafka flags",
		"%s 不可用：请删除该文件，再加上全部 Kafka 选项执行 gateway office needs", o.Path(kafkaName)))
}

type officeNeeds struct {
	OfficeFolder
	kafkacmd.OfficeNeeds
}

// checkMove keeps the stored passwords from a new address, which may belong to another cluster.
func (c *officeNeeds) checkMove(line *kong.Context, stored map[string]any) error {
	known, _ := stored["brokers"].([]any)
	hasNew := slices.ContainsFunc(c.Brokers, func(b string) bool { return !slices.Contains(known, any(b)) })
	for _, name := range []string{"password-file", "admin-password-file"} {
		if hasNew && stored[name] != nil && !cli.IsGiven(line, name) {
			return cli.RefuseWith("%s has a login for other brokers: add --%s, or delete that file to drop all its settings",
				"%s 中保存的登录信息属于其他 Broker：请加上 --%s，或删除该文件以放弃其中的全部设置", c.Path(kafkaName), name)
		}
	}
	return nil
}

// Run adds the flags to the stored ones after a success. Only an empty value removes one.
func (c *officeNeeds) Run(ctx context.Context, p *cli.Program, line *kong.Context) error {
	stored := map[string]any{}
	earlier, _ := cli.ParseFile(c.Path(kafkaName), config.FileMax, mail.ParseMailed[map[string]any])
	maps.Copy(stored, earlier) // fillKafkaFlags reports an unusable file.
	err := cmp.Or(c.requireOffice(), c.fillKafkaFlags(line), c.checkMove(line, stored), c.ResolvePaths())
	if err != nil {
		return err
	}
	for _, f := range line.Flags() {
		if slices.Contains(rememberedFlags, f.Name) && !f.Target.IsZero() {
			stored[f.Name] = f.Target.Interface()
		} else if cli.IsGiven(line, f.Name) {
			delete(stored, f.Name)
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
