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
	"strconv"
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
	clients  = flag.Int("clients", 8, "connections")
	duration = flag.Duration("duration", 10*time.Second, "time for each protocol")
)

// reader reads and checks one row.
type reader func(id string)

func main() {
	flag.Parse()
	var rest, unnamed, prepared float64
	byREST := connect(connectREST)
	byText, byName := connect(func() reader { return connectWire(false) }), connect(func() reader { return connectWire(true) })
	rounds := max(1, int(*duration/turn))
	for range rounds {
		rest += rate(byREST) / float64(rounds)
		unnamed += rate(byText) / float64(rounds)
		prepared += rate(byName) / float64(rounds)
	}
	fmt.Printf("REST            %7.0f reads/s\n", rest)
	fmt.Printf("wire, unnamed   %7.0f reads/s, REST has %.2f of that\n", unnamed, rest/unnamed)
	fmt.Printf("wire, prepared  %7.0f reads/s, REST has %.2f of that\n", prepared, rest/prepared)
}

func connect(one func() reader) (readers []reader) {
	for range *clients {
		readers = append(readers, one())
	}
	rate(readers) // warms up
	return readers
}

func rate(readers []reader) float64 {
	var reads atomic.Int64
	var group sync.WaitGroup
	start := time.Now()
	for _, read := range readers {
		group.Go(func() {
			for time.Since(start) < turn {
				read(strconv.Itoa(rand.IntN(rows)))
				reads.Add(1)
			}
		})
	}
	group.Wait()
	return float64(reads.Load()) / time.Since(start).Seconds()
}

func connectREST() reader {
	conn := must(net.Dial("tcp", *address))
	in := bufio.NewReader(conn)
	return func(id string) {
		must(fmt.Fprintf(conn, "GET /rest/v1/items?id=eq.%s HTTP/1.1\r\nHost: %s\r\nApikey: %s\r\n\r\n", id, *address, *key))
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
