package main

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
)

// The numbers of rows (4.3.3): per warehouse, district or in all.
const (
	items     = 100000
	districts = 10
	customers = 3000
	delivered = 2100 // of a district's first orders, one for each customer
)

// rows are made one after another and copied as they come.
type rows struct {
	n    int // the number of the last one, from 1
	last int
	row  func(n int) []any
}

func (r *rows) Next() bool             { r.n++; return r.n <= r.last }
func (r *rows) Values() ([]any, error) { return r.row(r.n), nil }
func (r *rows) Err() error             { return nil }

// load fills the tables for a number of warehouses; the same rows each time.
func load(ctx context.Context, conn *pgx.Conn, warehouses int) error {
	r, now := newRandom(1, 0), time.Now().UTC()
	address := func() []any {
		return []any{r.text(10, 20), r.text(10, 20), r.text(10, 20), r.state(), r.zip()}
	}
	var err error
	fill := func(table string, n int, row func(n int) []any) {
		if err != nil {
			return
		}
		var columns []string
		if columns, err = columnsOf(ctx, conn, table); err == nil {
			_, err = conn.CopyFrom(ctx, pgx.Identifier{table}, columns, &rows{last: n, row: row})
		}
		if err != nil {
			err = fmt.Errorf("%s: %w", table, err)
		}
	}
	fill("item", items, func(n int) []any {
		return []any{n, r.between(1, 10000), r.text(14, 24), float64(r.between(100, 10000)) / 100, r.data()}
	})
	for w := 1; w <= warehouses; w++ {
		fill("warehouse", 1, func(int) []any {
			return append(append([]any{w, r.text(6, 10)}, address()...), float64(r.between(0, 2000))/10000, 300000)
		})
		fill("stock", items, func(n int) []any {
			row := []any{w, n, r.between(10, 100)}
			for range districts {
				row = append(row, r.text(24, 24))
			}
			return append(row, 0, 0, 0, r.data())
		})
		fill("district", districts, func(d int) []any {
			return append(append([]any{w, d, r.text(6, 10)}, address()...), float64(r.between(0, 2000))/10000, 30000, customers+1)
		})
		for d := 1; d <= districts; d++ {
			fill("customer", customers, func(c int) []any {
				name, credit := c-1, "GC"
				if c > 1000 {
					name = r.uneven(255, loadNameC, 0, 999)
				}
				if r.percent(10) {
					credit = "BC"
				}
				row := append([]any{w, d, c, r.text(8, 16), "OE", lastName(name)}, address()...)
				return append(row, r.digits(16), now, credit, 50000, float64(r.between(0, 5000))/10000, -10, 10, 1, 0, r.text(300, 500))
			})
			fill("history", customers, func(c int) []any { return []any{w, d, c, w, d, now, 10, r.text(12, 24)} })
			by, lines := r.Perm(customers), make([]int, customers+1)
			fill("orders", customers, func(o int) []any {
				lines[o] = r.between(5, 15)
				var carrier any
				if o <= delivered {
					carrier = r.between(1, 10)
				}
				return []any{w, d, o, by[o-1] + 1, now, carrier, lines[o], 1}
			})
			total := 0
			for _, n := range lines {
				total += n
			}
			o, line := 1, 0
			fill("order_line", total, func(int) []any {
				if line++; line > lines[o] {
					o, line = o+1, 1
				}
				var at any = now
				amount := 0.0
				if o > delivered {
					at, amount = nil, float64(r.between(1, 999999))/100
				}
				return []any{w, d, o, line, r.between(1, items), w, at, 5, amount, r.text(24, 24)}
			})
			fill("new_order", customers-delivered, func(n int) []any { return []any{w, d, delivered + n} })
		}
	}
	return err
}

func columnsOf(ctx context.Context, conn *pgx.Conn, table string) ([]string, error) {
	found, err := conn.Query(ctx, "SELECT attname::text FROM pg_attribute WHERE attrelid = $1::regclass AND attnum > 0 ORDER BY attnum", table)
	if err != nil {
		return nil, err
	}
	return pgx.CollectRows(found, pgx.RowTo[string])
}
