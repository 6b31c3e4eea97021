package httpapi

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/dunlindb/dunlin/access"
	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/coordinator/rows"
	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/ingest"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/problem"
	"github.com/dunlindb/dunlin/internal/input/loosejson"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	engine "github.com/dunlindb/dunlin/internal/query"
)

// This file serves many reads of single events and values in one request (ADR 63).

const readManyRoute = "POST /v1/read"

const (
	readsMax       = 256
	readsBodyBytes = 1 << 20
	// readsMemoryShare limits what a request holds for its running reads, as a divisor of Config.MemoryBytes.
	readsMemoryShare = 8
	// readsBeginWithin keeps a request whose reads all time out from taking many timeouts in a row.
	readsBeginWithin = 2 * time.Second
)

// wantedRow names an event or a value.
type wantedRow struct {
	Stream string `json:"stream"`
	ID     string `json:"id"`
	Bucket string `json:"bucket"`
	Key    string `json:"key"`
}

func (a *API) readMany(w *answer, r *http.Request) error {
	q, err := a.input.request(r, "r")
	if err != nil {
		return err
	}
	opts, err := q.serialReadOptions()
	if err != nil {
		return err
	}
	wanted, err := a.readWanted(w, r)
	if err != nil {
		return err
	}
	reads := make([]pointRead, len(wanted))
	for i := range wanted {
		reads[i] = w.planRead(&wanted[i], opts)
	}
	atOnce, each := a.readsAtOnce(reads)
	if err := w.hold(r.Context(), atOnce*each); err != nil {
		return err
	}
	runner := readRunner{
		Coordinator: a.env.Coordinator, Workers: &a.workers, Panics: a.env.Panics,
		AtOnce: atOnce, Bytes: pageBytes, BeginWithin: cmp.Or(q.timeout, readsBeginWithin),
	}
	// Each replica sends at least one row, so large rows that are read together could exceed the memory that is held.
	if each == readBytes {
		runner.SharedBytes = atOnce * each / 2
	}
	clock, size := runner.Run(r.Context(), reads)
	w.seen(clock)
	w.caller.Usage().RecordReads(countServed(reads))
	for i := range reads {
		if size := len(reads[i].Result); size > 0 {
			a.store.rowSizeOf(reads[i].Request.Table).note(1, size)
		}
	}
	if err := w.hold(r.Context(), size); err != nil {
		return err
	}
	return a.writeResults(w, r, reads)
}

// readsAtOnce returns how many of some reads may run at the same time, and the memory that each is taken to need.
func (a *API) readsAtOnce(reads []pointRead) (count, each int) {
	each = readBytes
	for i := range reads {
		if reads[i].Err == nil { // a read has both its row and its result in memory
			each = max(each, 2*int(a.store.rowSizeOf(reads[i].Request.Table).bytes.Load()))
		}
	}
	each = min(each, pageBytes)
	memory := min(int(a.cfg.MemoryBytes/readsMemoryShare), pageBytes)
	return max(min(len(reads), memory/each), 1), each
}

// readItems reads the body of a request of many items, which a field lists.
func (rr *requestReader) readItems(w *answer, r *http.Request, field string, maxItems, maxBytes int) ([]byte, error) {
	if media, _ := mediaType(r.Header); media != typeJSON {
		return nil, &problem.MediaTypeError{Header: "Content-Type", Value: r.Header.Get("Content-Type"), Want: typeJSON}
	}
	text, err := rr.readText(w, r, "body", maxBytes)
	if err != nil {
		return nil, err
	}
	if loosejson.CheckCounts(text, maxItems) != nil {
		return nil, problem.BadInput(field, fmt.Sprintf("has more than %d items: send several requests", maxItems))
	}
	return text, nil
}

