package plv8

import (
	"cmp"
	"errors"
	"strconv"
	"strings"

	"github.com/dop251/goja"
	jsparser "github.com/dop251/goja/parser"

	"datapunk/catalog/system"
	"datapunk/internal/pgerr"
	"datapunk/sql/function"
	"datapunk/types"
)

// routine is a compiled function.
type routine struct {
	definition *function.Func
	text       string
	value      goja.Value
}

const maxRoutines = 1000 // that a realm keeps compiled

const triggerParameters = "NEW, OLD, TG_NAME, TG_WHEN, TG_LEVEL, TG_OP, TG_RELID, TG_TABLE_NAME, TG_TABLE_SCHEMA, TG_ARGV"

// programText wraps a body in a function expression, on whose second line it begins.
func programText(f *function.Func) string {
	var names []string
	for i := range max(len(f.Args), len(f.AllArgs)) {
		switch {
		case f.Modes != "" && (f.Modes[i] == 'o' || f.Modes[i] == 't'):
		case i < len(f.ArgNames) && jsparser.IsIdentifier(f.ArgNames[i]):
			names = append(names, f.ArgNames[i])
		default:
			names = append(names, "$"+strconv.Itoa(len(names)+1))
		}
	}
	if f.Return == types.Trigger {
		names = []string{triggerParameters}
	}
	return "(function (" + strings.Join(names, ", ") + ") {\n" + f.Source + "\n})"
}

// compile compiles a routine. The program's file name is the routine's OID.
func compile(env *function.Env, f *function.Func) (*goja.Program, error) {
	const slowBytes = 4 << 10
	own := &function.Func{OID: f.OID, Name: f.Name, Source: strings.Clone(f.Source)} // the work may outlive the statement
	return function.AbandonableOnText(env, programText(f), slowBytes, func(text string) (*goja.Program, error) { return compileText(own, text) })
}

func compileText(f *function.Func, text string) (*goja.Program, error) {
	tree, err := parse(strconv.Itoa(int(f.OID)), text)
	if list, ok := errors.AsType[jsparser.ErrorList](err); ok && len(list) > 0 {
		return nil, located(pgerr.New(pgerr.SyntaxError, "SyntaxError: "+list[0].Message), f, list[0].File.Position(list[0].Offset).Line)
	} else if err != nil {
		return nil, err
	}
	program, err := goja.CompileAST(tree, false)
	if err != nil {
		return nil, pgerr.New(pgerr.SyntaxError, err.Error())
	}
	return program, nil
}

// located adds a line of a routine's program to the context of an error.
func located(e *pgerr.Error, f *function.Func, line int) *pgerr.Error {
	lines := strings.Split(f.Source, "\n")
	line = min(max(line-1, 1), len(lines))
	return e.WithWhere("%s() LINE %d: %.200s", cmp.Or(f.Name, "undefined"), line, lines[line-1])
}

// load returns the JavaScript function of a routine.
func (r *realm) load(f *function.Func) goja.Value {
	if kept := r.routines[f.OID]; kept != nil && (kept.definition == f || kept.text == programText(f)) {
		kept.definition = f
		return kept.value
	}
	program, err := compile(r.sql.Env(), f)
	r.check(err)
	compiled, err := r.vm.RunProgram(program)
	r.check(err)
	if len(r.routines) >= maxRoutines {
		clear(r.routines)
	}
	r.routines[f.OID] = &routine{f, programText(f), compiled}
	return compiled
}

// lookup finds a JavaScript function that the current role may execute, by its name or signature.
func (r *realm) lookup(name string) (*function.Func, error) {
	class := "regproc"
	if strings.Contains(name, "(") {
		class = "regprocedure"
	}
	oid, err := r.style.Names.RegIn(class, name)
	if err != nil {
		return nil, err
	}
	snapshot, err := r.session.Catalog()
	if err != nil {
		return nil, err
	}
	env := r.sql.Env()
	f := env.Functions.Func(oid)
	if f == nil || f.Language != system.FindLanguage(snapshot, extension) {
		return nil, pgerr.Newf(pgerr.UndefinedFunction, "javascript function is not found for %q", name)
	}
	allowed, _, err := env.Names.Has(r.session.User().OID, "function", oid, 0, "EXECUTE")
	if err == nil && !allowed {
		err = pgerr.Newf(pgerr.InsufficientPrivilege, "permission denied for function %s", f.Name)
	}
	return f, err
}
