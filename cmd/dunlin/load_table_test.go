package main

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/event"
)

func (l loaded) rows() string {
	var rows []string
	for _, ev := range l.events {
		rows = append(rows, strings.TrimSpace(fmt.Sprintf("%s %s %s", ev.Stream, ev.Type, ev.Data)))
	}
	return strings.Join(rows, "\n")
}

// loadTable appends a table in which WHEN is a time.
func loadTable(t *testing.T, content, flags string) loaded {
	t.Helper()
	return loadFile(t, "table", strings.ReplaceAll(content, "WHEN", "2026-03-14 10:00"), strings.FieldsFunc("append s --format csv "+flags, func(r rune) bool { return r == ' ' })...)
}

// TestTablesAsPeopleSaveThem: each has one reading, so it needs no flag. The flags of release 0.8 give the same.
func TestTablesAsPeopleSaveThem(t *testing.T) {
	const clean = `sale {"time":"2026-03-14 10:00","type":"sale","item":"a, \"b\"\nc","price":1234.5}`
	for _, c := range []struct{ table, flags, says string }{
		{"time,type,item,price\nWHEN,sale,ITEM,1234.5\n", "", ""},
		{"\ufefftime,type,item,price\r\n\r\n,,,\r\nWHEN,sale,ITEM,1234.5\r\n \r\n", "", ""},
		{"time, type, item, price\nWHEN, sale, ITEM, 1234.5\n", "", ""},
		{`"time", "type", "item", "price"` + "\n" + `"WHEN", "sale", ITEM, 1234.5` + "\n", "", ""},
		{"time,type,item,price,,\nWHEN,sale,ITEM,1234.5,,\n", "", ""},
		{"time,type,item,price,\nWHEN,sale,ITEM,1234.5\n", "", ""},
		{"time,type,item,price\n\ufefftime,type,item,price\nWHEN,sale,ITEM,1234.5\n", "", ""},
		{"time\ttype\titem\tprice\nWHEN\tsale\tITEM\t1234.5\n", "--format tsv", `read with '\t' between the columns`},
		{"time;type;item;price\nWHEN;sale;ITEM;1234.5\n", "--delimiter ;", "read with ';' between the columns\n"},
		{"\"time\";\"type\";item;price\nWHEN;sale;ITEM;1234.5\n", "--delimiter ;", "';'"},
		{"Sales,,,\n\ntime,type,item,price\nWHEN,sale,ITEM,1234.5\n", "--skip-lines 2", "read with the header on line 3\n"},
		{"Time,10:00\ntime,type,item,price\nWHEN,sale,ITEM,1234.5\n", "--skip-lines 1", "the header on line 2"},
		{"sep=;\ntime;type;item;price\nWHEN;sale;ITEM;1.234,5\n", "--skip-lines 1 --delimiter ; --decimal comma",
			`the header on line 2; ';' between the columns; a decimal comma in "price"`},
		{"time,type,item,price\nWHEN,sale,ITEM,\"1234,5\"\n", "--decimal comma", `a decimal comma in "price"`},
		{"time;type;item;price\nWHEN;sale;ITEM;1 234,5\n", "--decimal comma", `a decimal comma in "price"`},
		{"time,type,item,price\nWHEN,sale,ITEM,\"1,234.5\"\n", "--decimal point", ""},
	} {
		table := strings.ReplaceAll(c.table, "ITEM", "\"a, \"\"b\"\"\nc\"")
		for _, flags := range []string{c.flags, ""} {
			got := loadTable(t, table, flags)
			if got.code != 0 || got.rows() != clean || got.clocks() != "10:00:00" {
				t.Errorf("%q %s: %s\n%s", table, flags, got.rows(), got.loud)
			}
			if flags == "" && (!strings.Contains(got.loud, c.says) || strings.Contains(got.loud, "the table was read") != (c.says != "")) {
				t.Errorf("%q says:\n%s", table, got.loud)
			}
		}
	}
}

