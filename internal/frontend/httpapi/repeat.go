package httpapi

import (
	"net"
	"net/http"
	"strings"

	"github.com/dunlindb/dunlin/coordinator/rows"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/problem"
)

// lines reads whether a request may be repeated whole and store nothing twice; nil:
// it does not ask for that.
func (q *request) lines(r *http.Request) (*rows.Lines, error) {
	key, asked := q.query["key"]
	sender, named := q.query["sender"]
	switch {
	case asked && key != "line":
		return nil, problem.BadInput("key", "is "+problem.Quoted(key)+": use line, or omit it")
	case named && !asked:
		return nil, problem.BadInput("sender", "requires key=line")
	case named && sender == "":
		return nil, problem.BadInput("sender", "is empty")
	case !asked:
		return nil, nil
	case !named:
		sender = senderOf(r)
	}
	return rows.NewLines(sender), nil
}

// senderOf is the address that a request came from, also through proxies that say so.
// Its port is another for each connection.
func senderOf(r *http.Request) string {
	first, _, _ := strings.Cut(r.Header.Get("X-Forwarded-For"), ",")
	if first = strings.TrimSpace(first); first != "" {
		return first
	}
	host, _, err := net.SplitHostPort(r.RemoteAddr)
	if err != nil {
		return r.RemoteAddr
	}
	return host
}
