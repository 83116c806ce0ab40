package spreadsheet

// This file reads the binary workbooks of Excel 97 and its predecessors, which package biff parses.

import (
	"cmp"
	"errors"
	"fmt"
	"io"

	"gongji/gateway/internal/formats/spreadsheet/biff"
	"gongji/gateway/internal/support/lists"
)

type binaryBook struct {
	workbook *biff.Workbook
	store    *storedBook
	styles   []cellStyle
}

func readBinaryBook(file *io.SectionReader) (book, error) {
	w, err := biff.Open(file, file.Size())
	if err != nil {
		return nil, explainBinary(err)
	}
	b := &binaryBook{workbook: w, store: newStoredBook("XLS")}
	for _, s := range w.Styles {
		style := cellStyle{format: b.store.parseFormat(cmp.Or(w.Formats[s.Format], builtInFormat(s.Format)))}
		style.flags.set(flagStruck, s.Struck)
		style.flags.set(flagRed, s.Red)
		b.styles = append(b.styles, style)
	}
	return b, nil
}

func explainBinary(err error) error {
	switch {
	case errors.Is(err, biff.ErrCorrupted):
		return fileError("the workbook (.xls, .et) is corrupted or cut off: export or copy it again, or check it in a "+
			"spreadsheet and save it as .xlsx", "工作簿（.xls、.et）已损坏或不完整：请重新导出或复制，或用表格软件核对后另存为.xlsx")
	case errors.Is(err, biff.ErrEncrypted):
		return fileError("the workbook is encrypted: save it without a password and without workbook protection",
			"工作簿已加密：请取消密码和工作簿保护后重新保存")
	case errors.Is(err, biff.ErrOtherDocument):
		return fileError("it is an office document without an Excel workbook: save the table as .xlsx",
			"这是不含Excel工作簿的办公文档：请把表格另存为.xlsx")
	case errors.Is(err, biff.ErrUnsupported):
		return fileError("it is an Excel 4 workbook, or is older than Excel 97 and not in Simplified Chinese: save it "+
			"as .xlsx", "这是Excel 4工作簿，或早于Excel 97且不是简体中文编码：请另存为.xlsx")
	case errors.Is(err, biff.ErrTooLarge):
		return errTooLarge()
	case errors.Is(err, ErrFile):
		return err
	}
	return fmt.Errorf("spreadsheet: %w", err)
}

func (b *binaryBook) listSheets() []sheetEntry {
	entries := make([]sheetEntry, len(b.workbook.Sheets))
	for i, s := range b.workbook.Sheets {
		entries[i] = newSheetEntry(i, s.Name, s.Hidden)
	}
	return entries
}

func (b *binaryBook) readSheet(entry sheetEntry) (sheet, error) {
	from, err := b.workbook.ReadSheet(entry.index)
	if err != nil {
		return sheet{}, explainBinary(err)
	}
	s := &storedSheet{book: b.store}
	if err = copyExtras(from, &s.extras); err == nil {
		err = b.copyRows(from, s)
	}
	if err = cmp.Or(err, s.pack()); err != nil {
		return sheet{}, err
	}
	return s.open(), nil
}

func copyExtras(from *biff.Sheet, to *extras) error {
	var err error
	to.mayStrike = from.MayStrike
	for _, r := range from.HiddenColumns {
		to.hideColumns(int(r.Left), int(r.Right))
	}
	for _, r := range from.Merges {
		right := min(int32(r.Right), columnsMax-1)
		err = cmp.Or(err, to.addMerge(merge{int32(r.Top) + 1, int32(r.Bottom) + 1, int32(r.Left), right}))
	}
	for _, c := range from.Comments {
		err = cmp.Or(err, to.addComment(c.Row+1, c.Text))
	}
	for _, text := range from.Notes {
		err = cmp.Or(err, to.addNote(text))
	}
	return err
}

func (b *binaryBook) copyRows(from *biff.Sheet, to *storedSheet) error {
	var cells []placedCell
	number, commented := 0, lists.Keys(to.comments)
	// moveTo adds the current row, and the rows before the next one that have nothing but a comment.
	moveTo := func(next int) error {
		err := to.addRow(number, from.IsHiddenRow(number-1), cells)
		for ; len(commented) > 0 && commented[0] < next; commented = commented[1:] {
			if commented[0] > number {
				err = cmp.Or(err, to.addRow(commented[0], false, nil))
			}
		}
		number, cells = next, cells[:0]
		return err
	}
	size := 0
	err := from.EachCell(func(c biff.Cell) error {
		if c.Row+1 != number {
			if err := moveTo(c.Row + 1); err != nil {
				return err
			}
		}
		if size += len(c.Text); size > stringsMax {
			return errTooLarge()
		}
		if cell := b.makeCell(c); !cell.isEmpty() {
			cells = append(cells, placedCell{rawCell: cell, at: c.Column})
		}
		return nil
	})
	if err != nil {
		return explainBinary(err)
	}
	return moveTo(RowsMax)
}

func (b *binaryBook) makeCell(from biff.Cell) rawCell {
	c := rawCell{text: from.Text}
	if from.Style < len(b.styles) {
		c.format, c.flags = b.styles[from.Style].format, b.styles[from.Style].flags
	}
	c.flags.set(flagStruck, from.Struck)
	c.flags.set(flagText, from.Kind == biff.Text)
	c.flags.set(flagError, from.Kind == biff.Error)
	c.flags.set(flagNoResult, from.Kind == biff.NoResult)
	c.flags.set(flagNumber, from.Kind == biff.Number)
	c.flags.set(flag1904, from.Kind == biff.Number && b.workbook.From1904)
	return c
}
