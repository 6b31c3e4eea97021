package objstore

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"
)

// isolate hides the AWS settings of whoever runs the tests, and switches the metadata service off.
func isolate(t *testing.T) (home string) {
	for _, variable := range os.Environ() {
		if name, _, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "AWS_") {
			t.Setenv(name, "")
		}
	}
	home = t.TempDir()
	t.Setenv("HOME", home)
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	return home
}

func useKeys(t *testing.T) {
	t.Setenv("AWS_ACCESS_KEY_ID", "VARIABLEKEY")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "secret")
}

// fakeS3 serves the bucket "backups". intercept sees each request first, and reports whether it has responded.
func fakeS3(t *testing.T, intercept func(http.ResponseWriter, *http.Request) bool) string {
	backend := s3mem.New()
	if err := backend.CreateBucket("backups"); err != nil {
		t.Fatal(err)
	}
	fake := gofakes3.New(backend).Server()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if intercept == nil || !intercept(w, r) {
			fake.ServeHTTP(w, r)
		}
	}))
	t.Cleanup(server.Close)
	return server.URL
}

func mustOpen(t *testing.T, location, endpoint string) Store {
	t.Helper()
	store, err := Open(location, S3Options{Endpoint: endpoint})
	if err != nil {
		t.Fatal(err)
	}
	return store
}

func wantError(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Errorf("got the error %v, want one with %q", err, text)
	}
}

func TestStoresBehaveAlike(t *testing.T) {
	isolate(t)
	useKeys(t)
	for _, store := range []Store{
		mustOpen(t, filepath.Join(t.TempDir(), "new with space"), ""),
		mustOpen(t, "s3://backups", fakeS3(t, nil)),
		mustOpen(t, "s3://backups//a b/ü+/", fakeS3(t, nil)),
	} {
		ctx := t.Context()
		list := func(folder string, want ...Entry) {
			t.Helper()
			if got, err := store.List(ctx, folder); err != nil || !slices.Equal(got, want) {
				t.Errorf("%s: %q has %v (%v), want %v", store, folder, got, err, want)
			}
		}
		list("")
		for _, name := range []string{"a/b/2", "a/b/1", "a/c", "ab"} {
			if err := store.Put(ctx, name, []byte("data of "+name)); err != nil {
				t.Fatal(err)
			}
		}
		list("", Entry{Name: "a", Folder: true}, Entry{Name: "ab", Size: 10})
		list("a/b", Entry{Name: "1", Size: 13}, Entry{Name: "2", Size: 13})
		whole, wholeErr := store.Get(ctx, "a/c")
		part, partErr := store.GetRange(ctx, "a/c", 5, 2)
		if string(whole) != "data of a/c" || string(part) != "of" {
			t.Errorf("%s: read %q (%v) and %q (%v)", store, whole, wholeErr, part, partErr)
		}
		if _, err := store.Get(ctx, "a/d"); !errors.Is(err, ErrNotExist) {
			t.Errorf("%s: a missing object: %v", store, err)
		}
		for _, offset := range []int64{10, 100} {
			if _, err := store.GetRange(ctx, "a/c", offset, 2); !errors.Is(err, ErrShort) {
				t.Errorf("%s: a range from %d: %v", store, offset, err)
			}
		}
		for _, name := range []string{"a/b/2", "a/b/1", "a/c", "a/c"} {
			if err := store.Delete(ctx, name); err != nil {
				t.Error(err)
			}
		}
		list("", Entry{Name: "ab", Size: 10})

		canceled, cancel := context.WithCancel(ctx)
		cancel()
		if _, err := store.List(canceled, ""); !errors.Is(err, context.Canceled) {
			t.Errorf("%s: a canceled listing: %v", store, err)
		}
	}
}

func TestMistakenLocations(t *testing.T) {
	isolate(t)
	useKeys(t)
	for _, c := range []struct{ location, endpoint, want string }{
		{"", "", "is empty"},
		{"s3:/backups/prod", "", "s3://bucket/path"},
		{"gs://backups", "", "--endpoint"},
		{"s3://", "", "not a bucket"},
		{"s3://127.0.0.1:9000/backups", "", "--endpoint"},
		{"~/backups", "", "full path"},
		{"backups/prod", "http://127.0.0.1:1", "is a directory"},
		{"s3://backups", "http://127.0.0.1:1/backups", "without a path"},
	} {
		_, err := Open(c.location, S3Options{Endpoint: c.endpoint})
		wantError(t, err, c.want)
	}

	_, err := mustOpen(t, "s3://mistyped/prod", fakeS3(t, nil)).List(t.Context(), "")
	wantError(t, err, `the bucket "mistyped" does not exist`)

	file := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	wantError(t, Dir(file).Put(t.Context(), "a/b", nil), "not a file")
}