func TestASingleColumnOfTimesIsFound(t *testing.T) {
	const statement = "Konto;DE02 1203\nVon;01.03.2026\nBis;31.03.2026\n\nBuchungstag;Text;Betrag\n14.03.2026;Miete, März;-1.250,00\n15.03.2026;Lohn;+12,50\n"
	for _, c := range [][3]string{
		{"id,created\n7,WHEN\n", `{"id":7,"created":"2026-03-14 10:00"}`, `the times in "created"`},
		{"ts|phone\n1773482400|4930123456\n", `{"ts":1773482400,"phone":4930123456}`, `the times in "ts"`},
		{",n\nWHEN,1\n", `{"column_1":"2026-03-14 10:00","n":1}`, `the times in "column_1"`},
		{"day,account\n2026-03-14,1234567890\n", `{"day":"2026-03-14","account":1234567890}`, `the times in "day"`},
		{"Logger,X1\nTime,UTC\n\nStamp,a,b\nWHEN,1,2\n", `{"Stamp":"2026-03-14 10:00","a":1,"b":2}`, "the header on line 4"},
		{"Date,Time\n2026-03-14,10:00:00\n", `{"Date":"2026-03-14","Time":"10:00:00"}`, `"2026-03-14 10:00:00", was read as 2026-03-14T10:00:00Z`},
		{statement, `{"Buchungstag":"14.03.2026","Text":"Miete, März","Betrag":-1250.00}` + "\n" + `{"Buchungstag":"15.03.2026","Text":"Lohn","Betrag":12.50}`, "the header on line 5"},
	} {
		if got := loadTable(t, c[0], ""); got.code != 0 || !strings.HasSuffix(got.rows(), c[1]) || !strings.Contains(got.loud, c[2]) {
			t.Errorf("%q: %s\n%s", c[0], got.rows(), got.loud)
		}
	}
}

func TestOneRefusalNamesAllFlags(t *testing.T) {
	const statement = "Konto;7\nBuchung;Wert;Empf\xe4nger;St\xfcck\n01/03/2026;02/03/2026;B\xe4cker;1.200\n"
	got := loadTable(t, statement, "")
	for _, flag := range []string{"--encoding windows-1252", "--time-field 'Buchung'", "--decimal comma", "--time-format dmy"} {
		if got.code != 1 || len(got.events) > 0 || !strings.Contains(got.loud, flag) {
			t.Errorf("%s is not named: %s", flag, got.loud)
		}
	}
	got = loadTable(t, statement, "--encoding windows-1252 --time-field Buchung --decimal comma --time-format dmy")
	if want := `{"Buchung":"01/03/2026","Wert":"02/03/2026","Empfänger":"Bäcker","Stück":1200}`; got.code != 0 || got.rows() != want {
		t.Errorf("%s\n%s", got.rows(), got.loud)
	}
}

// loadColumn loads cells that | separates, and returns them as JSON has them.
func loadColumn(t *testing.T, cells, delimiter, flags string) (string, loaded) {
	t.Helper()
	table := "cell" + delimiter + "time\n" + strings.ReplaceAll(cells+"|", "|", delimiter+"WHEN\n")
	got := loadTable(t, table, flags)
	return strings.NewReplacer(`{"cell":`, "", `,"time":"2026-03-14 10:00"}`, "", "\n", "|").Replace(got.rows()), got
}

func TestTheDialectOfTSV(t *testing.T) {
	for _, c := range []struct{ cells, flags, want, says string }{
		{`"garden hose|valve`, "", `"\"garden hose"|"valve"`, "quotes as text"},
		{`"nut"|pipe 12"`, "", `"\"nut\""|"pipe 12\""`, "quotes as text"},
		{`"a" and "b"`, "", `"\"a\" and \"b\""`, "quotes as text"},
		{"\"a\nb\"|\"c\"", "", `"a\nb"|"c"`, ""},
		{"\"a\tb\"", "", `"a\tb"`, ""},
		{`"nut"|valve`, "", "", "--quotes text if"},
		{`"hose|valve|pipe 12"`, "", "", "--quotes csv if"},
		{`"nut"|valve`, "--quotes csv", `"nut"|"valve"`, ""},
		{`"nut"|valve`, "--format csv --delimiter=\t", `"nut"|"valve"`, ""},
		{`"hose|valve|pipe 12"`, "--quotes text", `"\"hose"|"valve"|"pipe 12\""`, ""},
	} {
		if got, all := loadColumn(t, c.cells, "\t", "--format tsv "+c.flags); got != c.want || (all.code == 0) != (c.want != "") || !strings.Contains(all.loud, c.says) {
			t.Errorf("%q %s: %s\n%s", c.cells, c.flags, got, all.loud)
		}
	}
	if got, all := loadColumn(t, `"hose|valve|pipe 12"`, ",", ""); got != "" || !strings.Contains(all.loud, "one row of the lines up to 4") {
		t.Errorf("a quote has merged rows of CSV: %s\n%s", got, all.loud)
	}
}

func TestABareQuoteKeepsThePadding(t *testing.T) {
	got := loadTable(t, "time, a, b\nWHEN, 5\" disk, \"x, y\"\n", "")
	if want := `{"time":"2026-03-14 10:00","a":"5\" disk","b":"x, y"}`; got.rows() != want {
		t.Errorf("%s\n%s", got.rows(), got.loud)
	}
}

