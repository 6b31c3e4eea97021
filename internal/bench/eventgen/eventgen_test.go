package eventgen

import (
	"bytes"
	"encoding/json"
	"testing"
	"time"

	"github.com/klauspost/compress/zstd"
)

var start = time.Date(2026, 3, 2, 0, 0, 0, 0, time.UTC)

// timeOf is when event n happens, at 50,000 events a second.
func timeOf(n int64) time.Time { return start.Add(time.Duration(n) * 20 * time.Microsecond) }

func TestLinesAgreeWithTheirParts(t *testing.T) {
	logs := Scattered(7)
	for n := range int64(3000) {
		var got struct {
			Stream, Type string
			Time         time.Time
			Data         json.RawMessage
		}
		line := logs.AppendLine(nil, n, timeOf(n))
		if err := json.Unmarshal(line, &got); err != nil {
			t.Fatalf("%s: %v", line, err)
		}
		data, kind := logs.AppendData(nil, n)
		stream := string(AppendStreamName(nil, logs.Stream(n)))
		if got.Stream != stream || got.Type != kind || !bytes.Equal(got.Data, data) || !got.Time.Equal(timeOf(n).Truncate(time.Millisecond)) {
			t.Fatalf("event %d is %s, but its parts are %s, %s, %s", n, line, stream, kind, data)
		}
	}
}

func TestSensorLinesAgreeWithReadings(t *testing.T) {
	sensors := Sensors{Seed: 7, Count: 10}
	for n := range int64(3000) {
		var got struct {
			Reading
			Sensor string
		}
		line := sensors.AppendLine(nil, n, timeOf(n))
		if err := json.Unmarshal(line, &got); err != nil {
			t.Fatalf("%s: %v", line, err)
		}
		want := sensors.Reading(n)
		got.Reading.Sensor = want.Sensor
		if got.Reading != want || got.Sensor != string(AppendSensorName(nil, want.Sensor)) {
			t.Fatalf("reading %d is %s, want %+v", n, line, want)
		}
	}
}

func TestRunsStayInOneStream(t *testing.T) {
	logs, seen := Grouped(1), map[int]bool{}
	for n := range int64(10_000) {
		if logs.Stream(n) != logs.Stream(n-n%100) {
			t.Fatalf("event %d has left the stream of its batch", n)
		}
		seen[logs.Stream(n)] = true
	}
	if len(seen) < 90 {
		t.Errorf("100 batches went to %d streams", len(seen))
	}
}

// Benchmarks of disk space mean nothing on data that compresses better than real logs.
func TestLogsCompressLikeRealOnes(t *testing.T) {
	const events = 20_000
	encoder, err := zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1))
	if err != nil {
		t.Fatal(err)
	}
	for name, logs := range map[string]Logs{"grouped": Grouped(1), "scattered": Scattered(1)} {
		var text []byte
		for n := range int64(events) {
			text = logs.AppendLine(text, n, timeOf(n))
		}
		size, ratio := len(text)/events, float64(len(text))/float64(len(encoder.EncodeAll(text, nil)))
		t.Logf("%s: %d bytes a line, %.1f times smaller by zstd", name, size, ratio)
		if size < 235 || size > 275 || ratio < 8 || ratio > 14 {
			t.Errorf("%s: want about 250 bytes, and 8 to 14 times", name)
		}
	}
}

func BenchmarkAppendLine(b *testing.B) {
	logs, line := Scattered(1), []byte(nil)
	for n := int64(0); b.Loop(); n++ {
		line = logs.AppendLine(line[:0], n, start)
	}
}
