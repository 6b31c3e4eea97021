package life

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/client"
)

// A pushed line is a row of the model of dunlin.events, in the stream that the manual names. So every
// read, tail, backup and merge of that table judges pushed lines too.

const tenantHeader = "X-Scope-OrgID"

// labels are those of a stream, a line or a series. No value is empty.
type labels map[string]string

func (l labels) String() string { return l.spell(",") }

func (l labels) spell(separator string) string {
	var pairs []string
	for _, name := range slices.Sorted(maps.Keys(l)) {
		pairs = append(pairs, name+"="+strconv.Quote(l[name]))
	}
	return "{" + strings.Join(pairs, separator) + "}"
}

// set removes the label if the value is empty.
func (l labels) set(name, value string) {
	l[name] = value
	if value == "" {
		delete(l, name)
	}
}

func (l labels) only(names ...string) labels {
	kept := labels{}
	for _, name := range names {
		kept.set(name, l[name])
	}
	return kept
}

// pushedLine is a line as its shipper knows it. It never changes.
type pushedLine struct {
	stream, key, marker string
	tenant              string // "": no header
	sent                labels
	labels              labels // with the service that the node derives
	time                time.Time
	text                string
	metadata            labels
	level               string // "": unknown
	// earlier has the keys of the batch's previous lines with this stream and time.
	earlier []string
}

// drawTenant draws names that a careless prefix would mix up: "a" begins "ab", and "a/p" is also the
// namespace p of "a".
func (w *world) drawTenant() string {
	return oneOf(w.draw, "", "", "", "a", "a", "a", "a/p", "ab", "default")
}

func tenantPrefix(tenant string) string {
	return "loki/" + url.PathEscape(cmp.Or(tenant, "default")) + "/"
}

// isForeign reports whether a tenant's header hides a stream from a selector on names, or from a prefix.
func isForeign(stream, tenant string) bool {
	ofOther := strings.HasPrefix(stream, "loki/") && !strings.HasPrefix(stream, tenantPrefix(tenant))
	return tenant != "" && (ofOther || stream == refusedStream)
}

// drawTenantPrefix addresses a tenant or one of its namespaces.
func (w *world) drawTenantPrefix() string {
	return tenantPrefix(w.drawTenant()) + oneOf(w.draw, "", "p/")
}

func withTenant(r *request, tenant string) {
	if tenant != "" {
		r.header.Set(tenantHeader, tenant)
	}
}

// drawLabels draws short labels, since half of the lives limit names to 64 bytes. Those lives refuse
// the last set.
func (w *world) drawLabels() labels {
	return oneOf(w.draw,
		labels{"namespace": "p", "app": "c"},
		labels{"namespace": "p", "app": "c"},
		labels{"namespace": "p", "app": "w"},
		labels{"namespace": "d v", "app": "c"},
		labels{"app": "w", "stream": "out"},
		labels{"job": "j", "type": `"é",`},
		labels{"namespace": "p", "app": "c", "pod": "cart-5d8f7c9b6-x2x7q"})
}

// streamOf returns the name and all labels of the stream that a shipper pushes to.
func streamOf(tenant string, sent labels) (string, labels) {
	all := maps.Clone(sent)
	all["service_name"] = cmp.Or(sent["service_name"], sent["app"], sent["job"])
	group := cmp.Or(sent["namespace"], sent["k8s_namespace_name"], sent["job"], "-")
	inName := maps.Clone(all)
	if moved := sent.overflow(); len(moved) > 0 {
		delete(inName, "stream")
		inName["__overflow__"] = fmt.Sprintf("%.8x stream", sha256.Sum256([]byte(mustJSON([]any{"", moved}))))
	}
	return tenantPrefix(tenant) + url.PathEscape(group) + "/" + inName.String(), all
}

// longLabel is a length of the label stream for which no name has room.
const longLabel = 1100

// overflow returns the labels that are stored among the metadata of each line.
func (l labels) overflow() labels {
	if len(l["stream"]) < longLabel {
		return labels{}
	}
	return l.only("stream")
}

// newLine draws a line in JSON, in logfmt or as an access log. Each form has the fields m, n, took and size.
func (w *world) newLine(tenant string, sent labels, at time.Time) *pushedLine {
	l := &pushedLine{tenant: tenant, sent: sent, time: at, marker: randomText(w.draw, markerLength), metadata: labels{}}
	l.stream, l.labels = streamOf(tenant, sent)
	l.key = fmt.Sprint("e0", len(w.lines)) // no other event's number begins with 0
	w.lines[l.key] = l
	l.level = oneOf(w.draw, "info", "info", "warn", "error")
	l.metadata.set("trace_id", oneOf(w.draw, "", "", "t1", "t2"))
	m, n := "~"+l.key+"~"+l.marker, numberOf(l.marker)
	took, size := time.Duration(1+w.draw.IntN(30))*50*time.Millisecond, fmt.Sprint(1+w.draw.IntN(40), oneOf(w.draw, "KB", "KiB"))
	switch w.draw.IntN(3) {
	case 0:
		l.text = fmt.Sprintf(`{"m": "%s","n":%d,"level":%q,"took":"%s","size":%q,"app":"inner","who":"M\u00fcller"}`, m, n, l.level, took, size)
	case 1:
		l.text = fmt.Sprintf(`level=%s m=%s n=%d took=%s size=%s app=inner who="Müller \"M\""`, l.level, m, n, took, size)
		l.text += " offset=YQ=="
	default:
		l.text = fmt.Sprintf("\x1b[32mGET /pay\x1b[0m %s %d %s %s", m, n, took, size)
		l.level = oneOf(w.draw, "", l.level)
		l.metadata.set("level", l.level)
	}
	return l
}

