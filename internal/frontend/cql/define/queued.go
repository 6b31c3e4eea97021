package define

import (
	"fmt"

	"github.com/dunlindb/dunlin/internal/cluster/document"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
	"github.com/dunlindb/dunlin/internal/model/schema"
)

// QueueWarnings tells the sender of an ALTER KEYSPACE that the keyspace's replication is still to
// change. v is a view from after the statement.
func (d *Definition) QueueWarnings(v *schema.View) []string {
	altered, ok := d.Result.(*wire.SchemaChange)
	if !ok || altered.Change != wire.Updated || altered.Target != wire.TargetKeyspace {
		return nil
	}
	k := v.Keyspace(altered.Keyspace)
	if k == nil || k.Queued == nil {
		return nil
	}
	why := fmt.Sprintf("the change is queued, and the keyspace keeps %s until its turn comes", document.Shown(k.Replication))
	switch {
	case k.Queued.Blocked != "":
		why = "the change is blocked: " + k.Queued.Blocked
	case k.Replication.Next != nil:
		why = fmt.Sprintf("the keyspace first changes to %s, and the rest is queued", document.Shown(*k.Replication.Next))
	}
	return []string{fmt.Sprintf(`The replication %s of keyspace %s is not yet in effect: %s. Follow it with "dunlin layout status --watch"`,
		document.Shown(k.Queued.To), k.Name, why)}
}

// warnOfDequeued says that a statement takes a keyspace's change out of the queue, if it has one there.
func (p *planner) warnOfDequeued(k *schema.Keyspace) {
	if k != nil && k.Queued != nil {
		p.warnf("The queued change of keyspace %s to the replication %s is cancelled by this statement", k.Name, document.Shown(k.Queued.To))
	}
}
