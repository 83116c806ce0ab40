package corecheck

// This file reads the test persons whose accounts the check uses.

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"

	"gongji/adapters"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/person"
	"gongji/gateway/internal/support/textfile"
	"gongji/internal/bilingual"
	"gongji/internal/yamltext"
)

// ErrPeople: the file of test persons cannot be used. The text says why and quotes no person.
var ErrPeople = errors.New("corecheck: cannot use the file of test persons")

// Person is one test person of a core system.
type Person struct {
	IDType   string `yaml:"id_type"` // 01 if it is left out
	IDNumber string `yaml:"id_number"`
	Name     string `yaml:"name"`
}

func (p Person) person() adapters.Person {
	return adapters.Person{IDType: p.IDType, Number: p.IDNumber, Name: p.Name}
}

// String masks the person.
func (p Person) String() string { return maskPerson(p.person()) }

func maskPerson(p adapters.Person) string {
	return strings.TrimSpace(person.MaskNumber(p.Number) + " " + person.MaskName(p.Name))
}

// People are the persons of a run, all of them made up for the core's test environment.
type People struct {
	Amounts `yaml:",inline"` // of Account

	Account     Person  `yaml:"account"`      // in the employee scheme, in normal status, with 20.00 free at least
	Unknown     Person  `yaml:"unknown"`      // whom the core does not know
	Suspended   *Person `yaml:"suspended"`    // in the employee scheme, not in normal status
	Resident    *Person `yaml:"resident"`     // in the resident scheme
	PremiumYear int     `yaml:"premium_year"` // the first of twelve years whose premiums of Resident mean nothing
	// PremiumDue is what Resident owes for PremiumYear in yuan. It is empty if the core system states no amounts.
	PremiumDue string `yaml:"premium_due"`
}

// PeopleExample is a template for the file of test persons.
const PeopleExample = `# Test persons of the core system, for: gateway core check
# 核心系统的测试人员。All of them are made up; nobody else uses the account during the run.
account:                    # 职工医保，状态正常，可用余额至少 20.00 元 / employee scheme, in force, 20.00 yuan free
  id_number: "110101199003070011"
  name: 测试甲
unknown:                    # 核心系统查无此人 / not known to the core
  id_number: "110101197001010040"
  name: 无名
suspended:                  # 职工医保，已暂停参保；可省略 / employee scheme, suspended; may be left out
  id_number: "110101198507150029"
  name: 测试乙
resident:                   # 居民医保；可省略 / resident scheme; may be left out
  id_number: "110101201012120033"
  name: 测试丙
# premium_year: 2100        # 仅当核心系统代缴保费 / only for a core that registers premiums
`

// peopleFileMax bounds the file: five persons and comments.
const peopleFileMax = 64 << 10

// ReadPeople reads a file of test persons. Errors: ErrPeople, the file system's.
func ReadPeople(path string) (People, error) {
	data, err := textfile.Read(path, peopleFileMax)
	if err != nil {
		return People{}, fmt.Errorf("%w: %w", ErrPeople, err)
	}
	people, err := parsePeople(data)
	if err != nil {
		return People{}, fmt.Errorf("%w: %s: %w", ErrPeople, path, err)
	}
	return people, nil
}

func parsePeople(data []byte) (People, error) {
	var p People
	if !utf8.Valid(data) {
		return p, bilingual.Errorf("the file is not in UTF-8; save it with the UTF-8 encoding", "请以 UTF-8 编码保存")
	}
	if err := yamltext.Check(data); err != nil {
		return p, err
	}
	d := yaml.NewDecoder(bytes.NewReader(data))
	d.KnownFields(true)
	if err := d.Decode(&p); err != nil {
		// What stands between backquotes is a value of the file, and may be a person's.
		return p, errors.New(regexp.MustCompile("`[^`]*`").ReplaceAllString(err.Error(), "a value"))
	}
	var exact struct {
		Year float64 `yaml:"premium_year"` // the decoder rounds a fraction down for an int
	}
	if yaml.Unmarshal(data, &exact) != nil || exact.Year != float64(p.PremiumYear) {
		return p, bilingual.Errorf("premium_year must be a whole number", "premium_year 必须是整数")
	}
	for name, one := range map[string]*Person{
		"account": &p.Account, "unknown": &p.Unknown, "suspended": p.Suspended, "resident": p.Resident,
	} {
		if one == nil {
			continue
		}
		one.IDType = cmp.Or(one.IDType, person.IDTypeResident)
		if one.IDNumber == "" || one.Name == "" {
			return p, bilingual.Errorf("%s needs id_number and name", "缺少证件号码或姓名", name)
		}
	}
	return p, nil
}

// Needs lists what the core must have for the run. It is shown before the first call.
func (p People) Needs() []Text {
	needs := []Text{
		{
			"测试账户 " + p.Account.String() + "：职工医保，状态正常，可用余额至少 20.00 元，检查期间无人使用；结束时余额不变",
			"test account " + p.Account.String() + ": must be in the employee scheme, active, and have at least 20.00 yuan " +
				"available. Nobody else may use it during the check. Its balance is unchanged at the end",
		},
		{"核心系统查无此人 " + p.Unknown.String(), "unknown to the core system: " + p.Unknown.String()},
	}
	if p.Suspended != nil {
		needs = append(needs, Text{"已暂停参保 " + p.Suspended.String(), "insurance suspended: " + p.Suspended.String()})
	}
	if p.Resident != nil {
		needs = append(needs, Text{"居民医保 " + p.Resident.String(), "in the resident scheme: " + p.Resident.String()})
	}
	return needs
}

// newMasker masks every person of the run in texts of other programs, such as errors of an adapter.
func (p People) newMasker() *strings.Replacer {
	var pairs []string
	for _, one := range []*Person{&p.Account, &p.Unknown, p.Suspended, p.Resident} {
		if one != nil {
			pairs = append(pairs, one.IDNumber, person.MaskNumber(one.IDNumber), one.Name, person.MaskName(one.Name))
		}
	}
	return strings.NewReplacer(pairs...)
}

// parsePremiumDue returns PremiumDue in fen, or nil if it is empty.
func (p People) parsePremiumDue() (*int64, error) {
	if p.PremiumDue == "" {
		return nil, nil //nolint:nilnil // the amount is optional
	}
	due, err := money.Parse(p.PremiumDue)
	if err != nil {
		return nil, bilingual.Errorf("%w: write premium_due in yuan with two decimals, such as 430.00",
			"premium_due 应以元为单位并带两位小数，如 430.00", ErrPeople)
	}
	return new(due.Fen()), nil
}
