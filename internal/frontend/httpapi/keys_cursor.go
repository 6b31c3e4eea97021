package httpapi

import (
	"encoding/base64"
	"math/bits"
	"strconv"
	"strings"

	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/problem"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/ring/token"
)

// The cursor of a listing of keys is a partition key in base64, or tokenMark and a token. Only users
// with grants on buckets get the second form, so every node of their cluster knows it.
const tokenMark = "t."

// keysCursor returns where a listing continues after a page.
//
// A scan may stop at a key of any bucket, and a key can be a secret. So if the caller may not read that bucket, the
// listing continues after the page's last key, or without one at a token shortly before the stop.
func keysCursor(req *coordinator.ScanRequest, page *coordinator.ScanResult, mayRead func(bucket string) bool) string {
	stop := page.End.Partition
	names, err := record.DecodeCompositeKey(stop)
	switch {
	case err == nil && len(names) > 0 && mayRead(string(names[0])):
		return base64.RawURLEncoding.EncodeToString(stop)
	case len(page.Partitions) > 0:
		return base64.RawURLEncoding.EncodeToString(page.Partitions[len(page.Partitions)-1].Key)
	}
	start := max(req.First, token.Of(req.After.Partition))
	return tokenMark + strconv.FormatInt(int64(roundedDown(start, token.Of(stop))), 10)
}

// roundedDown returns a token in the last eighth of the way from start to stop. The exact one would confirm a guess of its key.
func roundedDown(start, stop token.Token) token.Token {
	const keptBits = 4
	dropped := max(bits.Len64(stop.Ordinal()-start.Ordinal())-keptBits, 0)
	return token.FromOrdinal(stop.Ordinal() >> dropped << dropped)
}

// continueAt makes a scan begin at a cursor.
func continueAt(req *coordinator.ScanRequest, cursor string) error {
	invalid := func() error {
		return problem.BadInput("cursor", "is not valid: pass the previous page's next, or leave it out for the first page")
	}
	if text, found := strings.CutPrefix(cursor, tokenMark); found {
		first, err := strconv.ParseInt(text, 10, 64)
		if err != nil {
			return invalid()
		}
		req.First = token.Token(first)
		return nil
	}
	partition, err := base64.RawURLEncoding.DecodeString(cursor)
	if err != nil {
		return invalid()
	}
	names, err := record.DecodeCompositeKey(partition)
	if err != nil || len(names) != 2 {
		return invalid()
	}
	req.After.Partition = partition
	return nil
}
