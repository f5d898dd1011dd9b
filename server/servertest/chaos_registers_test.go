package servertest

import (
	"context"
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

func (g *registers) note(o porcupine.Operation) {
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
	o := porcupine.Operation{Input: access{k, int(g.p.value.Add(1))}, Call: g.p.clock.Add(1), Return: math.MaxInt64}
	if _, err := conn.Exec(context.Background(), "INSERT INTO cells VALUES ($1, $2) ON CONFLICT (k) DO UPDATE SET v = $2", g.first+k, o.Input.(access).written); err == nil {
		o.Return = g.p.clock.Add(1)
	}
	g.note(o)
}

func (g *registers) read(conn *pgx.Conn, k int) error {
	call, value := g.p.clock.Add(1), 0
	err := conn.QueryRow(context.Background(), "SELECT coalesce((SELECT v FROM cells WHERE k = $1), 0)", g.first+k).Scan(&value)
	if err == nil {
		g.note(porcupine.Operation{Input: access{key: k}, Output: value, Call: call, Return: g.p.clock.Add(1)})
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
			g.p.t.Errorf("round %d of seed %d: are the %d operations on register %d linearizable? %s", g.p.rounds, *historySeed, len(operations), g.first+k, result)
		}
	}
}