func TestAColumnHasOneTypeAndOneMark(t *testing.T) {
	for _, c := range [][3]string{
		{"", "7|0|-0.50|1.234|123456789012345", "7|0|-0.50|1.234|123456789012345"},
		{"", "0.30000000000000004||1e-05|1.0E10|.5|+2| 3 ", `0.30000000000000004|""|1e-05|1.0E10|0.5|2|3`},
		{"", "7|007", `"7"|"007"`}, {"", "7|1234567890123456", `"7"|"1234567890123456"`}, {"", "1.5|N/A", `"1.5"|"N/A"`},
		{"", "1e5", `"1e5"`}, {"", "+49", `"+49"`}, {"", "555 123 456", `"555 123 456"`}, {"", "1.", `"1."`}, {"", "1.100.200", `"1.100.200"`},
		{"", "+5|-3|1 200|1 234 567", "5|-3|1200|1234567"}, {"", "−3.25|4.50-", "-3.25|-4.50"},
		{"", "  indented|true|1,2,3", `"  indented"|"true"|"1,2,3"`}, {"", `{"a":1}`, `"{\"a\":1}"`},
		{"", "1.234|12,50|1 000", "1234|12.50|1000"}, {"", "1,234|1,234,567,890", "1234|1234567890"}, {"", "1,5|1.5", `"1,5"|"1.5"`},
		{"--encoding utf-8", "Gr\xfc", `"Gr\\xFC"`}, {"--decimal comma", "1.234", "1234"}, {"--decimal point", "1,234", "1234"},
		{"--decimal comma", "52.517|52.52", "52.517|52.52"}, {"--decimal point", "21,125|21,5", `"21,125"|"21,5"`},
		{"--decimal comma", "192.168.100.200", `"192.168.100.200"`}, {"--decimal none", "7", `"7"`},
	} {
		if got, all := loadColumn(t, c[1], "\t", "--format tsv "+c[0]); got != c[2] {
			t.Errorf("%q: %s\n%s", c, got, all.loud)
		}
	}
}

