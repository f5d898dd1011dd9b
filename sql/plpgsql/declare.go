package plpgsql

import (
	"strings"

	"datapunk/internal/pgerr"
	"datapunk/sql/parser"
	"datapunk/types"
)

// declarations parses the declarations between DECLARE and BEGIN.
func (p *parse) declarations() error {
	for {
		t, err := p.next()
		if err != nil {
			return err
		}
		switch {
		case t.is("declare"):
			continue
		case t.is("begin"):
			p.back(t)
			return nil
		case t.sign("<<"):
			return p.at(pgerr.New(pgerr.SyntaxError, "block label must be placed before DECLARE, not after"), t.start)
		case t.kind != word || t.reserved():
			return p.unexpected("syntax error")
		}
		if err := p.declaration(t); err != nil {
			return err
		}
	}
}

// maxDeclarations bounds the variables of a function, which are searched for each name.
const maxDeclarations = 10_000

func (p *parse) declaration(name token) error {
	if p.declaredNames++; p.declaredNames > maxDeclarations {
		return p.at(pgerr.Newf(pgerr.ProgramLimitExceeded, "a function can have at most %d declarations", maxDeclarations), name.start)
	}
	line := p.line(name.start)
	// Only the first part was read as the name, if PostgreSQL would have: a.b is none.
	if len(name.parts) > 1 {
		p.last = token{start: name.start + len(name.text), end: name.start + len(name.text) + 1}
		return p.unexpected("syntax error")
	}
	if found, _ := p.scope.Find(name.parts, true); found >= 0 {
		return p.unexpected("duplicate declaration")
	}
	if found, _ := p.scope.Find(name.parts, false); found >= 0 && p.Shadows != nil {
		w := pgerr.Newf(pgerr.DuplicateAlias, "variable \"%s\" shadows a previously defined variable", name.text)
		if err := p.Shadows(p.at(w, name.start).(*pgerr.Error)); err != nil {
			return err
		}
	}
	t, err := p.next()
	if err != nil {
		return err
	}
	switch {
	case t.is("alias"):
		return p.alias(name.text)
	case t.is("cursor"), t.is("scroll"), t.is("no"):
		after, err := p.peek()
		if err != nil {
			return err
		}
		if t.is("cursor") || after.is("cursor") || after.is("scroll") {
			p.back(t)
			return p.cursor(name.text, line)
		}
	}
	d := newDatum(name.text, line, types.Record, -1)
	constant := t.is("constant")
	if !constant {
		p.back(t)
	}
	if d.Type, d.Mod, d.Collation, err = p.datatype(); err != nil {
		return err
	}
	made := newDatum(name.text, line, d.Type, d.Mod)
	made.Collation, made.Constant = d.Collation, constant
	if p.catalog.LegacyCollations() {
		made.Collation = p.under(d.Collation)
	}
	if t, err = p.next(); err != nil {
		return err
	}
	if t.is("collate") {
		where, err := p.next()
		if err != nil {
			return err
		}
		if where.kind != word {
			return p.unexpected("syntax error")
		}
		c, err := p.catalog.Collation(where.parts, -1)
		if err != nil {
			return err
		}
		if made.Collation == 0 {
			return p.at(pgerr.Newf(pgerr.DatatypeMismatch, "collations are not supported by type %s", made.Type.Name), where.start)
		}
		made.Collation = c
		if t, err = p.next(); err != nil {
			return err
		}
	}
	if t.is("not") {
		if err := p.expect("null"); err != nil {
			return err
		}
		made.NotNull = true
		place := t.start
		if t, err = p.next(); err != nil {
			return err
		}
		if t.sign(";") {
			return p.at(pgerr.Newf(pgerr.NullValueNotAllowed, "variable \"%s\" must have a default value, since it's declared NOT NULL", name.text), place)
		}
	}
	switch {
	case t.sign(";"):
	case t.sign("="), t.sign(":="), t.is("default"):
		if made.Default, err = p.expression(";"); err != nil {
			return err
		}
	default:
		return p.unexpected("syntax error")
	}
	p.add(made)
	return nil
}

// alias gives a variable another name.
func (p *parse) alias(name string) error {
	if err := p.expect("for"); err != nil {
		return err
	}
	t, err := p.next()
	if err != nil {
		return err
	}
	parts := t.parts
	if t.kind == param {
		parts = []string{t.text}
	} else if t.kind != word || t.reserved() {
		return p.unexpected("syntax error")
	}
	found, used := p.scope.Find(parts, false)
	if found < 0 || used < len(parts) {
		return p.at(pgerr.Newf(pgerr.UndefinedObject, "variable \"%s\" does not exist", strings.Join(parts, ".")), t.start)
	}
	p.name(name, found)
	return p.expect(";")
}

