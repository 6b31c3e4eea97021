package client

import (
	"errors"
	"fmt"
	"net/http"
)

// Errors of conditional writes, for errors.Is. After any other error nothing was written.
var (
	// ErrConditionFailed says that the version was another. The error is also a *Problem with the current one.
	ErrConditionFailed = errors.New("the condition does not hold")
	// ErrOutcomeUnknown says that the write may have been applied, or may yet be: a stalled node can
	// apply it even after a read at level "serial" has shown it absent. To settle the outcome, fence the
	// write: send another one with the same Condition that makes it false for good, such as PutIf of
	// the value that was read. At most one of the two is applied. Match "*" cannot be fenced.
	ErrOutcomeUnknown = errors.New("the write may have been applied")
)

// Problem is an error that a node answered (RFC 9457).
type Problem struct {
	Type           string `json:"type"`
	Title          string `json:"title"`
	Status         int    `json:"status"`
	Detail         string `json:"detail"`
	Reason         string `json:"reason,omitempty"`           // tells apart problems of one type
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

	// Receipt says which replicas responded, and when, if too few have served the request. Detail names them too.
	Receipt *Receipt `json:"receipt,omitempty"`

	body []byte // the answer, when it is no problem in JSON
}

// Values of Problem.Reason. Later releases may add more.
const (
	// ReasonCatalogUnconfirmed: the node cannot confirm that its catalog is the newest, and has done nothing.
	ReasonCatalogUnconfirmed = "catalog_unconfirmed"
	// ReasonLogQuery: the route evaluates a metric query at one instant, and was given a log query.
	ReasonLogQuery = "log_query"
	// ReasonMergeUnfinished: a merge of tables has begun and failed. The detail says how to end it.
	ReasonMergeUnfinished = "merge_unfinished"
)

// Error says what the node said.
func (p *Problem) Error() string {
	if p.Type == supersededType {
		return p.Detail
	}
	if p.Detail == "" {
		return fmt.Sprintf("%d %s", p.Status, p.Title)
	}
	return fmt.Sprintf("%s (%d)", p.Detail, p.Status)
}

// Is reports whether the problem is ErrConditionFailed or ErrSuperseded.
func (p *Problem) Is(target error) bool {
	if target == ErrSuperseded {
		return p.Type == supersededType
	}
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
