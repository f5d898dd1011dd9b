// Command rest is the client of bench/rest.sh. In both protocols, a goroutine owns a connection and waits for each answer.
package main

import (
	"bufio"
	"bytes"
	"context"
	"flag"
	"fmt"
	"io"
	"log"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
)

const (
	turn  = 250 * time.Millisecond // the protocols alternate, so that other load affects them alike
	rows  = 100000
	query = "SELECT * FROM items WHERE id = $1"
)

var (
	address  = flag.String("address", "", "the node's host and port")
	key      = flag.String("key", "", "an API key")
	token    = flag.String("token", "", "a bearer token, if any")
	node     = flag.Int("node", 0, "the node's process ID")
	clients  = flag.Int("clients", 8, "connections")
	duration = flag.Duration("duration", 10*time.Second, "time for each protocol")
)

// reader reads and checks one row.
type reader func(id string)

func main() {
	flag.Parse()
	rest, unnamed, prepared := connect(connectREST), connect(func() reader { return connectWire(false) }), connect(func() reader { return connectWire(true) })
	for range max(1, int(*duration/turn)) {
		rest.run()
		unnamed.run()
		prepared.run()
	}
	fmt.Printf("REST            %s\n", rest)
	fmt.Printf("wire, unnamed   %s; REST has %.2f of that rate\n", unnamed, rest.rate()/unnamed.rate())
	fmt.Printf("wire, prepared  %s; REST has %.2f of that rate\n", prepared, rest.rate()/prepared.rate())
}

// protocol has the connections of one kind, and the sums of their turns.
type protocol struct {
	readers       []reader
	reads         atomic.Int64
	elapsed, busy time.Duration
}

func connect(one func() reader) *protocol {
	warm := new(protocol)
	for range *clients {
		warm.readers = append(warm.readers, one())
	}
	warm.run()
	return &protocol{readers: warm.readers}
}

func (p *protocol) run() {
	var group sync.WaitGroup
	start, busy := time.Now(), nodeTime()
	for _, read := range p.readers {
		group.Go(func() {
			for time.Since(start) < turn {
				read(strconv.Itoa(rand.IntN(rows)))
				p.reads.Add(1)
			}
		})
	}
	group.Wait()
	p.elapsed, p.busy = p.elapsed+time.Since(start), p.busy+nodeTime()-busy
}

func (p *protocol) rate() float64 { return float64(p.reads.Load()) / p.elapsed.Seconds() }

func (p *protocol) String() string {
	return fmt.Sprintf("%7.0f reads/s, %5.1f µs of the node's CPU time each", p.rate(), p.busy.Seconds()*1e6/float64(p.reads.Load()))
}

// nodeTime returns the CPU time that the node has used.
func nodeTime() time.Duration {
	const user, system, tick = 13, 14, 10 * time.Millisecond
	fields := strings.Fields(string(must(os.ReadFile(fmt.Sprintf("/proc/%d/stat", *node)))))
	return time.Duration(must(strconv.Atoi(fields[user]))+must(strconv.Atoi(fields[system]))) * tick
}

func connectREST() reader {
	conn := must(net.Dial("tcp", *address))
	in, headers := bufio.NewReader(conn), "Host: "+*address+"\r\nApikey: "+*key+"\r\n"
	if *token != "" {
		headers += "Authorization: Bearer " + *token + "\r\n"
	}
	return func(id string) {
		must(fmt.Fprintf(conn, "GET /rest/v1/items?id=eq.%s HTTP/1.1\r\n%s\r\n", id, headers))
		if body := must(io.ReadAll(must(http.ReadResponse(in, nil)).Body)); !bytes.HasPrefix(body, []byte(`[{"id":`+id+",")) {
			log.Fatalf("row %s: %s", id, body)
		}
	}
}

func connectWire(prepared bool) reader {
	ctx := context.Background()
	conn := must(pgconn.Connect(ctx, "postgres://reader@"+*address+"/postgres?sslmode=disable"))
	must(conn.Prepare(ctx, "read", query, nil))
	return func(id string) {
		var result *pgconn.Result
		if values := [][]byte{[]byte(id)}; prepared {
			result = conn.ExecPrepared(ctx, "read", values, nil, nil).Read()
		} else {
			result = conn.ExecParams(ctx, query, values, nil, nil, nil).Read()
		}
		if len(result.Rows) != 1 || string(result.Rows[0][0]) != id {
			log.Fatalf("row %s: %q, %v", id, result.Rows, result.Err)
		}
	}
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}
