// Package lifeevent validates the life events that a regional agency enters through the admin API or a daily file: a
// move, a death, a new identity number or name. It also explains rejections in English and Chinese.
package lifeevent

import (
	"cmp"
	"errors"
	"regexp"
	"slices"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/person"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/formats/spreadsheet"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/ops/bookentry"
	"gongji/internal/bilingual"
)

// Kinds returns all kinds of events with the words that agencies use, the usual one first.
func Kinds() []spreadsheet.Code {
	kind := func(k ledger.LifeKind, words ...string) spreadsheet.Code {
		return spreadsheet.Code{Value: string(k), Words: words, Reverses: true}
	}
	return []spreadsheet.Code{
		kind(ledger.LifeMovedOut, "转出", "关系转出", "医保关系转出", "转移", "关系转移", "迁出", "moved"),
		kind(ledger.LifeDied, "死亡", "死亡登记", "死亡注销", "去世", "death"),
		kind(ledger.LifeNewNumber, "证件号码变更", "证件变更", "号码变更", "身份证号变更", "身份证号码变更"),
		kind(ledger.LifeNewName, "姓名变更", "更名", "改名"),
		kind(ledger.LifeMovedBack, "转回", "转入", "关系转入", "医保关系转入", "迁回"),
		kind(ledger.LifeDeathWithdrawn, "撤销死亡登记", "死亡撤销"),
	}
}

// Valid is an event whose form is correct.
type Valid struct {
	Who  person.Person
	Next *person.Person // the new identity; nil unless the number or the name changes
}

var numberForm = regexp.MustCompile(`^[^\pZ\pC\x{FF01}-\x{FF5E}]+$`)

const numberMax = 64 // bytes

// Check validates an event of a region and returns all its problems. They never quote a field.
func Check(e *admin.LifeEvent, region string) (Valid, []bookentry.Problem) {
	var problems []bookentry.Problem
	add := func(field, en, zh string) {
		problems = append(problems, bookentry.Problem{Field: field, Reason: bilingual.Text{EN: en, ZH: zh}})
	}
	switch {
	case len(e.Number) > numberMax || !numberForm.MatchString(e.Number):
		add("number", "the event number must be 1 to 64 bytes long, without spaces or full-width characters",
			"业务流水号须为1至64字节，且不含空白或全角字符")
	case bookentry.HoldsIdentity(e.Number) || e.Number == e.IDNumber || e.Number == e.NewIDNumber:
		add("number", "the event number contains an identity number: use a sequence number instead",
			"流水号中含有证件号码：请改用顺序号")
	}
	if !slices.ContainsFunc(Kinds(), func(k spreadsheet.Code) bool { return k.Value == e.Kind }) {
		add("kind", "the kind must be moved_out, died, new_number, new_name, moved_back or death_withdrawn",
			"可填：moved_out 转出、died 死亡、new_number 证件号码变更、new_name 姓名变更、moved_back 转回、death_withdrawn 撤销死亡登记")
	}
	who, err := person.Parse(cmp.Or(e.IDType, person.IDTypeResident), e.IDNumber, e.Name, region)
	if err != nil {
		return Valid{}, append(problems, describePerson(err, ""))
	}
	out := Valid{Who: who}
	switch renumbers := e.Kind == string(ledger.LifeNewNumber); {
	case e.Kind == string(ledger.LifeNewName):
		next, wrong := person.Parse(who.IDType, e.IDNumber, e.NewName, region)
		if out.Next = &next; wrong != nil {
			problems = append(problems, describePerson(wrong, "new_"))
		} else if !keepsDocument(e, who.IDType) || next.Name.Equal(who.Name) {
			add("new_name", "new_name requires another name and the same number: use new_number if the number changes",
				"姓名变更须填写不同的新姓名，且证件号码不变：号码变化请办理证件号码变更")
		}
	case !renumbers && e.NewIDNumber+e.NewName != "":
		add("kind", "only new_number and new_name can have a new number or name: change the kind, or leave them empty",
			"只有证件号码变更和姓名变更才填写新证件号码或新姓名：请更改业务类型，或留空")
	case renumbers && e.NewIDNumber == "":
		add("new_id_number", "new_number requires the new identity number", "证件号码变更须填写新证件号码")
	case renumbers:
		next, wrong := person.Parse(cmp.Or(e.NewIDType, person.IDTypeResident), e.NewIDNumber, cmp.Or(e.NewName, e.Name),
			region)
		if out.Next = &next; wrong != nil {
			problems = append(problems, describePerson(wrong, "new_"))
		} else if next.Number.Equal(who.Number) {
			add("new_id_number", "the new identity number is the same as the old one: use new_name to change only the name",
				"新旧证件号码相同：仅变更姓名请办理姓名变更")
		}
	}
	return out, problems
}

