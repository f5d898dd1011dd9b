package shell

import (
	"context"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode"

	"datapunk/internal/sliceutil"
)

const (
	completionTimeout = 3 * time.Second
	namePattern       = `(?:"[^"]*"|[\pL\pM\pN_$])+`
	statementWords    = `alter analyze begin call checkpoint close cluster comment commit copy create deallocate declare delete discard do drop
		execute explain fetch grant insert listen lock merge notify prepare reassign refresh reindex release reset revoke rollback savepoint
		select set show start table truncate unlisten update vacuum values with`
	// clauseWords are offered before the rarer keywords and the functions.
	clauseWords = `and as asc between by case create database default delete desc distinct else end exists extension false from function group having
		in index inner insert into is join key left like limit materialized not null offset on or order primary references returning role schema
		select sequence set table then trigger true union unique update using values view when where with`
)

// completionToken matches a string, a possibly unfinished qualified name, or another character.
var completionToken = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`'[^']*'?|(?:` + namePattern + `|\.|"[^"]*$)+|\S`)
})

// complete implements completer.
func (s *Shell) complete(before, after string) (word string, candidates []string) {
	if !s.stdin.active() {
		return "", nil
	}
	p := splitter{rest: string(s.stdin.text) + before}
	for event := p.next(nil, false); event != endOfLine; event = p.next(nil, false) {
		if p.take(); event == backslashCommand {
			return s.completeCommand(p.rest)
		}
	}
	tokens := completionToken().FindAllString(string(p.text), -1)
	if n := len(tokens) - 1; n >= 0 && strings.HasSuffix(before, tokens[n]) && wordLength(tokens[n], `"`) > 0 {
		word, tokens = tokens[n], tokens[:n]
	}
	switch {
	case p.comments > 0 || p.quote != "" && p.quote != `"`:
		return "", nil
	case len(tokens) == 0:
		return word, keywords(word, strings.Fields(statementWords))
	}
	return word, s.completeSQL(word, tokens, completionToken().FindAllString(after, -1))
}

func (s *Shell) completeSQL(word string, before, after []string) []string {
	switch previous := strings.ToLower(before[len(before)-1]); previous {
	case "from", "join", "into", "update", "table", "truncate", "copy", "view", "references", "vacuum":
		if found := s.objects(word, relationNames); len(found) > 0 {
			return found
		}
	case "schema", "database", "role", "extension", "show", "set", "reset":
		if previous != "set" || len(before) == 1 {
			return matching(word, s.lookup(globalNames[previous]))
		}
	case ":":
		if len(before) > 1 && before[len(before)-2] == ":" {
			return s.objects(word, typeNames)
		}
		return matching(word, slices.Collect(maps.Keys(s.variables)))
	}
	found := s.columnNames(word, slices.Concat(before, after))
	if word != "" || len(found) == 0 {
		found = append(found, keywords(word, strings.Fields(clauseWords))...)
	}
	if len(found) == 0 {
		found = append(s.objects(word, functionNames, relationNames), keywords(word, s.lookup("SELECT word FROM pg_get_keywords()"))...)
	}
	return matching(word, found)
}

