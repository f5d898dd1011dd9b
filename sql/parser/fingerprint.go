package parser

import (
	"hash/fnv"
	"slices"
	"strconv"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"datapunk/internal/sqlscan"
)

// Likeness computes a statement's fingerprint and normalized text. The fingerprint ignores white space and comments and, if
// constants is set, the values of constants, which the text replaces by parameters. Preparing a statement does not change its
// fingerprint.
//
// The library could do both, but not for each tree: it does not expect empty texts where a file's name is, and calls itself for
// each level.
func Likeness(sql string, constants bool) (text string, number int64) {
	sql = strings.TrimRight(strings.TrimSpace(sql), "; \t\r\n")
	h := fnv.New64a()
	tree, err := treeOf(sql, "")
	if err != nil {
		h.Write([]byte(sql))
		return sql, int64(h.Sum64())
	}
	s := &shape{constants: constants}
	for _, statement := range tree.Stmts {
		s.walk(statement.ProtoReflect(), false)
		if p := statement.Stmt.GetPrepareStmt(); p != nil && constants {
			statement.Stmt = p.Query
		}
		encoded, err := proto.MarshalOptions{Deterministic: true}.Marshal(statement)
		if err != nil {
			encoded = []byte(sql)
		}
		h.Write(encoded)
	}
	return s.text(sql, s.parameter), int64(h.Sum64())
}

// Pattern is a text with a question mark for each constant, without the semicolon at its end.
func Pattern(sql string) string {
	sql = strings.TrimRight(strings.TrimSpace(sql), "; \t\r\n")
	tree, err := treeOf(sql, "")
	if err != nil {
		return sql
	}
	s := &shape{constants: true}
	s.walk(tree.ProtoReflect(), false)
	return s.text(sql, func() string { return "?" })
}

// shape removes from a tree whatever may differ between statements with the same fingerprint.
type shape struct {
	constants bool
	at        []int // where these were
	params    int32 // the greatest number of a parameter
}

// places has the fields in which a number is not a constant, but a column position or a type modifier.
var places = map[protoreflect.FullName]bool{"pg_query.SortBy.node": true, "pg_query.SelectStmt.group_clause": true, "pg_query.TypeName.typmods": true}

func (s *shape) walk(m protoreflect.Message, place bool) {
	switch n := m.Interface().(type) {
	case *pg.Node:
	case *pg.A_Const:
		if s.constants && !place {
			s.at = append(s.at, int(n.Location))
			n.Val, n.Isnull = nil, false
		}
	case *pg.ParamRef:
		s.params = max(s.params, n.Number)
	default:
		place = false
	}
	var locations []protoreflect.FieldDescriptor
	m.Range(func(f protoreflect.FieldDescriptor, v protoreflect.Value) bool {
		name := string(f.Name())
		switch {
		case f.Kind() == protoreflect.Int32Kind && (strings.HasSuffix(name, "location") || name == "stmt_len"):
			locations = append(locations, f)
		case f.Message() == nil:
		case f.IsList():
			list := v.List()
			for i := range list.Len() {
				s.walk(list.Get(i).Message(), places[f.FullName()])
			}
		default:
			s.walk(v.Message(), place || places[f.FullName()])
		}
		return true
	})
	for _, f := range locations {
		m.Clear(f)
	}
}

// parameter returns the next unused parameter symbol.
func (s *shape) parameter() string {
	s.params++
	return "$" + strconv.Itoa(int(s.params))
}

// text replaces each constant in sql by the result of instead.
func (s *shape) text(sql string, instead func() string) string {
	slices.Sort(s.at)
	var out strings.Builder
	done := 0
	for _, at := range s.at {
		if at < done || at >= len(sql) {
			continue
		}
		end := constantEnd(sql, at)
		if end == at {
			continue
		}
		out.WriteString(sql[done:at])
		out.WriteString(instead())
		done = end
	}
	return out.String() + sql[done:]
}

// constantEnd returns the offset behind a constant: a number, perhaps with its sign, a quoted text or a word.
func constantEnd(sql string, i int) int {
	if sql[i] == '-' {
		i = blanks(sql, i+1)
	}
	quote := i
	for quote < len(sql) && quote < i+2 && (sqlscan.IsIdentStart(sql[quote]) || sql[quote] == '&') { // E'…', U&'…'
		quote++
	}
	switch {
	case quote < len(sql) && sql[quote] == '\'':
		end := sqlscan.End(sql, quote)
		if next := blanks(sql, end); next < len(sql) && sql[next] == '\'' && strings.Contains(sql[end:next], "\n") {
			return constantEnd(sql, next)
		}
		return end
	case i < len(sql) && sql[i] == '$':
		return sqlscan.End(sql, i)
	}
	for i < len(sql) && (sqlscan.IsIdent(sql[i]) || sql[i] == '.' || (sql[i] == '-' || sql[i] == '+') && exponent(sql, i)) {
		i++
	}
	return i
}

// exponent reports whether a sign belongs to a number: 1e-5.
func exponent(sql string, sign int) bool {
	start := sign - 1
	for start > 0 && (sqlscan.IsIdent(sql[start-1]) || sql[start-1] == '.') {
		start--
	}
	return sql[sign-1]|0x20 == 'e' && sql[start] <= '9' && !strings.HasPrefix(strings.ToLower(sql[start:sign]), "0x")
}
