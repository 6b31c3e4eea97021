package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"strings"

	"github.com/dunlindb/dunlin/client"
)

// Undoer lists, brings back, merges and forgets offline tables: *undo.Policy. A name is "keyspace.table", or
// "keyspace" for all of its tables.
type Undoer interface {
	OfflineTables(ctx context.Context) (client.OfflineTables, error)
	Undrop(ctx context.Context, name string, options client.UndropOptions) (client.Undropped, error)
	Forget(ctx context.Context, name string, options client.ForgetOptions) (client.OfflineTables, error)
	MergeStep(ctx context.Context, name string, options client.MergeOptions) (client.Merged, error)
}

var tableOrKeyspace = regexp.MustCompile(`^\w+(\.\w+)?$`)

// undoing checks the name in a route of offline tables, and limits the handler's time.
func (s *Server) undoing(handle http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if name := r.PathValue("table"); name != "" && !tableOrKeyspace.MatchString(name) {
			fail(w, http.StatusBadRequest, fmt.Sprintf("the name is %.300q: give keyspace.table, or a keyspace", name), "table")
			return
		}
		if r.URL.RawQuery != "" { // an ignored ?id= would widen what is deleted
			fail(w, http.StatusBadRequest, "this route takes no query parameters: options go into a JSON body", "")
			return
		}
		timed(handle)(w, r)
	}
}

func (s *Server) offlineTables(w http.ResponseWriter, r *http.Request) {
	tables, err := s.env.Undo.OfflineTables(r.Context())
	respond(w, tables, err, unavailable)
}

func (s *Server) undrop(w http.ResponseWriter, r *http.Request) {
	name := r.PathValue("table")
	var options client.UndropOptions
	if r.ContentLength != 0 && !readBody(w, r, &options) {
		return
	}
	isTable := strings.Contains(name, ".")
	if as := options.As; as != "" && (!tableOrKeyspace.MatchString(as) || strings.Contains(as, ".") != isTable) {
		fail(w, http.StatusBadRequest, fmt.Sprintf("the new name is %.300q: give keyspace.table for a table, and a keyspace for a keyspace", as), "as")
		return
	}
	done, err := s.env.Undo.Undrop(r.Context(), name, options)
	respond(w, done, audit(w, "table undrop", name+" "+asJSON(options), err), refuseUndo)
}

func (s *Server) merge(w http.ResponseWriter, r *http.Request) {
	name := r.PathValue("table")
	var options client.MergeOptions
	if r.ContentLength != 0 && !readBody(w, r, &options) {
		return
	}
	if !strings.Contains(name, ".") {
		fail(w, http.StatusBadRequest, fmt.Sprintf("the name is %.300q: tables are merged one at a time, so give keyspace.table", name), "table")
		return
	}
	done, err := s.env.Undo.MergeStep(r.Context(), name, options)
	// The cursor has the key of a row, which does not belong in a log.
	respond(w, done, audit(w, "table merge", name+" "+asJSON(client.MergeOptions{ID: cmp.Or(done.ID, options.ID)}), err), refuseUndo)
}

func (s *Server) forget(w http.ResponseWriter, r *http.Request) {
	name := r.PathValue("table")
	var options client.ForgetOptions
	if r.ContentLength != 0 && !readBody(w, r, &options) {
		return
	}
	done, err := s.env.Undo.Forget(r.Context(), name, options)
	if !options.DryRun {
		err = audit(w, "table forget", name+" "+asJSON(options), err)
	}
	respond(w, done, err, refuseUndo)
}

// NotOfflineError says that a name has no offline table that a request could be about.
type NotOfflineError struct{ Detail string }

// Error is the detail.
func (e *NotOfflineError) Error() string { return e.Detail }

// UnfinishedMergeError is a failed step of a merge that has begun. Its problem has the status of Err,
// and client.ReasonMergeUnfinished.
type UnfinishedMergeError struct {
	Err   error
	Steps string // how to finish or abandon the merge
}

func (e *UnfinishedMergeError) Error() string { return e.Err.Error() + "\n" + e.Steps }
func (e *UnfinishedMergeError) Unwrap() error { return e.Err }

// AdvisedError is a refusal whose text ends with advice for the command line. Its problem has the text
// of Err as "cause", so that the console can give advice of its own.
type AdvisedError struct {
	Err    error
	Advice string // begins with what separates it from the text of Err
}

func (e *AdvisedError) Error() string { return e.Err.Error() + e.Advice }
func (e *AdvisedError) Unwrap() error { return e.Err }

// causeOf returns the text of an error without its advice, or "" if it has none.
func causeOf(err error) string {
	if advised, ok := errors.AsType[*AdvisedError](err); ok {
		return advised.Err.Error()
	}
	if unfinished, ok := errors.AsType[*UnfinishedMergeError](err); ok {
		return unfinished.Err.Error()
	}
	return ""
}

// The errors of MergeStep that are no conflict. They are wrapped.
var (
	ErrMergeUnavailable = errors.New("a merge needs all members")
	ErrMergeNoRoom      = errors.New("the merge does not fit on every disk")
	ErrMergeCursor      = errors.New(`"after" is not the "next" of a step of this merge`)
)

func refuseUndo(w http.ResponseWriter, err error) {
	switch {
	case errors.As(err, new(*NotOfflineError)):
		failWith(w, http.StatusNotFound, err, "table")
	case errors.Is(err, ErrMergeUnavailable):
		unavailable(w, err)
	case errors.Is(err, ErrMergeNoRoom):
		failWith(w, http.StatusInsufficientStorage, err, "")
	case errors.Is(err, ErrMergeCursor):
		failWith(w, http.StatusBadRequest, err, "after")
	default:
		refuseTableChange(w, err)
	}
}
