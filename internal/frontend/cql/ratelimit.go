package cql

import (
	"time"

	"github.com/dunlindb/dunlin/internal/process/bounds"
)

// Suspend implements usage.Permits. A job that waits for its user's write rate limit returns its
// statement permits, and its requests move to memory that only such jobs use.
func (j *job) Suspend() bool {
	server, traffic := j.conn.server, j.conn.traffic
	var held int64
	for _, k := range j.calls {
		if k.bulk > 0 {
			return false
		}
		held += k.held
	}
	if !server.delayed.Try(traffic, held) {
		return false
	}
	j.delayed = held
	for _, k := range j.calls {
		k.held = 0
	}
	server.requests.Give(traffic, held)
	server.statements.Give(traffic, j.permits)
	return true
}

// Resume implements usage.Permits. The requests stay in Server.delayed until the job ends.
func (j *job) Resume() error {
	if !j.conn.take(j.conn.server.statements, j.permits, time.Now().Add(bounds.Patience)) {
		j.permits = 0
		return errNoPlace
	}
	return nil
}

// releasePermits ends a job that has run.
func (j *job) releasePermits() {
	j.conn.server.statements.Give(j.conn.traffic, j.permits)
	if j.delayed > 0 {
		j.conn.server.delayed.Give(j.conn.traffic, j.delayed)
	}
}
