package introspect

import (
	"strings"

	"datapunk/catalog/desc"
	"datapunk/sql/bind"
	"datapunk/sql/deparse"
	"datapunk/sql/expr"
)

// userTrigger prints a trigger as CREATE TRIGGER makes it (pg_get_triggerdef).
func (d printer) userTrigger(t *desc.TriggerDef) (string, error) {
	r := d.snapshot.Relation(t.Table)
	var b strings.Builder
	b.WriteString("CREATE ")
	if t.Constraint != 0 {
		b.WriteString("CONSTRAINT ")
	}
	b.WriteString("TRIGGER " + d.ident(t.Name) + " ")
	switch {
	case t.Type&desc.Before != 0:
		b.WriteString("BEFORE")
	case t.Type&desc.InsteadOf != 0:
		b.WriteString("INSTEAD OF")
	default:
		b.WriteString("AFTER")
	}
	word := " "
	for _, e := range []struct {
		on   desc.Fires
		name string
	}{{desc.OnInsert, "INSERT"}, {desc.OnDelete, "DELETE"}, {desc.OnUpdate, "UPDATE"}, {desc.OnTruncate, "TRUNCATE"}} {
		if t.Type&e.on == 0 {
			continue
		}
		b.WriteString(word + e.name)
		if word = " OR "; e.on == desc.OnUpdate && len(t.Columns) > 0 {
			b.WriteString(" OF " + d.columnNames(r, t.Columns))
		}
	}
	b.WriteString(" ON ")
	if d.pretty {
		b.WriteString(d.Relation(r))
	} else {
		b.WriteString(d.qualified(r))
	}
	if t.Constraint != 0 {
		if t.From != 0 {
			b.WriteString(" FROM " + d.Relation(d.snapshot.Relation(t.From)))
		}
		if !t.Deferrable {
			b.WriteString(" NOT")
		}
		b.WriteString(" DEFERRABLE INITIALLY ")
		if t.Deferred {
			b.WriteString("DEFERRED")
		} else {
			b.WriteString("IMMEDIATE")
		}
	}
	if t.OldTable != "" || t.NewTable != "" {
		b.WriteString(" REFERENCING")
		if t.OldTable != "" {
			b.WriteString(" OLD TABLE AS " + d.ident(t.OldTable))
		}
		if t.NewTable != "" {
			b.WriteString(" NEW TABLE AS " + d.ident(t.NewTable))
		}
	}
	if t.Type&desc.ForRow != 0 {
		b.WriteString(" FOR EACH ROW")
	} else {
		b.WriteString(" FOR EACH STATEMENT")
	}
	if t.When != "" {
		text, err := d.condition(r, t)
		if err != nil {
			return "", err
		}
		b.WriteString(" WHEN (" + text + ")")
	}
	f := d.env.Functions(d.snapshot).Func(t.Function)
	b.WriteString(" EXECUTE FUNCTION " + d.Function(f) + "(")
	for i, a := range t.Args {
		if i > 0 {
			b.WriteString(", ")
		}
		b.WriteString("'" + strings.ReplaceAll(a, "'", "''") + "'")
	}
	return b.String() + ")", nil
}

// condition prints a trigger's WHEN clause, over the columns of old and new.
func (d printer) condition(r *desc.Relation, t *desc.TriggerDef) (string, error) {
	cols := bind.TriggerColumns(r, d.snapshot.Type)
	e, err := forPrinting(d.env.Binder("", d.snapshot)).Stored(t.When, cols)
	if err != nil {
		return "", err
	}
	columns, bare := map[expr.ColumnID]string{}, map[expr.ColumnID]string{}
	for i := range cols {
		name := d.ident(cols[i].Name)
		bare[cols[i].ID], columns[cols[i].ID] = cols[i].Name, d.ident("new")+"."+name
		if cols[i].Number > desc.OldColumn {
			columns[cols[i].ID] = d.ident("old") + "." + name
		}
	}
	return deparse.ShowRows(e, columns, bare, d.Names, d.pretty)
}

// rule prints CREATE RULE; name is that of the relation.
func (d printer) rule(r *desc.Relation, x *desc.Rule, name string) (string, error) {
	cond, actions, rows, err := forPrinting(d.env.Binder("", d.snapshot)).RuleText(r, x)
	if err != nil {
		return "", err
	}
	var out strings.Builder
	out.WriteString("CREATE RULE " + d.ident(x.Name) + " AS\n    ON " + map[byte]string{'2': "UPDATE", '3': "INSERT", '4': "DELETE"}[x.Event] + " TO " + name)
	if cond != nil {
		text, err := deparse.ShowRuleCondition(cond, actions, rows, d.Names, d.pretty)
		if err != nil {
			return "", err
		}
		out.WriteString("\n   WHERE " + text)
	}
	out.WriteString(" DO ")
	if x.Instead {
		out.WriteString("INSTEAD ")
	}
	if len(actions) == 0 {
		out.WriteString("NOTHING")
	}
	for i, q := range actions {
		if i == 0 && len(actions) > 1 {
			out.WriteString("(")
		}
		text := ""
		if n := x.Actions[i].Notify; n != nil {
			line := strings.TrimRight(out.String(), " ")
			out.Reset()
			out.WriteString(line)
			if text = "\n NOTIFY " + d.ident(n.Channel); n.Payload != "" {
				text += ", " + deparse.Literal(n.Payload)
			}
		} else if text, err = deparse.ShowAction(q, rows, d.Names, d.pretty); err != nil {
			return "", err
		}
		if out.WriteString(text); len(actions) > 1 {
			out.WriteString(";\n")
		}
	}
	if len(actions) > 1 {
		out.WriteString(")")
	}
	return out.String() + ";", nil
}
