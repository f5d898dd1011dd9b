package desc

import (
	"slices"
	"strings"

	"datapunk/catalog/token"
	"datapunk/types"
)

// Type is a user-defined enum, domain, range, multirange or base type. A composite type is instead a Relation of kind
// CompositeRel.
type Type struct {
	OID    types.OID     `json:"oid"`
	Name   string        `json:"name"`
	Schema types.OID     `json:"schema"`
	Owner  types.OID     `json:"owner"`
	Array  types.OID     `json:"array"`
	Labels []types.Label `json:"labels,omitempty"` // of an enum, in order
	// Gone has the positions of labels that a superuser deleted from pg_enum. Rows may still hold them, so they are never
	// reused.
	Gone   []float64  `json:"gone,omitempty"`
	Domain *DomainDef `json:"domain,omitempty"`
	Range  *RangeDef  `json:"range,omitempty"`
	Parts  types.OID  `json:"parts,omitempty"` // of a multirange: its range type
	Base   *BaseDef   `json:"base,omitempty"`
}

// BaseDef is the definition of a base type.
type BaseDef struct {
	Like types.OID `json:"like,omitempty"` // the built-in type whose representation it has; 0 for a shell type
	// Form names the types.Form that implements an extension's type. If it is "", Like implements the type.
	Form string `json:"form,omitempty"`
	// Variant follows Form in the name of a form that depends on the database's case rules (ctype.Variants).
	Variant string `json:"variant,omitempty"`
	// Input, Output, Receive and Send are the type's I/O functions, or 0.
	Input   types.OID `json:"input,omitempty"`
	Output  types.OID `json:"output,omitempty"`
	Receive types.OID `json:"receive,omitempty"`
	Send    types.OID `json:"send,omitempty"`
	// Subscript is the subscript handler, if the type's Form supports subscripts.
	Subscript types.OID `json:"subscript,omitempty"`
	// ModIn and ModOut are the typmod I/O functions, if the type's Form supports modifiers.
	ModIn  types.OID `json:"modin,omitempty"`
	ModOut types.OID `json:"modout,omitempty"`

	Length     int16   `json:"length"`
	ByValue    bool    `json:"byvalue,omitempty"`
	Align      byte    `json:"align"`
	Storage    byte    `json:"storage"`
	Category   byte    `json:"category"`
	Preferred  bool    `json:"preferred,omitempty"`
	Delimiter  byte    `json:"delimiter"`
	Collatable bool    `json:"collatable,omitempty"`
	Default    *string `json:"default,omitempty"` // as text
}

// RangeDef is the definition of a range type.
type RangeDef struct {
	Subtype    types.OID `json:"subtype"`
	Collation  types.OID `json:"collation,omitempty"`
	OpClass    types.OID `json:"opclass"`
	Diff       types.OID `json:"diff,omitempty"` // the subtype_diff function
	Multirange types.OID `json:"multirange"`
	Cast       types.OID `json:"cast"` // the cast to Multirange; CastFunc is its function
	CastFunc   types.OID `json:"castfunc"`
}

// Bytewise reports whether a B-tree operator class compares text by its bytes, as text_pattern_ops, varchar_pattern_ops and
// bpchar_pattern_ops do.
func Bytewise(class types.OID) bool { return class == 4217 || class == 4218 || class == 4219 }

// Order returns the collation by which bounds are compared.
func (r *RangeDef) Order() types.OID {
	if Bytewise(r.OpClass) {
		return types.CCollation
	}
	return r.Collation
}

// DomainDef is the definition of a domain.
type DomainDef struct {
	Base      types.OID `json:"base"`
	Mod       int32     `json:"mod"` // -1 none
	Dims      int16     `json:"dims,omitempty"`
	Collation types.OID `json:"collation,omitempty"`
	NotNull   bool      `json:"notnull,omitempty"`
	Default   string    `json:"default,omitempty"` // stored expression
	// DefaultText is the default as it was printed when it was set.
	DefaultText string  `json:"defaulttext,omitempty"`
	Checks      []Check `json:"checks,omitempty"` // stored expressions, in which the value is column 1
	// NotNullName is the name of the NOT NULL constraint. Domains of earlier versions have none.
	NotNullName string `json:"notnullname,omitempty"`
}

// NotNullConstraint returns the name of a domain's NOT NULL constraint, or "". The constraint has the domain's OID.
func (t *Type) NotNullConstraint() string {
	const suffix, maxName = "_not_null", 63
	switch d := t.Domain; {
	case d == nil || !d.NotNull:
		return ""
	case d.NotNullName != "":
		return d.NotNullName
	}
	return strings.ToValidUTF8(t.Name[:min(len(t.Name), maxName-len(suffix))], "") + suffix
}

