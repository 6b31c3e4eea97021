package requestlog

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/internal/quorum"
)

func TestID(t *testing.T) {
	const trace = "4bf92f3577b34da6a3ce929d0e0e4736"
	const parent = "00-" + trace + "-00f067aa0ba902b7-01"
	longest := strings.Repeat("a", 64)
	for _, c := range []struct{ traceparent, requestID, want string }{
		{parent, "other", trace},
		{"01" + parent[2:] + "-later", "", trace},
		{parent + "x", "other", "other"},
		{strings.ToUpper(parent), "", ""},
		{"00-" + noTrace + "-00f067aa0ba902b7-01", "other", "other"},
		{"", "Req_4.2:a-b", "Req_4.2:a-b"},
		{"", longest, longest},
		{"", longest + "a", ""},
		{"", "ann@example.com", ""},
		{"", "a b", ""},
		{"", "a\n", ""},
		{"", "é", ""},
	} {
		if got := ID(c.traceparent, c.requestID); got != c.want {
			t.Errorf("ID(%q, %q) = %q, want %q", c.traceparent, c.requestID, got, c.want)
		}
	}
}

// recorded is a Log with a threshold, and its lines.
type recorded struct {
	*Log
	text strings.Builder
}

func record(threshold time.Duration) *recorded {
	r := new(recorded)
	r.Log = New(slog.New(slog.NewTextHandler(&r.text, nil)), threshold)
	return r
}

func (r *recorded) begin(ctx context.Context) *Trace {
	t := new(Trace)
	t.Begin(ctx, r.Log, time.Now())
	return t
}

// take returns the lines since the last call.
func (r *recorded) take() []string {
	defer r.text.Reset()
	return strings.FieldsFunc(r.text.String(), func(c rune) bool { return c == '\n' })
}

func receiptAfter(latency time.Duration) *quorum.Receipt {
	return &quorum.Receipt{Range: 7, Level: quorum.All, Latency: latency, Replicas: []quorum.ReplicaReceipt{{Outcome: "ok", Latency: latency}}}
}

func TestALineHasNoErrorText(t *testing.T) {
	log := record(time.Second)
	cause := &quorum.UnavailableError{Detail: "secret", Receipt: receiptAfter(time.Millisecond)}
	log.begin(t.Context()).Write(Request{Protocol: "http", Operation: "PUT /v1/kv", User: "ann", ID: "r1"}, time.Second, fmt.Errorf("key secret: %w", cause))
	const want = `level=WARN msg="request failed for lack of replicas" protocol=http op="PUT /v1/kv" id=r1 user=ann outcome=unavailable took=1s ` +
		`range=7 consistency=all replicas="00000000-0000-0000-0000-000000000000 ok after 1.0 ms"`
	if lines := log.take(); len(lines) != 1 || !strings.HasSuffix(lines[0], want) {
		t.Errorf("the log has %q, want %q", lines, want)
	}
}

func TestAnOutageDoesNotFloodTheLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := record(time.Second)
		fail := func(times int) []string {
			for range times {
				log.begin(t.Context()).Write(Request{}, 0, &quorum.TimeoutError{})
			}
			return log.take()
		}
		if lines := fail(1000); len(lines) != burstLines {
			t.Errorf("%d lines, want %d", len(lines), burstLines)
		}
		log.begin(t.Context()).Write(Request{}, time.Minute, nil)
		if lines := log.take(); len(lines) != 1 {
			t.Errorf("a slow request has %d lines during the outage", len(lines))
		}
		time.Sleep(lineInterval)
		if lines := fail(5); len(lines) != 1 || !strings.HasSuffix(lines[0], fmt.Sprint("left_out=", 1000-burstLines)) {
			t.Errorf("after an interval: %q", lines)
		}
		time.Sleep(time.Hour)
		if lines := fail(1000); len(lines) != burstLines || !strings.HasSuffix(lines[0], "left_out=4") || strings.Contains(lines[1], "left_out") {
			t.Errorf("after an hour: %q", lines)
		}
	})
}

