package ddl

import (
	"strings"

	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/sql/bind"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/sql/parser"
	"datapunk/types"

	pg "github.com/pganalyze/pg_query_go/v6"
)

// createOperator binds CREATE OPERATOR.
func (b *Binder) createOperator(n *pg.DefineStmt) (logical.Utility, error) {
	c := &logical.CreateOperator{}
	op := &c.Operator
	parts := bind.Names(n.Defnames)
	op.Name = parts[len(parts)-1]
	var err error
	if op.Schema, err = b.creationSchema(rangeVar(parts), false); err != nil {
		return nil, err
	}
	operands := map[string]*types.Type{}
	given := map[string][]string{}
	for _, node := range n.Definition {
		if err := checkNames([]*pg.Node{node}); err != nil {
			return nil, err
		}
		d := node.GetDefElem()
		on := d.Arg == nil || !strings.EqualFold(optionText(d.Arg), "false")
		switch d.Defname {
		case "leftarg", "rightarg":
			if operands[d.Defname], err = b.operandType(d.Arg); err != nil {
				return nil, err
			}
		case "function", "procedure":
			given["function"] = optionNames(d.Arg)
		case "commutator", "negator", "restrict", "join":
			given[d.Defname] = optionNames(d.Arg)
		case "hashes":
			op.Hashes = on
		case "merges", "sort1", "sort2", "ltcmp", "gtcmp": // all but the first are obsolete
			op.Merges = on
		default:
			b.warning(pgerr.SyntaxError, "operator attribute \"%s\" not recognized", d.Defname)
		}
	}
	left, right := operands["leftarg"], operands["rightarg"]
	switch {
	case given["function"] == nil:
		return nil, invalidFunction("operator function must be specified")
	case left == nil && right == nil:
		return nil, invalidFunction("operator argument types must be specified")
	case right == nil:
		return nil, invalidFunction("operator right argument type must be specified").WithDetail("Postfix operators are not supported.")
	}
	args := []*types.Type{right}
	if op.Right = right.OID; left != nil {
		op.Left, args = left.OID, []*types.Type{left, right}
	}
	if err := b.checkTypeUsage(left, right); err != nil {
		return nil, err
	}
	fn, err := b.LookupExactFunction(given["function"], args)
	if err != nil {
		return nil, err
	}
	op.Func, op.Result = fn.OID, fn.Return.OID
	if op.Restrict, err = b.estimator("restriction", given["restrict"], types.Internal, types.Oid, types.Internal, types.Int4); err != nil {
		return nil, err
	}
	if op.Join, err = b.estimator("join", given["join"], types.Internal, types.Oid, types.Internal, types.Int2, types.Internal); err != nil {
		return nil, err
	}
	if err := checkOperatorAttributes(op, given); err != nil {
		return nil, err
	}
	if c.Commutator, err = b.otherOperator(given["commutator"], right, left); err != nil {
		return nil, err
	}
	if c.Negator, err = b.otherOperator(given["negator"], left, right); err != nil {
		return nil, err
	}
	if o := c.Negator; o != nil && o.Name == op.Name && o.Schema == op.Schema {
		return nil, invalidFunction("operator cannot be its own negator")
	}
	return c, nil
}

func (b *Binder) operandType(arg *pg.Node) (*types.Type, error) {
	n := arg.GetTypeName()
	if n == nil {
		n = &pg.TypeName{Names: []*pg.Node{pg.MakeStrNode(optionText(arg))}, Typemod: -1, Location: -1}
	}
	if n.Setof {
		return nil, invalidFunction("SETOF type not allowed for operator argument")
	}
	t, _, err := b.TypeName(n)
	return t, err
}

// checkOperatorAttributes rejects attributes that the operator's operand and result types do not allow.
func checkOperatorAttributes(op *desc.Operator, given map[string][]string) error {
	for _, rule := range []struct {
		has    bool
		text   string
		binary bool // only for binary operators; all but COMMUTATOR also need a boolean result
	}{
		{given["commutator"] != nil, "have commutators", true},
		{op.Join != 0, "have join selectivity", true},
		{op.Merges, "merge join", true},
		{op.Hashes, "hash", true},
		{given["negator"] != nil, "have negators", false},
		{op.Restrict != 0, "have restriction selectivity", false},
	} {
		switch {
		case rule.has && rule.binary && op.Left == 0:
			return invalidFunction("only binary operators can %s", rule.text)
		case rule.has && rule.text != "have commutators" && op.Result != types.OIDBool:
			return invalidFunction("only boolean operators can %s", rule.text)
		}
	}
	return nil
}

