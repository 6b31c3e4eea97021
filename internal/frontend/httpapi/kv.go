package httpapi

import (
	"cmp"
	"fmt"
	"hash/fnv"
	"mime"
	"net/http"
	"strconv"
	"strings"

	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/coordinator/rows"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/problem"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/ring/token"
)

// contentTypeMax bounds the Content-Type that is kept with a value.
const contentTypeMax = 256

// typeBytes is the Content-Type of values that were stored without one.
const typeBytes = "application/octet-stream"

// valueKey is the partition key of a bucket and key.
func (rr *requestReader) valueKey(q *request, r *http.Request) ([]byte, error) {
	return rr.keyOf([]byte(q.name(r, "bucket")), []byte(q.name(r, "key")))
}

func (rr *requestReader) keyOf(bucket, key []byte) ([]byte, error) {
	if err := rr.limits.CheckName("bucket", bucket); err != nil {
		return nil, err
	}
	if err := rr.limits.CheckName("key", key); err != nil {
		return nil, err
	}
	return record.AppendCompositeKey(nil, bucket, key), nil
}

// valueHandler serves keys and their values.
type valueHandler struct {
	valueBytes int // the largest value
	input      *requestReader
	store      *rowStore
	view       func() *schema.View
}

// valueRow makes the row that a write stores.
type valueRow func(*coordinator.Write) (record.Row, error)

// put stores a value with its Content-Type.
func (h *valueHandler) put(w *answer, r *http.Request) error {
	if isConditional(r) {
		return h.putIf(w, r)
	}
	q, err := h.input.request(r, "w", "sloppy", "ttl", "expires", "receipt")
	if err != nil {
		return err
	}
	opts, err := w.writeOptions(&q, r.Header)
	if err != nil {
		return err
	}
	partition, row, err := h.readValue(w, r, &q)
	if err != nil {
		return err
	}
	return h.write(w, r, opts, partition, row)
}

// readValue reads the key and the body of a PUT.
func (h *valueHandler) readValue(w *answer, r *http.Request, q *request) (partition []byte, _ valueRow, _ error) {
	life, err := q.lifetime()
	if err != nil {
		return nil, nil, err
	}
	media := r.Header.Get("Content-Type")
	if err := checkContentType("Content-Type", media); err != nil {
		return nil, nil, err
	}
	if partition, err = h.input.valueKey(q, r); err != nil {
		return nil, nil, err
	}
	body, err := h.input.readBody(w, r, "value", h.valueBytes)
	if err != nil {
		return nil, nil, err
	}
	return partition, storedValue(media, body, life), nil
}

// checkContentType refuses a type that cannot be the header of a response.
func checkContentType(field, media string) error {
	isControl := func(r rune) bool { return (r < ' ' && r != '\t') || r == 0x7f }
	switch {
	case media == "":
		return nil
	case len(media) > contentTypeMax:
		return &rows.TooLargeError{Field: field, Limit: contentTypeMax}
	case strings.ContainsFunc(media, isControl):
		return problem.BadInput(field, "has a control character")
	}
	if _, _, err := mime.ParseMediaType(media); err != nil {
		return problem.BadInput(field, "is "+problem.Quoted(media)+": "+err.Error())
	}
	return nil
}

func storedValue(media string, data []byte, life lifetime) valueRow {
	value := rows.EncodeValue(media, data)
	return func(wr *coordinator.Write) (record.Row, error) {
		ttl, at, err := life.expiry(wr)
		ts := int64(wr.Timestamp())
		return record.Row{Liveness: record.Liveness{Timestamp: ts, TTL: ttl, Expiry: at}, Cells: []record.Cell{
			{Column: schema.KVValue, Timestamp: ts, TTL: ttl, Expiry: at, Value: value},
		}}, err
	}
}

// delete deletes a key.
func (h *valueHandler) delete(w *answer, r *http.Request) error {
	if isConditional(r) {
		return h.deleteIf(w, r)
	}
	q, err := h.input.request(r, "w", "sloppy", "receipt")
	if err != nil {
		return err
	}
	opts, err := w.writeOptions(&q, r.Header)
	if err != nil {
		return err
	}
	partition, err := h.input.valueKey(&q, r)
	if err != nil {
		return err
	}
	return h.write(w, r, opts, partition, deletedValue)
}

func deletedValue(wr *coordinator.Write) (record.Row, error) {
	return record.Row{Deletion: rows.Deletion(wr)}, nil
}

