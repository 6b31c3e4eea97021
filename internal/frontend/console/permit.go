package console

import (
	"context"
	"time"

	"github.com/dunlindb/dunlin/internal/process/bounds"
)

// statementPermit is a request's permit of Console.Statements, as usage.Permits.
type statementPermit struct {
	ctx        context.Context
	statements *bounds.Bound
	holder     *bounds.Holder
}

func (p statementPermit) take() error {
	return p.statements.TakeBy(p.ctx, p.holder, 1, time.Now().Add(permitTimeout))
}

// Suspend implements usage.Permits.
func (p statementPermit) Suspend() bool {
	p.statements.Give(p.holder, 1)
	p.holder.Wait() // its connection may be evicted
	return true
}

// Resume implements usage.Permits.
func (p statementPermit) Resume() error {
	if err := p.holder.Work(); err != nil {
		return err
	}
	return p.take()
}
