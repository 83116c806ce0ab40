package rulebook

// This file reads a document of rules, field by field.

import (
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/person"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/support/textfile"
	"gongji/internal/yamltext"
)

// Read reads a document, in canonical order and valid, in whatever encoding it was saved. The error is a *ProblemsError
// (an ErrDocument) with everything that is wrong. The YAML tree is walked, and not decoded into a struct: so each fault
// is told with its line.
func Read(data []byte) (policy.Rules, error) { return read(data, true) }

// read accepts what earlier releases did, unless isNew is set.
func read(data []byte, isNew bool) (policy.Rules, error) {
	r := &reader{}
	if len(data) > DocumentMax {
		value{&yaml.Node{}, "", r}.refusef("has more than %d bytes", "超过%d字节", DocumentMax)
		return policy.Rules{}, r.err()
	}
	text, err := textfile.DecodeText(data)
	if err != nil {
		r.addProblem(&yaml.Node{}, "", "is neither UTF-8 nor GBK: save it as UTF-8", "既不是UTF-8也不是GBK编码：请另存为UTF-8")
		return policy.Rules{}, r.err()
	}
	if isNew {
		for _, t := range yamltext.Find(text) {
			r.addProblem(&yaml.Node{Line: t.Line}, t.Character, yamltext.Fix().EN, yamltext.Fix().ZH)
		}
	}
	root := r.parseYAML(text)
	if root == nil {
		return policy.Rules{}, r.err()
	}
	d := &document{reader: r, lines: map[string]*yaml.Node{}, needsYear: isNew}
	d.rules.AnnualShare = money.NoShare
	value{root, "", r}.readMapping(d.fields())
	d.checkSources(root)
	if err := r.err(); err != nil {
		return policy.Rules{}, err
	}
	rules := d.rules.Normalize()
	if _, err := policy.EncodeRules(rules); err != nil { // a fault: the checks above missed it
		reason := strings.TrimPrefix(err.Error(), policy.ErrRules.Error()+": ")
		r.addProblem(root, reason, "is not valid", "无效")
		return policy.Rules{}, r.err()
	}
	return rules, nil
}

// document is a document being read, with the rules read so far.
type document struct {
	*reader
	rules policy.Rules
	lines map[string]*yaml.Node // figures in the document, with their nodes

	needsYear bool // a premium must have insured_year
}

// fields are the keys of a document, in the order in which Write writes them.
func (d *document) fields() []field {
	x := &d.rules
	of := func(name string, required bool, read func(v value)) field {
		return field{name, required, func(v value) { d.lines[name] = v.Node; read(v) }}
	}
	return []field{
		of("region", true, func(v value) { x.Region = v.regionCode() }),
		of("effective_from", true, func(v value) { x.EffectiveFrom = v.date() }),
		of("annual_share", false, func(v value) { x.AnnualShare, _ = v.share() }),
		of("retained_floor", false, func(v value) { x.RetainedFloor, _ = v.amount() }),
		of("visit_limits", false, d.readVisitLimits),
		of("decide_within_seconds_max", true, func(v value) {
			x.DecideWithinSecondsMax = v.integer(policy.DecideWithinSecondsMin, 24*60*60)
		}),
		of("purposes", true, func(v value) { x.Purposes = readWords(v, policy.Purposes()) }),
		of("relations", true, func(v value) { x.Relations = readWords(v, policy.Relations()) }),
		of("hotline", true, d.readHotline),
		of("purpose_shares", false, d.readPurposeShares),
		of("carried_over_only", false, func(v value) { x.CarriedOver = v.boolean() }),
		of("purposes_by_scope", false, d.readScopes),
		of("own_account", false, func(v value) {
			x.OwnAccount = readWord(v, []policy.OwnAccount{policy.OwnExhaust, policy.OwnZeroOnly})
		}),
		of("consent", true, func(v value) {
			x.Consent = readWord(v, []policy.Consent{policy.ConsentPayer, policy.ConsentBoth, policy.ConsentCross})
		}),
		of("commitment", true, d.readCommitment),
		of("pairs", false, d.readPairs),
		of("emergency_days", false, func(v value) {
			x.EmergencyDays = v.integer(0, policy.EmergencyDaysMax)
		}),
		of("premiums", false, d.readPremiums),
		of("kin_account_code", false, d.readKinCode),
		of("funding_by_scope", false, d.readFundings),
		of("wallet_first", false, func(v value) { x.WalletFirst = v.boolean() }),
		of("top_ups", false, d.readTopUps),
		of("year_starts", false, d.readYearStart),
		of("binding_checks", false, d.readBindingChecks),
		of("birth_certificate_id_type", false, d.readBirthCertificateType),
		of("institutions", false, d.readInstitutions),
		of("sources", true, d.readSources),
	}
}

func (v value) regionCode() string {
	s, ok := v.readScalar("a region code of six digits", "六位医保区划代码", tagText)
	if ok && !person.ValidRegion(s) {
		v.refuse(quoteText(s)+" is not a region code of six digits", quoteText(s)+"不是六位医保区划代码")
		return ""
	}
	return s
}