func (s *Shell) completeCommand(text string) (word string, candidates []string) {
	name, args, hasArgs := strings.Cut(text, " ")
	if !hasArgs {
		for _, cmd := range commands() {
			for name := range strings.FieldsSeq(cmd.names) {
				if strings.HasPrefix(name, text) {
					candidates = append(candidates, `\`+name)
				}
			}
		}
		return `\` + text, candidates
	}
	word = args[strings.LastIndexAny(args, " '")+1:]
	cmd, c, _ := findCommand(name)
	switch first, _, several := strings.Cut(strings.TrimLeft(args, " "), " "); {
	case strings.Contains(cmd.syntax, "FILE") || c.name == "copy" && several:
		candidates = fileNames(word)
	case c.name == "h" || c.name == "help":
		candidates = keywords(word, nextTopicWords(strings.Fields(strings.TrimSuffix(args, word))))
	case c.name == "pset" && several:
		candidates = s.style.options()[first].choices
	case c.name == "pset":
		candidates = s.style.optionNames()
	case c.name == "set" || c.name == "unset":
		candidates = slices.AppendSeq(slices.Collect(maps.Keys(controlVariables)), maps.Keys(s.variables))
	case globalNames[c.name] != "":
		candidates = s.lookup(globalNames[c.name])
	case c.name == "df" || c.name == "sf":
		for _, name := range s.objects(word, functionNames) {
			candidates = append(candidates, strings.TrimSuffix(name, "("))
		}
	case c.name == "dT":
		candidates = s.objects(word, typeNames)
	case c.name == "di" || c.name == "ds":
		candidates = s.objects(word, indexAndSequenceNames)
	case cmd.traits&modifiers != 0 || c.name == "sv" || c.name == "copy":
		candidates = s.objects(word, relationNames)
	}
	return word, matching(word, candidates)
}

func fileNames(word string) (names []string) {
	directory, _ := filepath.Split(word)
	entries, _ := os.ReadDir(expandHome(directory) + ".")
	for _, e := range entries {
		if names = append(names, directory+e.Name()); e.IsDir() {
			names[len(names)-1] += "/"
		}
	}
	return names
}

// matching returns the sorted candidates that begin with a word, regardless of case and double quotes.
func matching(word string, candidates []string) (found []string) {
	normal := func(text string) string { return strings.ToLower(strings.ReplaceAll(text, `"`, "")) }
	for _, c := range candidates {
		if c != "" && strings.HasPrefix(normal(c), normal(word)) && !strings.ContainsFunc(c, unicode.IsControl) {
			found = append(found, c)
		}
	}
	slices.Sort(found)
	return slices.Compact(found)
}

// keywords is matching for words that follow the case of what was typed.
func keywords(word string, all []string) []string {
	found := matching(word, all)
	for i := range found {
		if word == strings.ToUpper(word) {
			found[i] = strings.ToUpper(found[i])
		}
	}
	return found
}

const (
	schemaNames   = `SELECT quote_ident(nspname) FROM pg_namespace`
	databaseNames = `SELECT quote_ident(datname) FROM pg_database`
	roleNames     = `SELECT quote_ident(rolname) FROM pg_roles`
	settingNames  = `SELECT lower(name) FROM pg_settings`
)

// globalNames has the queries for what follows a keyword or a backslash command.
var globalNames = map[string]string{
	"schema": schemaNames, "dn": schemaNames,
	"database": databaseNames, "c": databaseNames, "connect": databaseNames, "l": databaseNames,
	"role": roleNames, "du": roleNames, "dg": roleNames, "password": roleNames,
	"show": settingNames, "set": settingNames, "reset": settingNames,
	"extension": `SELECT quote_ident(name) FROM pg_available_extensions`, "dx": `SELECT quote_ident(extname) FROM pg_extension`,
}

// Queries for objects in schemas, to which a condition on n is added.
const (
	relationNames         = `SELECT quote_ident(relname) FROM ` + relations + ` WHERE relkind IN ('r', 'p', 'v', 'm', 'f')`
	indexAndSequenceNames = `SELECT quote_ident(relname) FROM ` + relations + ` WHERE relkind IN ('i', 'I', 'S')`
	functionNames         = `SELECT DISTINCT quote_ident(proname) || '(' FROM pg_proc, pg_namespace n WHERE n.oid = pronamespace`
	typeNames             = `SELECT CASE nspname WHEN 'pg_catalog' THEN typname::text ELSE quote_ident(typname) END FROM pg_type, pg_namespace n
		WHERE n.oid = typnamespace AND typcategory <> 'A'`
)

// qualifier returns a word up to and including its last dot.
func qualifier(word string) string { return word[:strings.LastIndexByte(word, '.')+1] }

// objects completes a name in its schema, or else on the search path and among the schemas.
func (s *Shell) objects(word string, queries ...string) []string {
	prefix, condition := qualifier(word), " AND n.nspname = ANY (current_schemas(true))"
	var parts, names []string
	if prefix == "" {
		parts = []string{`SELECT quote_ident(nspname) || '.' FROM pg_namespace`, `SELECT 'datapunk.'`}
	} else {
		condition = " AND " + matches(patternParts(prefix)[0], "n.nspname")
	}
	for _, query := range queries {
		parts = append(parts, query+condition)
	}
	for _, name := range s.lookup(strings.Join(parts, " UNION ALL ")) {
		if !strings.HasPrefix(name, "pg_") || strings.HasPrefix(strings.ToLower(word), "pg") || prefix != "" {
			names = append(names, prefix+name)
		}
	}
	return matching(word, names)
}

// columnNames completes the columns of the relations among a statement's tokens. A qualifier selects one by name or alias.
func (s *Shell) columnNames(word string, tokens []string) []string {
	prefix, isName := qualifier(word), regexp.MustCompile(`^(?:(`+namePattern+`)\.)?(`+namePattern+`)$`)
	tokens = slices.DeleteFunc(tokens, func(t string) bool { return strings.EqualFold(t, "as") })
	tests := []string{"false"}
	for i, token := range append(tokens, strings.TrimSuffix(prefix, ".")) {
		m := isName.FindStringSubmatch(token)
		if m == nil || prefix != "" && !strings.EqualFold(m[2]+".", prefix) && (i+1 >= len(tokens) || !strings.EqualFold(tokens[i+1]+".", prefix)) {
			continue
		}
		if test, err := relationScope.condition(call{args: []string{token}}); err == nil && !slices.Contains(tests, test) {
			tests = append(tests, test)
		}
	}
	return matching(word, s.lookup(`SELECT `+literal(prefix)+` || quote_ident(attname) FROM `+relations+` JOIN pg_attribute ON attrelid = c.oid
		WHERE attnum > 0 AND NOT attisdropped AND (`+strings.Join(tests, " OR ")+`)`))
}

// lookup returns a query's first column, or nothing if it fails. Inside a transaction it uses another connection, because a
// query would fix the transaction's snapshot, and an error would abort it.
func (s *Shell) lookup(sql string) []string {
	if own := s.conn; own.TxStatus() != idle {
		ctx, cancel := context.WithTimeout(s.ctx, completionTimeout)
		defer cancel()
		other, err := s.open(ctx, own.target)
		if err != nil {
			return nil
		}
		s.conn = other
		defer func() {
			s.conn = own
			other.Close(s.ctx)
		}()
	}
	defer time.AfterFunc(completionTimeout, s.cancel).Stop()
	t, _ := s.catalog(sql)
	return sliceutil.Map(t.rows, func(row []cell) string { return row[0].text })
}