func (a *API) readWanted(w *answer, r *http.Request) ([]wantedRow, error) {
	const example = `send {"reads":[{"stream":"…","id":"…"},{"bucket":"…","key":"…"}]}`
	text, err := a.input.readItems(w, r, "reads", readsMax, readsBodyBytes)
	if err != nil {
		return nil, err
	}
	var body struct {
		Reads []wantedRow `json:"reads"`
	}
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.DisallowUnknownFields()
	err = decoder.Decode(&body)
	wrongType, _ := errors.AsType[*json.UnmarshalTypeError](err)
	switch {
	case !utf8.Valid(text):
		return nil, problem.BadInput("body", "is not valid UTF-8")
	case wrongType != nil:
		return nil, problem.BadInput(cmp.Or(wrongType.Field, "body"), "has a value of the wrong type: "+example)
	case err != nil:
		return nil, problem.BadInput("body", "cannot be read ("+problem.Printable(strings.TrimPrefix(err.Error(), "json: "))+"): "+example)
	case len(bytes.TrimSpace(text[decoder.InputOffset():])) > 0:
		return nil, problem.BadInput("body", "has more than one JSON value: "+example)
	case body.Reads == nil:
		return nil, problem.BadInput("reads", "is missing: "+example)
	case hasLoneSurrogate(text, body.Reads):
		return nil, problem.BadInput("reads", "has a name with a lone surrogate: names must be valid Unicode")
	}
	return body.Reads, nil
}

// hasLoneSurrogate reports whether the decoder has put U+FFFD in place of an escape, and so made another name.
func hasLoneSurrogate(text []byte, wanted []wantedRow) bool {
	const replacement = "\ufffd"
	decoded := 0
	for _, row := range wanted {
		decoded += strings.Count(row.Stream+row.Bucket+row.Key, replacement)
	}
	if decoded == 0 {
		return false
	}
	return decoded > bytes.Count(text, []byte(replacement))+bytes.Count(bytes.ToLower(text), []byte(`\ufffd`))
}

// planRead checks an item and the caller's right to it. A read that may not run has its error.
func (w *answer) planRead(wanted *wantedRow, opts coordinator.ReadOptions) pointRead {
	read := pointRead{Request: coordinator.ReadRequest{MaxRows: 1, MaxBytes: pageBytes, Options: opts}}
	isEvent := wanted.Stream != "" || wanted.ID != ""
	isValue := wanted.Bucket != "" || wanted.Key != ""
	switch {
	case isEvent == isValue:
		read.Err = problem.BadInput("reads", "has an item that is neither an event nor a value: give stream and id, or bucket and key")
	case isEvent:
		read.Err = w.planEventRead(&read, wanted)
	default:
		read.Err = w.planValueRead(&read, wanted)
	}
	return read
}

func (w *answer) planEventRead(read *pointRead, wanted *wantedRow) error {
	stream := []byte(wanted.Stream)
	if err := w.api.limits.CheckName("stream", stream); err != nil {
		return err
	}
	if err := w.allowedOnItem(access.Grant{Right: access.Read, On: access.Stream(wanted.Stream)}); err != nil {
		return err
	}
	if err := w.tenant.CheckStream(stream); err != nil {
		return err
	}
	id, err := event.ParseID(wanted.ID)
	if err != nil {
		return problem.BadInput("id", err.Error())
	}
	t, err := rows.Table(w.api.env.View(), schema.EventsTable)
	if err != nil {
		return err
	}
	q, tenant := &read.Request, w.tenant.Name()
	q.Table, q.Partition, q.Start = t, rows.StreamPartition(stream), rows.EventSuffix(t, id)
	q.End = rows.Beyond(q.Start)
	read.Encode = func(found []coordinator.Row) ([]byte, error) {
		if len(found) == 0 {
			streams := func() []engine.Streams { return []engine.Streams{{Names: []string{wanted.Stream}}} }
			return failedResult(problem.Of(noSuchEvent(id)), engine.CutoffOf(t, id.Time(), tenant, streams).Warning), nil
		}
		const around = 160 // about the bytes of a result without its data
		result := make([]byte, 0, around+len(rows.Cell(&found[0].Row, schema.EventsData)))
		result, err := rows.AppendEvent(append(result, `{"status":200,"event":`...), t, &found[0])
		return append(result, '}'), err
	}
	return nil
}

