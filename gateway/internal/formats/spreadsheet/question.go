package spreadsheet

// This file turns doubts about the meaning of a file into questions, and proposes answers.

import (
	"slices"
	"strings"

	"gongji/gateway/internal/formats/mapping"
	"gongji/internal/bilingual"
)

// answersMax is how many columns a question offers, and how many values of a column are asked about or remembered.
const answersMax = 50

// DoubtError is an ErrFile that an answer can resolve. The questions about rows are in RowError.
type DoubtError struct {
	Reason    bilingual.Text // the cause, without the advice for a command that cannot ask
	Questions []*mapping.Question
	Mapping   mapping.Mapping // the decisions so far, with the header if it is known

	cause error
}

// Error names the cause.
func (e *DoubtError) Error() string { return strings.TrimPrefix(e.cause.Error(), ErrFile.Error()+": ") }

// Unwrap returns the cause, which is an ErrFile.
func (e *DoubtError) Unwrap() error { return e.cause }

func (t *Table) doubt(reason, fix bilingual.Text, questions ...*mapping.Question) *DoubtError {
	questions = slices.DeleteFunc(questions, func(q *mapping.Question) bool { return q == nil })
	cause := fileError("%s; %s", "%s；%s", reason, fix)
	return &DoubtError{Reason: reason, Questions: questions, Mapping: t.makeMapping(), cause: cause}
}

// doubtFile makes the error of a heading or a note the error of the whole file.
func (t *Table) doubtFile(e *RowError) error {
	return t.doubt(e.DescribeCause(), e.Fix, e.Question)
}

func (r *RowError) asking(q *mapping.Question) *RowError {
	r.Question = q
	return r
}

func newQuestion(text bilingual.Text, section, column, key string) *mapping.Question {
	subject := mapping.Decision{Section: section, Column: column, Key: key, Value: mapping.Open}
	return &mapping.Question{Text: text, Open: []mapping.Decision{subject}}
}

func (c *column) decide(value string) mapping.Decision {
	return mapping.Decision{Section: mapping.Columns, Key: c.key, Value: value}
}

// offer adds an answer that decides what the column is, whatever the subject of the question.
func (c *column) offer(q *mapping.Question, word string, meaning bilingual.Text, value string) {
	decisions := []mapping.Decision{c.decide(value)}
	q.Answers = append(q.Answers, mapping.Answer{Word: word, Meaning: meaning, Decisions: decisions})
}

func (c *column) title() string { return strings.TrimSpace(c.letters + " " + printable(c.heading)) }

func (u *usedColumn) title() bilingual.Text {
	return bilingual.Text{EN: u.Name, ZH: "“" + append(slices.Clip(u.Headings), u.Name)[0] + "”"}
}

func noEffect() bilingual.Text {
	return bilingual.Format("ignore the column: it never affects the rows", "忽略该列：它从不影响各行")
}

// askColumn asks whether a column is one of the fields or has no effect.
func (l *layout) askColumn(c *column, proposed string, fields ...*usedColumn) *mapping.Question {
	if c.question != nil {
		return c.question
	}
	q := newQuestion(bilingual.Format("What is column %s?", "%s 列是什么？", c.title()), mapping.Columns, "", c.key)
	for _, u := range fields {
		if u.at < 0 || l.columns[u.at].key == c.key {
			q.Add(u.Name, bilingual.Format("read it as %s", "作为%s读取", u.title()))
			continue
		}
		old := &l.columns[u.at]
		q.Add(u.Name, bilingual.Format("read it as %s, instead of column %s", "作为%s读取，取代 %s 列", u.title(), old.title()),
			old.decide(mapping.Ignore))
	}
	q.Add(mapping.Ignore, noEffect())
	if c.use == nil && !c.byValue {
		q.Add(mapping.ByValue, bilingual.Format(
			"decide for each value whether its rows are read or left out", "按取值逐一决定读取还是跳过相应的行"))
	}
	l.offerFields(q, c)
	q.Proposed, c.question = proposed, q
	return q
}

// offerFields adds an answer for each field that has no column and is not offered yet.
func (l *layout) offerFields(q *mapping.Question, c *column) {
	for _, u := range l.used {
		if _, isOffered := q.Find(u.Name); u.at < 0 && !isOffered && c.heading != "" && c.use == nil {
			c.offer(q, u.Name, bilingual.Format("read the column as %s", "把该列作为%s读取", u.title()), u.Name)
		}
	}
}

