package undo

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/internal/frontend/admin"
	"github.com/dunlindb/dunlin/internal/model/schema"
)

// sizesPatience is how long a list of offline tables waits for members to report their sizes.
const sizesPatience = time.Second

// offline lists the offline tables, the newest first.
func offline(v *schema.View) (tables []*schema.TableView) {
	for _, t := range v.Tables() {
		if t.Offline != nil {
			tables = append(tables, t)
		}
	}
	slices.SortFunc(tables, func(a, b *schema.TableView) int {
		if order := b.Offline.Since.Compare(a.Offline.Since); order != 0 {
			return order
		}
		aVersion, aSuccessors := wentOffline(v, a)
		bVersion, bSuccessors := wentOffline(v, b)
		return cmp.Or(cmp.Compare(bVersion, aVersion), cmp.Compare(aSuccessors, bSuccessors), cmp.Compare(b.ID, a.ID))
	})
	return tables
}

// wentOffline orders the tables that went offline within one second. It returns a catalog version by which
// a table was offline, and how many of its successors are offline too. The table's last change does not
// do alone: a merge changes its source, which went offline before any successor did.
func wentOffline(v *schema.View, t *schema.TableView) (version uint64, successors int) {
	version = t.ChangedAt
	for ; successors < len(v.Tables()); successors++ {
		t = v.Table(t.Offline.Successor)
		if t == nil || t.Offline == nil {
			break
		}
		version = min(version, t.ChangedAt)
	}
	return version, successors
}

// view fails on a node that is no member yet.
func (p *Policy) view() (*schema.View, error) {
	if v := p.env.Catalog.View(); v != nil {
		return v, nil
	}
	return nil, coordinator.ErrNoCatalog
}

// OfflineTables lists the tables that can be undropped, and those that restores fill.
func (p *Policy) OfflineTables(ctx context.Context) (client.OfflineTables, error) {
	v, err := p.view()
	if err != nil {
		return client.OfflineTables{}, err
	}
	return p.describeOffline(ctx, offline(v))
}

func (p *Policy) describeOffline(ctx context.Context, tables []*schema.TableView) (client.OfflineTables, error) {
	list := client.OfflineTables{Tables: []client.OfflineTable{}}
	if len(tables) == 0 {
		return list, nil
	}
	held := p.env.Catalog.View().Held()
	for _, t := range tables {
		list.Tables = append(list.Tables, client.OfflineTable{
			ID: t.ID, Table: t.ClientName(), Reason: string(t.Offline.Reason), Label: t.Offline.Label, Since: t.Offline.Since, Until: t.Offline.Until,
			Merging: slices.Contains(held, t.ID),
		})
	}
	ctx, cancel := context.WithTimeout(ctx, sizesPatience)
	defer cancel()
	disks, err := p.env.Disks(ctx, tableIDs(tables))
	for _, disk := range disks {
		if disk == nil {
			list.MembersMissing++
			continue
		}
		for i, t := range tables {
			list.Tables[i].Bytes += disk.Bytes[t.ID]
		}
	}
	return list, err
}

// Forget drops offline tables of "keyspace.table" or "keyspace" for good.
func (p *Policy) Forget(ctx context.Context, name string, options client.ForgetOptions) (client.OfflineTables, error) {
	v, err := p.view()
	if err != nil {
		return client.OfflineTables{}, err
	}
	tables, err := findOffline(v, name, options.ID)
	if err != nil {
		return client.OfflineTables{}, err
	}
	list, err := p.describeOffline(ctx, tables)
	if err != nil || options.DryRun {
		return list, err
	}
	_, err = p.env.Catalog.Define(ctx, schema.Forget(tableIDs(tables)...))
	return list, err
}

// findOffline lists the undoable tables of a name, the newest first, or the offline one with an id
// unless that is 0. A restore's table is found only by its id: it often has the name of a dropped
// table that is forgotten to make room for it.
func findOffline(v *schema.View, name string, id uint32) (found []*schema.TableView, err error) {
	var restore *schema.TableView
	var similar string
	for _, t := range offline(v) {
		switch {
		case t.ClientName() != name && t.ClientKeyspace() != name:
			similar = cmp.Or(similar, meantBy(name, t))
		case t.ID == id, id == 0 && t.Undoable():
			found = append(found, t)
		case id == 0:
			restore = t
		}
	}
	keyspace, table, _ := strings.Cut(name, ".")
	var detail string
	switch {
	case len(found) > 0:
		return found, nil
	case id != 0:
		detail = fmt.Sprintf("%s has no offline table with id %d", name, id)
	case restore != nil:
		return nil, fmt.Errorf(`%s has only the table of an unfinished restore: run that restore again, or abandon it with "dunlin table forget %s --id %d"`,
			name, restore.ClientName(), restore.ID)
	case similar != "":
		detail = fmt.Sprintf("nothing is kept under the name %s, but there is %s", name, similar)
	case v.TableNamed(keyspace, table) != nil:
		detail = fmt.Sprintf("table %s is online, and no dropped or truncated copy of it is kept", name)
	case table == "":
		detail = fmt.Sprintf("no table of a keyspace %s is kept (a single table is named keyspace.table)", name)
	default:
		detail = fmt.Sprintf("no table %s is kept: it never existed, was forgotten, has given way to a full disk or schema, or its undo window has ended", name)
	}
	return nil, &admin.NotOfflineError{Detail: detail + `; "dunlin table offline" lists what can be undone`}
}

// meantBy returns the name of an offline table or its keyspace, if a name is that as CQL would take
// it: in any case, or without the keyspace. Otherwise it is empty.
func meantBy(name string, t *schema.TableView) string {
	switch {
	case strings.EqualFold(name, t.ClientName()), strings.EqualFold(name, t.Name):
		return t.ClientName()
	case strings.EqualFold(name, t.ClientKeyspace()):
		return t.ClientKeyspace()
	}
	return ""
}