func TestFaultsOfATableAreNamed(t *testing.T) {
	for _, c := range []struct {
		table, flags string
		code, events int
		says         string
	}{
		{"item,n\nnut,1\n", "", 1, 0, `no column "time": name the column of the times with --time-field`},
		{"date,n\n3/14/26,1\n", "", 1, 0, "--time-format mdy"},
		{"opened,closed\nWHEN,WHEN\n", "", 1, 0, `"opened" and "closed" have times`},
		{"day,length\n2026-03-14,3:25\n", "", 1, 0, "--time-field 'day,length', or --time-field 'day'"},
		{"WHEN,bolts,5\nWHEN,nuts,6\n", "", 1, 0, "looks like a row: add a header"},
		{"WHEN,bolts,five\nWHEN,nuts,six\n", "--no-time", 1, 0, "looks like a row"},
		{"bolts,5\nnuts,6\n", "--no-time", 1, 0, "give --skip-lines 0"},
		{"item,5\nnuts,6\n", "--no-time --skip-lines 0", 0, 1, ""},
		{"land,2024,2025-01-01\nA,1,2\n", "--no-time", 0, 1, ""},
		{"time,n\nWHEN,1\nWHEN,Gr\xfc\n", "", 1, 0, "line 3 has bytes that are invalid"},
		{"time,n\nWHEN,1\nWHEN,\x81\n", "--encoding windows-1252", 1, 0, "line 3 has bytes that are invalid"},
		{"timestamp,time\nWHEN,0.25\n", "", 1, 0, "--time-field 'timestamp'"},
		{"Date,Time\n2026-03-14,10.30\n", "", 1, 0, "--time-field 'Date,Time'"},
		{"time,n\nWHEN,1\n14032026,2\n", "", 1, 0, "--time-format unix"},
		{"time,n\n14032026,2\n", "--time-format unix", 0, 1, "1970-06-12"},
		{"time,n\nWHEN,1,\nWHEN,2,\n", "", 0, 2, ""},
		{"time,payee,note\nWHEN,Smith, John,\nWHEN,Acme,rent\n", "", 1, 0, "line 3 has 3 cells, as the header has, but the first row has 4"},
		{"time,payee,n,\nWHEN,Acme,5\nWHEN,Smith, John,6\n", "", 1, 0, "put quotes around that cell"},
		{"Datum;Konto\n01.03.26;1234567890\n", "", 1, 0, "--time-format dmy"},
		{"item,account\nnut,1234567890\n", "", 1, 0, "--time-field"},
		{"booked,valued\nWHEN,WHEN\n,WHEN\n", "", 1, 0, `"booked" and "valued" have times`},
		{"date;clock\n2026-03-14;10:00:00Z\n", "", 1, 0, "--time-field 'date,clock'"},
		{"date,a\nWHEN,1\ndate,a,b\nWHEN,4,0\nWHEN,5,0\n", "", 1, 0, "the lines above it may be a table too"},
		{"name;address\nAnn;Ring 1, Rome, Italy\nBob;Ring 2, Leeds, UK\nCy;Ring 3, Wien, Austria\n", "--no-time", 0, 3, "';' between"},
		{"name\nSmith, John\nDoe, Jane\nRoe, Jim\n", "--no-time", 1, 0, "may be a table too"},
		{"term,n\n\"hose,1\nvalve,2\npipe 12\",3\n", "--no-time", 1, 0, "--quotes text"},
		{"time\tq\tn\nWHEN\t\"hose\t1\n\tpipe 12\"\t2\n", "", 1, 0, "--quotes text"},
		{"when,v\n1,WHEN,3\n2,WHEN,4\n3,WHEN,4\n", "", 1, 0, "add a name for the first column"},
		{"time,sizes,price\nWHEN,\"8,10\",\"1,250\"\n", "", 1, 0, "--decimal point if that is 1250, or --decimal comma if it is 1.250"},
		{"time;lat\nWHEN;52.517\n", "--decimal comma", 0, 1, `with --decimal comma, "52.517" in the column "lat" is 52517`},
		{"time,a,b\nWHEN,1,2\nWHEN,1,5,\n", "", 1, 1, "line 3: has 4 cells"},
		{"time;fare;latitude\nWHEN;12,50;52.517\n", "", 1, 0, `the column "latitude" have two readings`},
		{"time,n\ns,°C\nWHEN,1\nWHEN,2\nWHEN,N/A\n", "", 1, 3, `"n" is stored as text, because of "N/A" on line 5`},
		{"time,温度,湿度\nWHEN,21,60\n", "", 0, 1, `| json x="湿度"`},
		{"time,a-b,a_b\nWHEN,1,2\n", "", 1, 0, "which a query cannot tell apart"},
		{"time,ref\nWHEN,a\nWHEN,b\n", "--key ref", 0, 2, "line 3 has the time of the row before it"},
		{"time,n\nWHEN,1", "", 1, 0, "--final"},
		{"time,n\nWHEN,1", "--final", 0, 1, ""},
		{"created,n\nWHEN,1\n", "--no-time", 0, 1, ""},
		{"a;b\n1;2\n", "--no-time", 0, 1, "';' between the columns"},
		{"Report,\na,b\n1,2\n", "--no-time", 0, 1, "the header on line 2"},
		{"time,n,n\nWHEN,1,2\n", "", 1, 0, `two columns "n"`},
		{"time,n\nWHEN,1\n", "--type-field kind", 1, 0, `no column "kind"`},
		{"time,n\nWHEN,1\n", "--skip-lines 5", 1, 0, "ends after line 2"},
		{"time;n\n" + strings.Repeat("WHEN;1\n", 2000) + "WHEN;1.234\n", "--delimiter ;", 1, 0, `such as "1.234" on line 2002`},
		{"time,n\n\nWHEN,1,5\nWHEN,2\n", "", 1, 1, "line 3: has 3 cells, but the header has 2"},
		{"time,n\nWHEN,\"a\nb\"\n,2\n", "", 1, 1, `line 4: time is no time: ""`},
		{"time,n\nWHEN,\"a\" b\nWHEN,2\n", "", 1, 1, "line 2: has a cell that begins with a quote"},
		{"time,n\nWHEN,\"a\nWHEN,2\n", "", 1, 0, "does not end with one by line 3"},
		{"time,n\n02/02/2026 10:00,1\n01/02/2026 10:00,1\n", "", 1, 0, "--time-format dmy"},
		{"time,n\nWHEN,1\nWHEN,(12.75)\nWHEN,$5\n", "", 0, 3, `"(12.75)" on line 3 are stored as text`},
		{"time,n\nWHEN,007\nWHEN,1.2E+03\n", "", 0, 2, `"1.2E+03" on line 3 are stored as text`},
		{"time,ID\nWHEN,1\nWHEN,2\nWHEN,1\n", "--key id", 0, 3, "1 line repeats"},
		{"time,a,b\nWHEN,1,2\ntime,b,c\nWHEN,2,3\n", "", 1, 1, "line 3 is a header with other columns"},
		{"a,b\n1,2\nb,a\n2,1\n", "--no-time", 1, 1, "line 3 is a header with other columns"},
		{"time,unit\nWHEN,time\nnever,s\nWHEN,s\n", "", 1, 2, "line 3: time is no time"},
		{"date,n\n10:00:00,1\n", "--time-field date", 1, 0, "--time-field 'DATE_COLUMN,date'"},
		{"date,time\n2026-03-14,100000\n", "", 1, 0, "--time-field 'date,time'"},
		{"day,at\n2026-03-14,3:15 PM\n", "--time-field at", 1, 0, "--time-field 'day,at'"},
		{"date,time\n2026-03-14,100000\n", "--time-field date,time", 0, 1, "2026-03-14T10:00:00Z"},
		{"date,time\n2026-03-14,WHEN\n", "", 0, 1, ""},
		{"time,n\nWHEN,1\n", "--format ndjson --delimiter ;", 2, 0, "is for tables"},
		{"time,n\nWHEN,1\n", "--delimiter tab", 2, 0, "--format tsv"},
		{"time,n\nWHEN,1\n", "--quotes none", 2, 0, "give csv or text"},
		{"time,n\nWHEN,1\n", "--decimal ,", 2, 0, "give point, comma or none"},
		{"time,n\nWHEN,1\n", "--no-time --key line", 2, 0, "does not go with"},
	} {
		if got := loadTable(t, c.table, c.flags); got.code != c.code || len(got.events) != c.events || !strings.Contains(got.loud, c.says) {
			t.Errorf("%.60q %s: exit code %d, %d events\n%s", c.table, c.flags, got.code, len(got.events), got.loud)
		}
	}
}

