package push

import (
	"bytes"
	"cmp"
	"fmt"
	"hash/maphash"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/coordinator/rows"
	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/format/jsonwalk"
	"github.com/dunlindb/dunlin/internal/format/labelset"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/ingest"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/problem"
)

// Options say how to convert a request.
type Options struct {
	Tenant    string // "" for a request without labelset.Header
	NameBytes int    // the limit of a stream's name
	// Transcoded says that JSON has been converted to UTF-8, apart from the bytes that its charset lacks.
	Transcoded bool
}

// entry is a line as the formats have it in common.
type entry struct {
	time     time.Time // zero: the time of arrival
	line     []byte
	metadata []labelset.Label
	severity string // the level of an OTLP record's severity number
	err      error  // why its time cannot be read
}

// converter makes records of the entries of one request. Each record is valid until the next.
type converter struct {
	Options
	stream    stream
	positions positions
	levels    levelFinder
	event     event.Event
	merged    []labelset.Label // the buffer of withMoved
}

// stream is the label set of the current entries.
type stream struct {
	name  []byte // if err is set, only something for the refusals to show
	hash  uint64
	level string           // from the labels
	moved []labelset.Label // that the name has no room for
	err   error

	hasReplacement bool             // a label has U+FFFD
	originals      []labelset.Label // see originalsOf
}

var nameSeed = maphash.MakeSeed()

const (
	// maxPairs limits the labels of a stream and the metadata of a line. It bounds their memory,
	// which could otherwise be ten times the request's.
	maxPairs = 1024
	// The first refusal of a stream shows shownBytes of its labels, and each further one shownAgainBytes.
	shownBytes      = 4 << 10
	shownAgainBytes = 256
)

var (
	errManyLabels   = problem.BadInput("labels", fmt.Sprintf("are more than %d: send fewer", maxPairs))
	errManyMetadata = problem.BadInput("metadata", fmt.Sprintf("have more than %d names: send fewer", maxPairs))
)

// setLabels begins the entries of a label set. It reorders labels.
func (c *converter) setLabels(labels []labelset.Label) {
	labels = withServiceName(normalize(labels))
	name, err := labelset.Name(c.Tenant, labels)
	if err != nil {
		c.refuseLabels(showLabels(labels), problem.BadInput("labels", "are invalid: "+err.Error()))
		return
	}
	hasReplacement := strings.Contains(name, replacement)
	var moved []labelset.Label
	if len(name) > c.NameBytes {
		short, overflow, ok := labelset.Shorten(c.Tenant, labels)
		if !ok || len(short) > c.NameBytes {
			c.refuseLabels([]byte(name), problem.BadInput("labels", fmt.Sprintf(
				"make a stream name of %d bytes, which cannot be shortened to limits.key_bytes, %d: send fewer labels, a shorter namespace or job, and long values as structured metadata",
				len(name), c.NameBytes)))
			return
		}
		name, moved = short, overflow
	}
	c.stream = stream{name: append(c.stream.name[:0], name...), hash: maphash.String(nameSeed, name), level: levelOfLabels(labels), moved: moved}
	c.stream.hasReplacement = hasReplacement
}

// refuseLabels begins entries that are refused for their labels.
func (c *converter) refuseLabels(sent []byte, why error) {
	prefix := []byte(labelset.Prefix(c.Tenant))
	sent = bytes.TrimPrefix(sent, prefix)
	c.stream = stream{name: append(prefix, sent[:min(len(sent), shownBytes)]...), err: why}
}

func showLabels(labels []labelset.Label) []byte {
	text := []byte{'{'}
	for i, l := range labels {
		if i > 0 {
			text = append(text, ',')
		}
		text = strconv.AppendQuote(append(append(text, l.Name...), '='), l.Value)
	}
	return append(text, '}')
}

// normalize sorts pairs by name, and removes those that are empty or repeated exactly. In a name,
// _ replaces each character that a query could not spell, as it does for the parsers' fields.
func normalize(pairs []labelset.Label) []labelset.Label {
	pairs = slices.DeleteFunc(pairs, func(l labelset.Label) bool { return l.Value == "" })
	for i, l := range pairs {
		if !labelset.IsName(l.Name) {
			pairs[i].Name = cmp.Or(jsonwalk.Name(l.Name), "_")
		}
	}
	slices.SortStableFunc(pairs, compareNames)
	return slices.Compact(pairs)
}

func compareNames(a, b labelset.Label) int { return strings.Compare(a.Name, b.Name) }

