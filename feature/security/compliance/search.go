package compliance

import (
	"encoding/json"
	"slices"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/internal/textutil"
	"datapunk/types"
)

// maxKeyBytes limits the keys that one search keeps in memory.
const maxKeyBytes = 64 << 20

// search finds a subject's rows. It follows links until they yield no new keys, so it ends on cycles.
type search struct {
	*graph
	// shared says what to do with rows that also belong to another subject: include, exclude, or "" for an error.
	shared string
	// erasing locks the rows that can be referred to, and stops at links that detach.
	erasing bool
	// repeating lets the search begin without the subject's row, and absent is set if it has.
	repeating, absent bool
	bytes             int
}

// run searches from the row with a primary key.
func (x *search) run(key string) error {
	if !slices.Contains([]string{"", "include", "exclude"}, x.shared) {
		return pgerr.New(pgerr.InvalidParameterValue, "shared must be 'include' or 'exclude'")
	}
	if err := x.start(key); err != nil {
		return err
	}
	for more := true; more; {
		more = false
		for _, t := range x.tables {
			for _, l := range t.parents {
				if l.done == len(l.values) || t == x.tables[0] && l != x.seed || l.detaches && x.erasing {
					continue
				}
				if err := x.follow(l); err != nil {
					return err
				}
				more = true
			}
		}
	}
	for _, t := range x.tables {
		for _, l := range t.parents {
			if err := x.checkUnlinked(l); err != nil {
				return err
			}
		}
	}
	return nil
}

// checkUnlinked fails if a relative of a link's table has the subject's keys without the constraint, since the search would miss those rows.
func (g *graph) checkUnlinked(l *link) error {
	relatives := g.unlinked(l)
	if l.values == nil || len(relatives) == 0 {
		return nil
	}
	whole, args := *l, g.arguments()
	whole.declaredOn = l.child.Relation
	rows := g.matches(&whole, "t", args.add(l.values)) + " AND " + storedIn("t", relatives)
	row, err := firstRow(g.s, "SELECT pg_catalog.min(t.tableoid::pg_catalog.int8) FROM "+l.child.name+" t WHERE "+rows, *args...)
	if err != nil || row[0] == nil {
		return err
	}
	name := ext.QualifiedName(g.catalog, g.catalog.Relation(types.OID(row.Int(0))))
	return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "table %s has rows with the subject's key, but lacks constraint \"%s\"", name, l.name).
		WithHint("Add a foreign key on its column %s, which may be NOT VALID.", strings.Join(l.columns, ", "))
}

// start makes the seed, and checks that the subject exists.
func (x *search) start(key string) error {
	t := x.tables[0]
	at := slices.IndexFunc(t.Uniques, func(u desc.Unique) bool { return u.Primary })
	if at < 0 {
		return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "table \"%s\" has no primary key", t.Name)
	}
	primary := t.Uniques[at]
	columns := columnNames(t.Relation, primary.Columns)
	values, err := parseKey(key, columns)
	if err != nil {
		return err
	}
	x.seed = &link{name: primary.Name, child: t, declaredOn: t.Relation, target: t.Relation, columns: columns, keys: columns,
		values: []string{textutil.JSON(values)}, filter: "true"}
	t.parents = append(t.parents, x.seed)
	if err := x.describe(x.seed, primary.OID); err != nil {
		return err
	}
	n, err := x.count(t, x.matches(x.seed, "t", "$1"), x.arguments())
	if err != nil || n > 0 {
		return err
	}
	for _, l := range t.children {
		if !x.repeating || !l.implied || l.child == t || !slices.Equal(l.keys, columns) {
			continue
		}
		if n, err := x.count(l.child, x.matches(l, "t", "$1"), x.arguments()); err != nil {
			return err
		} else if n > 0 {
			l.values, x.absent = x.seed.values, true
		}
	}
	if !x.absent {
		return pgerr.Newf(pgerr.NoDataFound, "table \"%s\" has no row with this key", t.Name)
	}
	return nil
}

// parseKey returns the texts of a key's columns. A composite key is a JSON object.
func parseKey(key string, columns []string) (values []string, _ error) {
	if len(columns) == 1 {
		return []string{key}, nil
	}
	var fields map[string]json.RawMessage
	err := json.Unmarshal([]byte(key), &fields)
	for _, column := range columns {
		text := string(fields[column])
		if err != nil || len(fields) != len(columns) || text == "" || text == "null" || text[0] == '"' && json.Unmarshal(fields[column], &text) != nil {
			return nil, pgerr.Newf(pgerr.InvalidParameterValue, "key must be a JSON object with the fields %s", strings.Join(columns, ", "))
		}
		values = append(values, text)
	}
	return values, nil
}