func (d *document) readHotline(v value) {
	s, ok := v.readScalar("a hotline number", "热线", tagText)
	d.rules.Hotline = s
	if ok && !policy.ValidHotline(s) {
		v.refuse(`must be the area code, a hyphen and 12393, like "0591-12393" (R-09)`,
			"应为区号、连字符和12393，如\"0591-12393\"（R-09）")
	}
}

// readByPurpose reads a mapping whose keys are purposes.
func (d *document) readByPurpose(v value, only []policy.Purpose, visit func(policy.Purpose, value)) {
	v.readEntries(len(policy.Purposes())*2, func(key, entry value) {
		if checkWord(key, only) {
			d.lines[entry.at] = key.Node
			visit(policy.Purpose(key.Value), entry)
		}
	})
}

func (d *document) readVisitLimits(v value) {
	d.readByPurpose(v, policy.Purposes(), func(p policy.Purpose, v value) {
		d.rules.VisitLimits = append(d.rules.VisitLimits, policy.VisitLimit{Purpose: p, Limit: v.positive()})
	})
}

func (d *document) readPurposeShares(v value) {
	general := d.lines["annual_share"]
	d.readByPurpose(v, policy.Purposes(), func(p policy.Purpose, v value) {
		s, ok := v.share()
		if general == nil {
			v.refuse("requires annual_share: without it, no purpose is limited by a share",
				"须同时设置annual_share：未设置时，任何用途都不受比例限制")
		} else if ok && s < d.rules.AnnualShare {
			v.refuse("is lower than annual_share: a purpose may only raise the share (R-16)",
				"低于annual_share：特定用途只能提高比例（R-16）")
		}
		d.rules.PurposeShares = append(d.rules.PurposeShares, policy.PurposeShare{Purpose: p, Share: s})
	})
}

func (d *document) readScopes(v value) {
	v.readEntries(len(policy.Scopes())*2, func(key, entry value) {
		if !checkWord(key, policy.Scopes()) {
			return
		}
		d.lines[entry.at] = key.Node
		d.rules.ScopePurposes = append(d.rules.ScopePurposes, policy.ScopePurposes{
			Scope: policy.Scope(key.Value), Purposes: readWords(entry, policy.Purposes()),
		})
	})
}

func (d *document) readCommitment(v value) {
	c := &d.rules.Commitment
	v.readMapping([]field{
		{"version", true, func(v value) {
			if c.Version = v.text(DocumentMax); c.Version != "" && !policy.ValidVersion(c.Version) {
				v.refuse("must have 1 to 64 characters from A-Z a-z 0-9 . _ -", "应为1至64个字符，可用A-Z a-z 0-9 . _ -")
			}
		}},
		{"text", true, func(v value) { c.Text = v.commitmentText() }},
		{"text_zh", true, func(v value) { c.TextZH = v.commitmentText() }},
	})
}

// commitmentText reads a text that persons sign.
func (v value) commitmentText() string {
	s, ok := v.readScalar("a string", "文本", tagText)
	if ok && !policy.ValidText(s) {
		v.refuse("must be 1 to 20000 bytes without control or invisible characters",
			"应为1至20000字节，不得含控制字符或不可见字符")
	}
	return s
}

func (d *document) readPairs(v value) {
	if v.Kind == yaml.SequenceNode && len(v.Content) == 0 {
		v.refuse("is empty: omit it to use the federation's directory, or set "+
			"purposes_by_scope.cross_province to [] to block other provinces",
			"为空：不设名单请删除该项；不开放外省请将purposes_by_scope.cross_province设为[]")
	}
	lines := make(map[string][]policy.Pair)
	v.readList(policy.PairsMax, func(v value) {
		p := policy.Pair{}
		before := len(d.problems)
		v.readMapping([]field{
			{"region", true, func(v value) { p.Region = v.regionCode() }},
			{"from", true, func(v value) { p.From = v.date() }},
			{"until", false, func(v value) { p.Until = v.date() }},
		})
		if len(d.problems) > before {
			return
		}
		d.checkPair(v, p, lines[p.Region])
		lines[p.Region] = append(lines[p.Region], p)
		d.rules.Pairs = append(d.rules.Pairs, p)
	})
}

// checkPair checks one pair against those of the same region before it.
func (d *document) checkPair(v value, p policy.Pair, others []policy.Pair) {
	if policy.ScopeOf(d.rules.Region, p.Region) != policy.ScopeCrossProvince {
		v.refuse("is a region of the same province, which needs no pair (R-04)", "是同省统筹区，无需列入（R-04）")
	}
	if p.Until != 0 && p.Until < p.From {
		v.refuse("ends before it begins", "结束日期早于开始日期")
	}
	for _, o := range others {
		if (o.Until == 0 || o.Until >= p.From) && (p.Until == 0 || p.Until >= o.From) {
			v.refuse("overlaps another entry of the same region", "与同一统筹区的其他条目日期重叠")
			return
		}
	}
}

