package desc

import (
	"slices"
	"strconv"
	"strings"

	"datapunk/internal/compat"
	"datapunk/types"
)

// Function is a user-defined function or procedure (pg_proc). Its ACL is stored separately, as ObjectGrants.
type Function struct {
	OID        types.OID  `json:"oid"`
	Name       string     `json:"name"`
	Schema     types.OID  `json:"schema"`
	Owner      types.OID  `json:"owner"`
	Language   types.OID  `json:"language"`
	Kind       byte       `json:"kind,omitempty"` // 'p' procedure, 'w' window function, 'a' aggregate, 0 normal function
	Args       []Argument `json:"args,omitempty"`
	Return     types.OID  `json:"return"`
	Set        bool       `json:"set,omitempty"`
	Strict     bool       `json:"strict,omitempty"`
	Leakproof  bool       `json:"leakproof,omitempty"`
	Definer    bool       `json:"definer,omitempty"`    // SECURITY DEFINER
	Volatility byte       `json:"volatility,omitempty"` // 'i', 's', 0 volatile
	Parallel   byte       `json:"parallel,omitempty"`   // 's', 'r', 0 unsafe
	Cost       float32    `json:"cost"`
	Rows       float32    `json:"rows,omitempty"`
	Source     string     `json:"source,omitempty"`     // the body as it was written
	Body       []string   `json:"body,omitempty"`       // the stored queries of a SQL-standard body
	Expression bool       `json:"expression,omitempty"` // Body is the single expression of RETURN
	Returns    bool       `json:"returns,omitempty"`    // the last statement of BEGIN ATOMIC is written as RETURN
	Config     []string   `json:"config,omitempty"`     // SET name=value
	Depends    []Need     `json:"depends,omitempty"`
	Aggregate  *Aggregate `json:"aggregate,omitempty"`
	Library    string     `json:"library,omitempty"`   // for LANGUAGE C: the library in which Source is a symbol
	Extension  types.OID  `json:"extension,omitempty"` // the extension that supplied it; Source then names a kernel
	// Level is the compatibility level at which it was created, and at which its body computes.
	Level compat.Level `json:"level,omitempty"`
}

// Argument is an input or output parameter of a function.
type Argument struct {
	Name    string    `json:"name,omitempty"`
	Type    types.OID `json:"type"`
	Mode    byte      `json:"mode,omitempty"`    // as in pg_proc: o, b, v, t; 0 means IN
	Default string    `json:"default,omitempty"` // stored expression
}

// Input reports whether the caller passes a value for the parameter.
func (a *Argument) Input() bool { return a.Mode != 'o' && a.Mode != 't' }

// ID implements Object.
func (f *Function) ID() ID { return ID{Class: ClassProc, OID: f.OID} }

// Lookup identifies the function by name and input types, which together are unique in a schema.
func (f *Function) Lookup() Lookup {
	var args []types.OID
	for i := range f.Args {
		if f.Args[i].Input() {
			args = append(args, f.Args[i].Type)
		}
	}
	return Signature(f.Schema, f.Name, args)
}

// Signature returns the lookup key of a function.
func Signature(schema types.OID, name string, args []types.OID) Lookup {
	var b strings.Builder
	b.WriteString(name)
	b.WriteByte('(')
	for i, oid := range args {
		if i > 0 {
			b.WriteByte(',')
		}
		b.WriteString(strconv.FormatUint(uint64(oid), 10))
	}
	b.WriteByte(')')
	return Lookup{Class: ClassProc, Namespace: schema, Name: b.String()}
}

// The OIDs of the extension plpgsql, which is installed in every new database, and of its language.
const (
	PLpgSQL         types.OID = 13559
	PLpgSQLLanguage types.OID = 13563
)

// Needs returns the schema, the types, and the objects that defaults and a SQL-standard body refer to.
func (f *Function) Needs() []Need {
	var needs []Need
	if f.Language == PLpgSQLLanguage {
		needs = append(needs, Need{On: ID{Class: ClassExtension, OID: PLpgSQL}})
	}
	needs = append(needs, Need{On: ID{Class: ClassSchema, OID: f.Schema}})
	uses := []types.OID{f.Return}
	for i := range f.Args {
		uses = append(uses, f.Args[i].Type)
		needs = appendParts(needs, f.Args[i].Default)
	}
	slices.Sort(uses)
	for _, oid := range slices.Compact(uses) {
		if oid >= FirstUser {
			needs = append(needs, Need{On: ID{Class: ClassType, OID: oid}})
		}
	}
	if f.Aggregate != nil {
		needs = appendUserDependencies(needs, ClassProc, f.Aggregate.functions()...)
		needs = appendUserDependencies(needs, ClassOperator, f.Aggregate.SortOp)
	}
	if f.Extension != 0 {
		needs = append(needs, Need{On: ID{Class: ClassExtension, OID: f.Extension}, Kind: Member})
	}
	return append(needs, f.Depends...)
}

// Clone returns a copy whose slices may be changed.
func (f *Function) Clone() *Function {
	c := *f
	c.Args, c.Body, c.Config, c.Depends = slices.Clone(f.Args), slices.Clone(f.Body), slices.Clone(f.Config), slices.Clone(f.Depends)
	return &c
}
