package objstore

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// issuer is a container's service for credentials, and an STS. The keys say how they were asked for.
func issuer(t *testing.T, life func() time.Duration) (url string) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		end := time.Now().Add(life()).UTC().Format(time.RFC3339)
		action := r.FormValue("Action")
		if action == "" {
			fmt.Fprintf(w, `{"AccessKeyId":"ROLE","SecretAccessKey":"secret","Expiration":%q}`, end)
			return
		}
		fmt.Fprintf(w, `<%[1]sResponse><%[1]sResult><Credentials><AccessKeyId>%[1]s</AccessKeyId><SecretAccessKey>s</SecretAccessKey>
			<SessionToken>t</SessionToken><Expiration>%s</Expiration></Credentials></%[1]sResult></%[1]sResponse>`, action, end)
	}))
	t.Cleanup(server.Close)
	return server.URL
}

func anHour() time.Duration { return time.Hour }

// identity returns the id of the key that a store would sign with, or why there is none.
func identity(t *testing.T) string {
	store, err := Open("s3://backups", S3Options{Endpoint: "http://s3.test"})
	if err != nil {
		if !errors.As(err, new(CredentialsError)) {
			t.Errorf("%v is no CredentialsError", err)
		}
		return err.Error()
	}
	value, err := store.(*s3Store).credentials.Retrieve(t.Context())
	succeed(t, err)
	return "key " + value.AccessKeyID + "."
}

func TestOnlyAProfileWithoutCredentialsUsesTheRole(t *testing.T) {
	url, token := issuer(t, anHour), filepath.Join(t.TempDir(), "token")
	succeed(t, os.WriteFile(token, []byte("token"), 0o600))
	const keys = "aws_access_key_id = KEY\naws_secret_access_key = hush"
	for variables, role := range map[string]string{
		"AWS_CONTAINER_CREDENTIALS_FULL_URI=" + url:                  "key ROLE.",
		"AWS_ROLE_ARN=arn:role AWS_WEB_IDENTITY_TOKEN_FILE=" + token: "key AssumeRoleWithWebIdentity.",
	} {
		for settings, want := range map[string]string{
			"":                               role,
			"region = eu-west-1":             role,
			keys:                             "key KEY.",
			"aws_access_key_id = KEY":        "set both aws_access_key_id and",
			"credential_process = false":     `from credential_process in the AWS profile "default"`,
			"credential_process = echo hush": "invalid character",
			"sso_session = tokens\n[sso-session tokens]\nsso_start_url = https://sso.test\nsso_region = eu-west-1": role,
			"role_arn = arn:role\nsource_profile = base\n[profile base]\n" + keys:                                  "key AssumeRole.",
			"sso_role_name = r\nsso_account_id = 1\nsso_start_url = https://sso.test\nsso_region = eu-west-1":      "SSO session has expired",
		} {
			configure(t, variables+" AWS_ENDPOINT_URL_STS="+url, "[default]\n"+settings)
			if got := identity(t); !strings.Contains(got, want) || strings.Contains(got, "hush") {
				t.Errorf("%s, %q: %s, want %s", variables, settings, got, want)
			}
		}
	}
}

func TestACredentialProcessNeedsNoShell(t *testing.T) {
	helper := filepath.Join(t.TempDir(), "my helper")
	script := `#!/bin/sh
IFS=/; echo "{\"Version\":1,\"AccessKeyId\":\"$PREFIX$*\",\"SecretAccessKey\":\"s\"}"`
	succeed(t, os.WriteFile(helper, []byte(script), 0o700))
	for line, want := range map[string]string{
		`"HELPER" --role "daily backup"`: "key --role/daily backup.",
		`'HELPER' 'a  b' '' c\ d`:        "key a  b//c d.",
		`"HELPER" "$ROLE" '$ROLE'`:       "key night/$ROLE.",
		`PREFIX=x "HELPER" y`:            "key xy.",
	} {
		for _, path := range []string{"/bin", t.TempDir()} {
			configure(t, "ROLE=night PATH="+path, "[default]\ncredential_process = "+strings.Replace(line, "HELPER", helper, 1))
			if got := identity(t); got != want {
				t.Errorf("%s with PATH=%s: %s, want %s", line, path, got, want)
			}
		}
	}
}

func TestACredentialProcessThatNeedsAShellIsRefused(t *testing.T) {
	for _, line := range []string{`/bin/echo hush | /bin/cat`, `/bin/echo "hush`, `A=hush`} {
		configure(t, "PATH="+t.TempDir(), "[default]\ncredential_process = "+line)
		if got := identity(t); !strings.Contains(got, "there is no shell") || strings.Contains(got, "hush") {
			t.Errorf("%s: %s", line, got)
		}
	}
}

func TestCredentialsAreRenewedMinutesBeforeTheyEnd(t *testing.T) {
	lives := make(chan time.Duration, 10)
	lives <- 4 * time.Minute
	for range cap(lives) - 1 {
		lives <- time.Hour
	}
	configure(t, "AWS_CONTAINER_CREDENTIALS_FULL_URI="+issuer(t, func() time.Duration { return <-lives }), "")
	store := mustOpen(t, "s3://backups", fakeS3(t, nil))
	succeed(t, store.Put(t.Context(), "a", nil), store.Put(t.Context(), "b", nil))
	if issued := cap(lives) - len(lives); issued != 2 {
		t.Errorf("%d credentials were issued", issued)
	}
}

func TestValidCredentialsOutlastAnOutageOfTheirSource(t *testing.T) {
	var asked atomic.Int64
	configure(t, "AWS_CONTAINER_CREDENTIALS_FULL_URI="+issuer(t, func() time.Duration {
		if asked.Add(1) > 1 {
			panic(http.ErrAbortHandler)
		}
		return 4 * time.Minute
	}), "")
	store := mustOpen(t, "s3://backups", fakeS3(t, nil))
	succeed(t, store.Put(t.Context(), "a", nil))
	afterRenewal := asked.Load()
	succeed(t, store.Put(t.Context(), "b", nil))
	if afterRenewal < 2 || asked.Load() != afterRenewal {
		t.Errorf("the source was asked %d times until the first request, and %d times until the second", afterRenewal, asked.Load())
	}
}
