package system

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/google/uuid"

	"github.com/dunlindb/dunlin/internal/frontend/cql/define"
	"github.com/dunlindb/dunlin/internal/model/types"
)

// encode makes a value of CQL. A string is also the literal of any scalar, and bytes are taken as they are.
func encode(t *types.Type, value any) []byte {
	switch v := value.(type) {
	case nil:
		return nil
	case []byte:
		return v
	case string:
		if t.IsText() {
			return []byte(strings.ToValidUTF8(v, "\uFFFD")) // clients choose some
		}
		b, _ := t.Parse(v) // options were checked when they were set
		return b
	case bool:
		return encode(t, fmt.Sprint(v))
	case int:
		return types.FromInt64(t, int64(v))
	case int64:
		return types.FromInt64(t, v)
	case time.Time:
		return types.FromInt64(t, v.UnixMilli())
	case uuid.UUID:
		return v[:]
	case netip.Addr:
		return v.Unmap().AsSlice()
	case []uuid.UUID:
		return encodeParts(t, v)
	case []string:
		if t.Kind == types.KindSet {
			v = slices.Compact(slices.Sorted(slices.Values(v)))
		}
		return encodeParts(t, v)
	case map[string]string:
		return encodeMap(t, v)
	case define.Option:
		if t.Kind == types.KindMap {
			return encodeMap(t, v.Map)
		}
		return encode(t, v.Text)
	}
	panic(fmt.Sprintf("system: a %T for a column of type %s", value, t))
}

func encodeParts[V any](t *types.Type, values []V) []byte {
	parts := make([][]byte, len(values))
	for i, v := range values {
		parts[i] = encode(t.Part(i), v)
	}
	return t.Join(parts)
}

func encodeMap[V any](t *types.Type, m map[string]V) []byte {
	var parts []any
	for _, key := range slices.Sorted(maps.Keys(m)) {
		parts = append(parts, key, m[key])
	}
	return encodeParts(t, parts)
}

// orNull is null for the zero value.
func orNull[V comparable](v V) any {
	var zero V
	if v == zero {
		return nil
	}
	return v
}
