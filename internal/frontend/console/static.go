package console

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"embed"
	"fmt"
	"net/http"
	"path"
	"strconv"
	"strings"
	"sync"
	"time"
)

//go:embed static
var static embed.FS

// staticPrefix is where the page finds its files.
const staticPrefix = "/console/"

// contentPolicy allows only the console's own files, and requests to its own node. With Trusted Types
// and no policy for them, the browser also refuses to parse any string as markup or code.
const contentPolicy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
	"base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'"

// mediaTypes does not depend on the machine's mime.types, as package mime would.
var mediaTypes = map[string]string{
	".html": "text/html; charset=utf-8",
	".js":   "text/javascript; charset=utf-8",
	".css":  "text/css; charset=utf-8",
	".txt":  "text/plain; charset=utf-8",
	".svg":  "image/svg+xml",
}

// gzipped has each file compressed, by name. The bundle is committed as text, so this is done on first use.
var gzipped = sync.OnceValue(func() map[string][]byte {
	// Embedded files and buffers do not fail.
	files, _ := static.ReadDir("static")
	all := make(map[string][]byte, len(files))
	for _, file := range files {
		content, _ := static.ReadFile("static/" + file.Name())
		var compressed bytes.Buffer
		z := gzip.NewWriter(&compressed)
		_, _ = z.Write(content)
		_ = z.Close()
		all[file.Name()] = compressed.Bytes()
	}
	return all
})

func acceptsGzip(r *http.Request) bool {
	for offer := range strings.SplitSeq(r.Header.Get("Accept-Encoding"), ",") {
		coding, weight, weighted := strings.Cut(strings.ReplaceAll(offer, " ", ""), ";q=")
		if strings.EqualFold(coding, "gzip") {
			q, _ := strconv.ParseFloat(weight, 64)
			return !weighted || q > 0
		}
	}
	return false
}

// staticFile serves an embedded file. It checks no origin, so that a link from a chat or a wiki
// opens the console. The page therefore must not write anything because of its URL.
type staticFile string

// ServeHTTP implements http.Handler.
func (name staticFile) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	content, err := static.ReadFile("static/" + string(name))
	if err != nil {
		fail(w, http.StatusNotFound, "there is no such file: the console is at /")
		return
	}
	// The admin server has no write timeout, because profiles take long.
	_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(transferTimeout))
	h := w.Header()
	if acceptsGzip(r) {
		content = gzipped()[string(name)]
		h.Set("Content-Encoding", "gzip")
	}
	sum := sha256.Sum256(content)
	h.Set("Content-Type", mediaTypes[path.Ext(string(name))])
	h.Set("ETag", fmt.Sprintf(`"%x"`, sum[:12]))
	h.Set("Cache-Control", "no-cache") // an upgrade changes the files, but not their names
	h.Set("Vary", "Accept, Accept-Encoding")
	h.Set("Content-Security-Policy", contentPolicy)
	h.Set("Cross-Origin-Opener-Policy", "same-origin")
	h.Set("Cross-Origin-Resource-Policy", "same-origin")
	h.Set("Referrer-Policy", "no-referrer")
	h.Set("X-Content-Type-Options", "nosniff")
	http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(content))
}
