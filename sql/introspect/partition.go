package introspect

import (
	"slices"
	"strconv"
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/partition"
	"datapunk/catalog/system"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/sql/bind"
	ddlbind "datapunk/sql/bind/ddl"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/sql/parser"
	"datapunk/sql/proof"
	"datapunk/types"
)

// boundText prints FOR VALUES … of a partition.
func (d printer) boundText(r *desc.Relation) string {
	b, parent := r.Bound, d.snapshot.Relation(r.Parents[0])
	list := func(values []desc.Datum) string {
		var parts []string
		for i, v := range values {
			k := &parent.Partition.Keys[min(i, len(parent.Partition.Keys)-1)]
			parts = append(parts, partition.Text(d.env.Format(), d.snapshot.Type(k.Type), v))
		}
		return "(" + strings.Join(parts, ", ") + ")"
	}
	switch {
	case b.Default:
		return "DEFAULT"
	case b.Modulus > 0:
		return "FOR VALUES WITH (modulus " + strconv.Itoa(int(b.Modulus)) + ", remainder " + strconv.Itoa(int(b.Remainder)) + ")"
	case b.From != nil:
		return "FOR VALUES FROM " + list(b.From) + " TO " + list(b.To)
	}
	return "FOR VALUES IN " + list(b.Values)
}

// partitionKey prints the key of a partitioned table: RANGE (a, lower(b)).
func (d printer) partitionKey(r *desc.Relation) (string, error) {
	var parts []string
	for _, k := range r.Partition.Keys {
		text, usual := "", types.OID(0)
		if k.Column != 0 {
			c := &r.Columns[k.Column-1]
			text, usual = d.ident(c.Name), c.Collation
		} else {
			e, err := d.expression(r, k.Expr)
			if err != nil {
				return "", err
			}
			if text, usual = e.text, e.collation; !e.call {
				text = "(" + text + ")"
			}
		}
		if k.Collation != 0 && k.Collation != usual && d.snapshot.Type(k.Type).Collatable() {
			text += " COLLATE " + d.Collation(k.Collation)
		}
		if k.OpClassName != "" {
			text += " " + d.Class(k.OpClass, k.OpClassName)
		}
		parts = append(parts, text)
	}
	return map[byte]string{'r': "RANGE", 'l': "LIST", 'h': "HASH"}[r.Partition.Strategy] + " (" + strings.Join(parts, ", ") + ")", nil
}

// partitionConstraint prints which rows a partition takes, as a condition.
func (d printer) partitionConstraint(r *desc.Relation) (string, error) {
	var all []string
	for t := r; t.Bound != nil; {
		parent := d.snapshot.Relation(t.Parents[0])
		conds, err := d.boundConds(parent, t)
		if err != nil {
			return "", err
		}
		all = append(conds, all...)
		t = parent
	}
	if len(all) == 1 {
		return all[0], nil
	}
	return joined(all, " AND "), nil
}

// KeepBounds adds a CHECK constraint for the bounds of a partition that is detached CONCURRENTLY.
func (n Inspector) KeepBounds(snapshot catalog.Snapshot, change logical.Utility) error {
	alter, ok := change.(*logical.Alter)
	if !ok {
		return nil
	}
	for _, a := range alter.Actions {
		d, ok := a.(*logical.Detach)
		if !ok || !d.Concurrently {
			continue
		}
		r := snapshot.Relation(d.Table)
		if r.Bound == nil || r.Bound.Default || r.Bound.Modulus > 0 {
			continue
		}
		p := printer{Names: Names{n.env, snapshot}}
		text, err := p.partitionConstraint(r)
		if err != nil {
			return err
		}
		sql := "ALTER TABLE " + p.qualified(r) + " ADD CHECK (" + text + ")"
		parsed, err := parser.Parse(sql)
		if err != nil {
			return err
		}
		add, err := ddlbind.New(n.env.Binder(sql, snapshot)).Bind(parsed[0].Node)
		if err != nil {
			return err
		}
		c := &add.(*logical.Alter).Actions[0].(*logical.AddConstraintAction).Constraint
		if known, err := n.implied(snapshot, r, c.Expr); err != nil {
			return err
		} else if !known {
			d.Check = c
		}
	}
	return nil
}

