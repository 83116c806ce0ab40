package postgres

// This file handles databases that store Chinese text as plain bytes. PostgreSQL converts all other encodings.

import (
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/simplifiedchinese"

	"gongji/adapters/internal/sqlcore"
)

// plainBytesSQL turns conversion off for one transaction in a database whose encoding has no Chinese characters. Such
// a database holds whatever bytes the region's programs sent, usually GBK or UTF-8.
const plainBytesSQL = "set local client_encoding = 'SQL_ASCII'"

// isGBK reports whether a client_encoding names GBK, or an encoding that is a part or an extension of it.
func isGBK(encoding string) bool {
	return slices.Contains([]string{"GBK", "GB18030", "WIN936", "WINDOWS936", "EUC_CN"}, strings.ToUpper(encoding))
}

// hasPlainBytes reports whether the database converts no text.
func (t *tx) hasPlainBytes() bool {
	encoding := t.pg.ParameterStatus("server_encoding")
	return encoding == "SQL_ASCII" || encoding == "LATIN1"
}

// encodeStatement writes a statement of the region in the encoding of the region's data.
func (t *tx) encodeStatement(sql string) (string, error) {
	if !t.d.gbk || !t.hasPlainBytes() {
		return sql, nil
	}
	encoded, err := simplifiedchinese.GB18030.NewEncoder().String(sql)
	if err != nil {
		return "", fmt.Errorf("encoding a query in GBK: %w", err)
	}
	return encoded, nil
}

// MatchEncoded reads plain bytes as GBK. They have been read as UTF-8 first, because some names in GBK are valid UTF-8
// too.
func (t *tx) MatchEncoded(stored string, matches func(string) bool) (bool, error) {
	decoded, err := simplifiedchinese.GB18030.NewDecoder().String(stored)
	if matched := t.hasPlainBytes() && err == nil && matches(decoded); !matched {
		return false, nil
	}
	s := t.d.accounts.statements
	sql := s.Account + s.Take + s.Give + s.PremiumPaid + s.PayPremium
	if !t.d.gbk && utf8.RuneCountInString(sql) != len(sql) {
		return false, &sqlcore.StatementError{
			Field: sqlcore.FieldAccount,
			What: "returned a name in GBK, but the queries contain Chinese text in UTF-8: add client_encoding=GBK to " +
				"the connection / 数据为 GBK 编码而语句含中文：请在连接串中加入 client_encoding=GBK",
		}
	}
	return true, nil
}
