// Package textfile reads the files that a user or a configuration names.
//
// Every read has a size limit, and a file with a secret is read only if nobody except its owner can read it.
//
// The package also detects and decodes a file's encoding: UTF-8 with or without a byte-order mark, UTF-16 (which
// Windows calls "Unicode text"), and GB18030 with its older forms GBK and GB2312, which Chinese spreadsheets write by
// default.
package textfile