// ID implements Object.
func (t *Type) ID() ID { return ID{Class: ClassType, OID: t.OID} }

// Lookup returns the type's name in its schema.
func (t *Type) Lookup() Lookup { return Lookup{Class: ClassType, Namespace: t.Schema, Name: t.Name} }

// Needs returns the schema and the objects that the type's definition references.
func (t *Type) Needs() []Need {
	needs := []Need{{On: ID{Class: ClassSchema, OID: t.Schema}}}
	if t.Parts != 0 {
		return append(needs, Need{On: ID{Class: ClassType, OID: t.Parts}, Kind: Internal})
	}
	if r := t.Range; r != nil {
		if r.Subtype >= FirstUser {
			needs = append(needs, Need{On: ID{Class: ClassType, OID: r.Subtype}})
		}
		if r.Diff >= FirstUser {
			needs = append(needs, Need{On: ID{Class: ClassProc, OID: r.Diff}})
		}
		return appendUserDependencies(needs, ClassOpClass, r.OpClass)
	}
	if b := t.Base; b != nil {
		return appendUserDependencies(needs, ClassProc, b.Input, b.Output, b.Receive, b.Send, b.Subscript, b.ModIn, b.ModOut)
	}
	d := t.Domain
	if d == nil {
		return needs
	}
	if d.Base >= FirstUser {
		needs = append(needs, Need{On: ID{Class: ClassType, OID: d.Base}})
	}
	needs = appendUserDependencies(needs, ClassCollation, d.Collation)
	needs = appendParts(needs, d.Default)
	for _, c := range d.Checks {
		needs = appendParts(needs, c.Expr)
	}
	return needs
}

// Clone returns a copy whose slices may be changed.
func (t *Type) Clone() *Type {
	c := *t
	c.Labels = slices.Clone(t.Labels)
	if t.Domain != nil {
		d := *t.Domain
		d.Checks = slices.Clone(d.Checks)
		c.Domain = &d
	}
	if t.Base != nil {
		c.Base = new(*t.Base)
	}
	if t.Range != nil {
		c.Range = new(*t.Range)
	}
	return &c
}

// CloneForAppend returns a copy of the type to which one label may be appended; nothing else in it may be changed. Successive
// versions within a transaction share the array of labels, unless another version has already appended to it.
func (t *Type) CloneForAppend() *Type {
	c, n := *t, len(t.Labels)
	if own := n > 0 && t.Labels[n-1].New; !own || n < cap(t.Labels) && t.Labels[:n+1][n].OID != 0 {
		c.Labels = slices.Clip(t.Labels)
	}
	return &c
}

// AsCommitted returns a copy of the type as it is after its transaction commits, with no label marked as New.
func (t *Type) AsCommitted() *Type {
	c := t.Clone()
	for i := range c.Labels {
		c.Labels[i].New = false
	}
	return c
}

// partClasses maps each kind of token in a stored expression to the class of the object that it references.
var partClasses = [256]types.OID{
	token.Call: ClassProc, token.CastCall: ClassProc, token.ImpliedCall: ClassProc, token.SyntaxCall: ClassProc,
	token.Operator: ClassOperator, token.Compared: ClassOperator, token.Collation: ClassCollation, token.Attribute: ClassRelation,
	token.Type: ClassType, token.Cast: ClassType, token.ImpliedCast: ClassType, token.Row: ClassType, token.ImpliedRow: ClassType,
	token.Relabel: ClassType, token.ImpliedRelabel: ClassType, token.TextCast: ClassType, token.ImpliedTextCast: ClassType,
}

// registries maps the reg* types to the class of the object that a constant references.
var registries = map[types.OID]types.OID{24: ClassProc, 2202: ClassProc, 2203: ClassOperator, 2204: ClassOperator,
	2205: ClassRelation, 2206: ClassType, 4191: ClassCollation, 3734: ClassTSConfig, 3769: ClassTSDictionary}

// MentionedParts returns the distinct user-defined objects and the composite attributes that a stored expression references. Of
// relations it has only those that constants name, as in nextval('s'). It makes a single pass over the text, because every change
// to a table calls it for all the table's expressions.
func MentionedParts(stored string) (list []ID) {
	add := func(class, oid types.OID, sub int16) {
		if id := (ID{Class: class, OID: oid, Sub: sub}); class != 0 && oid >= FirstUser && !slices.Contains(list, id) {
			list = append(list, id)
		}
	}
	for t := range token.All(stored) {
		add(partClasses[t.Kind], t.Number, t.Sub)
		if t.Constant != 0 {
			add(registries[t.Number], t.Constant, 0)
		}
	}
	return list
}

func appendParts(needs []Need, stored string) []Need {
	for _, id := range MentionedParts(stored) {
		needs = append(needs, Need{On: id})
	}
	return needs
}
