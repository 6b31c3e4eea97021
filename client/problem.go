package client

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/client/nodehttp"
)

// newProblem reads the answer of a failed request.
func newProblem(status int, h http.Header, body []byte) *Problem {
	p := &Problem{}
	if text, ok := nodehttp.DecodeProblem(h, body, p); !ok {
		p = &Problem{Detail: text, body: body}
	}
	p.Status = status
	if p.Title == "" {
		p.Title = http.StatusText(status)
	}
	if seconds, err := strconv.Atoi(h.Get("Retry-After")); err == nil && seconds > 0 {
		p.RetryAfter = seconds
	}
	return p
}

// retryAfterMax bounds the pause that a node may ask for.
const retryAfterMax = 30 * time.Second

// retryAfter is the pause that an error asks for; 0 if none.
func retryAfter(err error) time.Duration {
	var p *Problem
	if !errors.As(err, &p) {
		return 0
	}
	return min(time.Duration(min(p.RetryAfter, 3600))*time.Second, retryAfterMax)
}

// waitsOut reports whether an error is a refusal by the user's write rate limit that does not count as
// an attempt. Such a refusal is back-pressure from a healthy node, and the request's turn will come.
func (c *Client) waitsOut(err error) bool {
	p, ok := errors.AsType[*Problem](err)
	return ok && p.RateLimited && c.cfg.Attempts > 1
}

func (c *Client) reportRateLimit() {
	if c.cfg.OnRateLimit != nil {
		c.cfg.OnRateLimit()
	}
}

// final reports an error that no other attempt can change.
func final(err error) bool {
	var p *Problem
	return errors.As(err, &p) && !p.Retryable()
}

// rejected reports whether all nodes would reject the request. A 500 may be the fault of one.
func rejected(err error) bool {
	p, ok := errors.AsType[*Problem](err)
	return ok && !foreign(err) && !p.Retryable() && p.Status < http.StatusInternalServerError
}

// Kind names an error in few words, for counting.
func Kind(err error) string {
	var p *Problem
	switch {
	case errors.As(err, &p):
		return fmt.Sprintf("%d %s", p.Status, strings.ToLower(p.Title))
	case errors.Is(err, context.DeadlineExceeded):
		return "timeout"
	case errors.Is(err, context.Canceled):
		return "cancelled"
	}
	return "no connection"
}
