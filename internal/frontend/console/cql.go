package console

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"mime"
	"net/http"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
	"github.com/dunlindb/dunlin/internal/frontend/login"
	"github.com/dunlindb/dunlin/internal/frontend/usage"
	"github.com/dunlindb/dunlin/internal/process/bounds"
)

// The route is for people and small scripts. Its limits keep it within a small node's memory.
const (
	maxStatements   = 4
	maxRequestBytes = 256 << 10
	maxResultBytes  = 4 << 20 // of the values as text
	defaultPageSize = 100
	maxPageSize     = 1000

	permitTimeout   = 5 * time.Second
	transferTimeout = 30 * time.Second // for a client to send a request, or to read a response
)

// cqlRequest is the body of POST /v1/cql.
type cqlRequest struct {
	Statement   string `json:"statement"`
	Keyspace    string `json:"keyspace"`
	Consistency string `json:"consistency"`
	PageSize    int    `json:"page_size"`
	Cursor      []byte `json:"cursor"` // Next of the page before
}

// cqlResponse is the result of a statement. Only one that returns rows has Columns.
type cqlResponse struct {
	Columns []cqlColumn `json:"columns"`
	// Rows has the values as text, or null: JSON's numbers would round a bigint or a decimal.
	Rows     [][]*string `json:"rows"`
	Next     []byte      `json:"next"`
	Keyspace string      `json:"keyspace,omitempty"` // of a USE; the client sends it from then on
	Changed  string      `json:"changed,omitempty"`  // such as "CREATED TABLE port.ships"
	Warnings []string    `json:"warnings,omitempty"`
}

type cqlColumn struct {
	Name string `json:"name"`
	Type string `json:"type"`
}

func (c *Console) serveCQL(w http.ResponseWriter, r *http.Request) {
	if !c.guard(w, r) {
		return
	}
	caller := c.env.Logins.Anonymous(r.RemoteAddr)
	if c.env.Logins.Protected() {
		if err := caller.Basic(r); err != nil {
			failLogin(w, r, err)
			return
		}
	}
	if r.URL.RawQuery != "" { // an ignored ?dry_run would run the statement
		fail(w, http.StatusBadRequest, "nothing was run: this route takes no parameters, and has no dry_run: options go into the JSON body")
		return
	}
	holder := bounds.NewHolder(r, nil)
	defer holder.Close()
	request, ok := receiveCQL(w, r, holder)
	if !ok {
		return
	}
	permit := statementPermit{r.Context(), c.Statements, holder}
	if permit.take() != nil {
		w.Header().Set("Retry-After", "1")
		fail(w, http.StatusTooManyRequests, fmt.Sprintf("this node already runs %d statements for the admin port: try again, or use the CQL port", maxStatements))
		return
	}
	// The request may have waited. System tables need no permission, so nothing else would notice.
	if !caller.Welcome() {
		failLogin(w, r, caller.Refuse("login", "", login.ErrWrong))
		return
	}
	response, failure := c.execute(r.Context(), caller, request, permit)
	_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(transferTimeout))
	if failure != nil {
		if failure.Code == wire.CodeOverloaded {
			w.Header().Set("Retry-After", strconv.Itoa(caller.Usage().RetryAfter()))
		}
		problem{Status: statusOf(failure.Code), Detail: failure.Message, Code: failure.Code.String()}.write(w)
		return
	}
	respond(w, http.StatusOK, "application/json", response)
}

// execute runs a statement. A page that is too large as text cannot be cut, because only the executor
// makes cursors, so it is read again with the number of rows that fit. Writes return no rows, and
// are therefore never repeated.
func (c *Console) execute(ctx context.Context, caller login.Caller, request *wire.Request, permits usage.Permits) (*cqlResponse, *wire.Error) {
	for {
		result, warnings, failure := c.env.Execute(ctx, caller, request, permits)
		if failure != nil {
			return nil, failure
		}
		response, whole := render(result)
		if whole {
			response.Warnings = warnings
			if len(response.Rows) == request.PageSize && c.endsAt(ctx, caller, *request, response.Next) {
				response.Next = nil
			}
			return response, nil
		}
		fitting := len(response.Rows)
		if fitting == 0 {
			return nil, wire.Errorf(wire.CodeInvalid, "a row has more than %d MiB as text: select fewer columns, or use the CQL port", maxResultBytes>>20)
		}
		if fitting >= request.PageSize { // the statement ignores the page size
			return nil, wire.Errorf(wire.CodeInvalid, "the result has more than %d MiB as text: ask for less, or use the CQL port", maxResultBytes>>20)
		}
		request.PageSize = fitting
	}
}

// endsAt reports whether no row follows a cursor. CQL gives one after a full last page, and this
// route does not. An error is left to the client's request for that page.
func (c *Console) endsAt(ctx context.Context, caller login.Caller, request wire.Request, cursor []byte) bool {
	if cursor == nil {
		return true
	}
	request.PageSize, request.PagingState = 1, cursor
	result, _, failure := c.env.Execute(ctx, caller, &request, nil)
	rows, ok := result.(*wire.Rows)
	return failure == nil && ok && rows.Len() == 0 && rows.PagingState == nil
}

