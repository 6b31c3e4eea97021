package access

import (
	"encoding/json"
	"strings"
)

// StoredGrants are the grants of a user in the catalog and in backups.
//
// Releases up to 0.8 stored a stream named bucket:NAME under that very text, so in these places it
// always means the stream. A bucket is stored below its table, which those releases take for a table that does not exist.
type StoredGrants []Grant

const storedBucketMark = "table:dunlin." + bucketTable + "/" + bucketMark

type storedGrant struct {
	Right Right  `json:"right"`
	On    string `json:"on"`
}

// MarshalJSON writes the stored form.
func (all StoredGrants) MarshalJSON() ([]byte, error) {
	stored := make([]storedGrant, len(all))
	for i, g := range all {
		stored[i] = storedGrant{Right: g.Right, On: g.On.String()}
		if g.On.OfBuckets() {
			stored[i].On = storedBucketMark + g.On.bucketText()
		}
	}
	return json.Marshal(stored)
}

// UnmarshalJSON reads the stored form.
func (all *StoredGrants) UnmarshalJSON(text []byte) error {
	var stored []storedGrant
	if err := json.Unmarshal(text, &stored); err != nil {
		return err
	}
	*all = nil
	for _, g := range stored {
		on, err := parseStoredScope(g.On)
		if err != nil {
			return err
		}
		*all = append(*all, Grant{Right: g.Right, On: on})
	}
	return nil
}

func parseStoredScope(text string) (Scope, error) {
	if buckets, found := strings.CutPrefix(text, storedBucketMark); found {
		return ParseScope(bucketMark + buckets)
	}
	if strings.HasPrefix(text, bucketMark) {
		return parseStreams(text), nil
	}
	return ParseScope(text)
}
