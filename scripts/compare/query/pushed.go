package query

import (
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"strconv"
)

// This file writes a data set as pushes to Loki's API: lines of logfmt from the pods of ten apps.
// Each line has a trace and a span as its metadata.

var pushedShape = shape{"pushed", 10_000, 1}

// A push has the lines of podsOfPush pods, which take turns.
const linesOfPush, podsOfPush = 1000, 100

var apps = []string{"cart", "checkout", "catalog", "gateway", "search", "payments", "accounts", "shipping", "reviews", "mailer"}

// line is event, for a data set of pushedShape. Its stream is the number of its pod.
func (d *dataset) line(n int64) event {
	e := d.event(n)
	e.stream = mix(3*(n/linesOfPush*podsOfPush+n%podsOfPush)+1) % d.streams
	return e
}

func (e event) app() string { return apps[e.stream%uint64(len(apps))] }

// pod has the hash of a replica set and a random suffix, as in Kubernetes.
func (e event) pod() string {
	suffix := 36*36*36*36 + e.stream*2654435761%(35*36*36*36*36)
	return fmt.Sprintf("%s-%09x-%s", e.app(), mix(int64(e.stream)%int64(len(apps)))>>28, strconv.FormatUint(suffix, 36))
}

func appendHex(b []byte, numbers ...uint64) []byte {
	var raw [8]byte
	for _, n := range numbers {
		binary.BigEndian.PutUint64(raw[:], n)
		b = hex.AppendEncode(b, raw[:])
	}
	return b
}

func (e event) appendTraceID(b []byte) []byte {
	return appendHex(b, mix(int64(e.request)), mix(int64(e.noise)))
}

// appendLogfmt appends the line as the content of a JSON string. Each of its escapes has two bytes.
func (e event) appendLogfmt(b []byte) []byte {
	x := e.noise
	b = append(append(b, "level="...), e.kind...)
	b = e.appendRequestID(append(b, " id="...))
	b = appendFilled(append(b, ` path=\"`...), paths[(x>>27&255)%uint64(len(paths))], (x>>35&4095)>>(x>>47&7))
	b = append(append(b, `\" status=`...), e.status...)
	b = appendFilled(append(b, ` msg=\"`...), e.text, (x>>8&0xffff)>>(x>>24&7))
	return append(b, `\"`...)
}

// appendPush appends the body of a push. The first line is a multiple of linesOfPush.
func (d *dataset) appendPush(b []byte, first, count int64) []byte {
	b = append(b, `{"streams":[`...)
	for pod := range min(podsOfPush, count) {
		e := d.line(first + pod)
		b = fmt.Appendf(b, `{"stream":{"cluster":"eu-1","namespace":"shop","app":%q,"container":"main","pod":%q,"node":"node-%d"},"values":[`,
			e.app(), e.pod(), e.stream%197)
		for n := first + pod; n < first+count; n += podsOfPush {
			e = d.line(n)
			b = strconv.AppendInt(append(b, `["`...), e.ms*1e6+int64(e.request%1e6), 10)
			b = e.appendLogfmt(append(b, `","`...))
			b = e.appendTraceID(append(b, `",{"trace_id":"`...))
			b = appendHex(append(b, `","span_id":"`...), ^e.noise)
			b = append(b, `"}],`...)
		}
		b = append(b[:len(b)-1], "]},"...)
	}
	return append(b[:len(b)-1], "]}"...)
}
