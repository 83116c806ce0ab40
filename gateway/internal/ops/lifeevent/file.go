package lifeevent

// This file reads the daily file of life events.

import (
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/formats/spreadsheet"
	"gongji/internal/bilingual"
)

// FileMax is how many events a file may have. They make 32 approval requests, which two people can still review.
const FileMax = 4096

// anyRegion stands for the region while only the form of a person is checked.
const anyRegion = "100000"

// File is one daily file.
type File struct {
	spreadsheet.Choice

	Path string
	Kind string // of all rows, if the file has no such column
}

// Row is an event with the number of its row.
type Row struct {
	Number int
	Event  admin.LifeEvent
}

func (f File) columns() []spreadsheet.Column {
	idType, newIDType := spreadsheet.IDTypeColumn(), spreadsheet.IDTypeColumn()
	idType.Headings = append(idType.Headings, "原证件类型", "变更前证件类型")
	newIDType.Name, newIDType.Headings, newIDType.Also = "new_id_type", []string{"新证件类型", "变更后证件类型"}, nil
	return []spreadsheet.Column{
		{Name: "number", Kind: spreadsheet.Identifier, Headings: []string{
			"业务流水号", "流水号", "业务编号", "业务单号", "event number",
		}},
		{Name: "kind", Codes: Kinds(), Default: f.Kind, Headings: []string{"业务类型", "类型", "变更类型", "事项", "event"}},
		idType,
		{Name: "id_number", Kind: spreadsheet.Identifier, Headings: []string{
			"证件号码", "身份证号", "身份证号码", "公民身份号码", "社会保障号码", "原证件号码", "原身份证号", "变更前证件号码", "identity number",
		}, Also: []string{"人员证件号码", "身份证件号码", "证件号", "身份证"}},
		{Name: "name", Headings: []string{"姓名", "参保人姓名", "人员姓名", "原姓名", "变更前姓名"}},
		newIDType,
		{Name: "new_id_number", Kind: spreadsheet.Identifier, Optional: true, Headings: []string{
			"新证件号码", "新身份证号", "新身份证号码", "变更后证件号码", "new identity number",
		}},
		{Name: "new_name", Optional: true, Headings: []string{"新姓名", "变更后姓名"}},
	}
}

// Read returns the valid rows and adds the problems of the others to refusals. It returns the errors of
// spreadsheet.Each.
func (f File) Read(refusals *spreadsheet.Refusals) ([]Row, spreadsheet.About, error) {
	var rows []Row
	seen := map[string]int{}
	about, err := spreadsheet.Each(f.Path, spreadsheet.Options{Columns: f.columns(), Choice: f.Choice}, refusals,
		func(row spreadsheet.Row) error {
			if len(seen) == FileMax {
				return bilingual.Errorf("%w: it has more than %d events: split it", "超过%[2]d笔：请拆分", spreadsheet.ErrFile,
					FileMax)
			}
			r := &spreadsheet.RowReader{Row: row, Refusals: refusals}
			e := readEvent(r)
			if first := seen[e.Number]; first > 0 && e.Number != "" {
				r.RefuseCell("number", bilingual.Format("row %d already has this event number", "与第%d行的流水号重复", first))
			}
			if seen[e.Number] = row.Number; !r.Refused {
				rows = append(rows, Row{row.Number, e})
			}
			return nil
		})
	return rows, about, err
}

func readEvent(r *spreadsheet.RowReader) admin.LifeEvent {
	kind, err := r.Code("kind")
	r.Keep(err)
	idType, number, err := r.Document()
	r.Keep(err)
	name, err := r.Cell("name").StoredName()
	r.Keep(err)
	e := admin.LifeEvent{
		Number: r.Cell("number").Text, Kind: kind, IDType: idType, IDNumber: number.Clear(), Name: name.Clear(),
	}
	if !r.Cell("new_id_number").Omitted() {
		e.NewIDType, number, err = r.DocumentIn("new_id_type", "new_id_number")
		r.Keep(err)
		e.NewIDNumber = number.Clear()
	}
	if c := r.Cell("new_name"); !c.Omitted() {
		name, err = c.PersonName()
		r.Keep(err)
		e.NewName = name.Clear()
	}
	if !r.Refused {
		_, problems := Check(&e, anyRegion)
		for _, p := range problems {
			r.RefuseCell(p.Field, p.Reason)
		}
	}
	return e
}