func TestWhatIsSlow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log, now := record(time.Second), time.Now()
		plain := log.begin(t.Context())
		if plain.IsSlow(time.Second) || !plain.IsSlow(time.Second+1) {
			t.Error("a request is slow once it exceeds the threshold")
		}
		if plain.Wants(now, time.Millisecond) || !plain.Wants(now, time.Second/2) || !plain.Wants(now.Add(time.Second), time.Millisecond) {
			t.Error("a wait is noted if it is long, or if the request is slow by its end")
		}
		long, off := log.begin(t.Context()), record(0).begin(t.Context())
		long.Long()
		for _, trace := range []*Trace{long, off} {
			if trace.IsSlow(time.Hour) || trace.Wants(now, time.Hour) {
				t.Error("a long request, or one without a threshold, is slow")
			}
		}
		for _, latency := range []time.Duration{2 * time.Second, 3 * time.Second, time.Second} {
			plain.Note(receiptAfter(latency))
		}
		plain.Write(Request{}, 6*time.Second, nil)
		if lines := log.take(); len(lines) != 1 || !strings.Contains(lines[0], "ok after 3000.0 ms") {
			t.Errorf("the line should have the longest wait: %q", lines)
		}
	})
}

func TestAStreamIsSlowByItsWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := record(time.Second)
		stream := log.begin(t.Context())
		stream.Stream(Request{ID: "r1"})
		time.Sleep(time.Hour)
		if stream.IsSlow(time.Hour) || stream.Wants(time.Now(), time.Second/2) {
			t.Error("a stream of fast writes is slow")
		}
		for range 3 {
			stream.Note(receiptAfter(2 * time.Second))
		}
		if lines := log.take(); len(lines) != 1 || !strings.Contains(lines[0], "id=r1 took=2s") {
			t.Errorf("before its end: %q", lines)
		}
		if !stream.IsSlow(0) {
			t.Error("its later slow writes get no line at its end")
		}
	})
}

func TestAStreamsLineWaitsNeitherForItsEndNorForAnotherWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := record(time.Second)
		stream := log.begin(t.Context())
		stream.Stream(Request{})
		expect := func(want string) {
			t.Helper()
			time.Sleep(streamInterval)
			synctest.Wait()
			if lines := log.take(); len(lines) != 1 || !strings.Contains(lines[0], want) {
				t.Errorf("the log has %q, want one line with %q", lines, want)
			}
		}
		stream.NoteFailure(&quorum.TimeoutError{})
		expect("outcome=timeout")
		stream.Note(receiptAfter(2 * time.Second))
		expect("took=2s")
		stream.Note(receiptAfter(3 * time.Second))
		stream.Write(Request{}, 0, nil)
		expect("took=3s")
	})
}

func TestContentionIsNoLackOfReplicas(t *testing.T) {
	for contended, want := range map[bool]string{true: "behind other writers", false: "for lack of replicas"} {
		log := record(time.Second)
		log.begin(t.Context()).Write(Request{}, 0, &coordinator.SerialError{Err: &quorum.TimeoutError{}, Contended: contended})
		if lines := log.take(); len(lines) != 1 || !strings.Contains(lines[0], want) {
			t.Errorf("the log has %q, want %q", lines, want)
		}
	}
}

func TestOnlyShortfallsAreFailures(t *testing.T) {
	ctx, leave := context.WithCancel(t.Context())
	trace := record(time.Second).begin(ctx)
	trace.NoteFailure(&quorum.LevelError{})
	trace.NoteFailure(&quorum.OverloadedError{Local: true})
	leave()
	trace.NoteFailure(&quorum.TimeoutError{})
	if err := trace.Failure(); err != nil {
		t.Errorf("the failure is %v", err)
	}
}
