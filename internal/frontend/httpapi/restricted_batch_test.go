package httpapi

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/internal/frontend/httpapi/ingest"
)

// The earliest restricted version wins. So a line must not get the timestamp of a batch that its sender has kept open.
func TestOpenBatchDoesNotBackdateALine(t *testing.T) {
	const linger = 100 * time.Millisecond
	f := start(t, newFakeStore(t), func(c *Config) { c.Bulk.Linger = linger })
	line := func(key string) string {
		return fmt.Sprintf(`{"time":"2026-01-02T03:04:05Z","key":%q,"data":1}`+"\n", key)
	}
	body, sender := io.Pipe()
	go func() {
		defer sender.Close()
		_, _ = io.WriteString(sender, line("first")) // the request fails if a write does
		for range 100 {
			time.Sleep(linger / 20)
			_, _ = io.WriteString(sender, "\n")
		}
		_, _ = io.WriteString(sender, line("late"))
	}()
	r, _ := http.NewRequest(http.MethodPost, f.url+"/v1/streams/s/events?ack=each", body)
	name, login, _ := strings.Cut(f.users.Add("appender", "append *"), ": ")
	r.Header.Set(name, login)
	r.Header.Set("Content-Type", ingest.MediaType)
	response, err := f.client.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	var timestamps []int64
	for lines := json.NewDecoder(response.Body); lines.More(); {
		var stored struct{ Timestamp int64 }
		if err := lines.Decode(&stored); err != nil {
			t.Fatal(err)
		}
		if stored.Timestamp > 0 {
			timestamps = append(timestamps, stored.Timestamp)
		}
	}
	if len(timestamps) != 2 || timestamps[1] <= timestamps[0] {
		t.Errorf("the lines have the timestamps %v", timestamps)
	}
}
