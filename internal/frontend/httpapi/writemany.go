package httpapi

import (
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"strconv"

	"github.com/dunlindb/dunlin/access"
	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/coordinator/rows"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/ingest"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/problem"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/quorum"
)

// This file serves many puts and deletes of values in one request (ADR 63). They are the rows of one
// coordinator.Write, so they share a timestamp, messages and syncs, but each has its own result.

const writeManyRoute = "POST /v1/write"

// itemResult is what has become of one item.
type itemResult struct {
	err                   error
	timestamp, superseded hlc.Timestamp
	acks, replicas        int
	receipt               *client.Receipt
}

func (h *valueHandler) writeMany(w *answer, r *http.Request) error {
	q, err := h.input.request(r, "w", "sloppy", "receipt")
	if err != nil {
		return err
	}
	opts, err := w.writeOptions(&q, r.Header)
	if err != nil {
		return err
	}
	text, err := h.input.readItems(w, r, "writes", writesMax, writesBodyBytes)
	if err != nil {
		return err
	}
	items, err := decodeWrites(text)
	if err != nil {
		return err
	}
	results, err := h.commitItems(r.Context(), w, opts, items)
	if err != nil {
		return err
	}
	return w.itemResults(results)
}

// commitItems writes the items that are valid and allowed. After an error, none was sent.
func (h *valueHandler) commitItems(ctx context.Context, w *answer, opts coordinator.WriteOptions, items []writeItem) ([]itemResult, error) {
	wr, err := h.store.coordinator.NewWrite(ctx, opts)
	if err != nil {
		return nil, err
	}
	defer wr.Release()
	results := make([]itemResult, len(items))
	added := make([]*itemResult, 0, len(items)) // by row
	for i := range items {
		results[i].err = h.addItem(w, wr, &items[i])
		if results[i].err == nil {
			added = append(added, &results[i])
		}
	}
	w.usage.Charge(wr.Rows(), wr.Bytes())
	w.Header().Set(headerTimestamp, clockText(wr.Timestamp()))
	committed, err := rows.Commit(ctx, h.store.coordinator, wr, opts.Timeout, h.store.pauses.Inc)
	if err != nil {
		return nil, err
	}
	w.seen(committed.Clock)
	for row, result := range added {
		group := committed.Row(row)
		*result = itemResult{err: group.Err, timestamp: committed.Timestamp(row), superseded: committed.Superseded(row)}
		result.acks, result.replicas = group.Acks, group.Replicas
		if opts.Receipt {
			result.receipt = problem.NewReceipt(group.Receipt)
		}
	}
	return results, nil
}

// addItem adds the row of an item, unless a request of its own would be refused.
func (h *valueHandler) addItem(w *answer, wr *coordinator.Write, item *writeItem) error {
	partition, err := h.input.keyOf([]byte(item.Bucket), []byte(item.Key))
	if err != nil {
		return err
	}
	if err := w.allowedOnBucket(access.Write, item.Bucket); err != nil {
		return err
	}
	row, err := item.row(h.valueBytes)
	if err != nil {
		return err
	}
	_, err = addValue(wr, partition, row)
	return err
}

// itemResults writes {"results":[…]}.
func (w *answer) itemResults(results []itemResult) (err error) {
	w.jsonHeader()
	var superseded hlc.Timestamp
	for i := range results {
		superseded = max(superseded, results[i].superseded)
	}
	if superseded > 0 {
		w.Header().Set(ingest.HeaderSuperseded, clockText(superseded))
	}
	if slices.ContainsFunc(results, func(r itemResult) bool { return lacksReplicas(r.err) }) {
		w.Header().Set("Connection", "close")
	}
	room := w.api.room()
	defer w.api.keepRoom(room)
	buf := append(*room, `{"results":[`...)
	for i := range results {
		if i > 0 {
			buf = append(buf, ',')
		}
		if failed := results[i].err; failed != nil {
			buf = append(buf, failedResult(w.api.problemOfWrite(failed), "")...)
		} else {
			buf = results[i].appendSuccess(buf)
		}
		if buf, err = w.spill(buf); err != nil {
			return err
		}
	}
	return w.end(append(buf, "]}\n"...))
}

// lacksReplicas reports whether an item's error closes the connection, as a lone 503 does, so that a retry may reach another node.
func lacksReplicas(err error) bool {
	return err != nil && quorum.Shortfall(err) == quorum.KindUnavailable
}

// problemOfWrite is the problem of one item.
func (a *API) problemOfWrite(err error) client.Problem {
	p := problem.OfWrite(err)
	if p.Type == problem.TypePrefix+"internal" {
		a.env.Logger.Error("request failed", "route", writeManyRoute, "error", err)
	}
	return p
}

func (r *itemResult) appendSuccess(b []byte) []byte {
	b = strconv.AppendInt(append(b, `{"status":200,"timestamp":`...), int64(r.timestamp), 10)
	b = strconv.AppendInt(append(b, `,"acks":`...), int64(r.acks), 10)
	b = strconv.AppendInt(append(b, `,"replicas":`...), int64(r.replicas), 10)
	if r.superseded > 0 {
		b = strconv.AppendInt(append(b, `,"superseded":`...), int64(r.superseded), 10)
	}
	if r.receipt != nil {
		receipt, _ := json.Marshal(r.receipt) // no field of a receipt can fail
		b = append(append(b, `,"receipt":`...), receipt...)
	}
	return append(b, '}')
}