func (d *document) readPremiums(v value) {
	d.readByPurpose(v, policy.PremiumPurposes(), func(purpose policy.Purpose, v value) {
		p, before := policy.Premium{Purpose: purpose}, len(d.problems)
		day := func(into *int) func(v value) {
			return func(v value) {
				*into, _ = parseScalar(v, `a day of the year MM-DD, like "09-01"`, "日期MM-DD，如\"09-01\"",
					date.ParseMonthDay)
			}
		}
		v.readMapping([]field{
			{"amount", true, func(v value) { p.Amount = v.positive() }},
			{"insured_year", false, func(v value) {
				p.InsuredYear = v.integer(policy.InsuredYearMin, policy.InsuredYearMax)
			}},
			{"amount_max", false, func(v value) {
				if p.AmountMax = v.positive(); p.AmountMax > 0 && p.AmountMax < p.Amount {
					v.refuse("must not be less than amount", "不得小于 amount")
				}
			}},
			{"mandates_off", false, func(v value) { p.MandatesOff = v.boolean() }},
			{"season_from", true, day(&p.SeasonFrom)},
			{"season_to", true, day(&p.SeasonTo)},
		})
		if d.needsYear && len(d.problems) == before && p.InsuredYear == 0 {
			v.child("insured_year", v.Node).refuse(
				"is missing: name the year that amount is for, which is the year after the season begins",
				"缺少此项：请注明 amount 所属的参保年度，即缴费期开始年份的下一年")
		}
		d.rules.Premiums = append(d.rules.Premiums, p)
	})
}

func (d *document) readInstitutions(v value) {
	first := map[string]int{}
	kinds := policy.InstitutionKinds()
	v.readList(policy.InstitutionsMax, func(v value) {
		var i policy.Institution
		v.readMapping([]field{
			{"code", true, func(v value) {
				if i.Code = v.text(DocumentMax); i.Code != "" && !policy.ValidInstitutionCode(i.Code) {
					v.refuse("must have 1 to 32 characters from A-Z a-z 0-9", "应为1至32个字母或数字")
				}
			}},
			{"name", true, func(v value) {
				if i.Name = v.text(DocumentMax); i.Name != "" && !policy.ValidInstitutionName(i.Name) {
					v.refuse("must be 1 to 100 characters on one line", "应为一行、1至100个字符")
				}
			}},
			{"kind", true, func(v value) { i.Kind = readWord(v, kinds) }},
			{"purposes", true, func(v value) {
				if i.Purposes = readWords(v, policy.Purposes()); len(i.Purposes) == 0 {
					v.refuse("must name at least one purpose", "至少应有一种用途")
				}
			}},
		})
		if line, twice := first[i.Code]; twice && i.Code != "" {
			v.child("code", v.Node).refusef("%s appears twice (first in line %d)", "%s重复出现（首次在第%d行）", i.Code, line)
		}
		first[i.Code] = v.Line
		d.rules.Institutions = append(d.rules.Institutions, i)
	})
}

func (d *document) readSources(v value) {
	v.readEntries(policy.SourcesMax, func(key, entry value) {
		if !policy.ValidFigure(key.Value) {
			key.refuse("is not the name of a rule setting", "不是规则中的项目")
			return
		}
		text, ok := entry.readScalar("a string", "文本", tagText)
		if ok && !policy.ValidSource(text) {
			entry.refuse("must be 1 to 300 characters", "应为1至300个字符")
		}
		d.rules.Sources = append(d.rules.Sources, policy.Source{Figure: key.Value, Text: text})
	})
}

// needSource are the figures that must say where they come from, and whether each of their entries may say it alone.
var needSource = []string{
	"annual_share", "purpose_shares", "carried_over_only", "retained_floor", "visit_limits", "purposes",
	"purposes_by_scope", "relations", "own_account", "consent", "hotline", "pairs", "decide_within_seconds_max",
	"emergency_days", "premiums",
}

// checkSources reports figures without a source. A figure with entries needs one for the whole, or one for each entry.
func (d *document) checkSources(root *yaml.Node) {
	if root.Kind != yaml.MappingNode || d.lines["sources"] == nil {
		return
	}
	named := func(figure string) bool {
		return slices.ContainsFunc(d.rules.Sources, func(s policy.Source) bool { return s.Figure == figure })
	}
	for _, figure := range slices.Concat(needSource, policy.WalletKeys()) {
		n, stands := d.lines[figure]
		if !stands || named(figure) || n.Kind == yaml.MappingNode && len(n.Content) == 0 { // {} counts as absent
			continue
		}
		if figure == "retained_floor" && d.rules.RetainedFloor == 0 { // Write adds this default.
			continue
		}
		entries := d.entriesOf(figure)
		if len(entries) == 0 {
			d.addMissingSource(n, figure)
		}
		for _, e := range entries {
			if !named(e) {
				d.addMissingSource(d.lines[e], e)
			}
		}
	}
}

func (d *document) entriesOf(figure string) []string {
	var out []string
	for name := range d.lines {
		if strings.HasPrefix(name, figure+".") {
			out = append(out, name)
		}
	}
	slices.Sort(out)
	return out
}

func (d *document) addMissingSource(n *yaml.Node, figure string) {
	d.addProblem(n, figure, "has no entry under sources: state where the value comes from, or that it is invented",
		"在sources中没有对应条目：请注明依据，或注明为虚构")
}
