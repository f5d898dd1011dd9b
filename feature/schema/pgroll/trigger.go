package pgroll

import (
	"fmt"
	"slices"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/internal/textutil"
)

// Two BEFORE ROW triggers keep the versions of a row in step. Their names make them fire before and after all others, so that the
// table's own triggers, which know only the original columns, see the writes of both versions and may change them.
//
// The first decides which version writes. For the new one it computes the down expressions. It then leaves in the state column, for
// each up expression, the inputs for which its target is right. The last computes the up expressions whose inputs differ from those.
// So a value that one version has written stays until the other changes what it is computed from, even if up and down lose precision.
//
// Between statements the state column is empty, or null in a row that the backfill has yet to reach.

const (
	stateColumn               = desc.ShadowState
	firstTrigger, lastTrigger = desc.FirstShadowTrigger, desc.LastShadowTrigger
)

// assignment is an up or down expression.
type assignment struct {
	target   *column
	function string
	inputs   []string // physical columns
	// generated are the generated columns that it reads. Its inputs have the columns that those are computed from.
	generated []string
}

// helperSchema holds the functions of an active migration.
func (m *migration) helperSchema() string { return fmt.Sprintf("_pgroll_%d", m.id) }

// createHelperSchema creates the helper schema once. It has to precede the shadow columns, since the engine knows them by it.
func (p *planner) createHelperSchema() {
	if schema := quote(p.m.helperSchema()); !p.HasHelpers {
		p.HasHelpers = true
		p.exec("CREATE SCHEMA "+schema, "GRANT USAGE ON SCHEMA "+schema+" TO PUBLIC")
	}
}

// createFunction creates a function in the helper schema, which every writer of the table has to call, and returns its name.
func (p *planner) createFunction(signature string) string {
	p.createHelperSchema()
	name := qualified(p.m.helperSchema(), p.temporaryName("function"))
	p.exec("CREATE FUNCTION "+name+signature, "GRANT EXECUTE ON FUNCTION "+name+" TO PUBLIC")
	return name
}

// assignment turns an expression into a function. Its body is bound now, so errors show at once and a writer's search path has no
// effect. It runs under the settings of start. The explicit cast is to the bare type: a value that is too long is an error.
func (p *planner) assignment(t *table, target *column, text string, columns columnList) assignment {
	e, a := p.expression(text), assignment{target: target}
	var parameters, arguments []string
	for _, c := range columns {
		if !slices.ContainsFunc(e.columns, func(ref reference) bool { return ref.name == c.name }) {
			continue
		}
		parameters = append(parameters, quote(c.name)+" "+c.parameterType())
		if !c.generated {
			arguments = append(arguments, a.addInputs(c.physical))
			continue
		}
		// BEFORE triggers do not have its value.
		generator := p.assignment(t, c.column, c.deflt, loadColumns(p.runner, p.physical(t)))
		a.generated = append(a.generated, c.physical)
		arguments = append(arguments, cast(generator.function+"("+a.addInputs(generator.inputs...)+")", c.typeWithModifier()))
	}
	returns := ") RETURNS " + target.parameterType() + " LANGUAGE sql "
	a.function = p.createFunction("(" + strings.Join(parameters, ", ") + returns + p.settings + " RETURN " + cast(e.over(nil), target.bareType))
	if a.generated != nil {
		physical := loadColumns(p.runner, p.physical(t))
		types := textutil.Commas(a.inputs, func(name string) string { return p.column(physical, name).parameterType() })
		a.function = p.createFunction("(" + types + returns + "RETURN " + a.function + "(" + strings.Join(arguments, ", ") + ")")
	}
	return a
}

// addInputs adds physical columns to the inputs, and returns their parameters.
func (a *assignment) addInputs(names ...string) string {
	return textutil.Commas(names, func(name string) string {
		a.inputs = append(a.inputs, name)
		return fmt.Sprint("$", len(a.inputs))
	})
}

// reads returns all physical columns that the value comes from.
func (a assignment) reads() []string { return slices.Concat(a.inputs, a.generated) }

func (c *column) typeWithModifier() string {
	name, _, _ := strings.Cut(c.typ, " COLLATE ")
	return name
}

func (c *column) parameterType() string {
	if c.bareType != "" {
		return c.bareType
	}
	return c.typeWithModifier() // a domain
}

func fields(row string, columns []string) string {
	return textutil.Commas(columns, func(name string) string { return row + "." + quote(name) })
}

// image returns an expression that is never null and shows whether some columns have changed, even if their types lack equality.
func image(row string, columns []string) string {
	return "ROW(" + fields(row, columns) + ")::pg_catalog.text"
}

