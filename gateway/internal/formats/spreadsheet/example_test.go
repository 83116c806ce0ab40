package spreadsheet_test

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"gongji/gateway/internal/formats/spreadsheet"
)

// A caller names its columns, reads row after row, and gathers what cannot be taken.
func Example() {
	path := filepath.Join(os.TempDir(), "officefile-example.csv")
	text := "姓名,身份证号,金额\n张三,110101199003070011,12.5\n李四,1.10101E+17,12.5\n"
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		fmt.Println(err)
		return
	}
	table, err := spreadsheet.Open(path, spreadsheet.Options{Columns: []spreadsheet.Column{
		{Name: "name", Headings: []string{"姓名"}},
		{Name: "id_number", Headings: []string{"身份证号", "证件号码"}},
		{Name: "amount", Headings: []string{"金额"}},
	}})
	if err != nil {
		fmt.Println(err)
		return
	}
	var refusals spreadsheet.Refusals
	for {
		row, err := table.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err == nil {
			_, err = row.Cell("id_number").IDNumber("")
		}
		if err != nil && !refusals.Add(err) {
			fmt.Println(err)
			break
		}
	}
	for _, r := range refusals.Kept {
		fmt.Println(r.Row, r.Column, r.Reason.ZH)
	}
	if err = errors.Join(table.Close(), os.Remove(path)); err != nil {
		fmt.Println(err)
	}
	// Output: 3 B 表格软件把号码当作数值（科学计数法或只保留15位），末尾几位已丢失
}
