package anon

import (
	"slices"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/label"
	"datapunk/catalog/mask"
	"datapunk/catalog/privilege"
	"datapunk/ext"
	"datapunk/ext/engine/dryrun"
	"datapunk/internal/pgerr"
	"datapunk/sql/bind"
	"datapunk/sql/parser"
)

const maxExpressionBytes = 8192

func says(text string, words ...string) bool {
	rest, found := mask.CutWords(text, words...)
	return found && rest == ""
}

func invalidLabel(text, object string) *pgerr.Error {
	return pgerr.Newf(pgerr.SyntaxError, "Anon: `%s` is not a valid label for %s", text, object)
}

func checkLabel(s ext.Session, on desc.ID, text *string) error {
	c, err := s.Catalog()
	if err != nil {
		return err
	}
	if err := privilege.CheckUnmasked(c, s.User().OID, "change masking rules"); err != nil {
		return err
	}
	trust := on.Class == desc.ClassSchema || on.Class == desc.ClassProc
	switch {
	case trust && !s.Superuser():
		return pgerr.New(pgerr.InsufficientPrivilege, "Anon: only a superuser can set an anon label for a schema or function")
	case text == nil:
	case trust:
		if !says(*text, "TRUSTED") && (on.Class == desc.ClassSchema || !says(*text, "UNTRUSTED")) {
			return invalidLabel(*text, "a schema or function")
		}
	case on.Class == desc.ClassRole:
		if !says(*text, "MASKED") {
			return invalidLabel(*text, "a role")
		} else if on.OID == desc.Superuser {
			return pgerr.New(pgerr.InvalidParameterValue, "the bootstrap superuser cannot be masked")
		}
	case on.Class == desc.ClassRelation && on.Sub > 0 && on.OID >= desc.FirstUser && c.Relation(on.OID).Kind != desc.CompositeRel:
		return checkColumn(s, c.Relation(on.OID), on.Sub, *text)
	default:
		if _, found := mask.CutWords(*text, "TABLESAMPLE"); found {
			return pgerr.Unsupported("a sampling rule")
		}
		return invalidLabel(*text, "this object")
	}
	return nil
}

// checkColumn only warns of a rule that does not bind. Masked roles then cannot read the table, whereas a script that goes on after
// an error would leave the column exposed.
func checkColumn(s ext.Session, table *desc.Relation, column int16, text string) error {
	rule, ok := mask.Parse(text)
	if !ok {
		return invalidLabel(text, "a column").WithHint("Use MASKED WITH FUNCTION, MASKED WITH VALUE or NOT MASKED.")
	} else if rule.Origin == mask.Exempt {
		return nil
	}
	if err := CheckExpression(s, rule.Expression); err != nil {
		return err
	}
	rule.Table = table
	return WarnOfInvalid(s, map[*desc.Relation]mask.Rules{table: {column: rule}})
}

// WarnOfInvalid sends a warning for each relation that cannot be read through its rules.
func WarnOfInvalid(s ext.Session, rules map[*desc.Relation]mask.Rules) error {
	run, err := dryrun.Open(s)
	if err != nil {
		return err
	}
	defer run.Close()
	for table, rules := range rules {
		b, err := run.Binder("")
		if err != nil {
			return err
		}
		if err := b.CheckMasks(table, rules); err != nil && !dryrun.Skipped(err) {
			warning := pgerr.Of(err).WithDetail("Masked roles cannot read the relation until this is corrected.")
			warning.Severity = "WARNING"
			s.Notice(warning)
		}
	}
	return nil
}

// parseExpression accepts one expression, without an alias or any clause after it.
func parseExpression(text string) (*pg.Node, error) {
	if len(text) > maxExpressionBytes {
		return nil, pgerr.Newf(pgerr.ProgramLimitExceeded, "a masking rule is limited to %d bytes", maxExpressionBytes)
	}
	node, err := parser.ParseExpr(text)
	if err == nil {
		_, err = parser.ParseExpr(parenthesize(text))
	}
	if err != nil {
		return nil, pgerr.Newf(pgerr.SyntaxError, "invalid masking rule: %s", pgerr.Of(err).Message)
	}
	return node, nil
}

// parenthesize also ends a trailing comment.
func parenthesize(expression string) string { return "(" + expression + "\n)" }

// CheckExpression checks the syntax of a mask, and that its functions are trusted.
func CheckExpression(s ext.Session, text string) error {
	node, err := parseExpression(text)
	if err != nil {
		return err
	}
	c, err := s.Catalog()
	if err != nil {
		return err
	}
	return walk(node, func(m proto.Message) error {
		switch n := m.(type) {
		case *pg.SubLink:
			return pgerr.New(pgerr.FeatureNotSupported, "cannot use subquery in masking rule")
		case *pg.FuncCall:
			if name := bind.Names(n.Funcname); len(name) > 1 && s.Setting(trustSetting) == "on" && !trusted(c, name[len(name)-2], name[len(name)-1]) {
				return pgerr.Newf(pgerr.InsufficientPrivilege, "function %s is not trusted", strings.Join(name, ".")).
					WithHint("A superuser can give it or its schema the label TRUSTED.")
			}
		}
		return nil
	})
}

// walk visits a parse tree up to the first error.
func walk(node *pg.Node, visit func(proto.Message) error) (err error) {
	parser.Walk(node, func(m proto.Message) bool {
		if err == nil {
			err = visit(m)
		}
		return err == nil
	})
	return err
}

// trusted reports whether all functions of a name are trusted, by their own labels or by their schema's.
func trusted(c catalog.Snapshot, schemaName, name string) bool {
	schema := c.Find(desc.Lookup{Class: desc.ClassSchema, Name: schemaName})
	if schema == nil || schemaName == "pg_catalog" {
		return schemaName == "anon" || schemaName == "pg_catalog"
	}
	_, byDefault := label.Of(c, privilege.MaskProvider, schema.ID())
	byDefault = byDefault || schemaName == "anon"
	var verdicts []bool
	for o := range c.All(desc.ClassProc) {
		if f := o.(*desc.Function); f.Name == name && f.Schema == schema.ID().OID {
			text, labelled := label.Of(c, privilege.MaskProvider, f.ID())
			verdicts = append(verdicts, says(text, "TRUSTED") || !labelled && byDefault)
		}
	}
	return (byDefault || len(verdicts) > 0) && !slices.Contains(verdicts, false)
}

func checkIdentifier(_ ext.Session, on desc.ID, text *string) error {
	if text == nil || on.Sub > 0 && (says(*text, "INDIRECT", "IDENTIFIER") || says(*text, "QUASI", "IDENTIFIER")) {
		return nil
	}
	return invalidLabel(*text, "this object")
}
