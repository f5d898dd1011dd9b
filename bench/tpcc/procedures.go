package main

import (
	"cmp"
	"slices"
)

// The methods in this file draw the arguments of the functions in procedures.sql.

func (t *terminal) newOrderArguments() []any {
	lines, _ := t.drawLines()
	slices.SortFunc(lines, func(a, b line) int { return cmp.Or(a.supply-b.supply, a.item-b.item) })
	var items, suppliers, quantities []int
	for _, l := range lines {
		items, suppliers, quantities = append(items, l.item), append(suppliers, l.supply), append(quantities, l.quantity)
	}
	return []any{t.warehouse, t.between(1, districts), t.customer(), items, suppliers, quantities}
}

func (t *terminal) paymentArguments() []any {
	district, from, fromDistrict, amount := t.drawPayment()
	id, name := t.drawCustomer()
	return []any{t.warehouse, district, from, fromDistrict, id, name, amount}
}

func (t *terminal) orderStatusArguments() []any {
	id, name := t.drawCustomer()
	return []any{t.warehouse, t.between(1, districts), id, name}
}

func (t *terminal) deliveryArguments() []any { return []any{t.warehouse, t.between(1, 10)} }

func (t *terminal) stockLevelArguments() []any {
	return []any{t.warehouse, t.between(1, districts), t.between(10, 20)}
}
