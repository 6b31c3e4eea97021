package admin

import (
	"context"
	"encoding/json"
	"errors"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/dunlindb/dunlin/client"
)

// fakeUndoer has one offline table, ks.t.
type fakeUndoer struct{}

func (fakeUndoer) OfflineTables(context.Context) (list client.OfflineTables, _ error) {
	return list, nil
}

func (u fakeUndoer) Undrop(ctx context.Context, name string, _ client.UndropOptions) (client.Undropped, error) {
	_, err := u.Forget(ctx, name, client.ForgetOptions{})
	return client.Undropped{}, err
}

func (fakeUndoer) Forget(_ context.Context, name string, _ client.ForgetOptions) (list client.OfflineTables, _ error) {
	if name != "ks.t" {
		return list, &NotOfflineError{Detail: "none is kept"}
	}
	return list, nil
}

func (u fakeUndoer) MergeStep(ctx context.Context, name string, options client.MergeOptions) (client.Merged, error) {
	switch options.After {
	case "wrong":
		return client.Merged{}, ErrMergeCursor
	case "down":
		return client.Merged{}, ErrMergeUnavailable
	case "full":
		return client.Merged{}, ErrMergeNoRoom
	case "full later":
		return client.Merged{}, &UnfinishedMergeError{Err: ErrMergeNoRoom, Steps: "any words"}
	case "down later":
		return client.Merged{}, &UnfinishedMergeError{Err: ErrMergeUnavailable}
	case "conflict later":
		return client.Merged{}, &UnfinishedMergeError{Err: errors.New("any words")}
	}
	_, err := u.Forget(ctx, name, client.ForgetOptions{})
	return client.Merged{ID: 7}, err
}

func TestAnUnfinishedMergeHasAReason(t *testing.T) {
	s := newServer(t, &fakeNode{}, nil)
	s.env.Undo = fakeUndoer{}
	for after, status := range map[string]int{"full": 507, "full later": 507, "down later": 503, "conflict later": 409} {
		w := do(s, "POST /v1/tables/ks.t/merge", `{"after":"`+after+`"}`)
		hasReason := strings.Contains(w.Body.String(), `"reason":"merge_unfinished"`)
		if w.Code != status || hasReason != strings.HasSuffix(after, "later") {
			t.Errorf("%s: %d %s", after, w.Code, w.Body)
		}
	}
}

func TestARefusalHasItsCauseWithoutAdvice(t *testing.T) {
	advised := &AdvisedError{Err: ErrMergeNoRoom, Advice: ": add --as"}
	for _, c := range []struct {
		err  error
		want string
	}{
		{advised, ErrMergeNoRoom.Error()},
		{&UnfinishedMergeError{Err: advised, Steps: "add --merge"}, ErrMergeNoRoom.Error()},
		{&UnfinishedMergeError{Err: ErrMergeUnavailable, Steps: "add --merge"}, ErrMergeUnavailable.Error()},
		{ErrMergeCursor, ""},
	} {
		w := httptest.NewRecorder()
		refuseUndo(w, c.err)
		var got struct{ Detail, Cause string }
		if err := json.Unmarshal(w.Body.Bytes(), &got); err != nil || got.Cause != c.want || got.Detail != c.err.Error() {
			t.Errorf("%q: %s, want the cause %q", c.err, w.Body, c.want)
		}
	}
}

func TestUndoRoutes(t *testing.T) {
	n := &fakeNode{}
	s := newServer(t, n, nil)
	s.env.Undo = fakeUndoer{}
	root := n.users.Add("root", "admin keyspace:*")
	for _, c := range []struct {
		request, body string
		status        int
		audited       string
	}{
		{"POST /v1/tables/ks.t/undrop", ``, 200, `did="table undrop" on="ks.t {}" ok=true`},
		{"POST /v1/tables/ks.t/undrop", `{"as":"ks.u"}`, 200, `did="table undrop" on="ks.t {\"as\":\"ks.u\"}" ok=true`},
		{"POST /v1/tables/ks.t/undrop", `{"as":"u"}`, 400, `ok=false`},
		{"POST /v1/tables/ks/undrop", `{"as":"ks.u"}`, 400, `ok=false`},
		{"POST /v1/tables/ks.u/undrop", `{}`, 404, `did="table undrop" on="ks.u {}" ok=false`},
		{"POST /v1/tables/ks.t/merge", `{"after":"key"}`, 200, `did="table merge" on="ks.t {\"id\":7}" ok=true`},
		{"POST /v1/tables/ks.t/merge", `{"after":"wrong"}`, 400, `ok=false`},
		{"POST /v1/tables/ks.t/merge", `{"after":"down"}`, 503, `ok=false`},
		{"POST /v1/tables/ks.t/merge", `{"after":"full"}`, 507, `ok=false`},
		{"POST /v1/tables/ks.t/merge", `{"as":"ks.u"}`, 400, `ok=false`},
		{"POST /v1/tables/ks/merge", ``, 400, `ok=false`},
		{"POST /v1/tables/ks.t/forget", `{"id":7}`, 200, `did="table forget" on="ks.t {\"id\":7}" ok=true`},
		{"POST /v1/tables/ks.t/forget?id=7", ``, 400, `ok=false`},
		{"POST /v1/tables/ks.t/forget", `{"ids":[7]}`, 400, `ok=false`},
		{"POST /v1/tables/ks./forget", ``, 400, `ok=false`},
	} {
		w := doFrom(s, "127.0.0.1", c.request, c.body, root)
		if lines := n.users.Audited(); w.Code != c.status || len(lines) != 1 || !strings.Contains(lines[0], c.audited) {
			t.Errorf("%s %s: %d %s, audited %q", c.request, c.body, w.Code, w.Body, lines)
		}
	}
}