// estimator finds a selectivity estimator.
func (b *Binder) estimator(what string, parts []string, args ...*types.Type) (types.OID, error) {
	if parts == nil {
		return 0, nil
	}
	fn, err := b.LookupExactFunction(parts, args)
	if err != nil && what == "join" {
		if short, e := b.LookupExactFunction(parts, args[:4]); e == nil {
			fn, err = short, nil
		}
	}
	if err != nil {
		return 0, err
	}
	if fn.Return != types.Float8 {
		return 0, invalidFunction("%s estimator function %s must return type %s", what, strings.Join(parts, "."), "double precision")
	}
	return fn.OID, nil
}

// otherOperator returns the operator that is named as a commutator or negator. It need not exist yet.
func (b *Binder) otherOperator(parts []string, left, right *types.Type) (*desc.Operator, error) {
	if parts == nil {
		return nil, nil
	}
	if op, err := b.LookupExactOperator(parts, left, right); err == nil {
		return &desc.Operator{OID: op.OID, Name: op.Name, Schema: op.Schema}, nil
	}
	o := &desc.Operator{Name: parts[len(parts)-1], Right: right.OID}
	if !validOperatorName(o.Name) {
		return nil, pgerr.Newf(pgerr.InvalidName, "\"%s\" is not a valid operator name", o.Name)
	}
	if left != nil {
		o.Left = left.OID
	}
	var err error
	o.Schema, err = b.creationSchema(rangeVar(parts), false)
	return o, err
}

// validOperatorName reports whether a name is syntactically valid for an operator.
func validOperatorName(name string) bool {
	end := name[max(0, len(name)-1):]
	return name != "" && len(name) <= 63 && name != "!=" && strings.Trim(name, "~!@#^&|`?+-*/%<>=") == "" &&
		!strings.Contains(name, "/*") && !strings.Contains(name, "--") &&
		(len(name) == 1 || end != "+" && end != "-" || strings.ContainsAny(name, "~!@#^&|`?%"))
}

// operatorObject finds the operator that a statement names.
func (b *Binder) operatorObject(n *pg.ObjectWithArgs) (*function.Operator, error) {
	var operands [2]*types.Type
	for i, a := range n.Objargs {
		if a.GetTypeName() == nil { // NONE
			continue
		}
		t, _, err := b.TypeOrShell(a.GetTypeName())
		if err != nil {
			pgerr.Of(err).Position = 0
			return nil, err
		}
		operands[i] = t
	}
	if operands[1] == nil {
		return nil, pgerr.New(pgerr.SyntaxError, "postfix operators are not supported")
	}
	return b.LookupExactOperator(bind.Names(n.Objname), operands[0], operands[1])
}

// dropOperators binds DROP OPERATOR.
func (b *Binder) dropOperators(d *logical.Drop, n *pg.DropStmt) (logical.Utility, error) {
	d.What = "OPERATOR"
	for _, o := range n.Objects {
		named := o.GetObjectWithArgs()
		op, err := b.operatorObject(named)
		switch {
		case err != nil && n.MissingOk && pgerr.Is(err, pgerr.UndefinedObject):
			d.Missing = append(d.Missing, strings.TrimSuffix(pgerr.Of(err).Message, " does not exist"))
		case err != nil && n.MissingOk:
			d.Missing = append(d.Missing, "operator "+strings.Join(bind.Names(named.Objname), "."))
		case err != nil:
			return nil, err
		case op.OID < desc.FirstUser:
			return nil, b.pinned("operator", strings.Join(bind.Names(named.Objname), "."), "operator "+b.operatorSignature(op))
		default:
			d.Objects = append(d.Objects, desc.ID{Class: desc.ClassOperator, OID: op.OID})
		}
	}
	return d, nil
}