func (w *answer) planValueRead(read *pointRead, wanted *wantedRow) (err error) {
	q := &read.Request
	if q.Partition, err = w.api.input.keyOf([]byte(wanted.Bucket), []byte(wanted.Key)); err != nil {
		return err
	}
	if err := w.allowedOnBucket(access.Read, wanted.Bucket); err != nil { // a refusal quotes the name, so its length is checked first
		return err
	}
	read.Encode = func(found []coordinator.Row) ([]byte, error) {
		if !hasValue(found) {
			return failedResult(problem.Of(errNoSuchKey), ""), nil
		}
		return valueResult(&found[0].Row)
	}
	q.Table, err = rows.Table(w.api.env.View(), schema.KVTable)
	return err
}

func valueResult(row *record.Row) ([]byte, error) {
	media, value, err := rows.Value(row)
	if err != nil {
		return nil, err
	}
	media = cmp.Or(media, typeBytes)
	timestamp := row.Cell(schema.KVValue).Timestamp
	const around = 224 // about the bytes of a result without its data
	result := make([]byte, 0, around+base64.StdEncoding.EncodedLen(len(value)))
	result = append(result, `{"status":200,"value":{"content_type":`...)
	result = event.AppendString(result, []byte(media))
	result = strconv.AppendInt(append(result, `,"timestamp":`...), timestamp, 10)
	result = appendExpires(append(result, `,"expires":`...), valueExpires(row))
	result = append(append(result, `,"version":"`...), versionOf(timestamp, value, media)...)
	result = base64.StdEncoding.AppendEncode(append(result, `","data":"`...), value)
	return append(result, `"}}`...), nil
}

func failedResult(p client.Problem, warning string) []byte {
	result, _ := json.Marshal(struct { // no field of a problem can fail
		Status  int            `json:"status"`
		Error   client.Problem `json:"error"`
		Warning string         `json:"warning,omitempty"`
	}{p.Status, p, warning})
	return result
}

// problemOfRead is the problem of one item.
func (a *API) problemOfRead(err error) client.Problem {
	switch {
	case errors.Is(err, errResultsFull):
		return problem.New("overloaded", http.StatusServiceUnavailable, "the response has reached its limit of 4 MiB: ask for this item again")
	case errors.Is(err, errReadLate):
		return problem.New("timeout", http.StatusGatewayTimeout, "the reads before this one took too long: ask for this item again")
	}
	p := problem.Of(err)
	if p.Type == problem.TypePrefix+"internal" {
		a.env.Logger.Error("request failed", "route", readManyRoute, "error", err)
	}
	return p
}

// writeResults writes {"results":[…]}, or a result on each line.
func (a *API) writeResults(w *answer, r *http.Request, reads []pointRead) (err error) {
	w.jsonHeader()
	if slices.ContainsFunc(reads, func(read pointRead) bool { return lacksReplicas(read.Err) }) {
		w.Header().Set("Connection", "close")
	}
	start, between, end := `{"results":[`, ",", "]}\n"
	lines := accepts(r.Header, ingest.MediaType)
	if lines {
		w.Header().Set("Content-Type", ingest.MediaType)
		start, between, end = "", "", ""
	}
	room := a.room()
	defer a.keepRoom(room)
	buf := append(*room, start...)
	for i := range reads {
		result := reads[i].Result
		if reads[i].Err != nil {
			result = failedResult(a.problemOfRead(reads[i].Err), "")
		}
		if lines {
			result = event.EndLine(result, 0)
		}
		if i > 0 {
			buf = append(buf, between...)
		}
		if buf, err = w.spill(append(buf, result...)); err != nil {
			return err
		}
	}
	return w.end(append(buf, end...))
}
