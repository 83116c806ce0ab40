package approval

// This file summarizes approval requests for life events.

import (
	"slices"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/ops/lifeevent"
)

var lifeKinds = map[ledger.LifeKind]admin.Words{
	ledger.LifeMovedOut:       say("insurance moved out", "医保关系转出"),
	ledger.LifeDied:           say("death", "死亡"),
	ledger.LifeNewNumber:      say("new identity number", "证件号码变更"),
	ledger.LifeNewName:        say("new name", "姓名变更"),
	ledger.LifeMovedBack:      say("insurance moved back", "医保关系转回"),
	ledger.LifeDeathWithdrawn: say("death entry withdrawn", "撤销死亡登记"),
}

// lifeOrder begins with the events that end grants.
var lifeOrder = []ledger.LifeKind{
	ledger.LifeDied, ledger.LifeMovedOut, ledger.LifeNewNumber, ledger.LifeNewName, ledger.LifeMovedBack,
	ledger.LifeDeathWithdrawn,
}

func (r Reader) summarizeLifeEvents(c *ledger.EnterLifeEvents) *admin.ActSummary {
	s := newSummary(say("enter life events (count %d)", "登记参保人员变动（%d 笔）", len(c.Events)), say(
		"A move or a death ends all the person's grants and mandates, and they cannot be restored. After a change of "+
			"number, the old number stops working immediately. Check the documents first.",
		"转出或死亡将终止该人员的全部共济关系和代缴委托，且无法恢复。证件号码变更后，原号码立即失效。请先核对证明材料。"))
	s.Count, s.Heading = len(c.Events), new(say("Events, in the order of the kinds above", "明细，按上列类别排序"))
	for _, kind := range lifeOrder {
		earlier := len(s.Items)
		for i := range c.Events {
			if c.Events[i].Kind == kind {
				s.Items = append(s.Items, r.describeLifeEvent(&c.Events[i]))
			}
		}
		if count := len(s.Items) - earlier; count > 0 {
			s.Title = say("%s, %s: %d", "%s，%s %d 笔", s.Title, lifeKinds[kind], count)
			addFact(s, "Total for %s: %d", "%s：%d 笔", lifeKinds[kind], count)
		}
	}
	return s
}

func (r Reader) describeLifeEvent(e *ledger.LifeEvent) admin.Words {
	words := say("%s, event %s", "%s，流水号 %s", lifeKinds[e.Kind], e.Number)
	if r.WithPersons {
		words = say("%s, %s %s", "%s，%s %s", words, e.Person.MaskedName, e.Person.MaskedNumber)
	}
	if r.WithPersons && e.New != nil {
		words = say("%s → %s %s", "%s → %s %s", words, e.New.MaskedName, e.New.MaskedNumber)
	}
	return words
}

// describeLifeResults counts the entered events, and names each rejected one.
func describeLifeResults(c *ledger.EnterLifeEvents, parts []state.Part) []admin.Words {
	answer := lifeevent.AnswerOf(c, parts)
	var rejected []admin.Words
	for _, result := range answer.Results[:answer.Refused] {
		rejected = append(rejected, say("Event %s was not entered: %s", "流水号 %s 未登记：%s", result.Number,
			admin.Words(*result.Reason)))
	}
	return slices.Insert(rejected, 0, say("Entered: %d, already entered: %d, rejected: %d",
		"已登记 %d 笔，重复 %d 笔，被拒绝 %d 笔", answer.Done, answer.Repeated, answer.Refused))
}
