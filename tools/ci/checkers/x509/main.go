// Verifies certificate chains with crypto/x509, as crypto/tls does for a peer. It reads one JSON object
// for each chain from standard input, and writes one line of JSON with the result.
package main

import (
	"crypto/x509"
	"encoding/json"
	"log"
	"os"
)

type chain struct {
	// DER. The leaf is the first presented certificate.
	Presented, Trusted [][]byte
	Purpose            string
	Hosts              []string
}

type result struct {
	Error      string   `json:"error"`
	CommonName string   `json:"commonName"`
	Hosts      []string `json:"hosts"`
}

func verify(c chain) (leaf *x509.Certificate, err error) {
	options := x509.VerifyOptions{Roots: x509.NewCertPool(), Intermediates: x509.NewCertPool()}
	if c.Purpose == "client" {
		options.KeyUsages = []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}
	}
	for _, der := range c.Trusted {
		if certificate, err := x509.ParseCertificate(der); err == nil {
			options.Roots.AddCert(certificate)
		}
	}
	for _, der := range c.Presented {
		certificate, err := x509.ParseCertificate(der)
		if err != nil {
			return nil, err
		}
		if leaf == nil {
			leaf = certificate
		} else {
			options.Intermediates.AddCert(certificate)
		}
	}
	_, err = leaf.Verify(options)
	return leaf, err
}

func main() {
	input, output := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	for input.More() {
		var c chain
		if err := input.Decode(&c); err != nil {
			log.Fatal(err)
		}
		r := result{Hosts: []string{}}
		if leaf, err := verify(c); err != nil {
			r.Error = err.Error()
		} else {
			r.CommonName = leaf.Subject.CommonName
			for _, host := range c.Hosts {
				if leaf.VerifyHostname(host) == nil {
					r.Hosts = append(r.Hosts, host)
				}
			}
		}
		if err := output.Encode(r); err != nil {
			log.Fatal(err)
		}
	}
}
