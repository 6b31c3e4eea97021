package main

import (
	"runtime/debug"
	"testing"
)

func TestVersionOf(t *testing.T) {
	for _, tc := range []struct{ linked, module, want string }{
		{"dev", "v0.3.0", "v0.3.0"},
		{"dev", "(devel)", "dev"},
		{"v0.3.0-2-gabc", "v0.3.0", "v0.3.0-2-gabc"},
	} {
		if got := versionOf(tc.linked, &debug.BuildInfo{Main: debug.Module{Version: tc.module}}); got != tc.want {
			t.Errorf("%+v: %s", tc, got)
		}
	}
}
