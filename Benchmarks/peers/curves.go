// Compiled into each Go client, so that its handshakes generate the same keys as those of OpenSSL's clients.
package main

import (
	"crypto/tls"
	"os"
	"strconv"
)

// Go's curves, starting with the one whose TLS group number is in FIRST_CURVE.
func curves() []tls.CurveID {
	first, _ := strconv.Atoi(os.Getenv("FIRST_CURVE"))
	list := []tls.CurveID{tls.X25519, tls.CurveP256, tls.CurveP384, tls.CurveP521}
	for index, curve := range list {
		if int(curve) == first {
			list[0], list[index] = curve, list[0]
		}
	}
	return list
}
