package catalog

import (
	"errors"
	"fmt"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/cluster/document"
	"github.com/dunlindb/dunlin/internal/peer/wire"
)

// ErrNoCatalog: this node is not a member of a cluster yet.
var ErrNoCatalog = errors.New("catalog: this node is not a member of a cluster yet")

// errBootstrapping: this node is about to bootstrap a cluster.
var errBootstrapping = errors.New("catalog: this node is bootstrapping a cluster")

func foreign(what string, h wire.Hello, ours *document.Document) error {
	return &document.ForeignError{What: what, Theirs: fmt.Sprintf("%q (%s)", h.ClusterName, h.Cluster), Ours: fmt.Sprintf("%q (%s)", ours.Name, ours.Cluster)}
}

// Kinds of the errors that are sent to another node.
const (
	kindGone     = "gone"
	kindGivenUp  = "given_up" // by a recovery
	kindRefused  = "refused"
	kindUnknown  = "unknown" // to those who ask: they are no members, and may never have been
	kindInvalid  = "invalid"
	kindMember   = "not_a_member"
	kindFounding = "founding"
	kindClock    = "clock"
	kindWait     = "wait"     // to a joiner: it is accepted, but has to wait for its turn
	kindConflict = "conflict" // to a joiner: it may ask again, but an operator has to act
	kindFailed   = "failed"
	// kindOlderCluster tells a joiner that the cluster must be upgraded first.
	kindOlderCluster = "older_cluster"
)

// asControlError gives an error the kind under which it is sent to another node.
func asControlError(err error) error {
	if err == nil {
		return nil
	}
	kind := kindFailed
	var (
		gone    *document.GoneError
		refused *document.RefusedError
		foreign *document.ForeignError
		invalid *document.InvalidError
		clock   *document.ClockError
		token   *document.TokenError
		typed   *wire.ControlError
	)
	switch {
	case errors.As(err, &typed):
		return err
	case errors.As(err, &gone):
		if kind = kindGone; gone.Kind == client.KindRecover {
			kind = kindGivenUp
		}
	case errors.As(err, &refused) && (refused.Reason == "unknown" || refused.Reason == "generation"):
		kind = kindUnknown
	case errors.As(err, &refused), errors.As(err, &foreign), errors.As(err, &token):
		kind = kindRefused
	case errors.As(err, &invalid):
		kind = kindInvalid
	case errors.As(err, &clock):
		return &wire.ControlError{Kind: kindClock, Text: clock.Detail}
	case errors.As(err, new(*document.OlderClusterError)):
		kind = kindOlderCluster
	case errors.Is(err, ErrNoCatalog):
		kind = kindMember
	case errors.Is(err, errBootstrapping):
		kind = kindFounding
	}
	return &wire.ControlError{Kind: kind, Text: err.Error()}
}

// permanent reports whether another node's answer will not change by asking
// again.
func permanent(err error) bool {
	switch wire.RefusalKind(err) {
	case kindGone, kindGivenUp, kindUnknown, kindRefused, kindInvalid:
		return true
	}
	return false
}
