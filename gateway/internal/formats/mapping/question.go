package mapping

// This file has the questions that an operator answers in a terminal, or by editing a proposed mapping.

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"gongji/internal/bilingual"
)

// Question is a doubt about the meaning of a file.
type Question struct {
	Text     bilingual.Text
	Open     []Decision // what a proposal contains if no answer is likely; the first names the subject
	Answers  []Answer
	Proposed string // the word of the likely answer, if there is one
	IsLast   bool   // the answer to another question may settle or change this one
}

// Answer is one way to settle a question.
type Answer struct {
	Word      string // what the mapping says for it
	Meaning   bilingual.Text
	Decisions []Decision
}

// Subject is equal for questions about the same thing. It is empty for nil.
func (q *Question) Subject() [2]Decision {
	if q == nil {
		return [2]Decision{}
	}
	return [2]Decision{q.Open[0], q.Open[len(q.Open)-1]}
}

// Add adds an answer that gives each open decision a value, and makes further decisions.
func (q *Question) Add(value string, meaning bilingual.Text, further ...Decision) {
	decisions := slices.Concat(q.Open, further)
	for i := range q.Open {
		if decisions[i].Value == Open {
			decisions[i].Value = value
		}
	}
	q.Answers = append(q.Answers, Answer{value, meaning, decisions})
}

// Find returns the answer with a word or a number. Numbers are tried first, and count from 1.
func (q *Question) Find(typed string) (Answer, bool) {
	if n, err := strconv.Atoi(typed); err == nil && n >= 1 && n <= len(q.Answers) {
		return q.Answers[n-1], true
	}
	return q.findWord(typed)
}

func (q *Question) findWord(word string) (Answer, bool) {
	for _, a := range q.Answers {
		if strings.EqualFold(a.Word, word) {
			return a, true
		}
	}
	return Answer{}, false
}

// Proposal returns the decisions of the likely answer, or else the open ones.
func (q *Question) Proposal() []Decision {
	if a, ok := q.findWord(q.Proposed); ok {
		return a.Decisions
	}
	return q.Open
}

// listAnswers lists what can be written at the place of the subject, or else in the section of the columns.
func (q *Question) listAnswers() string {
	var words []string
	section := q.Open[0].Section
	for _, a := range q.Answers {
		if d := a.Decisions[0]; d.Section == section {
			words = append(words, a.Word)
		} else {
			words, section = append(words, "or in "+strings.Join(d.path(), " → ")+": "+d.Value), d.Section
		}
	}
	return strings.Join(words, ", ")
}

// Prompt returns the question with its numbered answers. say chooses the language of a text.
func (q *Question) Prompt(say func(en, zh string) string) string {
	lines := []string{say(q.Text.EN, q.Text.ZH)}
	for i, a := range q.Answers {
		line := "  " + strconv.Itoa(i+1) + ") " + cmp.Or(a.Meaning.EN, a.Word)
		if a.Meaning.ZH != "" {
			line = "  " + strconv.Itoa(i+1) + ") " + say(a.Meaning.EN, a.Meaning.ZH)
		}
		if a.Word == q.Proposed {
			line += " [" + say("proposed", "建议") + "]"
		}
		lines = append(lines, line)
	}
	lines = append(lines, "  q) "+say("this is the wrong file, or I want to stop", "选错了文件，或不想继续"))
	return strings.Join(lines, "\n") + "\n" + say("Type a number, or q to stop", "请输入序号，或输入 q 退出") + ": "
}
