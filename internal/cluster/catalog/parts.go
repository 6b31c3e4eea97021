package catalog

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/google/uuid"

	"github.com/dunlindb/dunlin/internal/cluster/document"
	"github.com/dunlindb/dunlin/internal/peer/wire"
)

// partsMax bounds the parts that are asked for in one call; those of an answer have
// bundleMax bytes at most, but for the first.
const partsMax = 1024

// read reads a document that came from an address, and asks there for the parts that it
// names and that are lacking here.
func (l *Learner) read(ctx context.Context, raw []byte, from string) (*decided, error) {
	for {
		e, err := l.local.decode(raw)
		var lacking *document.LackingError
		if !errors.As(err, &lacking) || from == "" {
			return e, err
		}
		parts, err := l.askParts(ctx, from, lacking.Parts)
		if err != nil {
			return nil, err
		}
		raw = document.AddParts(raw, parts)
	}
}

// askParts asks a node for parts of the document that it has: it gives some of them.
func (l *Learner) askParts(ctx context.Context, from string, hashes []document.Hash) ([][]byte, error) {
	body, err := json.Marshal(partsRequest{Parts: hashes[:min(len(hashes), partsMax)]})
	if err != nil {
		return nil, fmt.Errorf("catalog: encode a request for parts: %w", err)
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	text, err := l.caller.Control(ctx, from, callParts, body)
	if err != nil {
		return nil, fmt.Errorf("catalog: fetch parts of the catalog from %s: %w", from, err)
	}
	var answer partsAnswer
	if err := parse(callParts, text, &answer); err != nil {
		return nil, err
	}
	wanted := map[document.Hash]bool{}
	for _, hash := range hashes {
		wanted[hash] = true
	}
	for _, raw := range answer.Parts {
		if !wanted[document.PartHash(raw)] {
			return nil, document.Invalidf("%s sent a different part of the catalog than was requested", from)
		}
	}
	if len(answer.Parts) == 0 {
		return nil, fmt.Errorf("catalog: the catalog of %s has changed in the meantime", from)
	}
	return answer.Parts, nil
}

func (l *Learner) handleParts(from wire.Hello, body []byte) ([]byte, error) {
	var req partsRequest
	if err := parse(callParts, body, &req); err != nil {
		return nil, err
	}
	cur := l.local.current()
	if cur == nil {
		return nil, ErrNoCatalog
	}
	// A node that has just joined does not know yet that it belongs here.
	if m, _ := cur.doc.Member(from.Node); m.Key != from.Key || from.Cluster != uuid.Nil {
		if err := l.admission.Admit(from); err != nil {
			return nil, err
		}
	}
	var answer partsAnswer
	size := 0
	for _, hash := range req.Parts {
		for _, e := range []*decided{l.local.stored(), cur, l.local.previous()} {
			if e == nil || e.encoded.Part(hash) == nil {
				continue
			}
			raw := e.encoded.Part(hash).Raw
			if size += len(raw); size > bundleMax && len(answer.Parts) > 0 {
				return json.Marshal(answer)
			}
			answer.Parts = append(answer.Parts, raw)
			break
		}
	}
	return json.Marshal(answer)
}