// batch is what a shipper sends in one request, and again until it is acknowledged.
type batch struct {
	tenant string
	otlp   bool
	lines  []*pushedLine
}

// extend adds the lines of some streams. Runs of lines share an instant, as those of a stack trace do.
func (w *world) extend(b *batch, drawTime func() time.Time) {
	for range 1 + w.draw.IntN(3) {
		sent := w.drawLabels()
		if w.extra.IntN(6) == 0 {
			sent = labels{"app": "w", "stream": strings.Repeat(oneOf(w.extra, "o", "e"), longLabel)}
		}
		if b.otlp {
			sent = labels{"k8s_namespace_name": "p", "service_name": oneOf(w.draw, "c", "w")}
		}
		at := drawTime()
		for range oneOf(w.draw, 1, 2, 3, 8) {
			if w.chance(2) {
				at = drawTime()
			}
			at = at.Add(oneOf[time.Duration](w.extra, 0, 0, 1, 12)) // the time in the id stays a whole millisecond
			l := w.newLine(b.tenant, sent, at)
			for _, other := range b.lines {
				if other.stream == l.stream && other.time.Equal(at) {
					l.earlier = append(l.earlier, other.key)
				}
			}
			b.lines = append(b.lines, l)
		}
	}
}

// push sends a batch as a shipper does. Some shippers add lines to a batch before they retry it.
func (w *world) push() {
	b := &batch{tenant: w.drawTenant(), otlp: w.chance(6)}
	w.extend(b, w.drawTime)
	w.lastBatch = b
	for attempt := 1; !w.sendBatch(b, w.chance(10)) && attempt < 3; attempt++ {
		w.happened("retried push")
		if w.chance(3) {
			w.extend(b, w.drawTime)
		}
	}
}

// pushAgain is a shipper that has lost a response, or has restarted from an old position.
func (w *world) pushAgain() {
	if w.lastBatch != nil {
		w.happened("retried push")
		w.sendBatch(w.lastBatch, false)
	}
}

// sendBatch makes one attempt, in any encoding and through any node, and reports whether it was acknowledged.
func (w *world) sendBatch(b *batch, leaves bool) bool {
	r := newRequest(http.MethodPost, "/loki/api/v1/push")
	p := w.tables[eventsTable].promiseOf(w.settings.quorum())
	if w.chance(3) { // few shippers' URLs have options
		p = w.withWriteLevel(r, w.tables[eventsTable])
	}
	withTenant(r, b.tenant)
	if w.chance(4) {
		r.query.Set("sender", "life")
	}
	r.leaves = leaves
	w.encodeBatch(r, b)
	got := w.send(r)
	var drafts []*draft
	for _, l := range b.lines {
		drafts = append(drafts, &draft{
			stream: l.stream, key: l.key, marker: l.marker, kind: l.level, time: l.time.Truncate(time.Millisecond), line: l,
			data: l.text, exact: l.text[0] == '{' && len(l.storedMetadata()) == 0, invalid: len(l.stream) > w.settings.KeyBytes,
		})
	}
	w.shipped(drafts, w.refusedLines(got, b), p, got)
	return got.status/100 == 2
}

func (l *pushedLine) storedMetadata() labels {
	stored := l.sent.overflow()
	maps.Copy(stored, l.metadata)
	return stored
}

// checkPushed compares a stored event with the line that was pushed.
func (w *world) checkPushed(t *table, l *pushedLine, e client.Event) {
	text, metadata := splitStored(e.Data)
	if text != l.text || !maps.Equal(metadata, l.storedMetadata()) {
		w.violate(WrongData, "line %s of %s is stored as %.300s, and was pushed as %q with %s", l.key, l.stream, e.Data, l.text, l.metadata)
	}
	for _, key := range l.earlier {
		if r := t.partitions[l.stream][key]; r != nil && r.id != "" && compareEvents(client.Event{ID: r.id}, e) >= 0 {
			w.violate(WrongData, "lines of one instant are out of order: %s of %s was pushed after %s", l.key, l.stream, key)
		}
	}
}

// trimLabelSet deletes the older lines of one set of labels, as of any stream.
func (w *world) trimLabelSet() {
	stream, _ := streamOf(w.drawTenant(), w.drawLabels())
	if len(stream) <= w.settings.KeyBytes {
		r := w.streamRequest(http.MethodDelete, stream, "")
		w.trimStream(r, stream, w.drawTime(), w.withWriteLevel(r, w.tables[eventsTable]))
	}
}
