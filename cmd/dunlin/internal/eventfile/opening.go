package eventfile

import (
	"bytes"
	"encoding/csv"
	"encoding/json"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/dunlindb/dunlin/cmd/dunlin/internal/eventfile/table"
	"github.com/dunlindb/dunlin/internal/input/loosejson"
	"github.com/dunlindb/dunlin/internal/input/timeparse"
)

const (
	// openingMax is how many records may come before the first event. A few are a
	// title, a banner or a cut line. So many are another kind of file.
	openingMax = 1000
	// Of the first sampleRecords, up to sampleBytes each are kept to tell which kind.
	sampleRecords = 20
	sampleBytes   = 8 << 10
)

// UnreadableError is input that is refused as a whole. None of it has been passed on.
type UnreadableError struct {
	Reason string
}

func (e *UnreadableError) Error() string { return "nothing was stored: " + e.Reason }

// opening follows the records before the first event, to tell a file with some
// broken lines from one that is not events at all.
type opening struct {
	hasEvent  bool
	records   int
	attempted int // look like an event, though they are none
	objects   int // are JSON objects of another shape
	sample    []string
	wrapper   string // the advice for the first record, if it is an array of records inside an object
}

// refuse notes a record that is no event, and reports whether to give up on the input.
func (o *opening) refuse(text []byte) bool {
	if o.hasEvent {
		return false
	}
	o.records++
	if o.records == 1 {
		o.wrapper = wrapperAdvice(text)
	}
	if len(o.sample) < sampleRecords {
		o.sample = append(o.sample, string(text[:min(len(text), sampleBytes)]))
	}
	if bytes.HasPrefix(text, []byte("{")) {
		var fields map[string]json.RawMessage
		if json.Unmarshal(text, &fields) == nil && fields["data"] == nil {
			o.objects++
		} else {
			o.attempted++
		}
	}
	return o.records == openingMax && o.foreign()
}

// foreign reports whether the records so far are something other than broken events.
// Of those the user wants to hear line by line.
func (o *opening) foreign() bool {
	if o.hasEvent {
		return false
	}
	text := o.records - o.objects - o.attempted
	return o.wrapper != "" || text > o.records/2 || o.objects > max(o.records/2, 1)
}

// diagnose says what foreign input is, and what takes it. name is the file's.
func (o *opening) diagnose(name string) error {
	const (
		asLines = `dunlin event append STREAM FILE --format lines`
		ingest  = `curl --data-binary @- 'http://NODE:7480/v1/ingest?stream=STREAM&time=FIELD'`
	)
	first := strings.TrimSpace(o.sample[0])
	var reason string
	switch delimiter := tableDelimiter(name, o.sample); {
	case o.wrapper != "":
		reason = o.wrapper
	case o.objects > o.records/2:
		reason = `this is JSON, but its objects are not events such as {"stream":…,"time":…,"data":…}. ` +
			"To store each object as the data of an event:\n  " + strings.Replace(ingest, "@-", "@FILE", 1) +
			"\nor each line as text, at its own time:\n  " + asLines + " --key line"
	case strings.HasPrefix(first, "<?xml") || strings.HasPrefix(strings.ToLower(first), "<!doctype"):
		reason = "this is XML or HTML, not JSON. Convert it, or store its lines as text:\n  " + asLines
	case delimiter == '\t':
		reason = "this is TSV, not JSON. To store each row as an event, give --format tsv"
	case delimiter != 0:
		reason = "this is CSV, not JSON. To store each row as an event, give --format csv"
	default:
		reason = "this is plain text, such as a log, not JSON. To store each line as an event:\n  " + asLines
	}
	return &UnreadableError{Reason: reason}
}

// wrapperAdvice returns how to store an object that wraps an array of records, as CloudTrail writes one.
// It returns "" for any other text, of which it needs only the beginning.
func wrapperAdvice(text []byte) string {
	if !bytes.HasPrefix(text, []byte("{")) {
		return ""
	}
	path, first, ok := loosejson.FirstArray(text)
	if !ok {
		return ""
	}
	// An object with a time of its own is a record that happens to contain an array.
	var times timeparse.Parser
	isEvent := path == "data" || strings.HasPrefix(path, "data.")
	if isEvent || jsonTimes(&times, text) != nil {
		return ""
	}
	query := "records=" + url.QueryEscape(path)
	if fields := jsonTimes(&times, first); fields != nil {
		query += "&time=" + url.QueryEscape(fields[0].key)
	}
	return fmt.Sprintf("this JSON has its records inside the array %q. To store each record as an event:\n"+
		"  curl --data-binary @FILE 'http://NODE:7480/v1/ingest?stream=STREAM&%s'", path, query)
}

var columnName = regexp.MustCompile(`^[\pL_@#][\pL\pN_@#.()/%-]*( [\pL\pN_()/%-]+){0,3}$`)

var tableName = regexp.MustCompile(`(?i)\.([ct])sv(?:\.gz|\.zst)?$`)

// tableDelimiter returns the delimiter of a file that is a table by its lines or its name, or 0.
func tableDelimiter(name string, lines []string) rune {
	const titleLinesMax = 5
	for title := range min(max(len(lines)-1, 1), titleLinesMax) {
		for _, delimiter := range table.Delimiters {
			if isTable(lines[title:], delimiter) {
				return delimiter
			}
		}
	}
	switch extension := tableName.FindStringSubmatch(name); {
	case extension == nil:
		return 0
	case strings.EqualFold(extension[1], "t"):
		return '\t'
	}
	return ','
}

// isTable reports whether most lines have as many fields as the first. Lines of a log
// may have a comma each, so few fields count only under a header.
func isTable(lines []string, delimiter rune) bool {
	const headlessFieldsMin = 4
	r := csv.NewReader(strings.NewReader(strings.Join(lines, "\n")))
	r.Comma = delimiter
	r.LazyQuotes = true
	r.FieldsPerRecord = -1
	rows, err := r.ReadAll()
	if err != nil || len(rows) == 0 || len(rows[0]) < 2 {
		return false
	}
	alike := 0
	for _, row := range rows {
		if len(row) == len(rows[0]) {
			alike++
		}
	}
	hasHeader := !slices.ContainsFunc(rows[0], func(name string) bool { return name != "" && !columnName.MatchString(strings.TrimSpace(name)) })
	return 2*alike > len(rows) && (hasHeader || len(rows[0]) >= headlessFieldsMin)
}
