package protocol

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"math"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgproto3"

	"datapunk/internal/invariant"
	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
)

// shortTransactions have the most allocations that each protocol may take for them.
var shortTransactions = []struct {
	name       string
	statements []string
	limits     map[string]float64
}{
	{"read", []string{"SELECT balance FROM account WHERE id = $1"}, map[string]float64{"simple": 2, "unnamed": 2, "prepared": 1}},
	{"transfer", []string{"BEGIN", "UPDATE account SET balance = balance + 1 WHERE id = $1", "SELECT balance FROM account WHERE id = $1",
		"INSERT INTO history VALUES ($1, now())", "END"}, map[string]float64{"simple": 10, "unnamed": 13, "prepared": 6}},
}

func startAccounts(t testing.TB) *nodetest.Node {
	n := nodetest.Start(t, "synchronous_commit=off")
	n.Run(`CREATE TABLE account (id int PRIMARY KEY, balance int); INSERT INTO account SELECT generate_series(1, 10000), 0;
		CREATE TABLE history (account int, at timestamptz)`)
	return n
}

// replayer returns a client that sends statements at once and awaits their results, without allocations of its own.
func replayer(t testing.TB, c *nodetest.Conn, protocol string, statements []string) func() {
	var request []byte
	add := func(messages ...pgproto3.FrontendMessage) {
		for _, m := range messages {
			var err error
			request, err = m.Encode(request)
			nodetest.Must(t, err)
		}
	}
	for i, sql := range statements {
		bind := &pgproto3.Bind{Parameters: [][]byte{[]byte("1234")}[:strings.Count(sql, "$1")], ResultFormatCodes: []int16{0}}
		switch protocol {
		case "simple":
			add(&pgproto3.Query{String: strings.ReplaceAll(sql, "$1", "1234")})
			continue
		case "unnamed":
			add(&pgproto3.Parse{Query: sql})
		default:
			bind.PreparedStatement = fmt.Sprint("statement", i)
			_, err := c.Prepare(t.Context(), bind.PreparedStatement, sql, nil)
			nodetest.Must(t, err)
		}
		add(bind, &pgproto3.Describe{ObjectType: 'P'}, &pgproto3.Execute{}, &pgproto3.Sync{})
	}
	replies := bufio.NewReader(c.Conn())
	return func() {
		if _, err := c.Conn().Write(request); err != nil {
			t.Fatal(err)
		}
		for pending := len(statements); pending > 0; {
			head, err := replies.Peek(5)
			if err != nil || head[0] == 'E' {
				t.Fatalf("got %q, %v", head, err)
			} else if head[0] == 'Z' {
				pending--
			}
			_, _ = replies.Discard(1 + int(binary.BigEndian.Uint32(head[1:]))) // Peek reports an error again
		}
	}
}

func TestAllocations(t *testing.T) {
	testsize.Slow(t)
	if invariant.Enabled || invariant.Race {
		t.Skip("make test") // instrumented builds allocate more
	}
	n := startAccounts(t)
	for _, c := range shortTransactions {
		for protocol, limit := range c.limits {
			run, least := replayer(t, n.As("postgres"), protocol, c.statements), math.Inf(1)
			for round := 0; round < 100 && least > limit; round++ { // background work and planning count too
				least = min(least, testing.AllocsPerRun(10, run))
			}
			if least > limit {
				t.Errorf("%s, %s: %v allocations, want at most %v", c.name, protocol, least, limit)
			}
		}
	}
}

func BenchmarkShortTransactions(b *testing.B) {
	n := startAccounts(b)
	for _, c := range shortTransactions {
		for protocol := range c.limits {
			b.Run(c.name+"/"+protocol, func(b *testing.B) {
				b.ReportAllocs()
				for run := replayer(b, n.As("postgres"), protocol, c.statements); b.Loop(); {
					run()
				}
			})
		}
	}
}
