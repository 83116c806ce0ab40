package spreadsheet

// This file recognizes a table that is not the kind of list that the caller wants, so that nobody is asked to map it.

// checkPossibleHeadings passes the first row and the rows without data to Options.CheckHeading.
func (t *Table) checkPossibleHeadings() error {
	for i, row := range t.ahead {
		if t.options.CheckHeading == nil || i > 0 && row.isData {
			continue
		}
		for _, text := range row.texts() {
			if err := t.options.CheckHeading(text); err != nil {
				return err
			}
		}
	}
	return nil
}

// checkWrongFile returns Options.WrongFile unless one of the first rows has a date.
func (t *Table) checkWrongFile() error {
	for _, row := range t.ahead {
		for _, c := range row.cells {
			if _, err := (Cell{Text: c.text, raw: c}).Date(); err == nil {
				return nil
			}
		}
	}
	return t.options.WrongFile
}