func (b *Binder) operatorSignature(op *function.Operator) string {
	left := "NONE"
	if op.Left != nil {
		left = b.FormatType(op.Left)
	}
	return op.Name + "(" + left + "," + b.FormatType(op.Right) + ")"
}

// alterOperator binds ALTER OPERATOR … SET, which can change the estimators and set the other optimization attributes once.
func (b *Binder) alterOperator(n *pg.AlterOperatorStmt) (logical.Utility, error) {
	op, err := b.operatorObject(n.Opername)
	if err != nil {
		return nil, err
	}
	a := &logical.AlterOperator{Object: desc.ID{Class: desc.ClassOperator, OID: op.OID}}
	given := map[string][]string{}
	for _, node := range n.Options {
		d := node.GetDefElem()
		var parts []string
		if d.Arg != nil && d.Defname != "hashes" && d.Defname != "merges" {
			if err := checkNames([]*pg.Node{node}); err != nil {
				return nil, err
			}
			parts = optionNames(d.Arg)
		}
		var oid types.OID
		switch d.Defname {
		case "restrict":
			oid, err = b.estimator("restriction", parts, types.Internal, types.Oid, types.Internal, types.Int4)
			a.Restrict = &oid
		case "join":
			oid, err = b.estimator("join", parts, types.Internal, types.Oid, types.Internal, types.Int2, types.Internal)
			a.Join = &oid
		case "commutator", "negator":
			if given[d.Defname] = parts; parts == nil {
				err = pgerr.Newf(pgerr.SyntaxError, "%s requires a parameter", d.Defname)
			}
		case "hashes":
			a.Hashes, err = operatorFlag(d, op.CanHash)
		case "merges":
			a.Merges, err = operatorFlag(d, op.CanMerge)
		case "leftarg", "rightarg", "function", "procedure":
			err = pgerr.Newf(pgerr.SyntaxError, "operator attribute \"%s\" cannot be changed", d.Defname)
		default:
			err = pgerr.Newf(pgerr.SyntaxError, "operator attribute \"%s\" not recognized", d.Defname)
		}
		if err != nil {
			return nil, err
		}
	}
	if a.Commutator, err = b.operatorLink("commutator", given, op.Commutator, op.Right, op.Left); err != nil {
		return nil, err
	}
	if a.Negator, err = b.operatorLink("negator", given, op.Negator, op.Left, op.Right); err != nil {
		return nil, err
	}
	if a.Negator != nil && a.Negator.OID == op.OID {
		return nil, invalidFunction("operator cannot be its own negator")
	}
	changed := desc.Operator{Hashes: a.Hashes, Merges: a.Merges}
	if op.Left != nil {
		changed.Left = op.Left.OID
	}
	if op.Result != nil {
		changed.Result = op.Result.OID
	}
	return a, checkOperatorAttributes(&changed, given)
}

func errAttributeSet(name string) error {
	return invalidFunction("operator attribute \"%s\" cannot be changed if it has already been set", name)
}

// operatorFlag parses HASHES or MERGES of ALTER OPERATOR.
func operatorFlag(d *pg.DefElem, current bool) (bool, error) {
	on, err := parser.OptionOn(d)
	if err == nil && current && !on {
		err = errAttributeSet(d.Defname)
	}
	return on, err
}

// operatorLink finds the commutator or negator of ALTER OPERATOR, which must exist. It returns nil if none is given.
func (b *Binder) operatorLink(attribute string, given map[string][]string, current types.OID, left, right *types.Type) (*desc.Operator, error) {
	if given[attribute] == nil || right == nil { // checkOperatorAttributes rejects the commutator of a prefix operator
		return nil, nil
	}
	op, err := b.LookupExactOperator(given[attribute], left, right)
	switch {
	case err != nil:
		return nil, err
	case op.Func == nil:
		return nil, pgerr.Newf(pgerr.UndefinedFunction, "operator is only a shell: %s", b.operatorSignature(op))
	case current != 0 && current != op.OID:
		return nil, errAttributeSet(attribute)
	}
	return &desc.Operator{OID: op.OID}, nil
}