// numberRepeats renames the second pair of a name to NAME_2, and so on, because a JSON object has only
// one value of a name. It passes over the names that the sender uses. The pairs are sorted.
func numberRepeats(pairs []labelset.Label) {
	first, number := 0, 1
	for i := 1; i < len(pairs); i++ {
		if pairs[i].Name != pairs[first].Name {
			first, number = i, 1
			continue
		}
		for taken := true; taken; {
			number++
			pairs[i].Name = pairs[first].Name + "_" + strconv.Itoa(number)
			_, taken = slices.BinarySearchFunc(pairs[i+1:], pairs[i], compareNames)
		}
	}
}

// withMoved adds the labels of the stream's overflow to a line's metadata. Metadata with the name of
// such a label gets the suffix that a query would give it.
func (c *converter) withMoved(metadata []labelset.Label) []labelset.Label {
	if len(c.stream.moved) == 0 {
		return metadata
	}
	c.merged = append(c.merged[:0], c.stream.moved...)
	for _, l := range metadata {
		if valueOf(c.stream.moved, l.Name) != "" {
			l.Name += "_extracted"
		}
		c.merged = append(c.merged, l)
	}
	slices.SortStableFunc(c.merged, compareNames)
	return c.merged
}

const serviceName = "service_name"

// serviceLabels are the labels that name a stream's service, in Loki's order.
var serviceLabels = [...]string{
	serviceName, "service", "app", "application", "app_name", "name", "app_kubernetes_io_name",
	"container", "container_name", "k8s_container_name", "component", "workload", "job", "k8s_job_name",
}

func withServiceName(labels []labelset.Label) []labelset.Label {
	if valueOf(labels, serviceName) != "" {
		return labels
	}
	service := ""
	for _, name := range serviceLabels {
		if service = valueOf(labels, name); service != "" {
			break
		}
	}
	return append(labels, labelset.Label{Name: serviceName, Value: cmp.Or(service, "unknown_service")})
}

func valueOf(pairs []labelset.Label, name string) string {
	for _, l := range pairs {
		if l.Name == name {
			return l.Value
		}
	}
	return ""
}

// convert makes the record of an entry of the current stream. It reorders the entry's metadata.
func (c *converter) convert(e *entry) ingest.Record {
	metadata := normalize(e.metadata)
	level, metadata := takeDetectedLevel(metadata)
	if level == "" {
		level = cmp.Or(c.stream.level, levelOfPairs(metadata), e.severity)
	}
	if level == "" {
		level = c.levels.ofLine(e.line)
	}
	metadata = c.withMoved(metadata)
	numberRepeats(metadata)
	ev := &c.event
	*ev = event.Event{
		Stream: c.stream.name, HasStream: true,
		Time: e.time, HasTime: !e.time.IsZero(),
		Type: append(ev.Type[:0], level...),
		Data: labelset.AppendDataWith(ev.Data[:0], e.line, metadata, isJSON),
	}
	if c.stream.err != nil {
		c.stream.name = c.stream.name[:min(len(c.stream.name), len(labelset.Prefix(c.Tenant))+shownAgainBytes)]
	}
	err := e.err
	if err == nil && ev.HasTime {
		err = checkTime(e.time)
	}
	if err == nil && ev.HasTime {
		ev.ID = lineID(e.time, c.positions.next(c.stream.hash, e.time), ev.Data)
		ev.HasID = true
		ev.HasTime = false // the id has the time
	}
	if err != nil {
		err = &rows.TimeError{Err: err}
	}
	return ingest.Record{Text: ev.Data, Event: ev, Err: cmp.Or(c.stream.err, err)}
}

func isJSON(text []byte) bool { return event.CheckData(text) == nil }

// earliest is 1991. A present time that has lost a digit is earlier than that, as is a time in a larger
// unit, and nobody would look for the line there. For example, a sender that joins the second 1767323045
// and the nanosecond 012345678 without its leading zero writes a time in 1975. The ticks of .NET lie in
// 1990 until the year 2100. Later times of 18 digits may be true, as in published web logs of 1995.
var earliest = time.Date(1991, 1, 1, 0, 0, 0, 0, time.UTC)

func checkTime(t time.Time) error {
	if t.Before(earliest) || !t.Before(event.MaxTime) {
		return problem.BadInput("time", fmt.Sprintf("is not between 1991 and 2200, but in %d: send nanoseconds since 1970, which have 19 digits", t.UTC().Year()))
	}
	return nil
}

// malformed makes the record of something in a request that is no entry.
func malformed(sent []byte, why error) ingest.Record { return ingest.Record{Text: sent, Err: why} }
