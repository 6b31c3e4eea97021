package node

import (
	"cmp"
	"context"
	"time"

	"github.com/dunlindb/dunlin/access"
	"github.com/dunlindb/dunlin/internal/frontend/console"
	"github.com/dunlindb/dunlin/internal/frontend/cql/exec"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi"
	"github.com/dunlindb/dunlin/internal/frontend/login"
	"github.com/dunlindb/dunlin/internal/frontend/usage"
)

// consoleStatementTimeout applies to the console's statements unless timeouts.cql_statement is set.
const consoleStatementTimeout = 30 * time.Second

func (n *Node) newConsole(api *httpapi.API, guard *httpapi.Guard) *console.Console {
	return console.New(console.Env{
		Data: api, Execute: n.executeForConsole, Guard: guard, Logins: n.logins,
		RemoteData: n.cfg.ConsoleRemoteData, NoData: !n.cfg.ConsoleData, Cluster: n.consoleCluster,
	})
}

func (n *Node) consoleCluster() (name string, users access.Users) {
	doc := n.catalog.Document()
	if doc == nil {
		return "", nil
	}
	return doc.Name, doc.Users
}

// executeForConsole runs a statement with the executor of the CQL port, and so with its permission checks.
func (n *Node) executeForConsole(ctx context.Context, caller login.Caller, r *wire.Request, permits usage.Permits) (wire.Result, []string, *wire.Error) {
	cfg := n.cfg.cql()
	session := &exec.Session{
		Keyspace: string(r.Keyspace), Caller: caller, Version: 5, Arrived: time.Now(), Permits: permits,
		Timeout: cmp.Or(cfg.StatementTimeout, max(consoleStatementTimeout, cfg.ReplicaTimeout)),
	}
	answer := n.cql.executor.Do(ctx, session, r)
	return answer.Result, answer.Warnings, answer.Err
}
