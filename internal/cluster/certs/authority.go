package certs

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"net"
	"regexp"
	"time"
)

// Authority signs the certificates of a cluster's nodes. The catalog keeps it.
type Authority struct {
	Certificate []byte    `json:"certificate"` // DER
	Key         []byte    `json:"key"`         // PKCS #8
	From        time.Time `json:"from,omitzero"`
}

// NewAuthority makes one. It is valid at all times, so that no date and no wrong clock shuts
// all clients out. Its curve is P-256, which Java's clients have too.
func NewAuthority(cluster string) (a Authority, err error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return a, fmt.Errorf("certs: generate a key: %w", err)
	}
	template := &x509.Certificate{
		// Clients that trust two tell them apart by name.
		Subject:   pkix.Name{Organization: []string{"Dunlin"}, CommonName: fmt.Sprintf("%.40s %.8s", cluster, rand.Text())},
		NotBefore: time.Date(1990, 1, 1, 0, 0, 0, 0, time.UTC), NotAfter: time.Date(9999, 12, 31, 23, 59, 59, 0, time.UTC),
		IsCA: true, BasicConstraintsValid: true, MaxPathLenZero: true, KeyUsage: x509.KeyUsageCertSign,
	}
	if a.Certificate, err = x509.CreateCertificate(rand.Reader, template, template, key.Public(), key); err != nil {
		return a, fmt.Errorf("certs: create a certificate authority: %w", err)
	}
	a.Key, err = x509.MarshalPKCS8PrivateKey(key)
	return a, err
}

const (
	day = 24 * time.Hour
	// A certificate is valid for lifetime, and is renewed when renewAt is left of that.
	lifetime = 90 * day
	renewAt  = 30 * day
)

var hostName = regexp.MustCompile(`^[\w*-]+(\.[\w-]+)*$`)

// sign makes a certificate for names and addresses, which is valid at two times and between them. It leaves
// out what is neither a name nor an address.
func (a *Authority) sign(hosts []string, earliest, latest time.Time) (*tls.Certificate, error) {
	parent, err := x509.ParseCertificate(a.Certificate)
	if err != nil {
		return nil, err
	}
	signer, err := x509.ParsePKCS8PrivateKey(a.Key)
	if err != nil {
		return nil, err
	}
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	template := &x509.Certificate{
		Subject:   pkix.Name{Organization: []string{"Dunlin"}, CommonName: "a node"},
		NotBefore: earliest.Add(-day), NotAfter: latest.Add(lifetime), // clients' clocks may be behind
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
	}
	for _, host := range hosts {
		if ip := net.ParseIP(host); ip != nil {
			template.IPAddresses = append(template.IPAddresses, ip)
		} else if hostName.MatchString(host) {
			template.DNSNames = append(template.DNSNames, host)
		}
	}
	der, err := x509.CreateCertificate(rand.Reader, template, parent, key.Public(), signer)
	if err != nil {
		return nil, err
	}
	leaf, err := x509.ParseCertificate(der)
	return &tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key, Leaf: leaf}, err
}

// Authorities are the current one, and perhaps the next, which takes over at its From.
type Authorities []Authority

// At leaves out the one that was replaced by a time. The first of the rest signs.
func (all Authorities) At(now time.Time) Authorities {
	if len(all) > 1 && !now.Before(all[1].From) {
		return all[1:]
	}
	return all
}

// Rotate has another one take over after a while. One that waited to do so never will: who has
// stolen the key of the current one has that key too.
func (all Authorities) Rotate(next Authority, now time.Time, after time.Duration) Authorities {
	if after == 0 {
		return Authorities{next}
	}
	next.From = now.Add(after).UTC().Truncate(time.Second)
	return Authorities{all.At(now)[0], next}
}

// PEM is what clients trust.
func (all Authorities) PEM() (text []byte) {
	for _, a := range all {
		text = append(text, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: a.Certificate})...)
	}
	return text
}
