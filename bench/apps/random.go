package main

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
)

// Random questions over the tables of schema.sql, put together as an application's code or a person with a query builder would:
// joins along the links, conditions of every form, subqueries, pages, groups. Nobody has looked at their plans before.

// tables are the columns that questions name, and what to compare them with: numbers up to some, or one of a few texts.
var tables = map[string][]column{
	"tenant":       {{"id", 2000, nil}, {"plan", 0, words("large", "paid", "free")}},
	"person":       {{"id", 50000, nil}, {"tenant", 2000, nil}, {"name", 0, words("Ada Ben", "Cleo Dan", "Eve Finn")}, {"email", 0, words("p17@example.org", "p4711@example.org")}, {"created", 0, days}, {"born", 0, words("1980-05-17")}},
	"product":      {{"id", 20000, nil}, {"category", 100, nil}, {"price", 500, nil}, {"stock", 50, nil}, {"name", 0, words("product 7", "product 1234")}},
	"orders":       {{"id", 300000, nil}, {"person", 50000, nil}, {"tenant", 2000, nil}, {"status", 0, words("new", "open", "done", "cancelled")}, {"total", 1000, nil}, {"placed", 0, days}},
	"line":         {{"order_id", 300000, nil}, {"nr", 5, nil}, {"product", 20000, nil}, {"amount", 4, nil}, {"price", 90, nil}},
	"ticket":       {{"id", 200000, nil}, {"tenant", 2000, nil}, {"person", 50000, nil}, {"assignee", 90, nil}, {"state", 0, words("open", "waiting", "closed")}, {"opened", 0, days}},
	"comment":      {{"id", 400000, nil}, {"ticket", 200000, nil}, {"author", 90, nil}, {"written", 0, days}},
	"label":        {{"id", 200, nil}, {"word", 0, words("label7", "label42")}},
	"ticket_label": {{"ticket", 200000, nil}, {"label", 200, nil}},
	"event":        {{"id", 600000, nil}, {"tenant", 2000, nil}, {"kind", 0, words("view", "buy", "login")}, {"at", 0, days}, {"person", 50000, nil}},
	"order_totals": {{"person", 50000, nil}, {"n", 20, nil}, {"spent", 5000, nil}},
	"latest_order": {{"person", 50000, nil}, {"id", 300000, nil}, {"total", 1000, nil}},
}

// links are the columns by which tables are joined.
var links = strings.Fields(`person.tenant=tenant.id orders.person=person.id line.order_id=orders.id line.product=product.id ticket.person=person.id
	ticket.tenant=tenant.id comment.ticket=ticket.id ticket_label.ticket=ticket.id ticket_label.label=label.id event.person=person.id
	event.tenant=tenant.id order_totals.person=person.id latest_order.person=person.id latest_order.id=line.order_id`)

type column struct {
	name  string
	most  int
	texts []string
}

func words(list ...string) []string { return list }

var days = words("2024-02-29", "2024-07-01", "2024-11-11")

// asker makes questions.
type asker struct {
	*rand.Rand
	used int // names of tables
}

// named is a table under a name of its own.
type named struct{ name, table string }

func (a *asker) one(list ...string) string { return list[a.IntN(len(list))] }

func (a *asker) named(table string) named {
	a.used++
	return named{fmt.Sprintf("x%d", a.used), table}
}

// column is any column of a table, and a value for it.
func (a *asker) column(t named) (name, value string) {
	c := tables[t.table][a.IntN(len(tables[t.table]))]
	if c.most > 0 {
		return t.name + "." + c.name, fmt.Sprint(1 + a.IntN(c.most))
	}
	return t.name + "." + c.name, "'" + a.one(c.texts...) + "'"
}

// linked is a table that a link leads to, and the condition for it.
func (a *asker) linked(t named) (other named, on string) {
	for _, i := range a.Perm(len(links)) {
		left, right, _ := strings.Cut(links[i], "=")
		for range 2 {
			if from, column, _ := strings.Cut(left, "."); from == t.table {
				table, key, _ := strings.Cut(right, ".")
				other = a.named(table)
				return other, fmt.Sprintf("%s.%s = %s.%s", other.name, key, t.name, column)
			}
			left, right = right, left
		}
	}
	panic("nothing leads to " + t.table)
}

// condition is one on a table, with subqueries no deeper than most.
func (a *asker) condition(t named, most int) string {
	name, value := a.column(t)
	switch n := a.IntN(20); {
	case n < 9:
		return name + " = " + value
	case n < 12:
		return name + a.one(" < ", " > ", " >= ") + value
	case n == 12:
		return fmt.Sprintf("(%s = %s or %s)", name, value, a.condition(t, 0))
	case n == 13:
		return name + a.one(" is null", " is not null")
	case n == 14:
		return fmt.Sprintf("%s in (%s, %s)", name, value, value)
	case most > 0:
		other, on := a.linked(t)
		if a.IntN(3) > 0 {
			on += " and " + a.condition(other, most-1)
		}
		switch a.IntN(4) {
		case 0:
			return fmt.Sprintf("(select count(*) from %s %s where %s) > 1", other.table, other.name, on)
		case 1:
			return fmt.Sprintf("not exists (select from %s %s where %s)", other.table, other.name, on)
		case 2:
			on, rest, _ := strings.Cut(on, " and ")
			key, outer, _ := strings.Cut(on, " = ")
			rest = cmp.Or(rest, "true")
			return fmt.Sprintf("%s in (select %s from %s %s where %s)", outer, key, other.table, other.name, rest)
		}
		return fmt.Sprintf("exists (select from %s %s where %s)", other.table, other.name, on)
	}
	return name + " = " + value
}

// question is a statement whose rows have one order.
func (a *asker) question() string {
	a.used = 0
	all := slices.Collect(maps.Keys(tables))
	slices.Sort(all)
	list := []named{a.named(a.one(all...))}
	from := list[0].table + " " + list[0].name
	for range a.IntN(4) {
		t, on := a.linked(list[a.IntN(len(list))])
		from += fmt.Sprintf(" %s %s %s on %s", a.one("join", "join", "left join"), t.table, t.name, on)
		list = append(list, t)
	}
	where := " where true"
	for range 1 + a.IntN(3) {
		where += " and " + a.condition(list[a.IntN(len(list))], 2)
	}
	any := func() string {
		name, _ := a.column(list[a.IntN(len(list))])
		return name
	}
	switch a.IntN(4) {
	case 0:
		return fmt.Sprintf("select count(*), count(distinct %s) from %s%s", any(), from, where)
	case 1:
		return fmt.Sprintf("select %s, count(*) from %s%s group by 1 order by 2 desc, 1 limit 20", any(), from, where)
	case 2:
		return fmt.Sprintf("select distinct %s, %s, %s from %s%s order by 1, 2, 3 limit 20", any(), any(), any(), from, where)
	}
	key := any() // rows that agree in it may come in any order, so it is all that is shown
	return fmt.Sprintf("select %s from %s%s order by 1%s limit %s", key, from, where, a.one("", " desc"), a.one("1", "20", "20 offset 40"))
}

// questions are those of a seed.
func questions(seed uint64, n int) (list []string) {
	a := &asker{Rand: rand.New(rand.NewPCG(seed, 0))}
	for range n {
		list = append(list, a.question())
	}
	return list
}