func (g *graph) count(t *table, condition string, args *arguments) (int64, error) {
	row, err := firstRow(g.s, "SELECT pg_catalog.count(*) FROM "+t.scan+" t WHERE "+condition, *args...)
	if err != nil {
		return 0, err
	}
	return row.Int(0), nil
}

// follow reads the rows that refer to a link's new values, and passes their keys on.
func (x *search) follow(l *link) error {
	t, args := l.child, x.arguments()
	condition := x.matches(l, "t", args.add(l.values[l.done:]))
	l.done = len(l.values)
	if err := x.separate(l, condition, args); err != nil || t.children == nil {
		return err
	}
	keys := sliceutil.Map(t.children, func(c *link) string {
		texts := sliceutil.Map(c.keys, func(name string) string { return "t." + ext.QuoteName(name) + "::pg_catalog.text" })
		return "CASE WHEN " + x.within("t", c.target) + " THEN pg_catalog.to_json(ARRAY[" + strings.Join(texts, ` COLLATE "C", `) + "]) END"
	})
	sql := "SELECT " + strings.Join(keys, ", ") + " FROM " + t.scan + " t WHERE " + condition + " AND " + l.filter
	if x.erasing {
		sql += " FOR UPDATE OF t"
	}
	_, err := x.s.Run(ext.Query{SQL: sql, Args: *args, Each: func(r ext.Row) error {
		for i, c := range t.children {
			if key := r.Text(i); key != "" && !c.seen[key] {
				c.seen[key], c.values, x.bytes = true, append(c.values, key), x.bytes+len(key)+48
			}
		}
		if x.bytes > maxKeyBytes {
			return pgerr.Newf(pgerr.ProgramLimitExceeded, "the keys of the subject's rows need more than %d MB", maxKeyBytes>>20)
		}
		return nil
	}})
	return err
}

// separate sets a link's filter, which keeps the rows of other subjects out.
func (x *search) separate(l *link, condition string, args *arguments) error {
	if l == x.seed {
		return nil
	}
	l.filter, x.terms = "true", 0
	other := x.refersToOther("t", l, l.child)
	switch {
	case x.terms > maxTerms:
		return pgerr.Newf(pgerr.StatementTooComplex, "too many paths of foreign keys lead to table %s", l.child.name)
	case other == "":
	case x.shared == "exclude", l.parent != x.tables[0] && len(x.direct(l.child)) > 0: // a direct link finds the row if it is the subject's too
		l.filter = "NOT " + other
	case x.shared == "":
		if n, err := x.count(l.child, condition+" AND "+other, args); err != nil || n == 0 {
			return err
		}
		return pgerr.Newf(pgerr.DependentObjectsStillExist, "table %s has rows that also belong to another subject", l.child.name).
			WithHint("Pass shared => 'include' to treat them as this subject's, or 'exclude' to treat them as the other's.")
	}
	return nil
}

// owned returns disjoint conditions, which together select the subject's rows of a table. Each can use its own index.
func (g *graph) owned(t *table, args *arguments) (conditions []string) {
	earlier := ""
	for _, l := range t.parents {
		if l.filter != "" {
			own := g.matches(l, "t", args.add(l.values)) + " AND " + l.filter
			conditions, earlier = append(conditions, own+earlier), earlier+" AND NOT ("+own+")"
		}
	}
	return conditions
}

// foreign returns the condition for the rows of others that refer to the subject's by a link.
func (g *graph) foreign(l *link, args *arguments) string {
	condition := g.matches(l, "t", args.add(l.values))
	for _, own := range l.child.parents {
		if own.filter != "" {
			condition += " AND NOT (" + g.matches(own, "t", args.add(own.values)) + " AND " + own.filter + ")"
		}
	}
	return condition
}

// references counts those rows for each link, and calls found if there are any.
func (g *graph) references(found func(*link, int64) error) (map[string]int64, error) {
	counts := map[string]int64{}
	for _, t := range g.tables {
		for _, l := range t.parents {
			if l.values == nil || l.filter == "true" {
				continue
			}
			args := g.arguments()
			n, err := g.count(t, g.foreign(l, args), args)
			if n > 0 {
				counts[t.name+"("+strings.Join(l.columns, ", ")+")"] += n
				err = found(l, n)
			}
			if err != nil {
				return nil, err
			}
		}
	}
	return counts, nil
}
