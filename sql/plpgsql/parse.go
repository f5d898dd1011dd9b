package plpgsql

import (
	"cmp"
	"strconv"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/internal/budget"
	"datapunk/internal/pgerr"
	"datapunk/sql/parser"
	"datapunk/types"
)

// Catalog resolves the types that a text names.
type Catalog interface {
	TypeName(*pg.TypeName) (*types.Type, int32, error)
	Collation(parts []string, location int32) (types.OID, error)
	// LegacyCollations reports whether the collation of the call overrides that of %TYPE.
	LegacyCollations() bool
	// ColumnType is relation.column%TYPE; nil if there is none.
	ColumnType(parts []string) (t *types.Type, mod int32, collation types.OID, err error)
	// ArrayType is the type of name%TYPE[].
	ArrayType(elem *types.Type) (*types.Type, error)
	// RowType is relation%ROWTYPE.
	RowType(parts []string) (*types.Type, error)
}

// Signature has the properties of a function that are not in its body.
type Signature struct {
	Name      string
	Args      []Parameter
	Return    *types.Type
	Set       bool
	Procedure bool
	Trigger   bool
	// Polymorphic is set if the call determines the return type, which $0 then has.
	Polymorphic bool
	// Collation is the call's collation, which collatable variables without a COLLATE clause take. If it is 0, they have their
	// types' collations.
	Collation types.OID
	// Check looks at the syntax of all SQL too, as CREATE FUNCTION does.
	Check bool
	// Shadows warns of a variable that hides another.
	Shadows func(*pgerr.Error) error
	// Notice, if not nil, gets the notices of the syntax check.
	Notice func(*pgerr.Error)
	// Conflict and Strict are the defaults for a function that does not set these options.
	Conflict Conflict
	Strict   bool
}

// Parameter is one parameter, as called.
type Parameter struct {
	Name string
	Type *types.Type
	Mode byte // i o b v t
}

type parse struct {
	scanner
	*Signature
	catalog Catalog
	f       *Function
	scope   *Scope
	nesting int    // lists of statements that are open
	bare    string // the last SQL fragment, without trailing comments

	declaredNames int
}

// Parse reads the text of a function.
func Parse(source string, sig *Signature, catalog Catalog) (*Function, error) {
	if err := budget.Check(int64(parser.TreeSize(source))); err != nil {
		return nil, err
	}
	p := &parse{scanner: scanner{source: source, latest: 1}, Signature: sig, catalog: catalog, f: &Function{Result: -1, Conflict: sig.Conflict, Strict: sig.Strict}}
	err := p.function()
	if err != nil {
		e := pgerr.Of(err)
		if name := sig.Name; name != "" {
			e.WithWhere("compilation of PL/pgSQL function \"%s\" near line %d", name, p.latest)
		} else {
			e.WithWhere("compilation of PL/pgSQL function \"inline_code_block\" near line %d", p.latest)
		}
		return nil, e
	}
	return p.f, nil
}

func (p *parse) function() error {
	name := cmp.Or(p.Name, "inline_code_block")
	p.push(name, blockLabel)
	if err := p.parameters(); err != nil {
		return err
	}
	if p.Trigger {
		if len(p.Args) > 0 {
			return pgerr.New(pgerr.InvalidFunctionDefinition, "trigger functions cannot have declared arguments").
				WithHint("The arguments of the trigger can be accessed through TG_NARGS and TG_ARGV instead.")
		}
		p.Set = false
		p.trigger()
	}
	if p.Return == types.EventTrigger {
		if len(p.Args) > 0 {
			return pgerr.New(pgerr.InvalidFunctionDefinition, "event trigger functions cannot have declared arguments")
		}
		p.Set = false
		p.f.Event, p.f.Tag = p.variable("tg_event", 0, types.Text, -1), p.variable("tg_tag", 0, types.Text, -1)
	}
	p.f.Found = p.variable("found", 0, types.BoolType, -1)
	if err := p.options(); err != nil {
		return err
	}
	b, err := p.block()
	if err != nil {
		return err
	}
	if t, err := p.next(); err != nil {
		return err
	} else if !t.sign(";") {
		p.back(t)
	}
	if t, err := p.next(); err != nil {
		return err
	} else if t.kind != endOfText {
		return p.unexpected("syntax error")
	}
	p.f.Body = b
	return nil
}

// push begins a level of names.
func (p *parse) push(label string, kind labelKind) {
	p.scope = &Scope{outer: p.scope, name: label, datum: -1, kind: kind}
}

// add makes a variable; it has a name in the scope unless that is "".
func (p *parse) add(d *Datum) int {
	p.f.Data = append(p.f.Data, d)
	n := len(p.f.Data) - 1
	if d.Name != "" && d.Kind != Field && d.Kind != Row {
		p.name(d.Name, n)
	}
	return n
}

func (p *parse) name(name string, datum int) {
	p.scope = &Scope{outer: p.scope, name: name, datum: datum, plain: p.f.Data[datum].Kind == Scalar}
}

