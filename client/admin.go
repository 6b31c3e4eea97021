package client

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/client/nodehttp"
	"github.com/dunlindb/dunlin/internal/process/resolver"
)

// Admin talks to one node's admin port.
type Admin struct {
	base  string
	login Login
	key   string
	http  *http.Client
}

// NewAdmin makes a client of an admin port, such as http://127.0.0.1:7483. With the key of that
// node (see ReadLocal) it needs no login.
func NewAdmin(base string, login Login, key string) (*Admin, error) {
	u, err := url.Parse(base)
	if err != nil || (u.Scheme != "http" && u.Scheme != "https") || u.Host == "" {
		return nil, fmt.Errorf("client: %q is not a valid admin address: give a URL such as http://127.0.0.1:7483", base)
	}
	if err := nodehttp.Login(login).Check(u); err != nil && key == "" {
		return nil, fmt.Errorf("client: %w", err)
	}
	trust, err := nodehttp.Login(login).Trust()
	if err != nil {
		return nil, err
	}
	t := trust.Pool("")
	return &Admin{base: strings.TrimSuffix(base, "/"), login: login, key: key, http: &http.Client{Transport: t, Timeout: 20 * time.Second}}, nil
}

// At is a client of another member's admin port, host:port. The key is not good there.
func (a *Admin) At(address string, protected bool) (*Admin, error) {
	switch {
	case !protected:
		return NewAdmin("http://"+address, Login{}, "")
	case a.login.User == "":
		return nil, errors.New("other members cannot be queried without credentials")
	}
	return NewAdmin("https://"+address, a.login, "")
}

// decoded reads the answer of a call.
func decoded[T any](raw json.RawMessage, failed error) (T, error) {
	return parsed[T](&answer{body: raw}, failed)
}

// Status returns the node's status as JSON.
func (a *Admin) Status(ctx context.Context) (json.RawMessage, error) {
	return a.call(ctx, http.MethodGet, "/v1/status", nil)
}

// ConfirmedStatus is Status with every change of the catalog that preceded the call. Without a
// majority, the error is a Problem with ReasonCatalogUnconfirmed. Release 0.7 confirms nothing.
func (a *Admin) ConfirmedStatus(ctx context.Context) (json.RawMessage, error) {
	return a.call(ctx, http.MethodGet, "/v1/status?confirmed=true", nil)
}

// Layout returns the owner table's summary as JSON.
func (a *Admin) Layout(ctx context.Context) (json.RawMessage, error) {
	return a.call(ctx, http.MethodGet, "/v1/layout", nil)
}

// Hints returns what a node keeps for others, as JSON.
func (a *Admin) Hints(ctx context.Context) (json.RawMessage, error) {
	return a.call(ctx, http.MethodGet, "/v1/hints", nil)
}

// ReplayHints makes a node replay at once what it keeps for nodes that are alive,
// and returns what Hints does.
func (a *Admin) ReplayHints(ctx context.Context) (json.RawMessage, error) {
	return a.call(ctx, http.MethodPost, "/v1/hints", nil)
}

// Queries returns the LogQL queries that run or wait on all members, as JSON.
func (a *Admin) Queries(ctx context.Context) (json.RawMessage, error) {
	return a.call(ctx, http.MethodGet, "/v1/queries", nil)
}

// CancelQuery cancels the query with an id from Queries, and returns that query as JSON.
func (a *Admin) CancelQuery(ctx context.Context, id string) (json.RawMessage, error) {
	return a.call(ctx, http.MethodDelete, "/v1/queries/"+url.PathEscape(id), nil)
}

// Synopses returns which sealed events lack synopses on each member, as JSON.
func (a *Admin) Synopses(ctx context.Context) (json.RawMessage, error) {
	return a.call(ctx, http.MethodGet, "/v1/synopses", nil)
}

// BuildSynopses is Synopses, and also has each member rewrite those events for the next minute, at a
// number of bytes a second. Repeat the call until none are left.
func (a *Admin) BuildSynopses(ctx context.Context, bytesPerSecond int64) (json.RawMessage, error) {
	return a.call(ctx, http.MethodPost, "/v1/synopses?bytes_per_second="+strconv.FormatInt(bytesPerSecond, 10), nil)
}

