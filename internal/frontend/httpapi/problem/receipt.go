package problem

import (
	"encoding/json"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/internal/quorum"
)

// NewReceipt is a receipt as clients see it; nil for nil.
func NewReceipt(r *coordinator.Receipt) *client.Receipt {
	if r == nil {
		return nil
	}
	out := &client.Receipt{
		Version: r.Version, Timestamp: int64(r.Timestamp), Latency: float64(r.Latency.Microseconds()) / 1000,
		Repaired: r.Repaired, Hinted: r.Hinted, Replicas: make([]client.ReplicaReceipt, len(r.Replicas)),
	}
	for i, replica := range r.Replicas {
		out.Replicas[i] = client.ReplicaReceipt{Node: replica.Node.String(), Outcome: replica.Outcome, Latency: float64(replica.Latency.Microseconds()) / 1000}
	}
	return out
}

// explained is the problem of an error, with the replicas that the error knows of. The detail names them too,
// because many programs show nothing else.
func explained(kind string, status int, err error) client.Problem {
	p := New(kind, status, quorum.Explain(err))
	p.Receipt = NewReceipt(quorum.ReceiptOf(err))
	return p
}

// ReceiptJSON is a receipt's JSON.
func ReceiptJSON(r *coordinator.Receipt) ([]byte, error) { return json.Marshal(NewReceipt(r)) }
