package mysql

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestParametersAreReplacedOnlyInCode(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		text, want string
		parameters []int
	}{
		{"select $2, $1,$2;\n", "select ?, ?,?", []int{2, 1, 2}},
		{`select '$1?;', 'a''$2', 'b\'$3', "$4\\", $1`, `select '$1?;', 'a''$2', 'b\'$3', "$4\\", ?`, []int{1}},
		{"select `$1`, a$1, $1a, 余额$1", "select `$1`, a$1, $1a, 余额$1", nil},
		{"select /* ' $2 ? */$1 -- ' $3\n# ; $4\n", "select  ?  \n ", []int{1}},
		{"select 1--$1", "select 1--?", []int{1}},
		{"select 1 --\n+ $1", "select 1  + ?", []int{1}},
		{"select /*+ NO_ICP(t) */ $1", "select /*+ NO_ICP(t) */ ?", []int{1}},
	} {
		if s := splitStatement(c.text); s.sql != c.want || !slices.Equal(s.parameters, c.parameters) || s.forbidden != "" {
			t.Errorf("%q: %+v", c.text, s)
		}
	}
}

func TestFormOfStatementsIsChecked(t *testing.T) {
	t.Parallel()
	const update, read = "UPDATE t SET b = b - $2 WHERE a = $1", "SELECT b AS balance FROM t WHERE a = $1"
	for _, c := range []struct {
		take  []string
		words string
	}{
		{[]string{update, read}, ""},
		{[]string{"WITH c AS (SELECT 1) " + update, read + " FOR UPDATE"}, ""},
		{nil, "must end with a SELECT"},
		{[]string{update}, "must end with a SELECT"},
		{[]string{read}, "changes nothing"},
		{[]string{update + "; " + read}, "several queries"},
		{[]string{update, "COMMIT", read}, "can commit"},
		{[]string{update, "", read}, "can commit"},
		{[]string{"CALL take($1, $2)", read}, "can commit"},
		{[]string{"CREATE TABLE x SELECT $1, $2", read}, "can commit"},
		{[]string{"UPDATE IGNORE t SET b = $2", read}, "IGNORE"},
		{[]string{update + " /*!50000 OR 1 */", read}, "executable comment"},
		{[]string{update + " AND c = ?", read}, "contains ?"},
		{[]string{update + " AND c = $5", read}, "$1 to $4"},
		{[]string{update + " AND c = $0", read}, "$1 to $4"},
		{[]string{"UPDATE t SET b = $3", read}, "must use the first 2"},
	} {
		_, wrong := parseStatements(Statements{Account: read, Take: c.take, Give: []string{update, read}})
		if got := strings.Join(wrong, "\n"); !strings.Contains(got, c.words) || c.words == "" && got != "" {
			t.Errorf("%q: got %q, want %q", c.take, got, c.words)
		}
	}
}

func TestInvalidConnectionIsRejectedWithoutItsPassword(t *testing.T) {
	t.Parallel()
	const valid = "user:secret@tcp(127.0.0.1:3306)/core"
	for _, connection := range []string{
		"", "user:secret", "user:secret/core", "mysql://user:secret@127.0.0.1/core", valid + "?timeout=secret",
		"mysql://" + valid, valid + "?strict=true", strings.Repeat(valid+"\n", serversMax+1),
		"user:open@/secret@tcp(127.0.0.1)", "user:secret@/core", "user@tcp(127.0.0.1,password=secret)/core",
		"jdbc:mysql://127.0.0.1/core?user=user&password=secret", "user：secret@tcp(127.0.0.1)/core",
	} {
		_, err := newConnector(connection, time.Second)
		if !errors.Is(err, ErrSetup) || strings.Contains(err.Error(), "secret") {
			t.Errorf("%q: %v", connection, err)
		}
	}
}

// TestPlaintextIsAChoice: a connection to another machine must say whether it uses TLS.
func TestPlaintextIsAChoice(t *testing.T) {
	t.Parallel()
	for connection, isValid := range map[string]bool{
		"a@unix(/run/socket)/": true, "a:b/@c@tcp(localhost)/d": true, "a@tcp([::1]:3306)/d": true,
		"a@tcp(db.invalid)/d?tls=true": true, "a@tcp(db.invalid)/d?timeout=1s&tls=false": true,

		"a@tcp(db.invalid)/d": false, "a@tcp(db.invalid)/d?tls=": false, "a:?tls=true@tcp(192.0.2.1)/d": false,
		"a@tcp(db.invalid)/d?tls=true\na@tcp(db2.invalid)/d": false,
	} {
		_, err := newConnector(connection, time.Second)
		if isValid != (err == nil) || err != nil && !strings.Contains(err.Error(), "add ?tls=true") {
			t.Errorf("%q: %v", connection, err)
		}
	}
}
