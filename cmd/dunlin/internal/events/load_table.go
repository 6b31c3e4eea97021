package events

import (
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/dunlindb/dunlin/cmd/dunlin/internal/eventfile"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/eventfile/table"
)

const tableHelp = `In csv and tsv, the header names the fields of each event's data. The columns time, type and,
for a load, stream also fill those parts of the event, in any letter case. The command finds
the delimiter, a header below a title, and a single column of times under any name. A column
becomes numbers only if all its cells are numbers. A file with two readings is refused, with
the flags that decide. A pipe stops at the first row that has two readings.`

// tableFlags say how CSV and TSV are written.
type tableFlags struct {
	set       *pflag.FlagSet
	o         table.Options
	delimiter string
	skipLines int
}

func (f *tableFlags) add(cmd *cobra.Command) {
	f.set = pflag.NewFlagSet("", pflag.ContinueOnError)
	f.set.StringVar(&f.o.Time, "time-field", "", "`COLUMN` of a table that has the time, or several such as date,clock (default time, or the only column of times)")
	f.set.StringVar(&f.o.Type, "type-field", "", "`COLUMN` of a table that has the type (default type)")
	if cmd.Name() == "load" {
		f.set.StringVar(&f.o.Stream, "stream-field", "", "`COLUMN` of a table that has the stream (default stream)")
	}
	f.set.BoolVar(&f.o.NoTime, "no-time", false, "store the rows of a table at the present time")
	f.set.StringVar(&f.delimiter, "delimiter", "", "`CHARACTER` between the columns of a table, such as ';'")
	f.set.StringVar((*string)(&f.o.Decimal), "decimal", "", "`MARK` of a table's numbers that have two readings: point (1,234.5), comma (1.234,5), or none to keep all cells as text")
	f.set.StringVar((*string)(&f.o.Quotes), "quotes", "", "`MEANING` of a quote in a table: csv if quotes enclose cells, or text")
	f.set.IntVar(&f.skipLines, "skip-lines", 0, "`NUMBER` of lines above the header of a table")
	cmd.Flags().AddFlagSet(f.set)
}

// options checks the flags.
func (f *tableFlags) options(format string) (o table.Options, err error) {
	f.set.VisitAll(func(flag *pflag.Flag) {
		if flag.Changed && !eventfile.IsTable(format) {
			err = fmt.Errorf("--%s is for tables: add --format csv or --format tsv", flag.Name)
		} else if flag.Changed && flag.Value.String() == "" { // as from a variable that is not set
			err = fmt.Errorf("--%s is empty", flag.Name)
		}
	})
	if err != nil {
		return o, err
	}
	o = f.o
	if f.set.Changed("skip-lines") {
		o.SkipLines = &f.skipLines
	}
	if f.delimiter != "" {
		o.Delimiter, _ = utf8.DecodeRuneInString(f.delimiter)
	}
	switch {
	case f.delimiter != "" && (string(o.Delimiter) != f.delimiter || strings.ContainsAny(f.delimiter, "\"\r\n\uFFFD")):
		return o, fmt.Errorf("--delimiter is %q: give one character other than a quote, such as ';', or --format tsv for tabs", f.delimiter)
	case o.Decimal != table.UnknownDecimal && o.Decimal != table.Point && o.Decimal != table.Comma && o.Decimal != table.NoNumbers:
		return o, fmt.Errorf("--decimal is %q: give point, comma or none", o.Decimal)
	case o.Quotes != table.UnknownQuotes && o.Quotes != table.TextQuotes && o.Quotes != table.CSVQuotes:
		return o, fmt.Errorf("--quotes is %q: give csv or text", o.Quotes)
	case f.skipLines < 0:
		return o, fmt.Errorf("--skip-lines is %d: give the number of lines above the header", f.skipLines)
	}
	return o, nil
}
