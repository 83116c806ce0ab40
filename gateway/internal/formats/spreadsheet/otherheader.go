package spreadsheet

// This file rejects a header below the first one that differs from it. The rows below it may have other columns or
// units, so no mapping can ignore it.

// isOtherHeader reports whether a row without data has several known headings, or that of an amount with a unit.
func (t *Table) isOtherHeader(raw rawRow) bool {
	if t.headings == nil {
		t.headings = newVocabulary(t.options)
	}
	found := 0
	for _, c := range raw.cells {
		if !c.isOwn() {
			continue
		}
		if m := t.headings.match(c.text, ""); m.index >= 0 {
			if found++; found > 1 || m.unit != "" && t.options.Columns[m.index].Kind == Amounts {
				return true
			}
		}
	}
	return false
}

func otherHeaderError(row int) *RowError {
	return refuseRow(row, "this is another header, which differs from the first", "本行是另一个表头，且与第一个不同").
		advise("save each table as its own file or sheet", "请把每个表格分别存为单独的文件或工作表")
}