// keepsDocument reports whether an event has no new number, or another form of the old one.
func keepsDocument(e *admin.LifeEvent, idType string) bool {
	return e.NewIDNumber == "" || person.DocumentKey(idType, e.NewIDNumber) == person.DocumentKey(idType, e.IDNumber)
}

// NameDocuments gives birth certificates the region's code. The old identity may have a code that is no longer in use.
func (v *Valid) NameDocuments(rules policy.RuleBook, day date.Date) []bookentry.Problem {
	v.Who, _ = rules.NameDocument(v.Who, day) // without a code, the person is unchanged
	if v.Next == nil {
		return nil
	}
	next, err := rules.AdmitDocument(*v.Next, day)
	if v.Next = &next; err != nil {
		return []bookentry.Problem{describePerson(&person.FieldError{Field: "id_type", Err: err}, "new_")}
	}
	return nil
}

func describePerson(err error, prefix string) bookentry.Problem {
	field := "id_number"
	if wrong, ok := errors.AsType[*person.FieldError](err); ok {
		field = wrong.Field
	}
	return bookentry.Problem{Field: prefix + field, Reason: map[string]bilingual.Text{
		"id_type": {EN: "this type of identity document is not supported", ZH: "暂不支持该证件类型"},
		"id_number": {
			EN: "the identity number is not valid for its document type: check both", ZH: "证件号码不正确或与证件类型不符：请核对",
		},
		"name": {EN: "the name must have 1 to 50 printable characters", ZH: "姓名须为1至50个可显示的字符"},
	}[field]}
}

var reasons = map[string]bilingual.Text{
	ledger.LifeInvalid: {EN: "the event is not valid: check its fields", ZH: "业务内容不正确：请核对各字段"},
	ledger.LifeConflict: {
		EN: "this event number was used for a different event: use a new number", ZH: "该流水号已用于另一笔业务：请使用新的流水号",
	},
	ledger.LifeUnknown: {
		EN: "this region does not insure this person: check the number and the name, or ask the person's home region",
		ZH: "该人员不在本统筹区参保：请核对证件号码和姓名，或由其参保地办理",
	},
	ledger.LifeOtherName: {
		EN: "the identity number is registered under a different name: check both", ZH: "证件号码与姓名不符：请核对",
	},
	ledger.LifeReplaced: {
		EN: "this identity number has been replaced: use the person's new number", ZH: "该证件号码已变更：请使用新号码",
	},
	ledger.LifeDeparted: {
		EN: "a move or a death is already on record: enter moved_back or death_withdrawn first if it no longer applies",
		ZH: "该人员已登记转出或死亡：如已不适用，请先办理转回或撤销死亡登记",
	},
	ledger.LifeNotDeparted: {
		EN: "there is nothing to lift: moved_back needs a recorded move, and death_withdrawn needs a recorded death",
		ZH: "没有可解除的登记：转回须先有转出登记，撤销死亡登记须先有死亡登记",
	},
	ledger.LifeNumberTaken: {
		EN: "the new identity number belongs to another known person: check the new number and name",
		ZH: "新证件号码属于另一已登记人员：请核对新证件号码和姓名",
	},
	ledger.LifeNotConfirmed: {
		EN: "the core system does not confirm the new number and name for this person: change them there first, " +
			"or add the person's later changes to the same file",
		ZH: "核心系统未确认该人员的新证件号码和姓名：请先在核心系统办理变更，或把此人之后的变更加入同一文件",
	},
}

// ResultOf describes what the log made of an event.
func ResultOf(number string, part state.Part) bookentry.Result {
	switch {
	case part.Refused != "":
		return bookentry.Result{
			Number: number, State: bookentry.Refused, Code: part.Refused, Reason: new(reasons[part.Refused]),
		}
	case part.Replay:
		return bookentry.Result{Number: number, State: bookentry.Repeated}
	}
	return bookentry.Result{Number: number, State: bookentry.Done}
}

// AnswerOf describes the outcome of a command. Rejected events come first, because an approval request shows only the
// beginning of its result.
func AnswerOf(c *ledger.EnterLifeEvents, parts []state.Part) bookentry.Answer {
	var answer bookentry.Answer
	for i, part := range parts {
		answer.Add(ResultOf(c.Events[i].Number, part))
	}
	slices.SortStableFunc(answer.Results, func(a, b bookentry.Result) int { return cmp.Compare(b.Code, a.Code) })
	return answer
}
