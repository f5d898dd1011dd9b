package analyzer

import (
	"fmt"
	"strings"

	"datapunk/internal/pgerr"
	"datapunk/sql/bind"
	"datapunk/sql/parser"
	"datapunk/sql/plpgsql"
	"datapunk/types/format"
)

// applyPragmas reports whether an expression is plpgsql_check_pragma('…', …) or 'pragma:…', and applies it.
func (a *analyzer) applyPragmas(source *plpgsql.Expr) bool {
	var list []string
	node := soleTarget(source)
	if prefix, rest, _ := strings.Cut(node.GetAConst().GetSval().GetSval(), ":"); strings.EqualFold(strings.TrimSpace(prefix), "pragma") {
		list = append(list, rest)
	} else if name := bind.Names(node.GetFuncCall().GetFuncname()); len(name) > 0 && name[len(name)-1] == "plpgsql_check_pragma" {
		for _, arg := range node.GetFuncCall().Args {
			list = append(list, arg.GetAConst().GetSval().GetSval())
		}
	}
	for _, pragma := range list {
		if err := a.applyPragma(pragma, source.Scope); err != nil {
			a.Notices = append(a.Notices, &pgerr.Error{Severity: "WARNING", Code: pgerr.Warning, Message: pgerr.Of(err).Message})
		}
	}
	return list != nil
}

func (a *analyzer) echo(message string) {
	a.Notices = append(a.Notices, &pgerr.Error{Severity: "NOTICE", Code: pgerr.SuccessfulCompletion, Message: message})
}

func (a *analyzer) applyPragma(pragma string, scope *plpgsql.Scope) error {
	verb, argument, _ := strings.Cut(pragma, ":")
	verb, argument = strings.ToLower(strings.TrimSpace(verb)), strings.TrimSpace(argument)
	switch verb {
	case "echo":
		a.echo(strings.NewReplacer("@@id", fmt.Sprint(a.routine.OID), "@@name", a.routine.Name, "@@signature", a.program.Name).Replace(argument))
		return nil
	case "table", "sequence":
		return a.define("CREATE TEMP " + verb + " IF NOT EXISTS " + argument)
	case "type":
		return a.pinType(argument, scope)
	}
	for level := Error; level <= Compatibility; level++ {
		switch {
		case !strings.EqualFold(argument, level.Option()):
		case verb == "enable" || verb == "disable":
			a.Levels[level] = verb == "enable"
			return nil
		case verb == "status":
			a.echo(level.Option() + " is " + map[bool]string{true: "enabled", false: "disabled"}[a.Levels[level]])
			return nil
		}
	}
	return pgerr.Newf(pgerr.FeatureNotSupported, "unsupported pragma: %s", pragma)
}

// pinType applies "record type_name" or "record (field type, …)".
func (a *analyzer) pinType(argument string, scope *plpgsql.Scope) error {
	name, definition, _ := strings.Cut(strings.Replace(argument, "(", " (", 1), " ")
	n := -1
	if parts := format.SplitNames(strings.ReplaceAll(name, ".", ",")); len(parts) > 0 {
		n, _ = scope.Find(parts, false)
	}
	if n < 0 || a.program.Data[n].Kind != plpgsql.Record {
		return pgerr.Newf(pgerr.UndefinedObject, `pragma "type": "%s" is not a record variable`, name)
	}
	sql := "SELECT (NULL::" + definition + ").*"
	if strings.HasPrefix(strings.TrimSpace(definition), "(") {
		sql = "SELECT * FROM pg_catalog.json_to_record(NULL) AS fields " + definition
	}
	list, err := parser.Parse(sql)
	if err != nil {
		return err
	}
	b, err := a.run.Binder(sql)
	if err != nil {
		return err
	}
	q, err := b.Query(list[0].Node)
	if v := &a.vars[n]; err == nil {
		v.fields, v.rowType, v.opaque, v.pinned = columnsOf(q), nil, false, true
	}
	return err
}
