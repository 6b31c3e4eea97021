package logql

import (
	"fmt"
	"strings"
	"testing"
)

// checkLevel checks the label, a selector, a label filter and a grouping.
func checkLevel(t *testing.T, typ, data, want string) {
	t.Helper()
	if got := DetectedLevel([]byte(typ), []byte(data)); got != want {
		t.Errorf("the level of %q with %s is %q, want %q", typ, data, got, want)
	}
	events := []testEvent{{1, []byte("s"), []byte(typ), []byte(data)}}
	for _, selection := range []string{`{stream="s"}`, `{detected_level=LEVEL}`, `{stream="s"} | detected_level=LEVEL`} {
		text := "sum by (detected_level) (count_over_time(" + strings.Replace(selection, "LEVEL", Quote(want), 1) + " [1m]))"
		q, err := Parse(text)
		if err != nil {
			t.Fatal(err)
		}
		series, err := evaluateSplit(t, q, Grid{Start: 60e9, End: 60e9}, events, 1)
		if err != nil || len(series) != 1 || series[0].Labels.Get("detected_level") != want {
			t.Errorf("%s on %q with %s: got %v, %v", text, typ, data, series, err)
		}
	}
}

func TestLevelsOfNames(t *testing.T) {
	const fatal = `{"body":"x","severity_number":21}`
	for name := range strings.FieldsSeq("TRACE Debug info NOTICE WARN WARNING err ERROR crit CRITICAL alert emerg Emergency FATAL panic") {
		checkLevel(t, name, fatal, strings.ToLower(name))
	}
	for want, names := range map[string]string{
		"trace": "FINEST Verbose VRB trce TRACE2",
		"debug": "FINER FINE CONFIG DBG dbug DEBUG4",
		"info":  "Information Informational INF INFO3",
		"warn":  "WRN WARN2",
		"error": "SEVERE severe fail ERROR4",
		"fatal": "FTL FATAL2",
		"":      "config click errors ERROR5 17 informationally",
	} {
		for name := range strings.FieldsSeq(names) {
			checkLevel(t, name, "{}", want)
		}
	}
}

func TestLevelsOfOTLPRecords(t *testing.T) {
	byNumber := strings.Split(",trace,trace,trace,trace,debug,debug,debug,debug,info,info,info,info,warn,warn,warn,warn,error,error,error,error,fatal,fatal,fatal,fatal,", ",")
	for n, want := range byNumber {
		data := fmt.Sprintf(`{"body":"x","severity_number":%d,"resource":{}}`, n)
		checkLevel(t, "", data, want)
	}
	for _, c := range [][3]string{
		{"exception", `{"body":null,"severity":"ERROR","severity_number":17,"event_name":"exception"}`, "error"},
		{"exception", `{"body":null,"severity":"INFO","severity_number":17,"event_name":"exception"}`, "error"},
		{"exception", `{"body":null,"severity":"SEVERE","event_name":"exception"}`, "error"},
		{"exception", `{"body":null,"severity":"Warning","severity_number":99,"event_name":"exception"}`, "warning"},
		{"Fehler", `{"body":"\"severity_number\":9,\\","severity":"Fehler","severity_number":17}`, "error"},
		{"", `{"body":{"severity_number":9,"a":["}"]},"severity_number":17}`, "error"},
		{"", `{"body":{"severity_number":17}}`, ""},
		{"", `{"body":"x","attributes":{"severity_number":17}}`, ""},
		// These are no OTLP records.
		{"mail", `{"body":"x","severity":"alert"}`, ""},
		{"", `{"severity_number":17}`, ""},
		{"", `{"body":"x","severity_number":"17"}`, ""},
	} {
		checkLevel(t, c[0], c[1], c[2])
	}
}