// implied reports whether a table's NOT NULL and valid CHECK constraints imply a stored condition.
func (n Inspector) implied(snapshot catalog.Snapshot, r *desc.Relation, condition string) (bool, error) {
	cols, b := bind.StoredColumns(r, snapshot.Type), n.env.Binder("", snapshot)
	want, err := b.Stored(condition, cols)
	if err != nil {
		return false, err
	}
	var have []expr.Expr
	for i := range cols {
		if c := &r.Columns[cols[i].Number-1]; c.NotNull {
			have = append(have, &expr.IsNull{Arg: &expr.Column{Typing: expr.Typing{T: cols[i].Type}, ID: cols[i].ID}, Not: true})
		}
	}
	for i := range r.Checks {
		if r.Checks[i].NotValid {
			continue
		}
		e, err := b.Stored(r.Checks[i].Expr, cols)
		if err != nil {
			return false, err
		}
		have = append(have, expr.Conjuncts(e)...)
	}
	return proof.Implies(n.env.Functions(snapshot).Operator, have, want), nil
}

// HashKey returns the key of a table that is partitioned by HASH.
func (n Inspector) HashKey(table types.OID) (keys []*types.Type, hashes []*function.Func, err error) {
	snapshot, err := n.env.Catalog()
	if err != nil {
		return nil, nil, err
	}
	r := snapshot.Relation(table)
	switch {
	case r == nil:
		return nil, nil, pgerr.Newf(pgerr.InternalError, "could not open relation with OID %d", table)
	case r.Partition == nil || r.Partition.Strategy != 'h':
		return nil, nil, pgerr.Newf(pgerr.InvalidParameterValue, "\"%s\" is not a hash partitioned table", r.Name)
	}
	functions := n.env.Functions(snapshot)
	for i := range r.Partition.Keys {
		k := &r.Partition.Keys[i]
		keys, hashes = append(keys, snapshot.Type(k.Type)), append(hashes, functions.Func(system.PartitionHash(k)))
	}
	return keys, hashes, nil
}

func joined(list []string, word string) string {
	if len(list) == 1 {
		return list[0]
	}
	return "(" + strings.Join(list, word) + ")"
}

// boundKey is a part of a partition key, as it stands alone and as it is compared: varchar as text.
type boundKey struct{ text, compared string }

// boundConds returns the conditions of one level.
func (d printer) boundConds(parent, r *desc.Relation) ([]string, error) {
	var keys []boundKey
	var plain []string
	for i := range parent.Partition.Keys {
		k := &parent.Partition.Keys[i]
		if k.Column != 0 {
			plain = append(plain, d.ident(parent.Columns[k.Column-1].Name))
		} else {
			e, err := d.expression(parent, k.Expr)
			if err != nil {
				return nil, err
			}
			plain = append(plain, e.text)
		}
		key := boundKey{plain[i], plain[i]}
		if types.OID(k.Type) == types.Varchar.OID {
			key.compared = "(" + key.text + ")::" + d.Type(types.Text, -1)
		}
		keys = append(keys, key)
	}
	value := func(i int, v desc.Datum) string {
		k, mod := &parent.Partition.Keys[i], int32(-1)
		if k.Column != 0 {
			mod = parent.Columns[k.Column-1].Mod
		}
		t := d.snapshot.Type(k.Type)
		text := partition.Text(d.env.Format(), t, v)
		if strings.HasPrefix(text, "'") || t == types.NumericType && mod >= 0 {
			text += "::" + d.Type(t, mod)
		}
		return text
	}
	b := r.Bound
	switch {
	case b.Modulus > 0:
		return []string{d.ident("satisfies_hash_partition") + "('" + strconv.Itoa(int(parent.OID)) + "'::" + d.ident("oid") + ", " + strconv.Itoa(int(b.Modulus)) + ", " + strconv.Itoa(int(b.Remainder)) + ", " + strings.Join(plain, ", ") + ")"}, nil
	case b.Default:
		return d.defaultConds(parent, keys, value)
	case b.From != nil:
		return append(notNull(keys), rangeConds(keys, b, value)...), nil
	}
	return listConds(keys[0], b.Values, value), nil
}

func notNull(keys []boundKey) []string {
	return sliceutil.Map(keys, func(k boundKey) string { return "(" + k.text + " IS NOT NULL)" })
}

