package event

import (
	"time"

	"github.com/dunlindb/dunlin/internal/input/timeparse"
)

// ParseTime reads a time: RFC 3339 or any other spelling that names one instant, in
// UTC if it has no zone, or Unix time in a unit that its size tells. What has two
// plausible readings is refused. The time is cut to 100 ns, which is what ids hold,
// and must be one that events may have.
func ParseTime(s string) (time.Time, error) {
	var detecting timeparse.Parser
	return detecting.Parse(s)
}

// AppendTime appends a time as RFC 3339 in UTC, with as few digits as it needs.
func AppendTime(dst []byte, t time.Time) []byte {
	return t.UTC().AppendFormat(dst, time.RFC3339Nano)
}
