package systems

import (
	"context"
	"errors"

	gocql "github.com/apache/cassandra-gocql-driver/v2"
)

// statement is a load's request for the systems that speak CQL. All are sent at QUORUM.
type statement struct {
	// schema creates what the statement needs. Each part can be repeated, and a final read at
	// ALL succeeds once every node is ready.
	schema []string
	// send sends one request, and fails if the response is not the expected one.
	send func(ctx context.Context, session *gocql.Session, key string, data []byte) error
}

var insertIfNew = statement{
	schema: []string{
		"CREATE TABLE IF NOT EXISTS claims (id timeuuid PRIMARY KEY, data blob)",
		"SELECT id FROM claims LIMIT 1",
	},
	send: func(ctx context.Context, session *gocql.Session, _ string, data []byte) error {
		return applied(ctx, session.Query("INSERT INTO claims (id, data) VALUES (?, ?) IF NOT EXISTS", gocql.TimeUUID(), data))
	},
}

// updateOneKey has a condition that always holds, so that every request is a write that needs
// its own place in the order. A compare-and-set would mostly measure refusals.
var updateOneKey = statement{
	schema: []string{
		"CREATE TABLE IF NOT EXISTS contended (id int PRIMARY KEY, owner text, data blob)",
		"INSERT INTO contended (id, owner) VALUES (1, 'all') IF NOT EXISTS",
		"SELECT id FROM contended WHERE id = 1",
	},
	send: func(ctx context.Context, session *gocql.Session, _ string, data []byte) error {
		return applied(ctx, session.Query("UPDATE contended SET data = ? WHERE id = 1 IF owner = 'all'", data))
	},
}

func applied(ctx context.Context, query *gocql.Query) error {
	ok, err := query.MapScanCASContext(ctx, map[string]any{})
	if err == nil && !ok {
		return errors.New("the condition did not hold")
	}
	return err
}

var increment = statement{
	schema: []string{
		"CREATE TABLE IF NOT EXISTS counts (key text PRIMARY KEY, n counter)",
		"SELECT key FROM counts LIMIT 1",
	},
	send: func(ctx context.Context, session *gocql.Session, key string, _ []byte) error {
		return session.Query("UPDATE counts SET n = n + 1 WHERE key = ?", key).ExecContext(ctx)
	},
}

// prepare creates the statement's table.
func (st statement) prepare(ctx context.Context, s *system) error {
	defining, cancel := context.WithTimeout(ctx, schemaLimit)
	defer cancel()
	return s.nodes.Until(defining, retryPause, func(context.Context) error {
		return define(defining, s.session, st.schema)
	})
}