// askField asks which column is a field that the header lacks. It returns nil if all columns are in use.
func (l *layout) askField(u *usedColumn, rows []readRow) *mapping.Question {
	q := &mapping.Question{
		Text: bilingual.Format("Which column is %s?", "哪一列是%s？", u.title()),
		Open: []mapping.Decision{{Section: mapping.Columns, Key: mapping.Open + " " + u.Name, Value: u.Name}},
	}
	best := 1
	for at := 0; at < l.width && len(q.Answers) < answersMax; at++ {
		c := &l.columns[at]
		if c.use != nil || c.ignored || c.heading == "" {
			continue
		}
		c.offer(q, c.key, bilingual.Text{EN: c.title()}, u.Name)
		switch score := u.fit(c.heading, sample(rows, at)); {
		case score > best && l.fitsNoOther(u, c.heading, sample(rows, at), score):
			best, q.Proposed = score, c.key
		case score == best:
			q.Proposed = ""
		}
	}
	if len(q.Answers) == 0 {
		return nil
	}
	return q
}

func (l *layout) fitsNoOther(u *usedColumn, heading string, values []string, score int) bool {
	return !slices.ContainsFunc(l.used, func(o *usedColumn) bool {
		return o != u && o.isMissing() && o.fit(heading, values) >= score
	})
}

// sample returns the values of a column in the rows that look like data.
func sample(rows []readRow, at int) []string {
	var values []string
	for _, r := range rows {
		if text, _ := cleanText(r.cell(at).text); text != "" && r.isData {
			values = append(values, text)
		}
	}
	return values
}

// fit rates how well a column suits the field. It only chooses the proposal, and never decides.
func (u *usedColumn) fit(heading string, values []string) int {
	most := func(is func(string) bool) bool {
		return 2*len(slices.DeleteFunc(slices.Clone(values), is)) < len(values)
	}
	score := 2 * u.resemblance(heading)
	switch isPerson := most(identityNumber.MatchString); {
	case isPerson != strings.HasSuffix(u.Name, "id_number"),
		u.Kind == Amounts && !most(storedForm.MatchString) && score == 0,
		u.Kind == Identifier && !most(identifies):
		return 0
	case isPerson, u.Kind == Amounts && most(func(s string) bool { return strings.Contains(s, ".") }),
		most(func(s string) bool { return !isDigits(s) && u.codes.find(s) != nil }):
		return score + 3
	}
	return score
}

// resemblance counts the pairs of Chinese characters that a heading shares with the field's known headings.
func (u *usedColumn) resemblance(heading string) int {
	known, runes, n := strings.Join(slices.Concat(u.Headings, u.Also), " "), []rune(printable(heading)), 0
	for i := 0; i+1 < len(runes); i++ {
		if isHan(runes[i]) && isHan(runes[i+1]) && strings.Contains(known, string(runes[i:i+2])) {
			n++
		}
	}
	return n
}

// askValue returns the question about a value of the column, which offer gives its answers when it is new. It returns
// nil if the column has too many such values.
func (c *column) askValue(key string, offer func(*mapping.Question)) *mapping.Question {
	if q := c.asked[key]; q != nil || len(c.asked) == answersMax {
		return q
	}
	q := newQuestion(bilingual.Format("What does %q in column %s mean?", "%[2]s 列中的“%[1]s”是什么意思？", key, c.title()),
		mapping.Values, c.key, key)
	offer(q)
	if c.use == nil || !c.use.Several {
		q.Add(mapping.Skip, bilingual.Format("leave these rows out", "跳过这些行"))
	}
	if c.use == nil {
		c.offer(q, mapping.Ignore, noEffect(), mapping.Ignore)
	}
	if c.asked == nil {
		c.asked = map[string]*mapping.Question{}
	}
	c.asked[key] = q
	return q
}

// askEffect asks whether the rows with a value in a remark or an unused column count.
func (l *layout) askEffect(c *column, key, proposed string) *mapping.Question {
	isNew := c.asked[key] == nil
	q := c.askValue(key, func(q *mapping.Question) {
		q.Add(mapping.Read, bilingual.Format("these rows are valid: read them", "这些行有效：照常读取"))
		q.Proposed = proposed
	})
	if q == nil {
		return l.askColumn(c, "")
	}
	if isNew {
		l.offerFields(q, c)
	}
	return q
}

