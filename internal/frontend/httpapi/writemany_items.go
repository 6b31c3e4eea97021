package httpapi

import (
	"cmp"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"strings"

	"github.com/dunlindb/dunlin/coordinator/rows"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/problem"
)

// This file reads the body of POST /v1/write.

const (
	writesMax = 256
	// writesBodyBytes has room for a value of the default limit, in base64.
	writesBodyBytes = 2 << 20

	writesExample = `send {"writes":[{"bucket":"…","key":"…","data":"BASE64"},{"bucket":"…","key":"…","delete":true}]}`
)

// writeItem is a put or a delete.
type writeItem struct {
	Bucket string `json:"bucket"`
	Key    string `json:"key"`
	Delete bool   `json:"delete"`

	Data        *[]byte `json:"data"`
	ContentType string  `json:"content_type"`
	TTL         *string `json:"ttl"`
	Expires     *string `json:"expires"`
}

// decodeWrites refuses what could be read in two ways, such as a repeated field or a name that is not Unicode.
func decodeWrites(text []byte) ([]writeItem, error) {
	var body struct {
		Writes []writeItem `json:"writes"`
	}
	if err := json.Unmarshal(text, &body, json.RejectUnknownMembers(true)); err != nil {
		return nil, unreadableWrites(err)
	}
	if body.Writes == nil {
		return nil, problem.BadInput("writes", "is missing: "+writesExample)
	}
	return body.Writes, refuseRepeatedKey(body.Writes)
}

func unreadableWrites(err error) error {
	wrong, isJSON := errors.AsType[*json.SemanticError](err)
	switch {
	case !isJSON:
		reason := strings.TrimPrefix(err.Error(), "jsontext: ")
		return problem.BadInput("body", "cannot be read ("+problem.Printable(reason)+"): "+writesExample)
	case errors.Is(err, json.ErrUnknownName):
		return problem.BadInput(fieldAt(wrong.JSONPointer), "is an unknown field: "+writesExample)
	case wrong.JSONPointer.LastToken() == "data":
		return problem.BadInput(fieldAt(wrong.JSONPointer), "must be a string in base64, with padding")
	}
	advice := cmp.Or(wantedTypes[wrong.JSONPointer.LastToken()], writesExample)
	return problem.BadInput(fieldAt(wrong.JSONPointer), "has a value of the wrong type: "+advice)
}

// wantedTypes is the advice on a wrong type, by the field of an item.
var wantedTypes = map[string]string{
	"bucket":       `give a string, such as "carts"`,
	"key":          `give a string, such as "17"`,
	"delete":       "give true or false",
	"content_type": `give a string, such as "text/plain"`,
	"ttl":          `give a string with a duration, such as "30m"`,
	"expires":      `give a string with a time, such as "2040-01-02T03:04:05Z", or "never"`,
}

// fieldAt names a place in a body, such as writes.0.key.
func fieldAt(p jsontext.Pointer) string {
	path := strings.ReplaceAll(strings.TrimPrefix(string(p), "/"), "/", ".")
	return problem.Printable(cmp.Or(path, "body"))
}

// refuseRepeatedKey refuses two writes of one key. They would have one timestamp, so their bytes
// would decide between them, and not their order.
func refuseRepeatedKey(items []writeItem) error {
	indexes := make(map[[2]string]int, len(items))
	for i := range items {
		name := [2]string{items[i].Bucket, items[i].Key}
		if first, repeated := indexes[name]; repeated {
			return problem.BadInput("writes", fmt.Sprintf("names one key twice, in the items %d and %d: send only the last write of a key", first, i))
		}
		indexes[name] = i
	}
	return nil
}

// row checks an item as a PUT or a DELETE is checked.
func (item *writeItem) row(valueBytes int) (valueRow, error) {
	describesValue := item.Data != nil || item.ContentType != "" || item.TTL != nil || item.Expires != nil
	switch {
	case item.Delete && describesValue:
		return nil, problem.BadInput("delete", "cannot be combined with data, content_type, ttl or expires")
	case item.Delete:
		return deletedValue, nil
	case item.Data == nil:
		return nil, problem.BadInput("data", `is missing: give the value in base64, or "delete":true`)
	case len(*item.Data) > valueBytes:
		return nil, &rows.TooLargeError{Field: "value", Limit: valueBytes}
	}
	life, err := item.lifetime()
	if err != nil {
		return nil, err
	}
	media := strings.Trim(item.ContentType, " \t") // as a header is trimmed
	if err := checkContentType("content_type", media); err != nil {
		return nil, err
	}
	return storedValue(media, *item.Data, life), nil
}

// lifetime reads the fields as the parameters of a PUT.
func (item *writeItem) lifetime() (lifetime, error) {
	q := request{query: query{}}
	if item.TTL != nil {
		q.query["ttl"] = *item.TTL
	}
	if item.Expires != nil {
		q.query["expires"] = *item.Expires
	}
	return q.lifetime()
}
