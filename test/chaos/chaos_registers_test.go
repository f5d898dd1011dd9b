package chaos

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/anishathalye/porcupine"
	"github.com/jackc/pgx/v5"
)

const cellCount = 3

// registers is rows that single statements read and write, on any node. They have to be linearizable.
type registers struct {
	p     *play
	first int // key: each round has new ones
	mu    sync.Mutex
	done  []porcupine.Operation
}

// access is the input of an operation. The value that is written is never 0, and never comes twice.
type access struct{ key, written int }

func (g *registers) note(conn *pgx.Conn, begun time.Time, o porcupine.Operation) {
	o.Metadata = fmt.Sprintf("%s %v, from %s for %v", conn.Config().Host, conn.Config().RuntimeParams, begun.Format("15:04:05.0000"), time.Since(begun))
	g.mu.Lock()
	defer g.mu.Unlock()
	g.done = append(g.done, o)
}

// use rests for up to a while, and then reads or writes one.
func (g *registers) use(conn *pgx.Conn, r *rand.Rand, writes bool, rest time.Duration) {
	time.Sleep(time.Duration(r.Int64N(int64(rest))))
	k := r.IntN(cellCount)
	if !writes {
		_ = g.read(conn, k)
		return
	}
	begun := time.Now()
	o := porcupine.Operation{Input: access{k, int(g.p.value.Add(1))}, Call: g.p.clock.Add(1), Return: math.MaxInt64}
	if _, err := conn.Exec(context.Background(), "INSERT INTO cells VALUES ($1, $2) ON CONFLICT (k) DO UPDATE SET v = $2", g.first+k, o.Input.(access).written); err == nil {
		o.Return = g.p.clock.Add(1)
	}
	g.note(conn, begun, o)
}

func (g *registers) read(conn *pgx.Conn, k int) error {
	begun, call, value := time.Now(), g.p.clock.Add(1), 0
	err := conn.QueryRow(context.Background(), "SELECT coalesce((SELECT v FROM cells WHERE k = $1), 0)", g.first+k).Scan(&value)
	if err == nil {
		g.note(conn, begun, porcupine.Operation{Input: access{key: k}, Output: value, Call: call, Return: g.p.clock.Add(1)})
	}
	return err
}

func (g *registers) check() {
	seen := map[any]bool{}
	for _, o := range g.done {
		seen[o.Output] = true
	}
	var byKey [cellCount][]porcupine.Operation
	for _, o := range g.done {
		if a := o.Input.(access); o.Return != math.MaxInt64 || seen[a.written] { // a write in doubt that nobody saw explains nothing
			byKey[a.key] = append(byKey[a.key], o)
		}
	}
	model := porcupine.Model{Init: func() any { return 0 }, Step: func(state, input, output any) (bool, any) {
		if a := input.(access); a.written != 0 {
			return true, a.written
		}
		return output == state, state
	}}
	for k, operations := range byKey {
		if result := porcupine.CheckOperationsTimeout(model, operations, time.Minute); result != porcupine.Ok {
			g.p.T.Errorf("round %d of seed %d: are the %d operations on register %d linearizable? %s%s", g.p.rounds, *historySeed, len(operations), g.first+k, result, contradiction(operations))
		}
	}
}

// contradiction explains a failure by two values, each of which was met after the other.
func contradiction(operations []porcupine.Operation) (text string) {
	type met struct{ write, first, last porcupine.Operation }
	values := map[any]*met{}
	for _, o := range operations {
		value := o.Output
		if value == nil {
			value = o.Input.(access).written
		}
		if values[value] == nil {
			values[value] = &met{first: o, last: o}
		}
		m := values[value]
		if o.Output == nil {
			m.write = o
		}
		if o.Return < m.first.Return {
			m.first = o
		}
		if o.Call > m.last.Call {
			m.last = o
		}
	}
	for _, a := range values {
		for _, b := range values {
			if a != b && a.first.Return < b.last.Call && b.first.Return < a.last.Call {
				for _, o := range []porcupine.Operation{a.write, a.first, a.last, b.write, b.first, b.last} {
					text += fmt.Sprintf("\n%v gave %v at %v", o.Input, o.Output, o.Metadata)
				}
				return text
			}
		}
	}
	return ""
}