// write writes one row of dunlin.kv and answers.
func (h *valueHandler) write(w *answer, r *http.Request, opts coordinator.WriteOptions, partition []byte, row valueRow) error {
	out, err := h.store.write(r.Context(), w, opts, func(wr *coordinator.Write, _ *rows.Maker) error {
		_, err := addValue(wr, partition, row)
		return err
	})
	if err != nil {
		return err
	}
	return w.written(http.StatusOK, out)
}

// addValue adds a row of dunlin.kv to a write, and returns it.
func addValue(wr *coordinator.Write, partition []byte, row valueRow) (record.Row, error) {
	t, err := rows.Table(wr.View(), schema.KVTable)
	if err != nil {
		return record.Row{}, err
	}
	fragment, err := row(wr)
	if err != nil {
		return record.Row{}, err
	}
	tok := token.Of(partition)
	key, err := t.Shape.AppendRowKey(nil, tok, partition, nil)
	if err != nil {
		return record.Row{}, fmt.Errorf("httpapi: key of a value: %w", err)
	}
	_, err = wr.Add(t, tok, key, fragment.Append(nil))
	return fragment, err
}

// get reads a value.
func (h *valueHandler) get(w *answer, r *http.Request) error {
	q, err := h.input.request(r, "r", "receipt")
	if err != nil {
		return err
	}
	opts, err := q.serialReadOptions()
	if err != nil {
		return err
	}
	partition, err := h.input.valueKey(&q, r)
	if err != nil {
		return err
	}
	t, err := rows.Table(h.view(), schema.KVTable)
	if err != nil {
		return err
	}
	result, err := h.store.read(w, r, &coordinator.ReadRequest{
		Table: t, Partition: partition, MaxRows: 1, MaxBytes: pageBytes, Options: opts,
	})
	if err != nil {
		return err
	}
	defer result.Release()
	w.clock = result.Clock
	if err := setReceipt(w.Header(), result.Receipt); err != nil {
		return err
	}
	if !hasValue(result.Rows) {
		return errNoSuchKey
	}
	return w.value(r, &result.Rows[0].Row)
}

var errNoSuchKey = &problem.NotFoundError{Detail: "the key does not exist"}

// hasValue reports whether the read of a key has found a value. CQL can leave a row without one.
func hasValue(found []coordinator.Row) bool {
	return len(found) > 0 && found[0].Row.Cell(schema.KVValue) != nil
}

// value writes a stored value. Whoever stored it does not speak for this node: a
// browser is told not to guess at its type, nor to run anything in it.
func (w *answer) value(r *http.Request, row *record.Row) error {
	media, value, err := rows.Value(row)
	if err != nil {
		return err
	}
	media = cmp.Or(media, typeBytes)
	timestamp := row.Cell(schema.KVValue).Timestamp
	version := versionOf(timestamp, value, media)
	conditions := parsePrecondition(r.Header)
	failing := conditions.failing(version)
	if failing == headerIfMatch {
		return w.failed(conditions, version, "")
	}
	h := w.Header()
	h.Set("ETag", entityTag(version))
	h.Set(headerTimestamp, strconv.FormatInt(timestamp, 10))
	setExpires(h, valueExpires(row))
	h.Set("Cache-Control", "no-cache")
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Content-Security-Policy", "sandbox; default-src 'none'")
	if failing == headerIfNoneMatch {
		w.WriteHeader(http.StatusNotModified)
		return nil
	}
	h.Set("Content-Type", media)
	h.Set("Content-Length", strconv.Itoa(len(value)))
	w.WriteHeader(http.StatusOK)
	if r.Method == http.MethodHead {
		return nil
	}
	_, err = w.Write(value)
	return err
}

// versionOf is a value's entity tag: its timestamp, and a hash because two writes
// may have the same one.
func versionOf(timestamp int64, value []byte, media string) string {
	hash := fnv.New64a()
	hash.Write(value)
	hash.Write([]byte(media))
	return fmt.Sprintf("%016x-%016x", uint64(timestamp), hash.Sum64())
}

// valueVersion is the version of a row; empty if it has no value.
func valueVersion(row *record.Row) (string, error) {
	cell := row.Cell(schema.KVValue)
	if cell == nil {
		return "", nil
	}
	media, value, err := rows.Value(row)
	return versionOf(cell.Timestamp, value, cmp.Or(media, typeBytes)), err
}