// Repair returns what anti-entropy has done and has before it, as JSON.
func (a *Admin) Repair(ctx context.Context) (json.RawMessage, error) {
	return a.call(ctx, http.MethodGet, "/v1/repair", nil)
}

// RepairNow hurries anti-entropy for a table ("keyspace.table"), or all if it is
// empty, and returns what Repair does.
func (a *Admin) RepairNow(ctx context.Context, table string) (json.RawMessage, error) {
	path := "/v1/repair"
	if table != "" {
		path += "?table=" + url.QueryEscape(table)
	}
	return a.call(ctx, http.MethodPost, path, nil)
}

// AcceptLoss makes the node give up the damaged rows that no replica can read, and serve the rows
// around them again. Deleted or older rows may then reappear. It returns what Repair would.
func (a *Admin) AcceptLoss(ctx context.Context) (json.RawMessage, error) {
	return a.call(ctx, http.MethodPost, "/v1/repair/accept-loss", nil)
}

// TopStreams lists the heaviest streams, by "writes" or by "size".
func (a *Admin) TopStreams(ctx context.Context, by string, limit int) ([]HeavyStream, error) {
	type list struct {
		Streams []HeavyStream `json:"streams"`
	}
	top, err := decoded[list](a.call(ctx, http.MethodGet, "/v1/streams/top?by="+url.QueryEscape(by)+"&limit="+strconv.Itoa(limit), nil))
	return top.Streams, err
}

// CPU returns the CPU time that the node has taken since its start.
func (a *Admin) CPU(ctx context.Context) (time.Duration, error) {
	const name = "process_cpu_seconds_total"
	text, err := a.call(ctx, http.MethodGet, "/metrics", nil)
	if err != nil {
		return 0, err
	}
	for line := range strings.Lines(string(text)) {
		if value, found := strings.CutPrefix(line, name+" "); found {
			seconds, err := strconv.ParseFloat(strings.TrimSpace(value), 64)
			return time.Duration(seconds * float64(time.Second)), err
		}
	}
	return 0, fmt.Errorf("client: %s has no %s among its metrics", a.base, name)
}

// TableSettings are changes of a table; empty fields change nothing.
type TableSettings struct {
	Retention  string `json:"retention,omitempty"` // "30d", "26w", "36h", or "unlimited"
	Sloppy     *bool  `json:"sloppy,omitempty"`
	ReadRepair string `json:"read_repair,omitempty"` // "blocking", "async" or "off"
	// MaxDisk is the size limit: "80%", or "off". A new limit needs MinRetention, the period that it never deletes.
	MaxDisk      string `json:"max_disk,omitempty"`
	MinRetention string `json:"min_retention,omitempty"`
}

// SetTable changes settings of a table ("keyspace.table").
func (a *Admin) SetTable(ctx context.Context, table string, change TableSettings) (json.RawMessage, error) {
	body, err := json.Marshal(change)
	if err != nil {
		return nil, fmt.Errorf("client: %w", err)
	}
	return a.call(ctx, http.MethodPut, tablePath(table), body)
}

func tablePath(name string) string { return "/v1/tables/" + url.PathEscape(name) }

func (a *Admin) call(ctx context.Context, method, path string, body []byte) (json.RawMessage, error) {
	req, err := nodehttp.Login(a.login).NewRequest(ctx, a.key, method, a.base+path, bytes.NewReader(body))
	if err != nil {
		return nil, fmt.Errorf("client: %w", err)
	}
	req.Header.Set("Content-Type", "application/json")
	resolver.System.Await(ctx, a.base) // the request has no retry, so its timeout begins afterwards
	resp, err := a.http.Do(req)
	if err != nil {
		return nil, fmt.Errorf("client: %w", err)
	}
	defer resp.Body.Close()
	if err := lostWrite(req, resp); err != nil {
		return nil, err
	}
	data, err := nodehttp.ReadBody(resp, answerMax)
	if err != nil {
		return nil, fmt.Errorf("client: read the response: %w", err)
	}
	if !succeeded(resp) {
		return nil, newProblem(resp.StatusCode, resp.Header, data)
	}
	return data, nil
}