// variable makes a variable of a type.
func (p *parse) variable(name string, line Line, t *types.Type, mod int32) int {
	d := newDatum(name, line, t, mod)
	d.Collation = p.under(d.Collation)
	return p.add(d)
}

// under returns the collation of a variable whose type has the collation own.
func (p *parse) under(own types.OID) types.OID {
	if own == 0 || p.Collation == 0 {
		return own
	}
	return p.Collation
}

func newDatum(name string, line Line, t *types.Type, mod int32) *Datum {
	d := &Datum{Name: name, Line: int(line), Type: t, Mod: mod, Collation: t.Collation}
	if t == types.Record || t.Root().Kind == types.Composite {
		d.Kind = Record
	}
	return d
}

func (p *parse) parameters() error {
	var results []int
	var names []string
	p.f.Params = len(p.Args)
	for i, a := range p.Args {
		n := p.variable("$"+strconv.Itoa(i+1), 0, a.Type, -1)
		if a.Mode != 'o' && a.Mode != 't' {
			p.f.Args = append(p.f.Args, n)
		}
		if a.Mode == 'o' || a.Mode == 'b' || a.Mode == 't' {
			results = append(results, n)
			names = append(names, a.Name)
		}
		if a.Name == "" {
			continue
		}
		if found, _ := p.scope.Find([]string{a.Name}, true); found >= 0 {
			return pgerr.Newf(pgerr.InvalidFunctionDefinition, "parameter name \"%s\" used more than once", a.Name)
		}
		p.f.Data[n].Name = a.Name
		p.name(a.Name, n)
	}
	if p.Polymorphic && len(results) == 0 {
		p.variable("$0", 0, p.Return, -1)
	}
	switch {
	case len(results) > 1 || len(results) == 1 && p.Procedure:
		p.f.Result = p.add(&Datum{Kind: Row, Name: "(unnamed row)", Parts: results, Names: names})
	case len(results) == 1:
		p.f.Result = results[0]
	}
	return nil
}

// trigger declares the special variables of a trigger function.
func (p *parse) trigger() {
	t := &TriggerData{New: p.variable("new", 0, types.Record, -1), Old: p.variable("old", 0, types.Record, -1)}
	name, label := types.Name, types.Text
	t.Name, t.When, t.Level = p.variable("tg_name", 0, name, -1), p.variable("tg_when", 0, label, -1), p.variable("tg_level", 0, label, -1)
	t.Op, t.RelID = p.variable("tg_op", 0, label, -1), p.variable("tg_relid", 0, types.Oid, -1)
	t.Relation, t.Table = p.variable("tg_relname", 0, name, -1), p.variable("tg_table_name", 0, name, -1)
	t.Schema, t.Count = p.variable("tg_table_schema", 0, name, -1), p.variable("tg_nargs", 0, types.Int4, -1)
	t.Arguments = p.variable("tg_argv", 0, types.TextArray, -1)
	p.f.Trigger = t
}

// options reads the #lines before the block.
func (p *parse) options() error {
	for {
		t, err := p.next()
		if err != nil || !t.sign("#") {
			p.back(t)
			return err
		}
		option, err := p.next()
		if err != nil {
			return err
		}
		value, err := p.next()
		if err != nil {
			return err
		}
		switch {
		case option.is("option") && value.is("dump"):
		case option.is("print_strict_params") && (value.is("on") || value.is("off")):
			p.f.Strict = value.is("on")
		case option.is("print_strict_params"):
			return p.unrecognized("print_strict_params", value)
		case option.is("variable_conflict") && value.is("error"):
			p.f.Conflict = Refuse
		case option.is("variable_conflict") && value.is("use_variable"):
			p.f.Conflict = UseVariable
		case option.is("variable_conflict") && value.is("use_column"):
			p.f.Conflict = UseColumn
		default:
			return p.unexpected("syntax error")
		}
	}
}

func (p *parse) unrecognized(option string, value token) error {
	return pgerr.Newf(pgerr.InternalError, "unrecognized %s option %s", option, value.text)
}

// block reads [<<label>>] [DECLARE …] BEGIN … END [label].
func (p *parse) block() (*Block, error) {
	label, err := p.label()
	if err != nil {
		return nil, err
	}
	return p.blockAfter(label)
}

func (p *parse) blockAfter(label string) (*Block, error) {
	b := &Block{Label: label, State: -1, Message: -1}
	outer := p.scope
	defer func() { p.scope = outer }()
	p.push(label, blockLabel)
	t, err := p.next()
	if err != nil {
		return nil, err
	}
	if t.is("declare") {
		first := len(p.f.Data)
		if err := p.declarations(); err != nil {
			return nil, err
		}
		for n := first; n < len(p.f.Data); n++ {
			if k := p.f.Data[n].Kind; k == Scalar || k == Record {
				b.Declared = append(b.Declared, n)
			}
		}
		if t, err = p.next(); err != nil {
			return nil, err
		}
	}
	if !t.is("begin") {
		return nil, p.unexpected("syntax error")
	}
	b.Line = p.line(t.start)
	if b.Body, err = p.statements("exception", "end"); err != nil {
		return nil, err
	}
	if t, err = p.next(); err != nil {
		return nil, err
	}
	if t.is("exception") {
		if err := p.handlers(b); err != nil {
			return nil, err
		}
		if t, err = p.next(); err != nil {
			return nil, err
		}
	}
	if !t.is("end") {
		return nil, p.unexpected("syntax error")
	}
	return b, p.endLabel(label)
}

