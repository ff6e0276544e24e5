// Command nodes is many nodes in one process, as far as a coordinator's dashboard sees them: each is a member of the
// cluster by itself, and all say with one HTTP server how they are, another load each second.
//
//	nodes COORDINATOR_GOSSIP_ADDRESS COUNT
package main

import (
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"os"
	"strconv"
	"time"

	"github.com/hashicorp/memberlist"
)

type delegate struct{ meta []byte }

func (d delegate) NodeMeta(int) []byte           { return d.meta }
func (delegate) NotifyMsg([]byte)                {}
func (delegate) GetBroadcasts(int, int) [][]byte { return nil }
func (delegate) LocalState(bool) []byte          { return nil }
func (delegate) MergeRemoteState([]byte, bool)   {}

// Every claim succeeds, and a poll for leases stays open.
func status(answer http.ResponseWriter, request *http.Request) {
	switch request.Method + " " + request.URL.Path {
	case "GET /claims":
		fmt.Fprint(answer, `{"revision":0}`)
		return
	case "POST /claims":
		answer.WriteHeader(http.StatusNoContent)
		return
	case "POST /leases":
		io.Copy(io.Discard, request.Body)
		<-request.Context().Done()
		return
	}
	running := (time.Now().UnixNano()/1e6 + int64(len(request.RemoteAddr))*37) / 10 % 100
	fmt.Fprintf(answer, `{"capacity":100,"running":%d,"queued":0,"done":1000,"failed":3,"rate_per_s":%d,`+
		`"loop_lag_ms":0.2,"slow":false,"draining":false,"messages":19,"task_types":["echo","flow","http","sleep"],`+
		`"resources":{"cpu":%.2f,"cpu_limit":2,"memory_bytes":%d,"memory_limit_bytes":8000000000,`+
		`"stores":{"files":{"free_bytes":41234567168,"total_bytes":107374182400}}}}`,
		running, running*12, float64(running)/70, (40+running)*1e6)
}

func main() {
	if len(os.Args) != 3 {
		log.Fatal("usage: nodes COORDINATOR_GOSSIP_ADDRESS COUNT")
	}
	count, err := strconv.Atoi(os.Args[2])
	if err != nil {
		log.Fatal(err)
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		log.Fatal(err)
	}
	go http.Serve(listener, http.HandlerFunc(status))
	for number := 0; number < count; number++ {
		config := memberlist.DefaultLANConfig()
		config.Name = fmt.Sprintf("node-%d.rack-%d.example", number, number/40)
		config.BindAddr, config.AdvertiseAddr, config.BindPort, config.AdvertisePort = "127.0.0.1", "127.0.0.1", 0, 0
		// They answer, and begin nothing themselves: else a thousand of them would be the machine's whole work.
		config.ProbeInterval, config.GossipInterval, config.PushPullInterval = 0, 0, 0
		config.LogOutput = io.Discard
		meta := fmt.Sprintf(`{"ignareo":"0.1.0","role":"node","http":"%s","started":%d}`, listener.Addr(), number+1)
		config.Delegate = delegate{[]byte(meta)}
		member, err := memberlist.Create(config)
		if err != nil {
			log.Fatal(err)
		}
		if _, err := member.Join([]string{os.Args[1]}); err != nil {
			log.Fatal(err)
		}
	}
	fmt.Println("ready")
	// They end with who started them.
	io.Copy(io.Discard, os.Stdin)
}