func listConds(key boundKey, values []desc.Datum, value func(int, desc.Datum) string) []string {
	var list []string
	null := false
	for _, v := range values {
		if null = null || v.Null; !v.Null {
			list = append(list, value(0, v))
		}
	}
	cond := "(" + key.compared + " = ANY (ARRAY[" + strings.Join(list, ", ") + "]))"
	if len(list) == 1 {
		cond = "(" + key.compared + " = " + list[0] + ")"
	}
	switch {
	case null && list == nil:
		return []string{"(" + key.text + " IS NULL)"}
	case null:
		return []string{"((" + key.text + " IS NULL) OR " + cond + ")"}
	}
	return []string{"(" + key.text + " IS NOT NULL)", cond}
}

// rangeConds returns the conditions of a multicolumn range: equality on the common prefix of both bounds, then a lexicographic
// comparison.
func rangeConds(keys []boundKey, b *desc.PartitionBound, value func(int, desc.Datum) string) []string {
	var out []string
	first := 0
	for first < len(keys) && b.From[first].Edge == 0 && b.To[first].Edge == 0 && string(b.From[first].Value) == string(b.To[first].Value) {
		out = append(out, "("+keys[first].compared+" = "+value(first, b.From[first])+")")
		first++
	}
	end := func(list []desc.Datum, strict, last string, open int8) {
		var arms []string
		for at := first; at < len(keys) && list[at].Edge == 0; at++ {
			var arm []string
			for k := first; k < at; k++ {
				arm = append(arm, "("+keys[k].compared+" = "+value(k, list[k])+")")
			}
			op, final := strict, at == len(keys)-1
			if final {
				op = last
			} else if next := list[at+1].Edge; next != 0 {
				final = true
				if next == open {
					op = strict + "="
				}
			}
			arm = append(arm, "("+keys[at].compared+" "+op+" "+value(at, list[at])+")")
			arms = append(arms, joined(arm, " AND "))
			if final {
				break
			}
		}
		if arms != nil {
			out = append(out, joined(arms, " OR "))
		}
	}
	end(b.From, ">", ">=", -1)
	end(b.To, "<", "<", 1)
	return out
}

// defaultConds returns the condition of a default partition: none of the others.
func (d printer) defaultConds(parent *desc.Relation, keys []boundKey, value func(int, desc.Datum) string) ([]string, error) {
	var arms []string
	var values []desc.Datum
	for _, oid := range partition.Of(d.snapshot, parent).Order() {
		b := d.snapshot.Relation(oid).Bound
		if b.From != nil {
			arms = append(arms, joined(rangeConds(keys, b, value), " AND "))
		}
		values = append(values, b.Values...)
	}
	switch {
	case arms != nil:
		return []string{"(NOT " + joined(append(notNull(keys), joined(arms, " OR ")), " AND ") + ")"}, nil
	case values != nil:
		return []string{"(NOT " + joined(listConds(keys[0], values, value), " AND ") + ")"}, nil
	}
	return nil, nil
}

// PartitionTree lists a partitioned table with its partitions, as pg_partition_tree does.
func PartitionTree(c catalog.Snapshot, oid types.OID) [][]any {
	root := c.Relation(oid)
	if root == nil || !partitioned(root) {
		return nil
	}
	var list [][]any
	level := map[types.OID]int32{root.OID: 0}
	for _, r := range system.PartitionFamily(c, root) {
		row := []any{r.OID, nil, r.Partition == nil && !(r.Index != nil && c.Relation(r.Index.Table).Partition != nil), int32(0)}
		if parent := system.PartitionParent(c, r); parent != nil {
			row[1] = parent.OID
			if n, ok := level[parent.OID]; ok && r != root {
				level[r.OID] = n + 1
			}
		}
		row[3] = level[r.OID]
		list = append(list, row)
	}
	return list
}

func partitioned(r *desc.Relation) bool {
	return r.Partition != nil || r.Bound != nil || r.Index != nil && (r.Index.Parent != 0 || r.Kind == desc.Index)
}

// PartitionAncestors lists a partition and the tables or indexes above it.
func PartitionAncestors(c catalog.Snapshot, oid types.OID) []types.OID {
	var out []types.OID
	for r := c.Relation(oid); r != nil && partitioned(r); r = system.PartitionParent(c, r) {
		out = append(out, r.OID)
	}
	if len(out) == 1 && c.Relation(out[0]).Index != nil && len(system.IndexParts(c, c.Relation(out[0]))) == 0 {
		return nil
	}
	return slices.Clip(out)
}
