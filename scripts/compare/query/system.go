package query

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"time"
)

// system is a running database.
type system interface {
	// insert stores a result of dataset.appendLines.
	insert(ctx context.Context, lines []byte) error
	// busy reports whether the system says that it has background work.
	busy(ctx context.Context) (bool, error)
	ask(ctx context.Context, q question) (answer, error)
	// cpu is the CPU time of all its processes since their start.
	cpu() time.Duration
	// diskBytes is the size of the events on disk.
	diskBytes() (int64, error)
	stop()
}

// httpClient does not ask for compression, which would count as the servers' CPU. Unlike the Go
// client, it hides no refusal behind a retry.
var httpClient = &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: callers, DisableCompression: true}}

func get(ctx context.Context, url string) ([]byte, error) {
	return send(ctx, http.MethodGet, url, "", nil)
}

func post(ctx context.Context, url string, lines []byte) error {
	_, err := send(ctx, http.MethodPost, url, "application/x-ndjson", lines)
	return err
}

func send(ctx context.Context, method, url, contentType string, lines []byte) ([]byte, error) {
	request, err := http.NewRequestWithContext(ctx, method, url, bytes.NewReader(lines))
	if err != nil {
		return nil, err
	}
	if lines != nil {
		request.Header.Set("Content-Type", contentType)
	}
	request.Header.Set("Cache-Control", "no-cache") // or Dunlin would repeat an expensive list
	response, err := httpClient.Do(request)
	if err != nil {
		return nil, err
	}
	defer func() { _ = response.Body.Close() }()
	body, err := io.ReadAll(response.Body)
	if response.StatusCode != http.StatusOK && response.StatusCode != http.StatusNoContent {
		return nil, fmt.Errorf("%s %s: %s: %.300s", method, url, response.Status, body)
	}
	return body, err
}
