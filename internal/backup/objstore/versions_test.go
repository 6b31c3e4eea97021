package objstore

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
)

func anyName(string) bool { return true }

func succeed(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func TestOldVersionsAreListedReadAndRemoved(t *testing.T) {
	isolate(t)
	useKeys(t)
	ctx, endpoint := t.Context(), fakeS3(t, nil)
	store := mustOpen(t, "s3://backups/a b", endpoint).(*s3Store)
	neighbour := mustOpen(t, "s3://backups/a b2", endpoint)
	setVersioning := func(status types.BucketVersioningStatus) error {
		_, err := store.client.PutBucketVersioning(ctx, &s3.PutBucketVersioningInput{Bucket: &store.bucket, VersioningConfiguration: &types.VersioningConfiguration{Status: status}})
		return err
	}
	succeed(t, store.Put(ctx, "x/before", []byte("1")))
	if _, versioned, err := store.OldVersions(ctx, anyName); versioned || err != nil {
		t.Fatalf("a new bucket is versioned (%v)", err)
	}
	succeed(t, setVersioning("Enabled"), store.Put(ctx, "x/before", []byte("current")))
	succeed(t, store.Put(ctx, "x/deleted", []byte("2")), store.Delete(ctx, "x/deleted"))
	succeed(t, neighbour.Put(ctx, "y", []byte("3")), neighbour.Delete(ctx, "y"), setVersioning("Suspended"))

	store = mustOpen(t, "s3://backups/a b", endpoint).(*s3Store) // it has seen no delete marker
	versions, versioned, err := store.OldVersions(ctx, anyName)
	succeed(t, err)
	var got []string
	for _, v := range versions {
		data, err := store.GetVersion(ctx, v)
		succeed(t, err, store.DeleteVersion(ctx, v), store.DeleteVersion(ctx, v))
		got = append(got, v.Name+"="+string(data))
		if _, err := store.GetVersion(ctx, v); !errors.Is(err, ErrNotExist) {
			t.Errorf("the read of a removed version ends with %v", err)
		}
	}
	if want := []string{"x/before=1", "x/deleted=2"}; !versioned || !slices.Equal(got, want) {
		t.Errorf("versioned: %v; the old versions are %q, want %q", versioned, got, want)
	}
	if data, err := store.Get(ctx, "x/before"); string(data) != "current" {
		t.Errorf("the current version is %q (%v)", data, err)
	}
}

// A page ends between two versions of one object, and the first request for the next page fails.
func TestOldVersionsAreListedAcrossPages(t *testing.T) {
	isolate(t)
	useKeys(t)
	const version = "<Version><Key>a+b/x</Key><VersionId>%s</VersionId><IsLatest>%t</IsLatest></Version>"
	pages := map[string]string{
		"@": "<IsTruncated>true</IsTruncated><NextKeyMarker>a+b/x</NextKeyMarker><NextVersionIdMarker>2</NextVersionIdMarker>" +
			fmt.Sprintf(version+version, "3", true, "2", false),
		"a b/x@2": fmt.Sprintf(version, "1", false),
	}
	failed := false
	store := mustOpen(t, "s3://backups/a b", fakeS3(t, func(w http.ResponseWriter, r *http.Request) bool {
		switch query := r.URL.Query(); {
		case query.Has("versioning"):
			respond(200, "application/xml", "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>")(w, r)
		case !query.Has("versions"):
			return false
		case query.Has("key-marker") && !failed:
			failed = true
			s3Error(503, "SlowDown", "")(w, r)
		default:
			page := pages[query.Get("key-marker")+"@"+query.Get("version-id-marker")]
			respond(200, "application/xml", "<ListVersionsResult><EncodingType>url</EncodingType>"+page+"</ListVersionsResult>")(w, r)
		}
		return true
	}))
	versions, _, err := store.(VersionStore).OldVersions(t.Context(), anyName)
	if want := []Version{{Name: "x", ID: "2"}, {Name: "x", ID: "1"}}; err != nil || !slices.Equal(versions, want) {
		t.Errorf("the old versions are %v (%v), want %v", versions, err, want)
	}
}

func TestNoOldVersionsNeedsEvidence(t *testing.T) {
	isolate(t)
	useKeys(t)
	document := func(body string) http.HandlerFunc { return respond(200, "application/xml", body) }
	enabled := document("<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>")
	listing := document("<ListVersionsResult><Version><Key>a</Key><VersionId>1</VersionId><IsLatest>false</IsLatest></Version></ListVersionsResult>")
	denied, unimplemented := s3Error(403, "AccessDenied", ""), s3Error(501, "NotImplemented", "")
	for name, c := range map[string]struct {
		configuration http.HandlerFunc
		listings      []http.HandlerFunc // the last one repeats
		versions      int
		refused       bool
	}{
		"never enabled":           {document("<VersioningConfiguration/>"), []http.HandlerFunc{denied}, 0, false},
		"a server without either": {unimplemented, []http.HandlerFunc{denied}, 0, false},
		"an ignored query":        {document("<ListBucketResult></ListBucketResult>"), []http.HandlerFunc{denied}, 0, false},
		"an unknown document":     {document("<Versioning></Versioning>"), []http.HandlerFunc{listing}, 1, false},
		"a server without lists":  {denied, []http.HandlerFunc{unimplemented}, 0, false},
		"only the list":           {denied, []http.HandlerFunc{listing}, 1, false},
		"no permission":           {denied, []http.HandlerFunc{denied}, 0, true},
		"enabled, and no list":    {enabled, []http.HandlerFunc{unimplemented}, 0, true},
		"a proxy's response":      {enabled, append(slices.Repeat([]http.HandlerFunc{respond(200, "text/plain", "ok")}, 25), listing), 1, false},
	} {
		store := mustOpen(t, "s3://backups", fakeS3(t, func(w http.ResponseWriter, r *http.Request) bool {
			switch query := r.URL.Query(); {
			case query.Has("versioning"):
				c.configuration(w, r)
			case query.Has("versions"):
				next := c.listings[0]
				c.listings = c.listings[min(1, len(c.listings)-1):]
				next(w, r)
			default:
				return false
			}
			return true
		}))
		versions, _, err := store.(VersionStore).OldVersions(t.Context(), anyName)
		if refused := errors.As(err, new(*RefusedError)); len(versions) != c.versions || refused != c.refused || (err != nil) != c.refused {
			t.Errorf("%s: %v, %v", name, versions, err)
		}
	}
}

func TestListingsNameTheClassesWithAReadFee(t *testing.T) {
	isolate(t)
	useKeys(t)
	store := mustOpen(t, "s3://backups", fakeS3(t, func(w http.ResponseWriter, r *http.Request) bool {
		if !r.URL.Query().Has("list-type") {
			return false
		}
		respond(200, "application/xml", "<ListBucketResult><Contents><Key>a</Key><StorageClass>STANDARD</StorageClass></Contents>"+
			"<Contents><Key>b</Key><StorageClass>GLACIER_IR</StorageClass></Contents></ListBucketResult>")(w, r)
		return true
	}))
	entries, err := store.List(t.Context(), "")
	if err != nil || len(entries) != 2 || entries[0].Class != "" || !strings.Contains(ReadFee(entries[1].Class), "$0.03") {
		t.Errorf("%+v, %v", entries, err)
	}
}
