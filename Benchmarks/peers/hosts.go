// GETs each URL, one a line, once, with net/http as it comes: hosts TASKS <URLS. Prints one line of JSON.
package main

import (
	"bufio"
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

func processorSeconds() float64 {
	var usage syscall.Rusage
	syscall.Getrusage(syscall.RUSAGE_SELF, &usage)
	return float64(usage.Utime.Sec+usage.Stime.Sec) + float64(usage.Utime.Usec+usage.Stime.Usec)*1e-6
}

func peakKilobytes() int {
	text, _ := os.ReadFile("/proc/self/status")
	words := strings.Fields(strings.SplitN(string(text), "VmHWM:", 2)[1])
	kilobytes, _ := strconv.Atoi(words[0])
	return kilobytes
}

func main() {
	tasks, _ := strconv.Atoi(os.Args[1])
	http.DefaultTransport.(*http.Transport).TLSClientConfig = &tls.Config{CurvePreferences: curves()}
	var urls []string
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		urls = append(urls, lines.Text())
	}
	var answers, received, failures, next int64
	var group sync.WaitGroup
	start, processor := time.Now(), processorSeconds()
	for i := 0; i < tasks; i++ {
		group.Add(1)
		go func() {
			defer group.Done()
			for {
				place := atomic.AddInt64(&next, 1) - 1
				if place >= int64(len(urls)) {
					return
				}
				response, err := http.Get(urls[place])
				if err != nil {
					fmt.Fprintln(os.Stderr, err)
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
	group.Wait()
	fmt.Printf("{\"n\":%d,\"secs\":%f,\"cpu\":%f,\"bytes\":%d,\"err\":%d,\"maxrss_kb\":%d}\n", answers,
		time.Since(start).Seconds(), processorSeconds()-processor, received, failures, peakKilobytes())
}