func differ(columns []string) string {
	return image("NEW", columns) + " OPERATOR(pg_catalog.<>) " + image("OLD", columns)
}

func (a assignment) call() string { return a.function + "(" + fields("NEW", a.inputs) + ")" }

func (a assignment) statement() string {
	return "NEW." + quote(a.target.physical) + " := " + a.call() + ";"
}

// synchronize creates the triggers of a table, and plans its backfill.
func (p *planner) synchronize(t *table) {
	if len(t.ups)+len(t.downs) == 0 {
		return
	}
	table := p.physical(t)
	p.refuseEncrypted(t)
	p.refuseMissedTriggers(t)
	p.exec("ALTER TABLE " + table + " ADD " + stateColumn + " pg_catalog.text[]")
	p.atRollback("ALTER TABLE IF EXISTS " + table + " DROP IF EXISTS " + stateColumn)
	for _, trigger := range [][2]string{{firstTrigger, t.firstTrigger(p.m.versionSchema)}, {lastTrigger, t.lastTrigger()}} {
		function := p.createFunction("() RETURNS trigger LANGUAGE plpgsql AS " + literal(trigger[1]))
		p.exec("CREATE TRIGGER "+quote(trigger[0])+" BEFORE INSERT OR UPDATE ON "+table+" FOR EACH ROW EXECUTE FUNCTION "+function+"()",
			"ALTER TABLE "+table+" ENABLE ALWAYS TRIGGER "+quote(trigger[0]))
	}
	if t.ups == nil {
		return
	}
	backfill := step{Table: table}
	for _, row := range p.catalog(`SELECT attname::text, format_type(atttypid, atttypmod)
			FROM pg_constraint, unnest(conkey) WITH ORDINALITY k(number, place), pg_attribute
			WHERE conrelid = $1::regclass AND contype = 'p' AND attrelid = conrelid AND attnum = number ORDER BY place`, table) {
		backfill.Key, backfill.KeyTypes = append(backfill.Key, row.Text(0)), append(backfill.KeyTypes, deparsed(row, 1))
	}
	if backfill.Key == nil {
		backfill.Key, backfill.KeyTypes = []string{"ctid"}, []string{"tid"}
	}
	p.Steps = append(p.Steps, backfill)
	name := p.temporaryName("all_rows_filled") // proves R2, and refuses rows that pass by the triggers
	p.addNotValid(t, name, "CONSTRAINT "+quote(name)+" CHECK ("+stateColumn+" IS NOT NULL)", true)
}

// refuseEncrypted fails if an expression would read ciphertext, or a shadow column would replace an encrypted one.
func (p *planner) refuseEncrypted(t *table) {
	for _, row := range p.catalog(`SELECT attname::text FROM pg_seclabel JOIN pg_attribute ON (attrelid, attnum) = (objoid, objsubid)
			WHERE objoid = $1::regclass AND provider = 'pgsodium'`, p.physical(t)) {
		name := row.Text(0)
		if slices.ContainsFunc(t.ups, func(a assignment) bool { return a.target.original == name }) ||
			slices.ContainsFunc(slices.Concat(t.ups, t.downs), func(a assignment) bool { return slices.Contains(a.reads(), name) }) {
			p.fail(pgerr.Unsupported("converting or reading encrypted column \"%s\" in a migration", name))
		}
	}
}

// refuseMissedTriggers fails if the new version could change a column without firing its UPDATE OF triggers, which fire only for the
// column and for its shadow.
func (p *planner) refuseMissedTriggers(t *table) {
	for _, down := range t.downs {
		ownShadow := func(name string) bool {
			return name == down.target.physical ||
				slices.ContainsFunc(t.all, func(c *column) bool { return c.physical == name && c.original == down.target.physical })
		}
		if !slices.ContainsFunc(down.inputs, func(name string) bool { return !ownShadow(name) }) {
			continue
		}
		for _, name := range p.texts(`SELECT tgname::text FROM pg_trigger JOIN pg_attribute ON attrelid = tgrelid AND attnum = ANY (tgattr::int2[])
				WHERE tgrelid IN (SELECT $1::regclass UNION SELECT relid FROM pg_partition_tree($1::regclass)) AND attname = $2`, p.physical(t), down.target.physical) {
			p.fail(pgerr.Unsupported("computing column \"%s\" from other columns while trigger \"%s\" names it in UPDATE OF", down.target.physical, name))
		}
	}
}

