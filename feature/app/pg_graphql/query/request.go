// Package query parses GraphQL requests, binds them to a schema, and runs one SQL statement for each top-level field.
//
// Invariants:
//
//	G1  SQL text consists of constants, catalog names and parsed integers. Values are parameters, and aliases never reach SQL:
//	    a statement returns nested arrays, to which Go adds the keys.
//	G2  The work before execution is bounded by the constants below, whatever fragments and variables expand to.
package query

import (
	"bytes"
	"encoding/json"
	"fmt"

	"github.com/vektah/gqlparser/v2/ast"
	"github.com/vektah/gqlparser/v2/lexer"
	"github.com/vektah/gqlparser/v2/parser"
)

// MaxBytes limits a request's text and variables together.
const MaxBytes = 1 << 20

const (
	maxTokens     = 100_000
	maxNesting    = 128
	maxName       = 255
	maxSelections = 5000    // after the expansion of fragments
	maxInputs     = 300_000 // values of arguments after that of variables
	maxParameters = 65535
	maxSubqueries = 500
	maxConditions = 1000
	maxOrder      = 32
	maxResponse   = 64 << 20
)

// requestError is a fault of the request. Clients of pg_graphql may depend on its wording.
type requestError string

func (e requestError) Error() string { return string(e) }

func errorf(format string, args ...any) error { return requestError(fmt.Sprintf(format, args...)) }

// Request is an operation with its variables.
type Request struct {
	operation *ast.OperationDefinition
	fragments map[string]*ast.FragmentDefinition
	variables map[string]any
}

// Mutates reports whether it is a mutation.
func (r *Request) Mutates() bool { return r.operation.Operation == ast.Mutation }

// Parse does the checks that need no schema. variables is JSON, or empty.
func Parse(text string, variables []byte, operation string) (*Request, error) {
	if len(text)+len(variables) > MaxBytes {
		return nil, errorf("The request exceeds %d bytes", MaxBytes)
	}
	source := &ast.Source{Name: "query", Input: text}
	if err := checkTokens(source); err != nil {
		return nil, err
	}
	document, err := parser.ParseQuery(source)
	if err != nil {
		return nil, err
	}
	r := &Request{fragments: map[string]*ast.FragmentDefinition{}}
	if len(variables) > 0 && decodeJSON(variables, &r.variables) != nil {
		return nil, errorf("variables must be an object")
	}
	for _, f := range document.Fragments {
		if r.fragments[f.Name] != nil {
			return nil, errorf("Fragment names must be unique")
		}
		r.fragments[f.Name] = f
	}
	open := map[string]bool{}
	for _, f := range document.Fragments {
		if r.hasCycle(f.SelectionSet, open) {
			return nil, errorf("Found a cycle between fragments")
		}
	}
	r.operation, err = chooseOperation(document.Operations, operation)
	return r, err
}

func decodeJSON(text []byte, into any) error {
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	return d.Decode(into)
}

// checkTokens bounds the recursion and memory of the parser.
func checkTokens(source *ast.Source) error {
	tokens, depth := lexer.New(source), 0
	for range maxTokens {
		token, err := tokens.ReadToken()
		if err != nil {
			return err
		}
		switch token.Kind {
		case lexer.EOF:
			return nil
		case lexer.BraceL, lexer.BracketL:
			if depth++; depth > maxNesting {
				return errorf("The request is nested too deeply")
			}
		case lexer.BraceR, lexer.BracketR:
			depth--
		case lexer.Name:
			if len(token.Value) > maxName {
				return errorf("A name exceeds %d characters", maxName)
			}
		}
	}
	return errorf("The request exceeds %d tokens", maxTokens)
}

// hasCycle visits each fragment once. open is true for those on the current path, and false for finished ones.
func (r *Request) hasCycle(set ast.SelectionSet, open map[string]bool) bool {
	for _, s := range set {
		var cycle, seen bool
		switch s := s.(type) {
		case *ast.Field:
			cycle = r.hasCycle(s.SelectionSet, open)
		case *ast.InlineFragment:
			cycle = r.hasCycle(s.SelectionSet, open)
		case *ast.FragmentSpread:
			if cycle, seen = open[s.Name]; !seen && r.fragments[s.Name] != nil {
				open[s.Name] = true
				cycle = r.hasCycle(r.fragments[s.Name].SelectionSet, open)
				open[s.Name] = false
			}
		}
		if cycle {
			return true
		}
	}
	return false
}

func chooseOperation(all ast.OperationList, name string) (*ast.OperationDefinition, error) {
	names := map[string]bool{}
	for _, o := range all {
		if o.Name == "" && len(all) > 1 {
			return nil, errorf("Anonymous operations must be the only defined operation")
		}
		if names[o.Name] {
			return nil, errorf("Operation names must be unique")
		}
		names[o.Name] = true
	}
	switch chosen := all.ForName(name); {
	case chosen == nil:
		return nil, errorf("Operation not found")
	case chosen.Operation == ast.Subscription:
		return nil, errorf("Subscriptions are not supported")
	default:
		return chosen, nil
	}
}