// label reads <<label>>, "" if there is none.
func (p *parse) label() (string, error) {
	t, err := p.next()
	if err != nil || !t.sign("<<") {
		p.back(t)
		return "", err
	}
	name, err := p.identifier()
	if err != nil {
		return "", err
	}
	return name, p.expect(">>")
}

// endLabel parses the optional label after END.
func (p *parse) endLabel(label string) error {
	t, err := p.next()
	if err != nil || t.kind != word || t.reserved() {
		p.back(t)
		return err
	}
	name := t.text
	if label == "" {
		return p.at(pgerr.Newf(pgerr.SyntaxError, "end label \"%s\" specified for unlabeled block", name), t.start)
	}
	if label != name {
		return p.at(pgerr.Newf(pgerr.SyntaxError, "end label \"%s\" differs from block's label \"%s\"", name, label), t.start)
	}
	return nil
}

// identifier reads any name that is not reserved.
func (p *parse) identifier() (string, error) {
	t, err := p.next()
	if err == nil && (t.kind != word || t.reserved() || len(t.parts) > 1) {
		err = p.unexpected("syntax error")
	}
	return t.text, err
}

func (p *parse) expect(what string) error {
	t, err := p.next()
	if err == nil && !t.sign(what) && !t.is(what) {
		err = p.unexpected("syntax error")
	}
	return err
}

// handlers reads the EXCEPTION part of a block.
func (p *parse) handlers(b *Block) error {
	line := p.line(p.last.start)
	outer := p.scope
	defer func() { p.scope = outer }()
	b.State, b.Message = p.variable("sqlstate", line, types.Text, -1), p.variable("sqlerrm", line, types.Text, -1)
	p.f.Data[b.State].Constant, p.f.Data[b.Message].Constant = true, true
	for {
		t, err := p.next()
		if err != nil {
			return err
		}
		if !t.is("when") {
			if b.Handlers == nil {
				return p.unexpected("syntax error")
			}
			p.back(t)
			return nil
		}
		h := Handler{Line: p.line(t.start)}
		for {
			if err := p.condition(&h); err != nil {
				return err
			}
			if t, err = p.next(); err != nil {
				return err
			}
			if t.is("then") {
				break
			}
			if !t.is("or") {
				return p.unexpected("syntax error")
			}
		}
		if h.Body, err = p.statements("when", "end"); err != nil {
			return err
		}
		b.Handlers = append(b.Handlers, h)
	}
}

// condition reads the name of one, or SQLSTATE and its code.
func (p *parse) condition(h *Handler) error {
	t, err := p.next()
	if err != nil {
		return err
	}
	if t.kind != word || len(t.parts) > 1 {
		return p.unexpected("syntax error")
	}
	switch t.text {
	case "sqlstate":
		code, err := p.state()
		h.Codes = append(h.Codes, pgerr.Code(code))
		return err
	case "others":
		h.Others = true
		return nil
	}
	codes, err := Condition(t.text)
	h.Codes = append(h.Codes, codes...)
	return err
}

// state reads the string with a SQLSTATE.
func (p *parse) state() (string, error) {
	t, err := p.next()
	if err != nil {
		return "", err
	}
	if t.kind != text {
		return "", p.unexpected("syntax error")
	}
	if len(t.text) != 5 || strings.Trim(t.text, "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZ") != "" {
		return "", p.unexpected("invalid SQLSTATE code")
	}
	return t.text, nil
}

// Condition finds the codes of a condition's name.
func Condition(name string) ([]pgerr.Code, error) {
	if codes := pgerr.Named(name); codes != nil {
		return codes, nil
	}
	return nil, pgerr.Newf(pgerr.UndefinedObject, "unrecognized exception condition \"%s\"", name)
}

// checked checks the syntax of embedded SQL if validation is on, and positions any error in the function's source.
func (p *parse) checked(e *Expr, start int) (*Expr, error) {
	if !p.Check {
		return e, nil
	}
	if p.Notice != nil {
		for _, notice := range parser.Truncated(e.Text) {
			notice.InternalPosition, notice.InternalQuery = parser.Position(p.source, start), p.source
			p.Notice(notice)
		}
	}
	if _, _, err := e.Parse(); err != nil {
		wrong := *pgerr.Of(err)
		at := parser.Position(p.source, start)
		if wrong.Position > 0 {
			at += e.Place(wrong.Position) - 1
		}
		wrong.InternalPosition, wrong.InternalQuery, wrong.Position = at, p.source, 0
		return nil, &wrong
	}
	return e, nil
}
