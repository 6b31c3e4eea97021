package antientropy

import (
	"bytes"
	"cmp"
	"context"
	"fmt"

	"github.com/dunlindb/dunlin/antientropy/internal/message"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/ring"
)

// piecesMax bounds what a peer can make this node put together.
const piecesMax = 64

// complete fetches the fragment that was too large for an answer's rows, if there is one.
func (a *AntiEntropy) complete(ctx context.Context, from ring.NodeID, about *message.Subject, rows []byte, in *pullBuffer) ([]byte, error) {
	key, fragment, rest, err := record.NextEntry(rows)
	if err != nil || len(fragment) > 0 {
		return rows, nil // they are checked later
	}
	if err := in.awaitBulk(ctx); err != nil {
		return nil, err
	}
	var whole record.Merger
	space, _ := record.KeySpace(key)
	whole.Reset(space)
	m := message.PieceRequest{Subject: *about, Key: key}
	for range piecesMax {
		body, err := a.call(ctx, from, message.Piece, m.Encode())
		if err != nil {
			return nil, fmt.Errorf("a piece of a large row: %w", err)
		}
		piece, err := message.DecodeRowsAnswer(body)
		if err != nil || len(piece.Rows) == 0 { // it was deleted meanwhile
			return rest, err
		}
		if m.From == nil && piece.Through == nil {
			return prependEntry(key, piece.Rows, rest), nil
		}
		whole.Add(piece.Rows)
		if m.From = piece.Through; m.From == nil {
			return prependEntry(key, whole.Finish(nil), rest), nil
		}
	}
	return nil, fmt.Errorf("antientropy: the row with the key %.200x has more than %d pieces: delete it", key, piecesMax)
}

func prependEntry(key, fragment, rest []byte) []byte {
	rows := make([]byte, 0, record.EntrySize(key, fragment)+len(rest))
	return append(record.AppendEntry(rows, key, fragment), rest...)
}

func (a *AntiEntropy) servePiece(ctx context.Context, from ring.NodeID, body []byte) ([]byte, error) {
	m, err := message.DecodePieceRequest(body)
	if err != nil {
		return nil, err
	}
	p, f := m.Part(), form(&m.Subject)
	f.Strip = true
	if _, _, err := a.shares(from, &m.Subject, p); err != nil {
		return nil, err
	}
	ctx = dueIn(ctx, 0) // the page has waited for this row, and all pieces may have to fit one pull
	var answer message.RowsAnswer
	for p.After != nil && answer.Rows == nil {
		var unreadable error
		at, err := a.reader.walk(ctx, m.Urgent, span(&p), f, func(key, fragment []byte, _ record.Digest, _ bool) bool {
			if len(fragment) > 0 && bytes.Equal(key, m.Key) {
				answer.Rows, answer.Through, unreadable = record.Piece(p.Leaf.Space, fragment, m.From, message.FragmentMax)
				answer.Rows = bytes.Clone(answer.Rows)
			}
			return true
		})
		if err := cmp.Or(err, unreadable); err != nil {
			return nil, err
		}
		p.After = at.Through
	}
	// The range may have moved away, and its rows with it, meanwhile.
	if _, _, err := a.shares(from, &m.Subject, p); err != nil {
		return nil, err
	}
	return answer.Encode(), nil
}
