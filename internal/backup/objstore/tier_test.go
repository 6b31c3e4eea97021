package objstore

import (
	"errors"
	"net/http"
	"sync/atomic"
	"testing"
)

func TestColdObjectsAreFoundWithoutARead(t *testing.T) {
	isolate(t)
	useKeys(t)
	const class, restore = "X-Amz-Storage-Class", "X-Amz-Restore"
	for _, c := range []struct {
		headers map[string]string
		cold    bool
	}{
		{nil, false},
		{map[string]string{class: "GLACIER_IR"}, false},
		{map[string]string{class: "INTELLIGENT_TIERING"}, false},
		{map[string]string{class: "INTELLIGENT_TIERING", "X-Amz-Archive-Status": "ARCHIVE_ACCESS"}, true},
		{map[string]string{class: "DEEP_ARCHIVE"}, true},
		{map[string]string{class: "GLACIER", restore: `ongoing-request="true"`}, true},
		{map[string]string{class: "GLACIER", restore: `ongoing-request="false", expiry-date="Fri, 21 Dec 2040 00:00:00 GMT"`}, false},
	} {
		store := mustOpen(t, "s3://backups", fakeS3(t, func(w http.ResponseWriter, r *http.Request) bool {
			if r.URL.Path != "/backups/a" {
				return false
			}
			if r.Method != http.MethodHead {
				t.Errorf("%v: the object got a %s", c.headers, r.Method)
			}
			for name, value := range c.headers {
				w.Header().Set(name, value)
			}
			respond(http.StatusOK, "application/octet-stream", "data")(w, r)
			return true
		}))
		if cold, err := store.(Tiered).IsCold(t.Context(), "a"); cold != c.cold || err != nil {
			t.Errorf("%v: cold is %v (%v)", c.headers, cold, err)
		}
	}
}

func TestARefusedHeadProvesNothing(t *testing.T) {
	isolate(t)
	useKeys(t)
	var status atomic.Int64
	store := mustOpen(t, "s3://backups", fakeS3(t, func(w http.ResponseWriter, r *http.Request) bool {
		switch {
		case r.Method == http.MethodHead:
			w.WriteHeader(int(status.Load()))
		case r.URL.Path == "/backups/cold":
			s3Error(http.StatusForbidden, "InvalidObjectState", "")(w, r)
		default:
			return false
		}
		return true
	}))
	if err := store.Put(t.Context(), "warm", []byte("data")); err != nil {
		t.Fatal(err)
	}
	for _, refusal := range []int64{http.StatusBadRequest, http.StatusNotFound, http.StatusNotImplemented} {
		status.Store(refusal)
		for name, wantErr := range map[string]error{"warm": nil, "cold": nil, "missing": ErrNotExist} {
			if cold, err := store.(Tiered).IsCold(t.Context(), name); cold != (name == "cold") || !errors.Is(err, wantErr) {
				t.Errorf("after %d, the %s object: cold is %v (%v)", refusal, name, cold, err)
			}
		}
	}
}
