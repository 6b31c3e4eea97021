package wire

import "github.com/dunlindb/dunlin/internal/model/record"

// DigestAt is the digest of an answer with rows, at the asker's time in unix seconds. Two
// replicas agree if it is equal, whether they sent rows or only this. Where a limit ended
// an answer is part of it: a replica without more rows does not speak for one with more.
func (a *ReadAnswer) DigestAt(now int64) (record.Digest, error) {
	d := record.Digester{Now: now}
	d.Reset()
	if err := d.AddHead(a.Head); err != nil {
		return record.Digest{}, err
	}
	var last []byte
	for rest := a.Rows; len(rest) > 0; {
		suffix, fragment, next, err := record.NextEntry(rest)
		if err != nil {
			return record.Digest{}, err
		}
		if err := d.AddRow(suffix, fragment); err != nil {
			return record.Digest{}, err
		}
		last, rest = suffix, next
	}
	if a.More {
		d.AddEnd(last)
	}
	return d.Sum(), nil
}
