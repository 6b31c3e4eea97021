package push

import (
	"bytes"
	"cmp"
	"iter"
	"slices"
	"strconv"
	"time"

	"github.com/dunlindb/dunlin/internal/format/jsonwalk"
	"github.com/dunlindb/dunlin/internal/format/labelset"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/ingest"
	"github.com/dunlindb/dunlin/internal/input/loosejson"
	"github.com/dunlindb/dunlin/internal/logql"
)

// resourceLabels are the attributes of a resource that Loki makes labels of. The others are metadata.
var resourceLabels = []string{
	"cloud.availability_zone", "cloud.region", "container.name", "deployment.environment", "deployment.environment.name",
	"k8s.cluster.name", "k8s.container.name", "k8s.cronjob.name", "k8s.daemonset.name", "k8s.deployment.name",
	"k8s.job.name", "k8s.namespace.name", "k8s.pod.name", "k8s.replicaset.name", "k8s.statefulset.name",
	"service.instance.id", "service.name", "service.namespace",
}

// OTLP maps the records of package otlp as Loki does: the body is the line, some attributes of the
// resource are labels, and all else is metadata. Refusals pass through.
func OTLP(records iter.Seq[ingest.Record], o Options) iter.Seq[ingest.Record] {
	return func(yield func(ingest.Record) bool) {
		m := otlpMapper{converter: converter{Options: o}}
		m.readResource(nil)
		for r := range records {
			if r.Err == nil {
				r = m.mapRecord(r)
			}
			if !yield(r) {
				return
			}
		}
	}
}

// otlpMapper reads the events in JSON that package otlp makes of log records.
type otlpMapper struct {
	converter
	entry   entry
	scratch []byte

	resource         []byte // of the last record; the current stream and resourceMetadata are from it
	resourceMetadata []labelset.Label

	// exact reads a record a second time, for keepBytes. It is nil until a record needs that.
	exact   *otlpMapper
	isExact bool // this is such a mapper
}

func (m *otlpMapper) mapRecord(r ingest.Record) ingest.Record {
	text := r.Text
	if r.Repaired {
		text, _ = loosejson.ReplaceInvalid(text)
	}
	e := m.read(text)
	if len(e.metadata) > maxPairs {
		return malformed(r.Text, errManyMetadata)
	}
	mapped := m.convert(e)
	mapped.Repaired, mapped.InRepeatedHour = r.Repaired, r.InRepeatedHour
	if !m.mayHaveLostBytes() {
		return mapped
	}
	if m.exact == nil {
		m.exact = &otlpMapper{isExact: true}
	}
	e = m.exact.read(r.Text)
	m.stream.originals = m.exact.stream.originals
	m.keepBytes(&mapped, e.line, e.metadata)
	return mapped
}

// read returns the entry of a record, and makes its stream the current one.
func (m *otlpMapper) read(text []byte) *entry {
	m.scratch = m.scratch[:0]
	e := &m.entry
	*e = entry{metadata: e.metadata[:0]}
	for name, value := range loosejson.Members(text) {
		switch string(name) {
		case `"time"`:
			e.time, e.err = parseTime(m.text(value))
		case `"data"`:
			m.readData(value)
		}
	}
	return e
}

// readData fills the entry. If names collide, the record's own attribute comes first, and keeps its name.
func (m *otlpMapper) readData(data []byte) {
	e := &m.entry
	var resource []byte
	for quoted, value := range loosejson.Members(data) {
		switch name := quoted[1 : len(quoted)-1]; string(name) {
		case "body":
			e.line = m.text(value)
		case "resource":
			resource = value
		case "attributes":
			e.metadata = m.appendFlat(e.metadata, "", value)
		case "scope":
			m.readScope(value)
		case "severity":
			e.metadata = m.appendFlat(e.metadata, "severity_text", value)
		case "severity_number":
			e.severity = logql.SeverityLevel(value)
			e.metadata = m.appendFlat(e.metadata, "severity_number", value)
		case "observed_time":
			observed, _ := time.Parse(time.RFC3339Nano, string(m.text(value))) // package otlp has written it
			e.metadata = append(e.metadata, labelset.Label{Name: "observed_timestamp", Value: strconv.FormatInt(observed.UnixNano(), 10)})
		default:
			e.metadata = m.appendFlat(e.metadata, string(name), value)
		}
	}
	if !bytes.Equal(resource, m.resource) {
		m.readResource(resource)
	}
	e.metadata = append(e.metadata, m.resourceMetadata...)
}

func (m *otlpMapper) readScope(scope []byte) {
	e := &m.entry
	if scope[0] != '{' { // the note that stands for a scope that is too large
		e.metadata = m.appendFlat(e.metadata, "scope", scope)
	}
	for quoted, value := range loosejson.Members(scope) {
		name := "scope_" + string(m.text(quoted))
		if name == "scope_attributes" {
			name = ""
		}
		e.metadata = m.appendFlat(e.metadata, name, value)
	}
}

func (m *otlpMapper) readResource(resource []byte) {
	m.resource = append(m.resource[:0], resource...)
	m.resourceMetadata = m.resourceMetadata[:0]
	if len(resource) > 0 && resource[0] != '{' { // the note that stands for a resource that is too large
		m.resourceMetadata = m.appendFlat(m.resourceMetadata, "resource", resource)
	}
	var labels []labelset.Label
	for quoted, value := range loosejson.Members(resource) {
		name := string(m.text(quoted))
		if slices.Contains(resourceLabels, name) && valueOf(labels, name) == "" {
			labels = append(labels, labelset.Label{Name: name, Value: string(m.text(value))})
		} else {
			m.resourceMetadata = m.appendFlat(m.resourceMetadata, name, value)
		}
	}
	if m.isExact {
		m.stream.originals = originalsOf(labels)
		return
	}
	if valueOf(labels, "service.name") == "" {
		labels = append(labels, labelset.Label{Name: serviceName, Value: "unknown_service"})
	}
	m.setLabels(labels)
}

// flatNameBytes limits the name of an object that is flattened, since each member repeats that name.
// Names grow at each level, so it limits the depth too. Other objects stay JSON.
const flatNameBytes = 64

// appendFlat appends a value as metadata. The members of an object get names such as http_status.
// It stops after one more than maxPairs.
func (m *otlpMapper) appendFlat(pairs []labelset.Label, name string, value []byte) []labelset.Label {
	if len(pairs) > maxPairs {
		return pairs
	}
	if value[0] != '{' || len(name) > flatNameBytes {
		return append(pairs, labelset.Label{Name: name, Value: string(m.text(value))})
	}
	if name != "" {
		name += "_"
	}
	for key, member := range loosejson.Members(value) {
		pairs = m.appendFlat(pairs, cmp.Or(name+string(m.text(key)), "_"), member)
	}
	return pairs
}

func (m *otlpMapper) text(value []byte) []byte {
	if m.isExact {
		return exactText(value)
	}
	return jsonwalk.Text(value, &m.scratch)
}
