package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"datapunk/internal/sliceutil"
)

// terminal is one client, who works for one warehouse. Its statements are prepared when they first run.
type terminal struct {
	random
	warehouse  int
	warehouses int
}

type transaction struct {
	name      string // also that of its function in procedures.sql
	weight    int    // percent of the mix (5.2.3)
	run       func(t *terminal, ctx context.Context, tx pgx.Tx) error
	arguments func(t *terminal) []any
}

var mix = []transaction{
	{"new_order", 45, (*terminal).newOrder, (*terminal).newOrderArguments},
	{"payment", 43, (*terminal).payment, (*terminal).paymentArguments},
	{"order_status", 4, (*terminal).orderStatus, (*terminal).orderStatusArguments},
	{"delivery", 4, (*terminal).delivery, (*terminal).deliveryArguments},
	{"stock_level", 4, (*terminal).stockLevel, (*terminal).stockLevelArguments},
}

// perform runs one transaction, as single statements or as a call of its function.
func (t *terminal) perform(ctx context.Context, conn *pgx.Conn, m transaction) error {
	if !*procedures {
		return pgx.BeginFunc(ctx, conn, func(tx pgx.Tx) error { return m.run(t, ctx, tx) })
	}
	args := m.arguments(t)
	_, err := conn.Exec(ctx, "SELECT * FROM "+m.name+"("+list(len(args), 1, 0, "")+")", args...)
	if e, ok := errors.AsType[*pgconn.PgError](err); ok && e.Code == "P0002" && m.name == "new_order" && slices.Contains(args[3].([]int), items+1) {
		return errUnused
	}
	return err
}

func (t *terminal) choose() int {
	n := t.IntN(100)
	for i, m := range mix {
		if n -= m.weight; n < 0 {
			return i
		}
	}
	panic("the mix has less than 100 percent")
}

// errUnused is the error of a user who orders an item that is not there (2.4.1.4): one order in a hundred, rolled back.
var errUnused = errors.New("item number is not valid")

type line struct {
	item, supply, quantity int
	price                  float64
	info                   string
}

// drawLines draws the five to fifteen lines of an order. local is 1 if the home warehouse supplies them all.
func (t *terminal) drawLines() (lines []line, local int) {
	lines, local = make([]line, t.between(5, 15)), 1
	for i := range lines {
		lines[i] = line{item: t.item(), supply: t.warehouse, quantity: t.between(1, 10)}
		if t.percent(1) {
			if lines[i].supply = t.other(); lines[i].supply != t.warehouse {
				local = 0
			}
		}
	}
	if t.percent(1) {
		lines[len(lines)-1].item = items + 1
	}
	return lines, local
}

// newOrder enters an order (2.4).
func (t *terminal) newOrder(ctx context.Context, tx pgx.Tx) error {
	district, customer := t.between(1, districts), t.customer()
	lines, local := t.drawLines()
	var discount, warehouseTax, districtTax float64
	var last, credit string
	if err := tx.QueryRow(ctx, "SELECT c_discount, c_last, c_credit, w_tax FROM customer JOIN warehouse ON w_id = c_w_id WHERE w_id = $1 AND c_d_id = $2 AND c_id = $3",
		t.warehouse, district, customer).Scan(&discount, &last, &credit, &warehouseTax); err != nil {
		return err
	}
	var order int
	if err := tx.QueryRow(ctx, "SELECT d_next_o_id, d_tax FROM district WHERE d_w_id = $1 AND d_id = $2 FOR UPDATE", t.warehouse, district).Scan(&order, &districtTax); err != nil {
		return err
	}
	if _, err := tx.Exec(ctx, "UPDATE district SET d_next_o_id = $3 WHERE d_w_id = $1 AND d_id = $2", t.warehouse, district, order+1); err != nil {
		return err
	}
	if _, err := tx.Exec(ctx, "INSERT INTO orders VALUES ($1, $2, $3, $4, localtimestamp, NULL, $5, $6)", t.warehouse, district, order, customer, len(lines), local); err != nil {
		return err
	}
	if _, err := tx.Exec(ctx, "INSERT INTO new_order VALUES ($1, $2, $3)", t.warehouse, district, order); err != nil {
		return err
	}
	if err := t.prices(ctx, tx, lines); err != nil {
		return err
	}
	if err := t.take(ctx, tx, district, lines); err != nil {
		return err
	}
	args := []any{t.warehouse, district, order}
	for i, l := range lines {
		args = append(args, i+1, l.item, l.supply, l.quantity, math.Round(l.price*float64(l.quantity)*100)/100, l.info)
	}
	_, err := tx.Exec(ctx, "INSERT INTO order_line (ol_w_id, ol_d_id, ol_o_id, ol_number, ol_i_id, ol_supply_w_id, ol_quantity, ol_amount, ol_dist_info) VALUES "+
		list(len(lines), 6, 3, "$1, $2, $3, "), args...)
	return err
}

