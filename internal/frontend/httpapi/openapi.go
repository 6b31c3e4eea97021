package httpapi

import (
	_ "embed"
	"net/http"
	"strconv"
)

//go:embed openapi.yaml
var openAPI []byte

// getOpenAPI serves the description of the API.
func getOpenAPI(w *answer, _ *http.Request) error {
	w.Header().Set("Content-Type", "application/yaml")
	// Clients ask for the time with HEAD. Without a length, Node closes its connection after that response.
	w.Header().Set("Content-Length", strconv.Itoa(len(openAPI)))
	_, err := w.Write(openAPI)
	return err
}
