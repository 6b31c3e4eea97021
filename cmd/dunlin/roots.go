package main

// The image has no CA certificates, which backups to S3 need. These are used only where the
// system has none.
import _ "golang.org/x/crypto/x509roots/fallback"