// prices looks up what the lines' items cost.
func (t *terminal) prices(ctx context.Context, tx pgx.Tx, lines []line) error {
	args := sliceutil.Map(lines, func(l line) any { return l.item })
	rows, err := tx.Query(ctx, "SELECT i_id, i_price, i_name, i_data FROM item WHERE i_id IN ("+list(len(lines), 1, 0, "")+")", args...)
	if err != nil {
		return err
	}
	prices := map[int]float64{}
	var id int
	var price float64
	var name, data string
	if _, err := pgx.ForEachRow(rows, []any{&id, &price, &name, &data}, func() error { prices[id] = price; return nil }); err != nil {
		return err
	}
	for i, l := range lines {
		if lines[i].price = prices[l.item]; lines[i].price == 0 {
			return errUnused
		}
	}
	return nil
}

// take takes the lines out of the stock, in the order of keys so that two orders never wait for each other.
func (t *terminal) take(ctx context.Context, tx pgx.Tx, district int, lines []line) error {
	type key struct{ supply, item int }
	type stock struct {
		quantity int
		info     string
	}
	var args []any
	for _, l := range lines {
		args = append(args, l.supply, l.item)
	}
	rows, err := tx.Query(ctx, fmt.Sprintf("SELECT s_w_id, s_i_id, s_quantity, s_data, s_dist_%02d FROM stock WHERE (s_w_id, s_i_id) IN (%s) ORDER BY s_w_id, s_i_id FOR UPDATE",
		district, list(len(lines), 2, 0, "")), args...)
	if err != nil {
		return err
	}
	stocks := map[key]stock{}
	var k key
	var s stock
	var data string
	if _, err := pgx.ForEachRow(rows, []any{&k.supply, &k.item, &s.quantity, &data, &s.info}, func() error { stocks[k] = s; return nil }); err != nil {
		return err
	}
	for i, l := range lines {
		k := key{l.supply, l.item}
		s := stocks[k]
		if s.quantity -= l.quantity; s.quantity < 10 {
			s.quantity += 91
		}
		stocks[k], lines[i].info = s, s.info
		remote := 0
		if l.supply != t.warehouse {
			remote = 1
		}
		if _, err := tx.Exec(ctx, "UPDATE stock SET s_quantity = $3, s_ytd = s_ytd + $4, s_order_cnt = s_order_cnt + 1, s_remote_cnt = s_remote_cnt + $5 WHERE s_w_id = $1 AND s_i_id = $2",
			l.supply, l.item, s.quantity, l.quantity, remote); err != nil {
			return err
		}
	}
	return nil
}

// drawPayment draws a payment. One in seven is by a customer of another warehouse.
func (t *terminal) drawPayment() (district, from, fromDistrict int, amount float64) {
	district, amount = t.between(1, districts), float64(t.between(100, 500000))/100
	if t.percent(15) {
		return district, t.other(), t.between(1, districts), amount
	}
	return district, t.warehouse, district, amount
}

