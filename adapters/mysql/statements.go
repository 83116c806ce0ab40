package mysql

// This file parses the region's statements. The driver knows only the placeholder "?", so $1 to $4 are replaced here.

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"gongji/adapters/internal/sqlcore"
)

// statement is SQL for the driver, without comments.
type statement struct {
	sql        string
	parameters []int    // the number of each placeholder, in order
	words      []string // keywords and names, in lower case
	topWords   []string // those that are not quoted and not in parentheses
	forbidden  string   // the first token that the adapter cannot run safely
}

// token matches a string, a quoted name, a comment, a parameter, a word, or a sign that matters.
var token = regexp.MustCompile(`(?s)'(?:[^'\\]|\\.)*'|"(?:[^"\\]|\\.)*"|` + "`[^`]*`" +
	`|/\*.*?\*/|(?:#|--[ \t\r])[^\n]*|--(?:\n|$)|[\p{L}\p{N}_$]+|[?;()]`)

func splitStatement(text string) statement {
	var s statement
	depth := 0
	s.sql = token.ReplaceAllStringFunc(strings.TrimRight(text, "; \t\r\n"), func(t string) string {
		number, err := strconv.Atoi(strings.TrimPrefix(t, "$"))
		switch {
		case t == "?", t == ";", strings.HasPrefix(t, "/*!"), strings.HasPrefix(t, "/*M!"):
			s.forbidden = t
		case t[0] == '$' && err == nil:
			s.parameters = append(s.parameters, number)
			return "?"
		case t[0] == '#', strings.HasPrefix(t, "--"), t[0] == '/' && !strings.HasPrefix(t, "/*+"):
			return " "
		case t == "(":
			depth++
		case t == ")":
			depth--
		case t[0] != '\'' && t[0] != '"':
			s.words = append(s.words, strings.ToLower(strings.Trim(t, "`")))
			if depth == 0 && t[0] != '`' {
				s.topWords = append(s.topWords, strings.ToLower(t))
			}
		}
		return t
	})
	return s
}

// arrange returns the argument of each placeholder.
func (s statement) arrange(args []any) []any {
	values := make([]any, len(s.parameters))
	for i, number := range s.parameters {
		values[i] = args[number-1]
	}
	return values
}

// verb returns select, insert, update or delete. It returns "" for any other statement, because that could commit.
func (s statement) verb() string {
	for i, word := range s.topWords {
		if slices.Contains([]string{"select", "insert", "update", "delete"}, word) && (i == 0 || s.topWords[0] == "with") {
			return word
		}
	}
	return ""
}

func (s statement) writes() bool { return s.verb() != "select" }

func (s statement) overwrites() bool { return slices.Contains(s.topWords, "duplicate") }

// parseStatements returns the statements by field, and what is wrong with their form.
func parseStatements(s Statements) (map[string][]statement, []string) {
	texts := map[string][]string{
		sqlcore.FieldAccount: {s.Account}, sqlcore.FieldTake: s.Take, sqlcore.FieldGive: s.Give,
		sqlcore.FieldPremiumPaid: {s.PremiumPaid}, sqlcore.FieldPayPremium: s.PayPremium,
	}
	parsed := map[string][]statement{}
	var wrong []string
	for _, form := range sqlcore.StatementForms(s.PremiumPaid != "" || len(s.PayPremium) > 0) {
		for _, text := range texts[form.Field] {
			parsed[form.Field] = append(parsed[form.Field], splitStatement(text))
		}
		if why := checkList(form, parsed[form.Field]); why != "" {
			wrong = append(wrong, "adapter.mysql."+form.Field+" "+why)
		}
	}
	return parsed, wrong
}

func hasPremiums(region map[string][]statement) bool { return region[sqlcore.FieldPayPremium] != nil }

func checkList(form sqlcore.StatementForm, list []statement) string {
	var used []int
	for _, s := range list {
		if why := s.checkSyntax(); why != "" {
			return why
		}
		used = append(used, s.parameters...)
	}
	slices.Sort(used)
	used = slices.Compact(used)
	moves := form.Amount > 0
	switch {
	case form.Field == sqlcore.FieldPremiumPaid && list[0].writes():
		return "must be a SELECT / 必须是 SELECT 语句"
	case form.Field == sqlcore.FieldPayPremium && slices.ContainsFunc(list, statement.overwrites):
		return "uses ON DUPLICATE KEY, which hides that a premium is already paid: remove it / 该子句会掩盖已缴费的记录：请删除"
	case len(form.Columns) > 0 && (len(list) == 0 || list[len(list)-1].writes()):
		return "must end with a SELECT that returns the column balance / 最后一条语句必须是返回 balance 列的 SELECT"
	case moves && !slices.ContainsFunc(list, statement.writes):
		return "changes nothing: write a list with an UPDATE before the SELECT / 没有修改任何数据：请写成列表，在 SELECT 之前执行 UPDATE"
	case len(used) < form.Least || used[0] != 1 || used[form.Least-1] != form.Least || slices.Max(used) > form.Most:
		return fmt.Sprintf("can use the parameters $1 to $%d, and must use the first %d / 可以使用参数 $1 至 $%[1]d，"+
			"且必须使用前 %[2]d 个", form.Most, form.Least)
	}
	return ""
}

func (s statement) checkSyntax() string {
	switch {
	case s.forbidden == "?":
		return "contains ?: name the parameters $1, $2 and so on / 含有 ?：请用 $1、$2 等表示参数"
	case s.forbidden == ";":
		return "has several queries in one text: write them as a list / 一段文本中有多条语句：请写成列表"
	case s.forbidden != "":
		return "contains an executable comment: write its SQL directly / 含有可执行注释：请直接写出其中的 SQL"
	case s.verb() == "":
		return "may only use SELECT, INSERT, UPDATE and DELETE, because other queries can commit the transaction / " +
			"只能使用 SELECT、INSERT、UPDATE 和 DELETE，因为其他语句可能提交事务"
	case s.writes() && slices.Contains(s.topWords, "ignore"):
		return "uses IGNORE, which stores truncated values: remove it / 使用了 IGNORE，可能写入被截断的值：请删除"
	}
	return ""
}
