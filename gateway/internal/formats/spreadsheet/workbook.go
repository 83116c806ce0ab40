package spreadsheet

// This file opens a workbook (.xlsx).

import (
	"archive/zip"
	"errors"
	"io"
)

// Limits of a workbook. It is a zip archive, so a small file can unpack to a huge one.
const (
	unpackedMax = 2 << 30  // bytes of all parts
	partMax     = 64 << 20 // bytes of a part that is parsed as a whole
	ratioMax    = 200      // no spreadsheet compresses a part larger than ratioFrom more tightly
	ratioFrom   = 16 << 20 // bytes
	partsMax    = 10_000
)

func readZipBook(file *io.SectionReader) (book, error) {
	z, err := zip.NewReader(file, file.Size())
	if err != nil {
		return nil, errDamaged()
	}
	return readWorkbook(z.File)
}

func (b *workbook) listSheets() []sheetEntry { return b.sheets }

func (b *workbook) readSheet(entry sheetEntry) (sheet, error) {
	s, err := b.newSheetSource(entry)
	if err != nil {
		return sheet{}, err
	}
	return s.extras.makeSheet("XLSX", s), nil
}

func errDamaged() error {
	return fileError("it is corrupted or not a workbook: open it in a spreadsheet and save it as .xlsx",
		"文件已损坏或不是工作簿：请用表格软件打开并另存为.xlsx")
}

func errTooLarge() error {
	return fileError("the workbook has too much content: copy only the table into a new workbook",
		"工作簿的内容过多：请只把表格复制到新工作簿")
}

// checkParts checks the sizes and checksums of all parts, so that a corrupted file cannot pass for a shorter list.
func checkParts(parts []*zip.File) error {
	if len(parts) > partsMax {
		return errTooLarge()
	}
	var all uint64
	for _, p := range parts {
		name, size := partKey(p.Name), p.UncompressedSize64
		all += min(size, unpackedMax+1)
		switch {
		case name == "mimetype", name == "xl/workbook.bin":
			return fileError("it is in an unsupported workbook format (.ods, .xlsb): save it as .xlsx",
				"这是其他格式的工作簿（.ods、.xlsb）：请另存为.xlsx")
		case all > unpackedMax, size > ratioFrom && size/ratioMax > p.CompressedSize64:
			return errTooLarge()
		}
		r, err := p.Open()
		if err != nil {
			return errDamaged()
		}
		_, err = io.Copy(io.Discard, io.LimitReader(r, unpackedMax))
		if errors.Join(err, r.Close()) != nil {
			return errDamaged()
		}
	}
	return nil
}