// payment books what a customer pays (2.5).
func (t *terminal) payment(ctx context.Context, tx pgx.Tx) error {
	district, from, fromDistrict, amount := t.drawPayment()
	var name, districtName string
	var street [2]string
	var city, state, zip string
	address := []any{&street[0], &street[1], &city, &state, &zip}
	if err := tx.QueryRow(ctx, "UPDATE warehouse SET w_ytd = w_ytd + $2 WHERE w_id = $1 RETURNING w_name, w_street_1, w_street_2, w_city, w_state, w_zip",
		t.warehouse, amount).Scan(append([]any{&name}, address...)...); err != nil {
		return err
	}
	if err := tx.QueryRow(ctx, "UPDATE district SET d_ytd = d_ytd + $3 WHERE d_w_id = $1 AND d_id = $2 RETURNING d_name, d_street_1, d_street_2, d_city, d_state, d_zip",
		t.warehouse, district, amount).Scan(append([]any{&districtName}, address...)...); err != nil {
		return err
	}
	customer, err := t.find(ctx, tx, from, fromDistrict)
	if err != nil {
		return err
	}
	var credit string
	if err := tx.QueryRow(ctx, `UPDATE customer SET c_balance = c_balance - $4, c_ytd_payment = c_ytd_payment + $4, c_payment_cnt = c_payment_cnt + 1
WHERE c_w_id = $1 AND c_d_id = $2 AND c_id = $3 RETURNING c_credit`, from, fromDistrict, customer, amount).Scan(&credit); err != nil {
		return err
	}
	if credit == "BC" {
		note := fmt.Sprintf("%d %d %d %d %d %.2f|", customer, fromDistrict, from, district, t.warehouse, amount)
		if _, err := tx.Exec(ctx, "UPDATE customer SET c_data = left($4::text || c_data, 500) WHERE c_w_id = $1 AND c_d_id = $2 AND c_id = $3",
			from, fromDistrict, customer, note); err != nil {
			return err
		}
	}
	_, err = tx.Exec(ctx, "INSERT INTO history VALUES ($1, $2, $3, $4, $5, localtimestamp, $6, $7)",
		from, fromDistrict, customer, t.warehouse, district, amount, name+"    "+districtName)
	return err
}

// drawCustomer draws a customer's id or, three times in five, a last name.
func (t *terminal) drawCustomer() (id int, name string) {
	if !t.percent(60) {
		return t.customer(), ""
	}
	return 0, lastName(t.uneven(255, runNameC, 0, 999))
}

// find draws a customer. Of those with the same last name, it returns the one in the middle.
func (t *terminal) find(ctx context.Context, tx pgx.Tx, warehouse, district int) (int, error) {
	id, name := t.drawCustomer()
	if name == "" {
		return id, nil
	}
	rows, err := tx.Query(ctx, "SELECT c_id FROM customer WHERE c_w_id = $1 AND c_d_id = $2 AND c_last = $3 ORDER BY c_first", warehouse, district, name)
	if err != nil {
		return 0, err
	}
	found, err := pgx.CollectRows(rows, pgx.RowTo[int])
	if err != nil {
		return 0, err
	}
	return found[(len(found)-1)/2], nil
}

// orderStatus shows a customer's last order (2.6).
func (t *terminal) orderStatus(ctx context.Context, tx pgx.Tx) error {
	district := t.between(1, districts)
	customer, err := t.find(ctx, tx, t.warehouse, district)
	if err != nil {
		return err
	}
	if _, err := tx.Exec(ctx, "SELECT c_balance, c_first, c_middle, c_last FROM customer WHERE c_w_id = $1 AND c_d_id = $2 AND c_id = $3", t.warehouse, district, customer); err != nil {
		return err
	}
	var order int
	if err := tx.QueryRow(ctx, "SELECT o_id FROM orders WHERE o_w_id = $1 AND o_d_id = $2 AND o_c_id = $3 ORDER BY o_id DESC LIMIT 1",
		t.warehouse, district, customer).Scan(&order); err != nil {
		return err
	}
	_, err = tx.Exec(ctx, "SELECT ol_i_id, ol_supply_w_id, ol_quantity, ol_amount, ol_delivery_d FROM order_line WHERE ol_w_id = $1 AND ol_d_id = $2 AND ol_o_id = $3",
		t.warehouse, district, order)
	return err
}

