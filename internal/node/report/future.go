package report

import (
	"fmt"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/internal/diagnose/doctor"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/replica"
)

func futureReport(found replica.FutureFindings, v *schema.View, now time.Time) *doctor.Future {
	if found.Partitions == 0 {
		return nil
	}
	f := &doctor.Future{Ahead: found.Newest.Time().Sub(now), Partitions: found.Partitions, More: found.More}
	for _, p := range found.Named {
		if t := v.Table(p.Table); t != nil { // else it was dropped since
			f.Named = append(f.Named, describePartition(t, p.Partition))
		}
	}
	return f
}

// describePartition writes a table's name and the values of a partition key, as in dunlin.kv ('b', 'k').
func describePartition(t *schema.TableView, key []byte) string {
	columns := t.ColumnsOf(schema.Partition)
	values := [][]byte{key}
	if len(columns) > 1 {
		values, _ = record.DecodeCompositeKey(key)
	}
	if len(values) != len(columns) {
		return fmt.Sprintf("%s (0x%x)", t.FullName(), key)
	}
	literals := make([]string, len(columns))
	for i, c := range columns {
		literals[i] = string(c.Type.AppendLiteral(nil, values[i]))
	}
	return fmt.Sprintf("%s (%s)", t.FullName(), strings.Join(literals, ", "))
}