// checkTriggers fails if a table's triggers may have missed a write. ENABLE TRIGGER ALL does not restore ALWAYS, so an earlier
// DISABLE shows too.
func checkTriggers(r *runner, table string) {
	if r.catalog(`SELECT 1 FROM (SELECT $1::regclass UNION SELECT relid FROM pg_partition_tree($1::regclass)) t(relid)
			WHERE EXISTS (SELECT FROM pg_attribute WHERE attrelid = relid AND attname = $2)
				AND (SELECT count(*) FROM pg_trigger WHERE tgrelid = relid AND tgname IN ($3, $4) AND tgenabled = 'A') < 2`,
		table, stateColumn, firstTrigger, lastTrigger) != nil {
		r.fail(pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "the triggers of the migration on table %s have been disabled or dropped", table).
			WithHint("Roll the migration back. If no row was changed meanwhile, you may instead restore them with ENABLE ALWAYS TRIGGER."))
	}
}

// firstTrigger returns the body of the first trigger. A write belongs to the version whose own columns it sets. If it sets none, the
// search path decides. If it sets both, as when a row moves to another partition, a shadow column keeps its value only if that gives the
// original's: policies and the table's own triggers have checked no other.
func (t *table) firstTrigger(versionSchema string) string {
	var newOnly, oldOnly, oldWithoutDefault []string
	var inputsNow, inputsBefore, downs, doubts []string
	for _, a := range t.ups {
		newOnly = append(newOnly, a.target.physical)
		now := image("NEW", a.inputs)
		if a.target.identity { // the original column has drawn the value
			now = "CASE WHEN NEW." + quote(a.target.physical) + " IS NOT NULL THEN " + now + " END"
		}
		inputsNow, inputsBefore = append(inputsNow, now), append(inputsBefore, image("OLD", a.inputs))
	}
	for _, a := range slices.Backward(t.downs) {
		oldOnly = append(oldOnly, a.target.physical)
		if a.target.deflt == "" && !a.target.identity {
			oldWithoutDefault = append(oldWithoutDefault, a.target.physical)
		}
		condition := "inserting OR " + differ(a.inputs)
		if a.target.identity {
			condition = "(" + condition + ") AND NOT ROW(" + fields("NEW", a.inputs) + ") IS NULL"
		}
		downs = append(downs, "IF "+condition+" THEN "+a.statement()+" END IF;")
		for i, up := range t.ups {
			if up.target.isShadow() && up.target.original == a.target.physical {
				doubts = append(doubts, fmt.Sprintf("IF ROW(%s)::pg_catalog.text OPERATOR(pg_catalog.<>) %s THEN NEW.%s[%d] := NULL; END IF;",
					a.call(), image("NEW", []string{a.target.physical}), stateColumn, i+1))
			}
		}
	}
	anySet := func(columns []string) string {
		if columns == nil {
			return "false"
		}
		return "NOT ROW(" + fields("NEW", columns) + ") IS NULL"
	}
	return `DECLARE
  inserting pg_catalog.bool := TG_OP OPERATOR(pg_catalog.=) 'INSERT';
  sets_new pg_catalog.bool := CASE WHEN inserting THEN ` + anySet(newOnly) + ` ELSE ` + differ(newOnly) + ` END;
  sets_old pg_catalog.bool := CASE WHEN inserting THEN ` + anySet(append(oldWithoutDefault, stateColumn)) + ` ELSE ` + differ(oldOnly) + ` END;
BEGIN
  IF NOT inserting AND OLD.` + stateColumn + ` IS NULL AND ` + fmt.Sprint(t.ups != nil) + ` THEN
    NEW.` + stateColumn + ` := '{}';
  ELSIF sets_new OR NOT sets_old AND ` + literal(versionSchema) + `::pg_catalog.name OPERATOR(pg_catalog.=) ANY (pg_catalog.current_schemas(false)) THEN
    IF NOT sets_old THEN
      ` + strings.Join(downs, "\n      ") + `
    END IF;
    NEW.` + stateColumn + ` := ARRAY[` + strings.Join(inputsNow, ", ") + `]::pg_catalog.text[];
    IF sets_old THEN
      ` + strings.Join(doubts, "\n      ") + `
    END IF;
  ELSIF inserting THEN
    NEW.` + stateColumn + ` := '{}';
  ELSE
    NEW.` + stateColumn + ` := ARRAY[` + strings.Join(inputsBefore, ", ") + `]::pg_catalog.text[];
  END IF;
  RETURN NEW;
END`
}

func (t *table) lastTrigger() string {
	body := "BEGIN\n"
	for i, a := range t.ups {
		body += fmt.Sprintf("  IF (NEW.%s[%d] OPERATOR(pg_catalog.=) %s) IS NOT TRUE THEN %s END IF;\n", stateColumn, i+1, image("NEW", a.inputs), a.statement())
	}
	return body + "  NEW." + stateColumn + " := '{}';\n  RETURN NEW;\nEND"
}