// delivery delivers the oldest order of each district that has one (2.7).
func (t *terminal) delivery(ctx context.Context, tx pgx.Tx) error {
	carrier := t.between(1, 10)
	for district := 1; district <= districts; district++ {
		var order, customer int
		err := tx.QueryRow(ctx, "SELECT no_o_id FROM new_order WHERE no_w_id = $1 AND no_d_id = $2 ORDER BY no_o_id LIMIT 1 FOR UPDATE", t.warehouse, district).Scan(&order)
		if errors.Is(err, pgx.ErrNoRows) {
			continue
		} else if err != nil {
			return err
		}
		if _, err := tx.Exec(ctx, "DELETE FROM new_order WHERE no_w_id = $1 AND no_d_id = $2 AND no_o_id = $3", t.warehouse, district, order); err != nil {
			return err
		}
		if err := tx.QueryRow(ctx, "UPDATE orders SET o_carrier_id = $4 WHERE o_w_id = $1 AND o_d_id = $2 AND o_id = $3 RETURNING o_c_id",
			t.warehouse, district, order, carrier).Scan(&customer); err != nil {
			return err
		}
		if _, err := tx.Exec(ctx, "UPDATE order_line SET ol_delivery_d = localtimestamp WHERE ol_w_id = $1 AND ol_d_id = $2 AND ol_o_id = $3", t.warehouse, district, order); err != nil {
			return err
		}
		if _, err := tx.Exec(ctx, `UPDATE customer SET c_delivery_cnt = c_delivery_cnt + 1,
c_balance = c_balance + (SELECT sum(ol_amount) FROM order_line WHERE ol_w_id = $1 AND ol_d_id = $2 AND ol_o_id = $4)
WHERE c_w_id = $1 AND c_d_id = $2 AND c_id = $3`, t.warehouse, district, customer, order); err != nil {
			return err
		}
	}
	return nil
}

// stockLevel counts the items of a district's last twenty orders that run out (2.8).
func (t *terminal) stockLevel(ctx context.Context, tx pgx.Tx) error {
	district := t.between(1, districts)
	var next, low int
	if err := tx.QueryRow(ctx, "SELECT d_next_o_id FROM district WHERE d_w_id = $1 AND d_id = $2", t.warehouse, district).Scan(&next); err != nil {
		return err
	}
	return tx.QueryRow(ctx, `SELECT count(DISTINCT s_i_id) FROM order_line JOIN stock ON s_w_id = ol_w_id AND s_i_id = ol_i_id
WHERE ol_w_id = $1 AND ol_d_id = $2 AND ol_o_id >= $3 AND ol_o_id < $4 AND s_quantity < $5`, t.warehouse, district, next-20, next, t.between(10, 20)).Scan(&low)
}

// other is another warehouse than one's own, if there is one.
func (t *terminal) other() int {
	if t.warehouses == 1 {
		return t.warehouse
	}
	return (t.warehouse+t.IntN(t.warehouses-1))%t.warehouses + 1
}

// list writes n groups of parameters after the first `before`, each with a prefix; groups of one have no parentheses.
func list(n, size, before int, prefix string) string {
	var groups []string
	for range n {
		var one []string
		for range size {
			before++
			one = append(one, fmt.Sprintf("$%d", before))
		}
		groups = append(groups, prefix+strings.Join(one, ", "))
	}
	if size > 1 {
		for i, g := range groups {
			groups[i] = "(" + g + ")"
		}
	}
	return strings.Join(slices.Clip(groups), ", ")
}
