package quorum

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
)

// Receipt says what happened to a request at one replica set. It holds nothing of the rows, so it may be logged.
type Receipt struct {
	Table     *schema.TableView
	Range     token.RangeID // one of those that the request has asked these replicas about
	Level     Level
	Version   uint64        // the catalog version by which it was routed
	Timestamp hlc.Timestamp // write timestamp; 0 for reads
	Start     time.Time     // of the request, or of one round of a conditional write
	Latency   time.Duration // up to the response
	Replicas  []ReplicaReceipt
	Repaired  bool // replicas that were stale have been repaired
	Hinted    bool // a hint was counted as an acknowledgement
}

// ReplicaReceipt is one replica's part in a request, at the time of the client's response.
type ReplicaReceipt struct {
	Node ring.NodeID
	// Outcome is the name of a wire.Code, or one of the constants below.
	Outcome string
	// Latency is the time from Receipt.Start to the replica's last response; 0: there was none.
	Latency time.Duration
}

// The outcomes of replicas that have not responded.
const (
	Pending  = "pending"
	Dead     = "dead" // it was not asked, because it is not alive
	NotAsked = "not asked"
	Hinted   = "hinted" // another node has stored a hint for it
)

// Acks counts the replicas that have served the request. A nil receipt has none.
func (r *Receipt) Acks() (count int) {
	if r == nil {
		return 0
	}
	for _, replica := range r.Replicas {
		if replica.Outcome == wire.OK.String() {
			count++
		}
	}
	return count
}

// Outcomes lists the replicas for people.
func (r *Receipt) Outcomes() string {
	parts := make([]string, len(r.Replicas))
	for i, replica := range r.Replicas {
		parts[i] = replica.Node.String() + " " + replica.Outcome
		if replica.Latency > 0 {
			parts[i] += fmt.Sprintf(" after %.1f ms", replica.Latency.Seconds()*1000)
		}
	}
	return strings.Join(parts, ", ")
}

// The kinds of shortfalls.
const (
	KindUnavailable = "unavailable"
	KindTimeout     = "timeout"
	KindOverloaded  = "overloaded"
)

// shortfall returns the kind of an error which says that too few replicas have served a request, and the
// field for its receipt. For any other error it returns "" and nil.
func shortfall(err error) (kind string, receipt **Receipt) {
	if e, ok := errors.AsType[*UnavailableError](err); ok {
		return KindUnavailable, &e.Receipt
	}
	if e, ok := errors.AsType[*TimeoutError](err); ok {
		return KindTimeout, &e.Receipt
	}
	if e, ok := errors.AsType[*OverloadedError](err); ok && !e.Local {
		return KindOverloaded, &e.Receipt
	}
	return "", nil
}

// Shortfall returns the kind of an error which says that too few replicas have served a request, and else "".
func Shortfall(err error) string {
	kind, _ := shortfall(err)
	return kind
}

// ReceiptOf returns the receipt of a shortfall, or nil.
func ReceiptOf(err error) *Receipt {
	_, receipt := shortfall(err)
	if receipt == nil {
		return nil
	}
	return *receipt
}

// WithReceipt stores a receipt in an error that is a shortfall, and returns that error. Nobody else may
// have the error yet.
func WithReceipt(err error, r *Receipt) error {
	if _, receipt := shortfall(err); receipt != nil {
		*receipt = r
	}
	return err
}

// Explain returns the text of an error for its client, with the replicas of its receipt.
func Explain(err error) string {
	r := ReceiptOf(err)
	if r == nil {
		return err.Error()
	}
	return err.Error() + "; replicas: " + r.Outcomes()
}
