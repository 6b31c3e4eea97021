package catalog

import (
	"context"
	"errors"
	"fmt"

	"github.com/google/uuid"

	"github.com/dunlindb/dunlin/internal/cluster/document"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/ring"
)

// Bootstrap makes a new cluster with this node as its only member. first adds to its document;
// it may be nil. If the node is a member already nothing happens, and founded is false.
//
// The nodes at seeds have to answer, and to be in no cluster: if one is, this node joins it.
// Two nodes that know of each other never both bootstrap: each tells the other that it is about to.
func (j *Joiner) Bootstrap(ctx context.Context, seeds []string, first func(document.Document) (document.Document, error)) (founded bool, err error) {
	if d := j.local.lastDocument(); d != nil {
		j.log.Info("this node is already a member of a cluster: bootstrap is ignored", "cluster", d.Name, "id", d.Cluster)
		return false, nil
	}
	if !j.bootstrapping.CompareAndSwap(false, true) {
		return false, document.Conflictf("this node is already bootstrapping a cluster")
	}
	defer j.bootstrapping.Store(false)
	for _, seed := range seeds {
		err := j.joinAt(ctx, seed, j.request())
		switch kind := wire.RefusalKind(err); {
		case err == nil:
			return false, nil
		case errors.Is(err, errSelf), kind == kindMember:
		case kind == kindFounding:
			return false, document.Conflictf("the node at %s is bootstrapping a cluster: bootstrap only one node, and let the others join it", seed)
		case kind != "":
			return false, document.Conflictf("the node at %s already belongs to a cluster, which refuses this node: %s", seed, refusalText(err))
		default:
			return false, document.Conflictf("the node at %s does not respond, and may belong to a cluster: start it, or remove it from the join setting (%v)", seed, err)
		}
	}
	return j.createCluster(ctx, first)
}

func (j *Joiner) createCluster(ctx context.Context, first func(document.Document) (document.Document, error)) (founded bool, err error) {
	d := &document.Document{
		Format: j.format, Name: j.cfg.Name, Version: schema.Version{Number: 1},
		Settings: document.Settings{ReplicationFactor: j.cfg.ReplicationFactor},
		Layout:   ring.Bootstrap(j.member, 1),
		Schema:   schema.Builtin(j.cfg.ReplicationFactor, j.member.Datacenter),
	}
	if first != nil {
		if *d, err = first(*d); err != nil {
			return false, err
		}
	}
	for _, id := range []*uuid.UUID{&d.Cluster, &d.Proposal} {
		if *id, err = uuid.NewRandomFromReader(j.entropy); err != nil {
			return false, fmt.Errorf("catalog: generate the cluster's ids: %w", err)
		}
	}
	if d.GossipKey, err = newGossipKey(j.entropy); err != nil {
		return false, err
	}
	e, err := document.Encode(d, nil)
	if err != nil {
		return false, err
	}
	if err := j.learner.adopt(ctx, e.Bundle(nil, 0), ""); err != nil {
		return false, err
	}
	j.log.Info("new cluster", "name", d.Name, "id", d.Cluster, "replication_factor", j.cfg.ReplicationFactor)
	return true, nil
}
