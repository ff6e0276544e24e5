// GETs with net/http: fetch URL CONNECTIONS SECONDS [web]. Prints one line of JSON, counted after a warm-up.
// web: with cookies, and compressed. Certificates are checked, by SSL_CERT_FILE; TLS sessions are resumed.
package main

import (
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"net/http/cookiejar"
	"os"
	"strconv"
	"sync/atomic"
	"syscall"
	"time"
)

func processorSeconds() float64 {
	var usage syscall.Rusage
	syscall.Getrusage(syscall.RUSAGE_SELF, &usage)
	return float64(usage.Utime.Sec+usage.Stime.Sec) + float64(usage.Utime.Usec+usage.Stime.Usec)*1e-6
}

func main() {
	url := os.Args[1]
	connections, _ := strconv.Atoi(os.Args[2])
	seconds, _ := strconv.ParseFloat(os.Args[3], 64)
	web := len(os.Args) > 4
	client := &http.Client{Transport: &http.Transport{
		MaxIdleConns: connections, MaxIdleConnsPerHost: connections, DisableCompression: !web,
		TLSClientConfig: &tls.Config{ClientSessionCache: tls.NewLRUClientSessionCache(0), CurvePreferences: curves()},
	}}
	if web {
		client.Jar, _ = cookiejar.New(nil)
	}
	var answers, received, failures int64
	for i := 0; i < connections; i++ {
		go func() {
			for {
				response, err := client.Get(url)
				if err != nil {
					atomic.AddInt64(&failures, 1)
					continue
				}
				count, err := io.Copy(io.Discard, response.Body)
				response.Body.Close()
				if err == nil && response.StatusCode == 200 {
					atomic.AddInt64(&answers, 1)
					atomic.AddInt64(&received, count)
				} else {
					atomic.AddInt64(&failures, 1)
				}
			}
		}()
	}
	warmUp := 500 * time.Millisecond
	if connections > 200 {
		warmUp = 2 * time.Second
	}
	time.Sleep(warmUp)
	before, bytes := atomic.LoadInt64(&answers), atomic.LoadInt64(&received)
	processor, start := processorSeconds(), time.Now()
	time.Sleep(time.Duration(seconds * float64(time.Second)))
	count, elapsed := atomic.LoadInt64(&answers)-before, time.Since(start).Seconds()
	fmt.Printf("{\"n\":%d,\"secs\":%f,\"cpu\":%f,\"bytes\":%d,\"err\":%d}\n",
		count, elapsed, processorSeconds()-processor, atomic.LoadInt64(&received)-bytes, atomic.LoadInt64(&failures))
}
