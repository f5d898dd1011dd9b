package pgmeta

import (
	"bytes"
	"cmp"
	"encoding/json"
	"io"
	"maps"
	"net/http"
	"reflect"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"

	"datapunk/ext"
	"datapunk/internal/textutil"
)

var quote, literal = ext.QuoteName, ext.QuoteLiteral

func qualified(schema, name string) string { return quote(schema) + "." + quote(name) }

// object is a JSON object.
type object map[string]json.RawMessage

// text returns a string's value, or the JSON of any other value but null.
func (o object) text(key string) (text string) {
	if json.Unmarshal(o[key], &text) != nil {
		return string(o[key])
	}
	return text
}

func readBody(r *http.Request, into any) error {
	text, err := io.ReadAll(r.Body)
	if err != nil {
		return err
	}
	if err := json.Unmarshal(text, into); err != nil {
		return invalid("invalid body: %v", err)
	}
	if bytes.Contains(bytes.ReplaceAll(text, []byte(`\\`), nil), []byte(`\u0000`)) {
		return invalid("invalid body: a string contains a null character")
	}
	return nil
}

// change collects the statements for a request. It keeps the first error in the body, and knows which fields were read.
type change struct {
	*request
	body       object
	read       []string
	statements []string
	err        error
}

func (c *change) add(sql string) { c.statements = append(c.statements, sql) }

func (c *change) fail(err error) { c.err = cmp.Or(c.err, err) }

// field returns a field of the body, and whether it is there and not null.
func field[T any](c *change, key string) (value T, given bool) {
	c.read = append(c.read, key)
	if given = c.body[key] != nil && string(c.body[key]) != "null"; given && json.Unmarshal(c.body[key], &value) != nil {
		c.fail(invalid("field \"%s\" has the wrong type", key))
	}
	return value, given
}

func (c *change) text(key string) string { x, _ := field[string](c, key); return x }

func (c *change) flag(key string) bool { x, _ := field[bool](c, key); return x }

func (c *change) texts(key string) []string { x, _ := field[[]string](c, key); return x }

func (c *change) required(key string) string {
	if c.text(key) == "" {
		c.fail(invalid("field \"%s\" is required", key))
	}
	return c.text(key)
}

// name returns the name for a new object, which the server must not truncate.
func (c *change) name() string {
	if len(c.required("name")) > 63 {
		c.fail(invalid("the name is longer than 63 bytes"))
	}
	return c.text("name")
}

// schema returns a field with a schema's name.
func (c *change) schema(key string) string { return cmp.Or(c.text(key), "public") }

// keyword returns a field that is one of some keywords, or the first of them.
func (c *change) keyword(key string, allowed ...string) string {
	return c.oneOf(key, cmp.Or(c.text(key), allowed[0]), allowed...)
}

func (c *change) oneOf(key, value string, allowed ...string) string {
	if value = strings.ToUpper(value); !slices.Contains(allowed, value) {
		c.fail(invalid("field \"%s\" must be one of %s", key, strings.Join(allowed, ", ")))
	}
	return value
}

// choose returns one of two texts for a boolean field, and nothing without it.
func (c *change) choose(key, ifTrue, ifFalse string) string {
	value, given := field[bool](c, key)
	return textutil.When(given && value, ifTrue) + textutil.When(given && !value, ifFalse)
}

// clause returns a field as SQL in parentheses after some keywords, or nothing.
func (c *change) clause(keywords, key string) string {
	return textutil.When(c.text(key) != "", " "+keywords+" ("+c.text(key)+"\n)")
}

// alter adds a statement unless its action is empty.
func (c *change) alter(target, action string) {
	if action != "" {
		c.add("ALTER " + target + " " + action)
	}
}

// changed returns an action that ends in a name, if the body's differs from the object's.
func (c *change) changed(old object, key, action string) string {
	return textutil.When(c.text(key) != "" && c.text(key) != old.text(key), action+" "+quote(c.text(key)))
}

func (c *change) comment(target string) {
	if text := c.text("comment"); c.body["comment"] != nil {
		c.add("COMMENT ON " + target + " IS " + literal(text))
	}
}

func (c *change) cascade() string {
	return textutil.When(c.URL.Query().Get("cascade") == "true", " CASCADE")
}

// lookUp returns the first column of a query of the catalogs.
func (c *change) lookUp(sql string, args ...any) []string {
	if c.err != nil {
		return nil
	}
	rows, _ := c.tx.Query(c.ctx, sql, args...) // CollectRows reports the error
	list, err := pgx.CollectRows(rows, pgx.RowTo[string])
	c.fail(err)
	return list
}

// qualifiers has the fields that give another field its meaning.
var qualifiers = map[string]string{"default_value": "default_value_format", "replica_identity": "replica_identity_index"}

// dropUnchanged removes the fields that repeat the object's, so that a client may send back what it has read. Applying them would not
// be harmless: default_value is read as SQL but written as a literal, and check shows one constraint but replaces all.
func (c *change) dropUnchanged(old object) {
	maps.DeleteFunc(c.body, func(key string, value json.RawMessage) bool {
		var given, had any
		return c.body[qualifiers[key]] == nil && json.Unmarshal(value, &given) == nil && json.Unmarshal(old[key], &had) == nil && reflect.DeepEqual(given, had)
	})
}

const rolePath = "SET LOCAL search_path TO DEFAULT"

// apply runs the statements under the role's own search path. It refuses a field that was not read.
func (c *change) apply() error {
	for _, key := range slices.Sorted(maps.Keys(c.body)) {
		if !slices.Contains(c.read, key) {
			c.fail(invalid("field \"%s\" is unknown or cannot be changed", key))
		}
	}
	for _, sql := range slices.Concat([]string{rolePath}, c.statements, []string{catalogPath}) {
		if c.err == nil {
			_, c.err = c.tx.Conn().PgConn().ExecParams(c.ctx, sql, nil, nil, nil, nil).Close() // which refuses several statements
		}
	}
	return c.err
}

func named(schema, name string) string {
	return "schema = " + literal(schema) + " AND name = " + literal(name)
}

func removeNamed(kind string) func(*change, object) {
	return func(c *change, old object) {
		c.add("DROP " + kind + " " + quote(old.text("name")) + textutil.When(kind != "ROLE", c.cascade()))
	}
}
