package postgres

// This file handles databases that store Chinese text as plain bytes. PostgreSQL converts all other encodings.

import (
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/simplifiedchinese"

	"gongji/adapters"
)

// plainBytesSQL turns conversion off for one transaction in a database whose encoding has no Chinese characters. Such
// a database holds whatever bytes the region's programs sent, usually GBK or UTF-8.
const plainBytesSQL = `select set_config('client_encoding', 'SQL_ASCII', true)
	where current_setting('server_encoding') in ('SQL_ASCII', 'LATIN1')`

// isGBK reports whether a client_encoding names GBK, or an encoding that is a part or an extension of it.
func isGBK(encoding string) bool {
	return slices.Contains([]string{"GBK", "GB18030", "WIN936", "WINDOWS936", "EUC_CN"}, strings.ToUpper(encoding))
}

// hasPlainBytes reports whether the database converts no text.
func (t *tx) hasPlainBytes() bool {
	encoding := t.Conn().PgConn().ParameterStatus("server_encoding")
	return encoding == "SQL_ASCII" || encoding == "LATIN1"
}

// encodeStatement writes a statement of the region in the encoding of the region's data.
func (t *tx) encodeStatement(sql string) (string, error) {
	if !t.c.gbk || !t.hasPlainBytes() {
		return sql, nil
	}
	encoded, err := simplifiedchinese.GB18030.NewEncoder().String(sql)
	if err != nil {
		return "", fmt.Errorf("encoding a statement in GBK: %w", err)
	}
	return encoded, nil
}

// compareName returns a refusal unless the database has the given name. Plain bytes are read both as UTF-8 and as GBK,
// because some names in GBK are valid UTF-8 too.
func (t *tx) compareName(known, given string) error {
	if t.c.o.SameName(strings.TrimSpace(known), given) {
		return nil
	}
	if !t.hasPlainBytes() {
		return refuse(adapters.ReasonIdentity)
	}
	decoded, err := simplifiedchinese.GB18030.NewDecoder().String(known)
	if err != nil || !t.c.o.SameName(strings.TrimSpace(decoded), given) {
		return refuse(adapters.ReasonIdentity)
	}
	s := t.c.accounts.statements
	if sql := s.Account + s.Take + s.Give; !t.c.gbk && utf8.RuneCountInString(sql) != len(sql) {
		return &statementError{fieldAccount, "returned a name in GBK, but the statements contain Chinese text in UTF-8: " +
			"add client_encoding=GBK to the connection / 数据为 GBK 编码而语句含中文：请在连接串中加入 client_encoding=GBK"}
	}
	return nil
}