// cursor declares a bound cursor.
func (p *parse) cursor(name string, line Line) error {
	c := &Cursor{}
	t, err := p.next()
	if err != nil {
		return err
	}
	if t.is("no") {
		c.Scroll = 'n'
		if t, err = p.next(); err != nil {
			return err
		}
	}
	if t.is("scroll") {
		if c.Scroll == 0 {
			c.Scroll = 's'
		}
		if t, err = p.next(); err != nil {
			return err
		}
	}
	if !t.is("cursor") {
		return p.unexpected("syntax error")
	}
	outer := p.scope
	p.push("", otherLabel)
	if t, err = p.next(); err != nil {
		return err
	}
	if t.sign("(") {
		for !t.sign(")") {
			if t, err = p.next(); err != nil {
				return err
			}
			if t.kind != word || t.reserved() || len(t.parts) > 1 {
				return p.unexpected("syntax error")
			}
			kind, mod, _, err := p.datatype()
			if err != nil {
				return err
			}
			c.Args = append(c.Args, p.variable(t.text, p.line(t.start), kind, mod))
			if t, err = p.next(); err != nil {
				return err
			}
			if !t.sign(",") && !t.sign(")") {
				return p.unexpected("syntax error")
			}
		}
		if t, err = p.next(); err != nil {
			return err
		}
	}
	if !t.is("is") && !t.is("for") {
		return p.unexpected("syntax error")
	}
	if c.Query, err = p.query(";"); err != nil {
		return err
	}
	p.scope = outer
	d := newDatum(name, line, types.Refcursor, -1)
	d.Cursor = c
	p.add(d)
	return nil
}

// datatype parses a type name, up to a token that may follow one.
func (p *parse) datatype() (*types.Type, int32, types.OID, error) {
	none := func(err error) (*types.Type, int32, types.OID, error) { return nil, 0, 0, err }
	first, err := p.next()
	if err != nil {
		return none(err)
	}
	if first.kind == param {
		first.parts = []string{first.text}
	}
	if first.kind == param || first.kind == word && !first.reserved() {
		after, err := p.next()
		if err != nil {
			return none(err)
		}
		if after.sign("%") {
			what, err := p.next()
			switch {
			case err != nil:
				return none(err)
			case what.is("type"):
				if t, mod, c, err := p.typeOf(first.parts); t != nil || err != nil {
					if err == nil {
						t, err = p.arraySuffix(t)
					}
					return t, mod, c, err
				}
			case what.is("rowtype"):
				t, err := p.catalog.RowType(first.parts)
				if err == nil {
					t, err = p.arraySuffix(t)
				}
				return t, -1, 0, err
			}
		}
		p.back(after)
	}
	t, depth := first, 0
	for {
		if t.kind == endOfText || t.sign(";") {
			if depth > 0 {
				return none(p.unexpected("mismatched parentheses"))
			}
			if t.kind == endOfText {
				return none(p.unexpected("incomplete data type declaration"))
			}
			break
		}
		if t.is("collate") || t.is("not") || t.is("default") || t.sign("=") || t.sign(":=") || depth == 0 && (t.sign(",") || t.sign(")")) {
			break
		}
		if t.sign("(") {
			depth++
		} else if t.sign(")") {
			depth--
		}
		if t, err = p.next(); err != nil {
			return none(err)
		}
	}
	name := strings.TrimRight(p.source[first.start:t.start], " \t\r\n\f\v")
	if name == "" {
		return none(p.unexpected("missing data type declaration"))
	}
	p.back(t)
	return p.typeNamed(name, first.start)
}

// arraySuffix reads ARRAY or bounds after %TYPE or %ROWTYPE. It returns the array type of elem if there are any, else elem.
func (p *parse) arraySuffix(elem *types.Type) (*types.Type, error) {
	for array := false; ; array = true {
		t, err := p.next()
		switch {
		case err != nil:
			return nil, err
		case t.is("array") && !array:
		case t.sign("["):
			if t, err = p.next(); err == nil && t.kind == number {
				t, err = p.next()
			}
			if err != nil {
				return nil, err
			}
			if !t.sign("]") {
				return nil, p.unexpected("syntax error, expected \"]\"")
			}
		default:
			if p.back(t); !array {
				return elem, nil
			}
			return p.catalog.ArrayType(elem)
		}
	}
}

// typeOf is name%TYPE: of a variable, or a column.
func (p *parse) typeOf(parts []string) (*types.Type, int32, types.OID, error) {
	if n, used := p.scope.Find(parts, false); n >= 0 && used == len(parts) && (p.f.Data[n].Kind == Scalar || p.f.Data[n].Kind == Record) {
		d := p.f.Data[n]
		return d.Type, d.Mod, d.Collation, nil
	}
	return p.catalog.ColumnType(parts)
}

// typeNamed resolves a type name.
func (p *parse) typeNamed(name string, place int) (*types.Type, int32, types.OID, error) {
	wrong := func(err error) (*types.Type, int32, types.OID, error) {
		e := pgerr.Of(err)
		at := parser.Position(p.source, place)
		if e.Position > 0 {
			at += e.Position - 1
		}
		e.InternalPosition, e.InternalQuery, e.Position = at, p.source, 0
		return nil, 0, 0, e
	}
	n, err := parser.ParseTypeName(name)
	if err != nil {
		return wrong(err)
	}
	t, mod, err := p.catalog.TypeName(n)
	if err != nil {
		e := *pgerr.Of(err)
		e.Position = int(n.Location) + 1
		return wrong(&e)
	}
	if t.Kind == types.Pseudo && t != types.Record {
		return nil, 0, 0, pgerr.Newf(pgerr.FeatureNotSupported, "variable \"%s\" has pseudo-type %s", p.last.text, t.Name)
	}
	return t, mod, p.under(t.Collation), nil
}
