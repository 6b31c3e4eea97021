package shell

import (
	"fmt"
	"io"

	"github.com/dunlindb/dunlin/cmd/dunlin/internal/text"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
)

// show prints a page as a table of literals. What is meant for other programs, JSON and
// definitions, is printed as it is. Texts have no quotes where they are names, not data.
func show(out io.Writer, rows *wire.Rows, names bool) error {
	var header []string
	for i, column := range rows.Columns {
		switch {
		case column.Name == "[json]" && len(rows.Columns) == 1:
			return showColumn(out, rows, i, "\n")
		case column.Name == "create_statement" && names:
			return showColumn(out, rows, i, "\n\n")
		}
		header = append(header, text.Plain(column.Name))
	}
	table := make([][]string, rows.Len())
	for i := range table {
		for j, v := range rows.Row(i) {
			t := rows.Columns[j].Type
			if err := t.Check(v); err != nil {
				return fmt.Errorf("column %s: %w", header[j], err)
			}
			if !names || !t.IsText() {
				v = t.AppendLiteral(nil, v)
			}
			table[i] = append(table[i], string(v))
		}
	}
	return text.Table(out, header, table)
}

func showColumn(out io.Writer, rows *wire.Rows, column int, end string) error {
	for i := range rows.Len() {
		if _, err := fmt.Fprintf(out, "%s%s", rows.Row(i)[column], end); err != nil {
			return err
		}
	}
	return nil
}
