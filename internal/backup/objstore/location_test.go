package objstore

import (
	"os"
	"testing"
)

func TestLocationsAreNotTakenLiterallyByMistake(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.MkdirAll("backup@nas:/srv", 0o700); err != nil { // as release 0.3 left it
		t.Fatal(err)
	}
	for location, want := range map[string]string{
		"backup@nas:/srv":       "write './backup@nas:/srv'",
		"sftp:user@host:/path":  "another machine",
		"-":                     "write ./-",
		"file:///mnt/$HOSTNAME": "placeholder $HOSTNAME",
		"/mnt/backups\r":        "carriage return",
		`"s3://backups/prod"`:   "quotes",
		"s3://backups/${ENV}":   "put ./ after backups/",
		"s3://$BUCKET/prod":     "placeholder $BUCKET",
		"s3://backups/prod\r":   "carriage return",
	} {
		_, err := Open(location, S3Options{})
		wantError(t, err, want)
	}
	if _, err := Open("./backup@nas:/srv", S3Options{}); err != nil {
		t.Error(err)
	}
	if err := checkS3Path("backups/./${ENV}"); err != nil {
		t.Error(err)
	}
}