// receiveCQL reads a request, or responds with what is wrong with it.
func receiveCQL(w http.ResponseWriter, r *http.Request, holder *bounds.Holder) (_ *wire.Request, ok bool) {
	// A form on another site cannot send this type.
	if kind, _, _ := mime.ParseMediaType(r.Header.Get("Content-Type")); kind != "application/json" {
		fail(w, http.StatusUnsupportedMediaType, `give Content-Type application/json, and a body such as {"statement": "SELECT …"}`)
		return nil, false
	}
	control := http.NewResponseController(w)
	_ = control.SetReadDeadline(time.Now().Add(transferTimeout))
	body, err := io.ReadAll(http.MaxBytesReader(w, holder.Body(r.Body), maxRequestBytes))
	if errors.As(err, new(*http.MaxBytesError)) {
		fail(w, http.StatusRequestEntityTooLarge, fmt.Sprintf("the request has more than %d KiB: use the CQL port", maxRequestBytes>>10))
		return nil, false
	}
	if err != nil {
		fail(w, http.StatusBadRequest, "the body cannot be read: "+err.Error())
		return nil, false
	}
	_ = control.SetReadDeadline(time.Time{}) // it would cancel the statement
	request, err := parseCQL(body)
	if err != nil {
		fail(w, http.StatusBadRequest, err.Error())
	}
	return request, err == nil
}

func parseCQL(body []byte) (*wire.Request, error) {
	if !utf8.Valid(body) { // the decoder would replace the bytes, and the statement would store that
		return nil, errors.New("the body is not UTF-8")
	}
	var q cqlRequest
	decoder := json.NewDecoder(bytes.NewReader(bytes.TrimPrefix(body, []byte("\uFEFF"))))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(&q); err != nil {
		return nil, fmt.Errorf("the body cannot be read (%w): give a JSON object with statement, and optionally keyspace, consistency, page_size and cursor", err)
	}
	if _, err := decoder.Token(); !errors.Is(err, io.EOF) {
		return nil, errors.New("there is more after the JSON object: send one statement in each request")
	}
	if strings.TrimSpace(q.Statement) == "" {
		return nil, errors.New("statement is missing: give one CQL statement")
	}
	if q.PageSize < 0 || q.PageSize > maxPageSize {
		return nil, fmt.Errorf("page_size is %d: give 1 to %d", q.PageSize, maxPageSize)
	}
	level, err := parseConsistency(cmp.Or(q.Consistency, "quorum"))
	if err != nil {
		return nil, err
	}
	return &wire.Request{
		Op: wire.OpQuery, Statement: wire.Statement{Text: []byte(q.Statement)}, Keyspace: []byte(q.Keyspace),
		Consistency: level, Serial: wire.Serial, PageSize: cmp.Or(q.PageSize, defaultPageSize), PagingState: q.Cursor,
	}, nil
}

func parseConsistency(name string) (wire.Consistency, error) {
	for level := wire.Any; level <= wire.LocalOne; level++ {
		if strings.EqualFold(name, level.String()) {
			return level, nil
		}
	}
	return 0, fmt.Errorf("consistency is %.40q: give one, two, three, quorum, all, local_one, local_quorum, each_quorum or any", name)
}

// statusOf maps CQL's errors to the statuses that the data API has for the same causes.
func statusOf(code wire.Code) int {
	switch code {
	case wire.CodeUnauthorized:
		return http.StatusForbidden
	case wire.CodeAlreadyExists:
		return http.StatusConflict
	case wire.CodeOverloaded:
		return http.StatusTooManyRequests
	case wire.CodeUnavailable, wire.CodeBootstrapping, wire.CodeWriteFailure:
		return http.StatusServiceUnavailable
	case wire.CodeReadTimeout, wire.CodeWriteTimeout:
		return http.StatusGatewayTimeout
	case wire.CodeServer:
		return http.StatusInternalServerError
	}
	return http.StatusBadRequest
}

// render stops before the row that would exceed maxResultBytes.
func render(result wire.Result) (response *cqlResponse, whole bool) {
	response = &cqlResponse{Columns: []cqlColumn{}, Rows: [][]*string{}}
	switch result := result.(type) {
	case wire.SetKeyspace:
		response.Keyspace = string(result)
	case *wire.SchemaChange:
		name := strings.TrimSuffix(result.Keyspace+"."+result.Name, ".")
		response.Changed = result.Change + " " + result.Target + " " + name
	case *wire.Rows:
		return response, response.addRows(result)
	}
	return response, true
}

func (response *cqlResponse) addRows(page *wire.Rows) (whole bool) {
	response.Next = page.PagingState
	for _, column := range page.Columns {
		response.Columns = append(response.Columns, cqlColumn{Name: column.Name, Type: column.Type.String()})
	}
	var text []byte
	var total int
	for i := range page.Len() {
		row := make([]*string, len(page.Columns))
		for j, value := range page.Row(i) {
			if value == nil {
				continue
			}
			if t := page.Columns[j].Type; t.IsScalar() {
				text = t.AppendPlain(text[:0], value)
			} else {
				text = t.AppendLiteral(text[:0], value)
			}
			total += len(text)
			if total > maxResultBytes {
				return false
			}
			row[j] = new(string(text))
		}
		response.Rows = append(response.Rows, row)
	}
	return true
}
