package e2e

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"
	"github.com/klauspost/compress/zstd"
)

// versionedBucket is a location with two packs that have an address: a current one, and one of a pruned backup.
type versionedBucket struct {
	locationUser
	client *s3.Client
	name   string
}

func (b versionedBucket) location() string { return "s3://" + b.name + "/prod" }

func newVersionedBucket(t *testing.T, endpoint string, locking bool) versionedBucket {
	b := versionedBucket{newLocationUser(t), s3Writer(endpoint), "versioned"}
	b.env = append(s3Env(t, endpoint), "AWS_REGION=us-east-1")
	_, err := b.client.CreateBucket(t.Context(), &s3.CreateBucketInput{Bucket: &b.name, ObjectLockEnabledForBucket: &locking})
	b.must(err)
	b.setVersioning(types.BucketVersioningStatusEnabled)
	b.load(20)
	b.backUp(b.location())
	for _, stream := range []string{"pruned", "current"} {
		b.expect(0, "", "cql", "-e", "TRUNCATE dunlin.events", "--node", b.node.host)
		b.load(20)
		b.expect(0, "", "event", "load", "-f", writeFile(t, `{"stream":"`+stream+`","data":"ada@example.com"}`))
		b.backUp(b.location(), "--full")
	}
	b.expect(0, "Removed 2 backups", "backup", "prune", b.location(), "--keep", "0")
	return b
}

func (b versionedBucket) must(err error) {
	b.t.Helper()
	if err != nil {
		b.t.Fatal(err)
	}
}

func (b versionedBucket) setVersioning(status types.BucketVersioningStatus) {
	_, err := b.client.PutBucketVersioning(b.t.Context(), &s3.PutBucketVersioningInput{Bucket: &b.name, VersioningConfiguration: &types.VersioningConfiguration{Status: status}})
	b.must(err)
}

// packs returns all versions of packs, current or not, by whether they have the address.
func (b versionedBucket) packs() (with, without []types.ObjectVersion) {
	unzip, _ := zstd.NewReader(nil)
	defer unzip.Close()
	page, err := b.client.ListObjectVersions(b.t.Context(), &s3.ListObjectVersionsInput{Bucket: &b.name})
	b.must(err)
	for _, v := range page.Versions {
		if !strings.Contains(*v.Key, "/packs/") {
			continue
		}
		object, err := b.client.GetObject(b.t.Context(), &s3.GetObjectInput{Bucket: &b.name, Key: v.Key, VersionId: v.VersionId})
		b.must(err)
		data, err := io.ReadAll(object.Body)
		b.must(err)
		b.must(object.Body.Close())
		data, err = unzip.DecodeAll(data, nil)
		b.must(err)
		if bytes.Contains(data, []byte("ada@example.com")) {
			with = append(with, v)
		} else {
			without = append(without, v)
		}
	}
	return with, without
}

// erase requires an exit code and some texts, and that only a success claims an erasure.
func (b versionedBucket) erase(code int, flags string, texts ...string) {
	b.t.Helper()
	args := []string{"event", "erase", "--archive", b.location(), `{stream=~".+"} |= "ada@example.com"`}
	got, out := cliWith(b.t, b.env, append(args, strings.Fields(flags)...)...)
	lacks := slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(out, text) })
	if claims := regexp.MustCompile(`Erased|"erased": ?true`).MatchString(out); got != code || lacks || (claims && code != 0) {
		b.t.Fatalf("%s: exit code %d, want %d and %q:\n%s", flags, got, code, texts, out)
	}
}

// expectErased requires that the pruned pack without the address has stayed, beside the replacement.
func (b versionedBucket) expectErased() {
	b.t.Helper()
	if with, without := b.packs(); len(with) != 0 || len(without) != 2 {
		b.t.Errorf("%d versions of packs have the address, and %d do not", len(with), len(without))
	}
	b.expect(0, "ok: 20 rows", "backup", "verify", b.location(), "--read")
}

func TestErasureFromAVersionedBucket(t *testing.T) {
	parallel(t)
	var denied atomic.Pointer[regexp.Regexp] // matches a request's method and query
	fake := gofakes3.New(s3mem.New()).Server()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if rule := denied.Load(); rule != nil && rule.MatchString(r.Method+" "+r.URL.RawQuery) {
			w.WriteHeader(http.StatusForbidden)
			fmt.Fprint(w, "<Error><Code>AccessDenied</Code><Message>Access Denied</Message></Error>")
			return
		}
		if !r.URL.Query().Has("list-type") {
			fake.ServeHTTP(w, r)
			return
		}
		listing := httptest.NewRecorder()
		fake.ServeHTTP(listing, r)
		classless := regexp.MustCompile(`<StorageClass>\w*</StorageClass>`).ReplaceAllString(listing.Body.String(), "")
		fmt.Fprint(w, strings.ReplaceAll(classless, "</Contents>", "<StorageClass>GLACIER_IR</StorageClass></Contents>"))
	}))
	defer server.Close()
	b := newVersionedBucket(t, server.URL, false)
	holders, _ := b.packs()
	if len(holders) != 2 {
		t.Fatalf("%d versions of packs have the address", len(holders))
	}
	if *holders[0].IsLatest { // the ids of two backups of one second are in no order
		slices.Reverse(holders)
	}
	b.erase(0, "--dry-run", "Found 2 events", "The bucket is versioned", "also removes 1 old version,", "GLACIER_IR, for which Amazon charges")

	denied.Store(regexp.MustCompile(`GET .*version(ing|s)=`))
	b.erase(1, "--yes", "s3:ListBucketVersions", strings.TrimPrefix(*holders[1].Key, "prod/"))
	denied.Store(regexp.MustCompile(`GET .*versionId=`))
	b.erase(1, "--yes", "s3:GetObjectVersion", *holders[0].VersionId, *holders[1].VersionId)
	denied.Store(regexp.MustCompile(`DELETE .*versionId=`))
	b.erase(1, "--yes -o json", "s3:DeleteObjectVersion", "kept_versions", *holders[0].VersionId, *holders[1].VersionId)

	denied.Store(nil)
	b.setVersioning(types.BucketVersioningStatusSuspended)
	b.erase(0, "--yes", "Erased 2 events", "Removed 2 old versions")
	b.expectErased()
}

func TestS3ErasureUnderObjectLock(t *testing.T) {
	if *seaweed == "" {
		t.Skip("make s3 runs it")
	}
	_, endpoint := seaweedFS(t)
	b := newVersionedBucket(t, endpoint, true)
	holders, _ := b.packs()
	if len(holders) != 2 {
		t.Fatalf("%d versions of packs have the address", len(holders))
	}
	locked := holders[0]
	hold := func(status types.ObjectLockLegalHoldStatus) {
		_, err := b.client.PutObjectLegalHold(t.Context(), &s3.PutObjectLegalHoldInput{
			Bucket: &b.name, Key: locked.Key, VersionId: locked.VersionId, LegalHold: &types.ObjectLockLegalHold{Status: status},
		})
		b.must(err)
	}
	hold(types.ObjectLockLegalHoldStatusOn)
	b.erase(1, "--yes", "Object Lock", *locked.VersionId, "Removed 1 old version ")
	hold(types.ObjectLockLegalHoldStatusOff)
	b.erase(0, "--yes", "Erased 1 event", "Removed 1 old version ")
	b.expectErased()
}
