package eventfile

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dunlindb/dunlin/cmd/dunlin/internal/eventfile/table"
	"github.com/dunlindb/dunlin/internal/input/timeparse"
)

func readTableFile(t *testing.T, text string, o table.Options) outcome {
	t.Helper()
	path := filepath.Join(t.TempDir(), "table")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	file, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = file.Close() }()
	return drain(t, open(t, file, Options{Format: CSV, Stream: "s", Times: o.Times, Table: o}))
}

func TestTablesWithTwoReadingsStoreNothing(t *testing.T) {
	dottedClocks, err := timeparse.New("02.01.2006 15.04", "")
	if err != nil {
		t.Fatal(err)
	}
	timed, untimed := table.Options{}, table.Options{NoTime: true}
	for _, c := range []struct {
		text string
		o    table.Options
		says string
	}{
		{"Pending,Coffee,-4.50\n2026-03-14,Rent,-1200.00\n2026-03-15,Food,-30.10\n", timed, "looks like a row"},
		{",Coffee,-4.50\n2026-03-14,Rent,-1200.00\n", timed, "looks like a row"},
		{"Rent,2000\nFood,350\n", untimed, "looks like a row"},
		{"Rent,$1200\nFood,$350\n", untimed, "looks like a row"},
		{"Artikel;Preis, EUR\nNuss;1,50\nSchraube;2,75\n", untimed, "--delimiter"},
		{"Exported by,Ann,\nname,city,country\nnut,Rome,IT\n", untimed, "--skip-lines 1"},
		{"Date,Due,n\n20260314,2026-04-30,1\n", timed, "--time-field"},
		{"Datum;Faellig;n\n46095;30.04.2026;1\n", timed, "--time-field"},
		{"unix,expires,n\n1773482400,2026-04-30,1\n", timed, "--time-field"},
		{"Date,Time,Settled,n\n20260314,10:00:00,2026-03-17,1\n", timed, "lacks a date"},
		{"Shipped,Time,Ordered,n\n2026-03-20,10:00,,1\n2026-03-21,11:00,2026-03-14,5\n", timed, "lacks a date"},
		{"candidate_id,name\n1234567890,Ann\n", timed, "--no-time"},
		{"tag,name\n1234567890,Ann\n", timed, "--no-time"},
		{"created_by,name\n1234567890,Ann\n", timed, "--no-time"},
		{"Datum;Uhrzeit;n\n14.03.2026 00:00:00;10:30:00;1\n", timed, "--time-field 'Datum,Uhrzeit'"},
		{"Datum;Uhrzeit;n\n14.03.2026;10.30;1\n", timed, "--time-field 'Datum,Uhrzeit'"},
		{"Datum;Uhrzeit;Besucher\n14.03.2026;10.30;1.234\n", table.Options{Time: "Datum,Uhrzeit", Times: dottedClocks}, "--decimal"},
		{"time\ta\tb\n2026-03-14\t1.234\t1.234.567\n", timed, "--decimal"},
		{"id,date,n\n1,2026-03-01,5\nid,date,n,note\n3,2026-03-03,7,a\n4,2026-03-04,8,b\n", timed, "may be a table too"},
		{"time,item,n\n2026-03-14,\"hose, red,1\n2026-03-15,valve,2\n2026-03-16,pipe 12\",3\n", timed, "--quotes"},
		{"time,who,item,n\n2026-03-14,\"Smith, J\",\",1\n2026-03-15,Lee,\",2\n", timed, "--quotes"},
	} {
		got := readTableFile(t, c.text, c.o)
		if said := fmt.Sprint(got.err, got.refused); len(got.events) > 0 || !strings.Contains(said, c.says) {
			t.Errorf("%q: %q, %s", c.text, got.data(), said)
		}
	}
}

func TestASecondHeaderWithARenamedColumnEndsTheLoad(t *testing.T) {
	got := readTableFile(t, "item,qty,price\nnut,3,1.5\nitem,price,quantity\nbolt,2.5,4\n", table.Options{NoTime: true})
	if len(got.events) != 1 || !strings.Contains(fmt.Sprint(got.err), "line 3 is a header") {
		t.Errorf("%q, %v", got.data(), got.err)
	}
}

func TestTablesWithOneReadingNeedNoFlag(t *testing.T) {
	timed, untimed := table.Options{}, table.Options{NoTime: true}
	for _, c := range []struct {
		text    string
		o       table.Options
		refused int
		first   string
	}{
		{"\"\",\"date\",\"n\"\n\"1\",NA,5.5\n" + strings.Repeat("\"2\",2026-03-14,2.5\n", 80), timed, 1, `{"column_1":2,"date":"2026-03-14","n":2.5}`},
		{"Konto;DE123;;\n;;;\nTag;Text;Betrag;Saldo\n14.03.2026;Miete;-12,50;100,00\n", timed, 0, `{"Tag":"14.03.2026","Text":"Miete","Betrag":-12.50,"Saldo":100.00}`},
		{",101,102\n2026-03-14,1,2\n", timed, 0, `{"column_1":"2026-03-14","101":1,"102":2}`},
		{"Day,response_time\n2026-03-14,10.30\n", timed, 0, `{"Day":"2026-03-14","response_time":10.30}`},
		{"Date,Time,note\n2026-03-14 00:00:00,10:00,\n", timed, 0, `{"Date":"2026-03-14 00:00:00","Time":"10:00","note":""}`},
		{"note,time\n\"a\nb\",2026-03-14\n", timed, 0, `{"note":"a\nb","time":"2026-03-14"}`},
		{"time,to\n2026-03-14,+14155550123\n2026-03-14,72345\n", timed, 0, `{"time":"2026-03-14","to":"+14155550123"}`},
		{"country,2025,2026\nFR,1,2\n", untimed, 0, `{"country":"FR","2025":1,"2026":2}`},
		{"\"a;b\",c\n\"x;y\",1\n", untimed, 0, `{"a;b":"x;y","c":1}`},
	} {
		got := readTableFile(t, c.text, c.o)
		if len(got.events) == 0 || string(got.events[0].Data) != c.first || len(got.refused) != c.refused || got.err != nil {
			t.Errorf("%.80q: %.200q, %v, %v", c.text, got.data(), got.refused, got.err)
		}
	}
}