// askCode asks which code a word means. It proposes one only if the word contains a name of it.
func (c *column) askCode(word string) *mapping.Question {
	return c.askValue(word, func(q *mapping.Question) {
		var likely []string
		for _, code := range c.use.Codes {
			q.Add(code.Value, bilingual.Text{EN: code.Value + " " + code.Words[0]})
			if slices.ContainsFunc(code.Words, func(w string) bool { return len(w) > 3 && strings.Contains(word, w) }) {
				likely = append(likely, code.Value)
			}
		}
		if len(likely) == 1 && !strings.ContainsAny(word, "(不未非无退?") && !doubtWord.MatchString(word) {
			q.Proposed = likely[0]
		}
	})
}

// askUnit asks for the unit of the amounts. If a note states a unit, the answer also settles that note.
func askUnit(proposed string, stated ...string) *mapping.Question {
	q := newQuestion(bilingual.Format(
		"What is the unit of the amounts whose heading has none?", "表头未注明单位的金额以什么为单位？"),
		mapping.Unit, "", "")
	for _, unit := range stated {
		q.Open = append(q.Open, mapping.Decision{Section: mapping.StatedUnits, Value: unit})
	}
	for _, unit := range units {
		q.Add(unit, bilingual.Format("%s (100 means %s yuan)", "%s（100 表示 %s 元）", unit, hundredOf(unit)))
	}
	q.Proposed = proposed
	return q
}

func askNote(key string) *mapping.Question {
	q := newQuestion(bilingual.Format("Does this text affect the list?", "该文字是否影响名单？"), mapping.Notes, "", key)
	q.Add(mapping.Ignore, bilingual.Format("no: ignore it, and read all other rows", "不影响：忽略它，照常读取其他各行"))
	return q
}

// Assume returns a RowError that asks whether an assumption about some rows is right. It returns nil if there are no
// such rows, or if the mapping accepts the assumption with that name.
func (c Choice) Assume(name string, rows Rows, assumption, fix bilingual.Text) error {
	if rows.Count == 0 || c.Mapping.Assume[name] == mapping.Accept {
		return nil
	}
	q := newQuestion(bilingual.Format("Is that right?", "这样处理是否正确？"), mapping.Assume, "", name)
	q.Add(mapping.Accept, bilingual.Format("yes: %s", "是：%s", assumption))
	q.IsLast = true
	return &RowError{
		Row: rows.last, rows: rows, Reason: assumption, Question: q,
		Fix: bilingual.Format("%s, or confirm this in a terminal or with a mapping", "%s，或在终端中、用映射加以确认", fix),
	}
}

func askOutflow() *mapping.Question {
	q := newQuestion(bilingual.Format("What does the minus sign mean?", "负号表示什么？"), mapping.Outflow, "", "")
	q.Add(mapping.Negative, bilingual.Format(
		"all money that leaves an account is written with it, and these rows are not refunds",
		"所有支出都写成负数，这些行不是退款"))
	return q
}

func askSheet(first, second string) *mapping.Question {
	first, second = printable(first), printable(second)
	q := newQuestion(bilingual.Format("Which sheet is to be read?", "应读取哪个工作表？"), mapping.Sheets, "", second)
	q.Open = append(q.Open, mapping.Decision{Section: mapping.Sheets, Key: first, Value: mapping.Read})
	const en, zh = "read %q, and leave out all rows of %q", "读取“%s”，不读取“%s”的任何行"
	q.Add(mapping.Skip, bilingual.Format(en, zh, first, second))
	q.Add(mapping.Read, bilingual.Format(en, zh, second, first),
		mapping.Decision{Section: mapping.Sheets, Key: first, Value: mapping.Skip})
	return q
}

// refuseValue returns the error of a value that may change the meaning of its row.
func (l *layout) refuseValue(c *column, row int, key, proposed string, reason bilingual.Text) *RowError {
	e := c.rowError(row, reason, c.fixMeaning()).asking(l.askEffect(c, key, proposed))
	if name, _, _ := strings.Cut(key, digestMark); name != "" && e.Question.Open[0].Key == key {
		e.Found = bilingual.Text{EN: quoteName(name), ZH: quoteName(name)}
	}
	return e
}

func (c *column) fixMeaning() bilingual.Text {
	return bilingual.Format("decide what it means with a mapping, or add --ignore-column %s if the column has no effect",
		"请用映射确定其含义；如该列不影响处理，请加 --ignore-column %s", c.letters)
}
