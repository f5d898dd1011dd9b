package plv8

import (
	"errors"
	"reflect"
	"unsafe"

	"github.com/dop251/goja"
	"github.com/dop251/goja/ast"
	"github.com/dop251/goja/file"
	jsparser "github.com/dop251/goja/parser"

	"datapunk/internal/budget"
	"datapunk/internal/pgerr"
	"datapunk/internal/stack"
)

// maxTreeDepth bounds the recursion of goja's compiler. Its parser limits brackets, but not chains such as a + b + c or a.b.c.
const maxTreeDepth = 10_000

// maxEvalBytes bounds the parser itself, which follows a chain recursively to find its position.
const maxEvalBytes = 16 << 20

// parse returns a syntax tree that is safe to compile.
func parse(name, text string) (*ast.Program, error) {
	const bytesPerByte = 128 // an estimate for the tree and the program
	if err := budget.Check(bytesPerByte * int64(len(text))); err != nil {
		return nil, err
	}
	tree, err := jsparser.ParseFile(nil, name, text, 0, jsparser.WithDisableSourceMaps)
	if err == nil && tooDeep(reflect.ValueOf(tree.Body), maxTreeDepth) {
		return nil, pgerr.TooDeep()
	}
	return tree, err
}

// onSource returns a parser option that passes each text to check. goja has no such hook, and a wrapper around eval would hide the
// caller's variables. This relies on the parser's field file following its field opts: verify that when upgrading goja.
func onSource[Option ~func(*O), O any](check func(string)) Option {
	return func(options *O) {
		check((*struct {
			_    O
			file *file.File
		})(unsafe.Pointer(options)).file.Source())
	}
}

// checkSource throws unless a text for eval or a function constructor is safe to compile. It leaves syntax errors to them.
func (r *realm) checkSource(text string) {
	if len(text) > maxEvalBytes {
		r.check(pgerr.Newf(pgerr.ProgramLimitExceeded, "JavaScript text to evaluate is longer than %d MB", maxEvalBytes>>20))
	}
	if len(text) > maxTreeDepth {
		if _, err := parse("", text); !errors.As(err, new(jsparser.ErrorList)) {
			r.check(err)
		}
	}
}

// tooDeep reports whether a syntax tree has more than a number of levels. goja has no visitor.
func tooDeep(node reflect.Value, levels int) bool {
	switch node.Kind() {
	case reflect.Interface:
		return tooDeep(node.Elem(), levels)
	case reflect.Pointer:
		return levels == 0 || tooDeep(node.Elem(), levels-1)
	case reflect.Slice:
		if node.Type() == reflect.TypeFor[[]*ast.VariableDeclaration]() { // these repeat parts of a function's body
			return false
		}
		for i := range node.Len() {
			if tooDeep(node.Index(i), levels) {
				return true
			}
		}
	case reflect.Struct:
		if node.Type() == reflect.TypeFor[ast.RegExpLiteral]() {
			return patternTooDeep(node.FieldByName("Pattern").String())
		}
		for i := range node.NumField() {
			if tooDeep(node.Field(i), levels) {
				return true
			}
		}
	}
	return false
}

// patternTooDeep reports whether the groups of a regular expression nest too deeply, or the subtractions [a-[b]] that regexp2 accepts.
func patternTooDeep(pattern string) bool {
	groups, classes := 0, 0
	for i := 0; i < len(pattern) && groups+classes <= maxTreeDepth; i++ {
		switch c := pattern[i]; {
		case c == '\\':
			i++
		case c == '[' && (classes == 0 || pattern[i-1] == '-'):
			classes++
		case c == ']':
			classes = 0
		case c == '(' && classes == 0:
			groups++
		case c == ')' && classes == 0:
			groups = max(0, groups-1)
		}
	}
	return groups+classes > maxTreeDepth
}

func (r *realm) checkPattern(pattern string) {
	if patternTooDeep(pattern) {
		r.check(pgerr.TooDeep())
	}
}

// boundedReplacer returns a replacer for one call of JSON.stringify that applies replace and limits the depth.
func (r *realm) boundedReplacer(replace func(goja.FunctionCall) goja.Value) goja.Value {
	var path []goja.Value
	return r.vm.ToValue(func(call goja.FunctionCall) goja.Value {
		x := replace(call)
		if _, nests := x.(*goja.Object); nests {
			for len(path) > 0 && path[len(path)-1] != call.This {
				path = path[:len(path)-1]
			}
			if path = append(path, x); len(path) > maxCallDepth {
				r.check(pgerr.TooDeep())
			}
			r.check(stack.Check()) // toJSON may call JSON.stringify again
		}
		return x
	})
}

// wrapReplacer is boundedReplacer for a script's argument, which need not be a function.
func (r *realm) wrapReplacer(replacer goja.Value) goja.Value {
	_, replaces := goja.AssertFunction(replacer)
	return r.boundedReplacer(func(call goja.FunctionCall) goja.Value {
		if replaces {
			return r.invoke(replacer, call.This, call.Arguments...)
		}
		return call.Argument(1)
	})
}

// maxProxyDepth is far below maxCallDepth, since goja unwinds its native frames in quadratic time.
const maxProxyDepth = 200

// proxyForwarder returns a function that calls its first argument with the others, and limits its own nesting.
func (r *realm) proxyForwarder() goja.Value {
	depth := 0
	return r.vm.ToValue(func(call goja.FunctionCall) goja.Value {
		defer func() { depth-- }()
		if depth++; depth > maxProxyDepth {
			r.check(pgerr.TooDeep())
		}
		return r.invoke(call.Argument(0), goja.Undefined(), call.Arguments[1:]...)
	})
}