func TestBrokenDownloadsAreRepeated(t *testing.T) {
	isolate(t)
	useKeys(t)
	broken := 0
	store := mustOpen(t, "s3://backups", fakeS3(t, func(w http.ResponseWriter, r *http.Request) bool {
		if r.Method != http.MethodGet || r.URL.Path != "/backups/a" || broken == 2 {
			return false
		}
		broken++
		w.Header().Set("Content-Length", "4")
		w.Header().Set("Last-Modified", time.Now().UTC().Format(http.TimeFormat))
		fmt.Fprint(w, "da")
		return true
	}))
	if err := store.Put(t.Context(), "a", []byte("data")); err != nil {
		t.Fatal(err)
	}
	if data, err := store.Get(t.Context(), "a"); string(data) != "data" || broken != 2 {
		t.Errorf("got %q (%v) after %d broken responses", data, err, broken)
	}
}

func TestOnlyTheFirstResponseMustBePrompt(t *testing.T) {
	isolate(t)
	useKeys(t)
	for _, region := range []string{"", "eu-west-3"} {
		t.Setenv("AWS_REGION", region)
		var delay atomic.Int64
		store := mustOpen(t, "s3://backups", fakeS3(t, func(_ http.ResponseWriter, r *http.Request) bool {
			select {
			case <-time.After(time.Duration(delay.Load())):
			case <-r.Context().Done():
			}
			return false
		})).(*s3Store)
		list := func(timeout, serverDelay time.Duration) error {
			store.transport.contact = timeout
			delay.Store(int64(serverDelay))
			_, err := store.List(t.Context(), "")
			return err
		}
		wantError(t, list(20*time.Millisecond, time.Hour), "no response from http://127.0.0.1")
		if err := errors.Join(list(time.Hour, 0), list(time.Millisecond, 50*time.Millisecond)); err != nil {
			t.Error(err)
		}
	}
}

func TestFailedPutLeavesNoFolder(t *testing.T) {
	dir := Dir(t.TempDir())
	err := dir.Put(t.Context(), "a/b/"+strings.Repeat("long", 100), nil)
	if entries, _ := dir.List(t.Context(), ""); err == nil || len(entries) > 0 {
		t.Errorf("the error %v has left %v", err, entries)
	}
}

func TestCredentialsAreFoundInTheUsualOrder(t *testing.T) {
	home := isolate(t)
	var authorization string
	endpoint := fakeS3(t, func(_ http.ResponseWriter, r *http.Request) bool {
		authorization = r.Header.Get("Authorization")
		return false
	})
	t.Setenv("AWS_ENDPOINT_URL", endpoint)
	signsWith := func(parts ...string) {
		t.Helper()
		if _, err := mustOpen(t, "s3://backups", "").List(t.Context(), ""); err != nil {
			t.Fatal(err)
		}
		for _, part := range parts {
			if !strings.Contains(authorization, part) {
				t.Errorf("signed with %q, want %q", authorization, part)
			}
		}
	}
	fails := func(text string) {
		t.Helper()
		_, err := Open("s3://backups", S3Options{})
		wantError(t, err, text)
	}
	fails("no S3 credentials: set AWS_ACCESS_KEY_ID")

	metadata := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Path, "/role") {
			fmt.Fprintf(w, `{"Code":"Success","AccessKeyId":"ROLEKEY","SecretAccessKey":"secret","Expiration":%q}`, time.Now().Add(time.Hour).Format(time.RFC3339))
			return
		}
		w.Header().Set("X-Aws-Ec2-Metadata-Token-Ttl-Seconds", "60")
		fmt.Fprint(w, "role") // the token, and the list of roles
	}))
	defer metadata.Close()
	t.Setenv("AWS_EC2_METADATA_SERVICE_ENDPOINT", metadata.URL+"/")
	t.Setenv("AWS_EC2_METADATA_DISABLED", "")
	signsWith("ROLEKEY")

	for name, content := range map[string]string{
		"credentials": "[default]\r\naws_access_key_id = DEFAULTKEY\r\naws_secret_access_key = s\r\n[prod]\r\naws_access_key_id=PRODKEY\r\naws_secret_access_key=s\r\n",
		"config":      "[profile prod]\nregion = eu-north-1\n[profile keyless]\nregion = eu-north-1\n",
	} {
		if err := Dir(home).Put(t.Context(), ".aws/"+name, []byte(content)); err != nil {
			t.Fatal(err)
		}
	}
	signsWith("DEFAULTKEY")
	t.Setenv("AWS_PROFILE", "mistyped")
	fails(`the profile "mistyped"`)
	t.Setenv("AWS_PROFILE", "keyless")
	fails(`no S3 credentials in the profile "keyless"`)
	t.Setenv("AWS_PROFILE", "prod")
	signsWith("PRODKEY", "/eu-north-1/")
	t.Setenv("AWS_ACCESS_KEY_ID", "VARIABLEKEY")
	fails("set both")
	useKeys(t)
	t.Setenv("AWS_REGION", "eu-west-3")
	signsWith("VARIABLEKEY", "/eu-west-3/")
}
