package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
)

type (
	receiptHandlerKey struct{}
	requestIDKey      struct{}
)

// WithReceiptHandler returns a context whose calls ask for a Receipt, and pass that of each successful
// response to handle before they return. A failed call has its receipt in its *Problem, without this.
//
// That holds for Append, Put, Get, Delete, Event, Events, Page, DeleteEvent, DeleteBefore and
// DeleteStream, except at the serial levels. These calls then share no request. Others ignore the handler.
func WithReceiptHandler(ctx context.Context, handle func(Receipt)) context.Context {
	return context.WithValue(ctx, receiptHandlerKey{}, handle)
}

// WithRequestID returns a context whose calls send an id in the header X-Request-Id, and share no request.
// A node logs the id if the request is slow, or fails for lack of replicas. It ignores an id that has
// over 64 characters, or others than letters, digits and "._:-".
func WithRequestID(ctx context.Context, id string) context.Context {
	return context.WithValue(ctx, requestIDKey{}, id)
}

func receiptHandler(ctx context.Context) func(Receipt) {
	handle, _ := ctx.Value(receiptHandlerKey{}).(func(Receipt))
	return handle
}

func requestID(ctx context.Context) string {
	id, _ := ctx.Value(requestIDKey{}).(string)
	return id
}

// wantsOwnRequest reports whether a call must not be merged with others.
func wantsOwnRequest(ctx context.Context) bool {
	return receiptHandler(ctx) != nil || requestID(ctx) != ""
}

// withReceipt sends a request of a route that has receipts, and serves the context's handler.
func withReceipt(ctx context.Context, r *request, send func(context.Context, *request) (*answer, error)) (*answer, error) {
	handle := receiptHandler(ctx)
	if handle == nil {
		return send(ctx, r)
	}
	if level := r.query.Get("r"); level == "serial" || level == "local_serial" {
		return send(ctx, r)
	}
	r.query.Set("receipt", "1")
	a, err := send(ctx, r)
	if err != nil {
		return nil, err
	}
	if receipt := a.receipt(r); receipt != nil {
		handle(*receipt)
	}
	return a, nil
}

// receipt returns nil if the response has none that can be read, which must not fail the call.
func (a *answer) receipt(r *request) *Receipt {
	var body struct {
		Receipt *Receipt `json:"receipt"`
	}
	var err error
	switch header := a.header.Get("Dunlin-Receipt"); {
	case header != "":
		err = json.Unmarshal([]byte(header), &body.Receipt)
	case r.method != http.MethodGet || r.query.Has("limit"): // the body of any other read is the user's own
		err = a.decode(&body)
	}
	if err != nil {
		return nil
	}
	return body.Receipt
}

// problemWithReceipt returns the problem of a failed attempt, or of a line of its batch, that has a receipt; else nil.
func problemWithReceipt(err error) *Problem {
	p, ok := errors.AsType[*Problem](err)
	if !ok {
		return nil
	}
	if p.Receipt != nil {
		return p
	}
	var s summary
	if json.Unmarshal(p.body, &s) != nil {
		return nil
	}
	for _, line := range s.Errors {
		if line.Error != nil && line.Error.Receipt != nil {
			return line.Error
		}
	}
	return nil
}

// keepReceipt adds an earlier attempt's problem to the last error of a request. The last attempt is often
// at the node that is down, and its error would hide which replicas were missing.
func (r *request) keepReceipt(last error, earlier *Problem) error {
	if earlier == nil || problemWithReceipt(last) != nil {
		return last
	}
	if p, ok := errors.AsType[*Problem](last); ok {
		if p.Retryable() {
			p.Receipt, p.Detail = earlier.Receipt, p.Detail+"; an earlier attempt: "+earlier.Detail
		}
		return last
	}
	// Callers take a problem's word on whether the call may have written.
	lastMayHaveApplied := r.method != http.MethodGet && mayHaveApplied(last)
	own := *earlier // calls that have shared a request share its problem
	own.MayHaveApplied = own.MayHaveApplied || r.inDoubt || lastMayHaveApplied
	return fmt.Errorf("%w; an earlier attempt: %w", last, &own)
}
