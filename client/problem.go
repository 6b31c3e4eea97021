package client

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/internal/nodehttp"
)

// Problem is an error that a node answered (RFC 9457).
type Problem struct {
	Type           string `json:"type"`
	Title          string `json:"title"`
	Status         int    `json:"status"`
	Detail         string `json:"detail"`
	Reason         string `json:"reason,omitempty"`           // tells apart problems of one type; releases up to 0.5 send none
	Field          string `json:"field,omitempty"`            // what of the request is wrong
	Line           int    `json:"line,omitempty"`             // of an error in a query, from 1
	Column         int    `json:"column,omitempty"`           // of an error in a query, in characters from 1
	Limit          int    `json:"limit,omitempty"`            // bytes that would be accepted
	Need           *int   `json:"need,omitempty"`             // replicas that the level needs; nil, as the next two: it is not about that
	Alive          *int   `json:"alive,omitempty"`            // replicas that could be asked
	Got            *int   `json:"got,omitempty"`              // replicas that answered
	Datacenter     string `json:"datacenter,omitempty"`       // where they are too few, if the level counts by datacenter
	MayHaveApplied bool   `json:"may_have_applied,omitempty"` // the write may be stored, or yet be, also by an earlier attempt
	DiskFull       bool   `json:"disk_full,omitempty"`        // a replica has refused it because its disk is full
	RateLimited    bool   `json:"rate_limited,omitempty"`     // the user is over its write rate limit
	RetryAfter     int    `json:"retry_after,omitempty"`      // seconds
	Version        string `json:"version,omitempty"`          // the current one, if a condition has failed; empty: nothing is stored

	body []byte // the answer, when it is no problem in JSON
}

// Values of Problem.Reason. Later releases may add more.
const (
	// ReasonLogQuery: the route evaluates a metric query at one instant, and was given a log query.
	ReasonLogQuery = "log_query"
	// ReasonMergeUnfinished: a merge of tables has begun and failed. The detail says how to end it.
	ReasonMergeUnfinished = "merge_unfinished"
)

// Error says what the node said.
func (p *Problem) Error() string {
	if p.Detail == "" {
		return fmt.Sprintf("%d %s", p.Status, p.Title)
	}
	return fmt.Sprintf("%s (%d)", p.Detail, p.Status)
}

// Is reports whether the problem is ErrConditionFailed.
func (p *Problem) Is(target error) bool {
	return target == ErrConditionFailed && p.Status == http.StatusPreconditionFailed
}

// Retryable reports whether another attempt may succeed.
func (p *Problem) Retryable() bool {
	switch p.Status {
	case http.StatusTooManyRequests, http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout:
		return true
	}
	return false
}

// Denied reports whether the caller was not let in, or lacks a right.
func (p *Problem) Denied() bool {
	return p.Status == http.StatusUnauthorized || p.Status == http.StatusForbidden
}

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
