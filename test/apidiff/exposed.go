package main

import (
	"go/types"
	"strings"
)

func ours(p *types.Package) bool { return p != nil && strings.HasPrefix(p.Path()+"/", "datapunk/") }

// exposed has the declarations that a user of the public packages can reach.
type exposed map[types.Object]bool

func (e exposed) object(o types.Object) {
	if e[o] || !ours(o.Pkg()) {
		return
	}
	e[o] = true
	e.visit(o.Type())
	if named, ok := o.Type().(*types.Named); ok && named.Obj() == o {
		e.visit(named.Underlying())
		for m := range named.Methods() {
			e.member(m)
		}
	}
}

func (e exposed) member(o types.Object) {
	if field, ok := o.(*types.Var); o.Exported() || ok && field.Embedded() {
		e.visit(o.Type())
	}
}

func (e exposed) visit(t types.Type) {
	switch t := types.Unalias(t).(type) {
	case *types.Named:
		e.object(t.Obj())
		for argument := range t.TypeArgs().Types() {
			e.visit(argument)
		}
	case *types.Struct:
		for f := range t.Fields() {
			e.member(f)
		}
	case *types.Interface:
		for m := range t.Methods() {
			e.member(m)
		}
	case *types.Signature:
		e.visit(t.Params())
		e.visit(t.Results())
	case *types.Tuple:
		for v := range t.Variables() {
			e.visit(v.Type())
		}
	case *types.Map:
		e.visit(t.Key())
		e.visit(t.Elem())
	case interface{ Elem() types.Type }:
		e.visit(t.Elem())
	}
}