func TestColumnsFillThePartsOfEvents(t *testing.T) {
	got := loadFile(t, "table", "Stream,TYPE,Time\nquay,,2026-03-14T10:00:00Z\n", "load", "--format", "csv", "-f")
	if want := `quay  {"Stream":"quay","TYPE":"","Time":"2026-03-14T10:00:00Z"}`; got.rows() != want || got.clocks() != "10:00:00" {
		t.Errorf("%s\n%s", got.rows(), got.loud)
	}
	got = loadFile(t, "table", ",port,what,day,clock\n0,quay,left,01.03.2026,11:00\n1,pier,came,13.03.2026,12:00\n",
		strings.Fields("load --format csv --stream-field Port --type-field what --time-field day,clock --tz Europe/Berlin -f")...)
	if !strings.HasPrefix(got.rows(), `quay left {"column_1":0,"port"`) || !strings.Contains(got.loud, `"01.03.2026 11:00", was read as 2026-03-01T10:00:00Z`) {
		t.Errorf("%s\n%s", got.rows(), got.loud)
	}
	if got = loadTable(t, "time;n\n46095,25;1\n", "--delimiter ; --decimal comma --time-format spreadsheet"); got.clocks() != "06:00:00" {
		t.Errorf("%s\n%s", got.clocks(), got.loud)
	}
}

// TestTheIDOfARow: every release makes it of the row's time, first line and text, whatever the flags make of its cells.
func TestTheIDOfARow(t *testing.T) {
	want := event.LineID(time.Date(2026, 3, 14, 10, 0, 0, 0, time.UTC), 3, event.LineHash([]byte("2026-03-14 10:00,\"a\nb\",1")))
	for _, flags := range []string{"", "--decimal none --type-field item"} {
		if got := loadTable(t, "time,item,n\r\n\r\nWHEN,\"a\r\nb\",1\r\n", "--key line "+flags); len(got.events) != 1 || got.events[0].ID != want {
			t.Errorf("%s: %+v", flags, got)
		}
	}
}

func TestATableIsNotAdvisedToBeLines(t *testing.T) {
	for _, c := range [][3]string{
		{"export", "time,n\n2026-03-14,1\n", "give --format csv\n"},
		{"export", "time\tn\n2026-03-14\t1\n", "give --format tsv"},
		{"export.csv", "time;n\n2026-03-14;1\n", "give --format csv\n"},
		{"EXPORT.CSV", "2026-03-14,1\n", "give --format csv"},
		{"export.tsv", "time\n2026-03-14\n", "give --format tsv"},
	} {
		if got := loadFile(t, c[0], c[1], "append", "s"); got.code != 1 || !strings.Contains(got.loud, c[2]) || strings.Contains(got.loud, "--format lines") {
			t.Errorf("%q: %s", c, got.loud)
		}
	}
}
