package httpapi

import (
	"fmt"
	"net/http"

	"github.com/dunlindb/dunlin/access"
	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/coordinator/rows"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/ring/token"
)

// The key columns of dunlin.kv.
const (
	bucketColumn uint16 = 1
	keyColumn    uint16 = 2
)

// keysPage is a page of keys.
type keysPage struct {
	Keys    []client.Key `json:"keys"`
	Next    *string      `json:"next"`
	Warning string       `json:"warning,omitempty"`
}

// listKeys lists keys in token order. Bucket and key are hashed together, so this scans all of
// dunlin.kv. The replicas filter, and send no values.
func (h *valueHandler) listKeys(w *answer, r *http.Request) error {
	q, err := h.input.request(r, "bucket", "prefix", "cursor", "limit", "r")
	if err != nil {
		return err
	}
	req, err := h.keysRequest(&q)
	if err != nil {
		return err
	}
	if err := w.holdPage(r.Context(), req.MaxRows, &h.store.nameSize); err != nil {
		return err
	}
	result, err := h.store.coordinator.Scan(r.Context(), req)
	if err != nil {
		return err
	}
	page := keysPage{Keys: make([]client.Key, 0, len(result.Partitions))}
	size := 0
	for _, p := range result.Partitions {
		names, err := record.DecodeCompositeKey(p.Key)
		if err != nil || len(names) != 2 {
			return fmt.Errorf("httpapi: the partition key %x of dunlin.kv is not a bucket and a key", p.Key)
		}
		page.Keys = append(page.Keys, client.Key{Bucket: string(names[0]), Name: string(names[1])})
		size += len(p.Key)
	}
	w.caller.Usage().RecordReads(1, len(page.Keys), size)
	if err := w.havePage(r.Context(), len(page.Keys), size, &h.store.nameSize); err != nil {
		return err
	}
	if result.More {
		page.Next = new(keysCursor(req, result, func(bucket string) bool { return w.caller.May(readGrant(access.Bucket(bucket))) }))
	}
	if len(page.Keys) == 0 && !result.More && q.query["cursor"] == "" {
		page.Warning = starWarning(q.query["prefix"])
	}
	return w.json(http.StatusOK, page)
}

// keysRequest turns the parameters of listKeys into a scan.
func (h *valueHandler) keysRequest(q *request) (req *coordinator.ScanRequest, err error) {
	req = &coordinator.ScanRequest{First: token.Min, Last: token.Max, Columns: []uint16{}, MaxBytes: pageBytes}
	where := func(column uint16, op schema.Op, value string) {
		req.Filter = append(req.Filter, schema.Condition{Column: column, Op: op, Values: [][]byte{[]byte(value)}})
	}
	where(schema.KVValue, schema.GreaterOrEqual, "") // CQL can leave a row without a value, which GET does not find
	if bucket, given := q.query["bucket"]; given {
		if err := h.input.limits.CheckName("bucket", []byte(bucket)); err != nil {
			return nil, err
		}
		where(bucketColumn, schema.Equal, bucket)
	}
	if prefix := q.query["prefix"]; prefix != "" {
		if err := h.input.limits.CheckName("prefix", []byte(prefix)); err != nil {
			return nil, err
		}
		where(keyColumn, schema.GreaterOrEqual, prefix)
		where(keyColumn, schema.Less, prefix+"\xff") // UTF-8 has no such byte
	}
	if cursor, given := q.query["cursor"]; given {
		if err := continueAt(req, cursor); err != nil {
			return nil, err
		}
	}
	if req.MaxRows, err = q.limit(limitUnset, limitMax); err != nil {
		return nil, err
	}
	if req.Options, err = q.readOptions(); err != nil {
		return nil, err
	}
	req.Table, err = rows.Table(h.view(), schema.KVTable)
	return req, err
}
