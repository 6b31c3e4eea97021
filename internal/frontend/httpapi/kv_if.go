package httpapi

import (
	"net/http"

	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/coordinator/rows"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
)

// putIf is put with a precondition.
func (h *valueHandler) putIf(w *answer, r *http.Request) error {
	q, err := h.input.conditionalRequest(w, r, "ttl", "expires")
	if err != nil {
		return err
	}
	partition, row, err := h.readValue(w, r, &q.request)
	if err != nil {
		return err
	}
	return h.writeIf(w, r, &q, partition, row)
}

// deleteIf is delete with a precondition.
func (h *valueHandler) deleteIf(w *answer, r *http.Request) error {
	q, err := h.input.conditionalRequest(w, r)
	if err != nil {
		return err
	}
	partition, err := h.input.valueKey(&q.request, r)
	if err != nil {
		return err
	}
	return h.writeIf(w, r, &q, partition, deletedValue)
}

func (h *valueHandler) writeIf(w *answer, r *http.Request, q *conditionalRequest, partition []byte, row valueRow) error {
	t, err := rows.Table(h.view(), schema.KVTable)
	if err != nil {
		return err
	}
	if err := w.hold(r.Context(), freeBytes+w.held+int(h.store.valueSize.bytes.Load())); err != nil { // for the current value
		return err
	}
	q.update.Read = coordinator.ReadRequest{Table: t, Partition: partition}
	q.update.Decide = func(current *coordinator.ReadResult, wr *coordinator.Write) (any, error) {
		var stored record.Row
		if len(current.Rows) > 0 {
			stored = current.Rows[0].Row
		}
		version, err := valueVersion(&stored)
		if err != nil || !q.precondition.holds(version) {
			return decision{version: version}, err
		}
		fragment, err := addValue(wr, partition, row)
		if err != nil {
			return nil, err
		}
		version, err = valueVersion(&fragment)
		return decision{applied: true, version: version, expires: valueExpires(&fragment)}, err
	}
	o, out, err := h.store.update(w, r, &q.update)
	switch {
	case err != nil:
		return err
	case !o.applied:
		return w.failed(q.precondition, o.version, "the key does not exist")
	case r.Method == http.MethodPut:
		setExpires(w.Header(), o.expires)
	}
	return w.written(http.StatusOK, out)
}
