package event

import "time"

// expires reads the end of an event's TTL. Unlike time, it takes no number: a TTL of 3600 would be read as
// a time in 1970, and the event would vanish.
func (s *scanner) expires(ev *Event) error {
	if !ev.Expires.IsZero() {
		return twice("expires")
	}
	text, err := s.textOrValue()
	if err != nil {
		return err
	}
	at, err := time.Parse(time.RFC3339, string(text))
	if err != nil || CheckTime(at) != nil {
		return &FieldError{Field: "expires", Reason: "must be the time at which the event is deleted, in RFC 3339, such as 2030-01-02T03:04:05Z"}
	}
	ev.Expires = at
	return nil
}

// AppendExpiringJSON is AppendJSON with the field expires, unless that time is zero.
func AppendExpiringJSON(dst, stream []byte, id ID, expires time.Time, typ, data []byte) []byte {
	dst = append(dst, '{')
	if stream != nil {
		dst = AppendString(append(dst, `"stream":`...), stream)
		dst = append(dst, ',')
	}
	dst = append(id.AppendText(append(dst, `"id":"`...)), `","time":"`...)
	dst = append(AppendTime(dst, id.Time()), '"')
	if !expires.IsZero() {
		dst = append(AppendTime(append(dst, `,"expires":"`...), expires), '"')
	}
	if len(typ) > 0 {
		dst = AppendString(append(dst, `,"type":`...), typ)
	}
	if len(data) == 0 {
		data = []byte("null")
	}
	dst = append(append(dst, `,"data":`...), data...)
	return append(dst, '}')
}

// AppendExpiringLine is AppendLine with the field expires, unless that time is zero.
func AppendExpiringLine(dst, stream []byte, id ID, expires time.Time, typ, data []byte) []byte {
	return EndLine(AppendExpiringJSON(dst, stream, id, expires, typ, data), len(dst))
}
