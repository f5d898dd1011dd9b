package dbimport

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"datapunk/internal/pgerr"
	"datapunk/internal/sqlscan"
)

// findPgDump returns the oldest installed pg_dump that can read the source.
func (p *postgresImport) findPgDump() (best string, _ error) {
	need := p.source.version()
	candidates := []string{cmp.Or(p.pgDump, "pg_dump")}
	for _, pattern := range []string{"/usr/lib/postgresql/*/bin/pg_dump", "/usr/pgsql-*/bin/pg_dump"} {
		if paths, _ := filepath.Glob(pattern); p.pgDump == "" {
			candidates = append(candidates, paths...)
		}
	}
	found, oldest := "none was found", 0
	for _, program := range candidates {
		out, _ := exec.CommandContext(p.ctx, program, "--version").Output()
		if version, _ := strconv.Atoi(string(firstNumber.Find(out))); version >= need && (best == "" || version <= oldest) {
			best, oldest = program, version
		} else if version > 0 {
			found = fmt.Sprintf("%s is version %d", program, version)
		}
	}
	if best == "" {
		return "", fmt.Errorf("reading the schema needs pg_dump %d or later, but %s\n  Install postgresql-client-%[1]d, or use --pg-dump",
			need, found)
	}
	return best, nil
}

// dumpSchema returns the scripts to run before and after the data, as of the source's snapshot.
func (p *postgresImport) dumpSchema() (before, after []scriptStatement, err error) {
	if before, after = p.scripts[0], p.scripts[1]; before == nil {
		before, after, err = p.dumpScripts()
	}
	if err == nil && p.timescale != nil {
		return p.adaptScripts(before, after)
	}
	return before, after, err
}

func (p *postgresImport) dumpScripts() (before, after []scriptStatement, err error) {
	program, err := p.findPgDump()
	if err != nil {
		return nil, nil, err
	}
	snapshot, err := p.source.value("SELECT pg_export_snapshot()")
	if err == nil {
		before, err = p.runPgDump(program, snapshot, "pre-data")
	}
	if err == nil {
		after, err = p.runPgDump(program, snapshot, "post-data")
	}
	return before, after, err
}

func (p *postgresImport) runPgDump(program, snapshot, section string) ([]scriptStatement, error) {
	command := exec.CommandContext(p.ctx, program, "--section="+section, "--snapshot="+snapshot, "--encoding=UTF8", "--no-password",
		"--no-blobs", "--no-publications", "--no-subscriptions", "--no-tablespaces", fmt.Sprint("--lock-wait-timeout=", p.timeout.Milliseconds()),
		"--dbname="+p.conninfo(""))
	for _, name := range p.exclusions() {
		command.Args = append(command.Args, "--exclude-table="+name)
	}
	command.Env = append(slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "PG") }),
		"PGPASSWORD="+p.password, "HOME=/nonexistent", fmt.Sprintf("PGCONNECT_TIMEOUT=%.0f", p.timeout.Seconds()),
		"PGOPTIONS=-c standard_conforming_strings=on -c lc_monetary=C")
	var messages strings.Builder
	command.Stderr = &messages
	script, err := command.Output()
	if err != nil {
		return nil, fmt.Errorf("pg_dump failed: %w\n%s", err, &messages)
	}
	return splitScript(string(script)), nil
}

// scriptStatement is a statement of pg_dump, with the object that the comment above it names.
type scriptStatement struct{ object, sql string }

// splitScript does not use the SQL parser, which may not know the syntax of the source's version.
func splitScript(script string) (statements []scriptStatement) {
	header := regexp.MustCompile(`^-- Name: (.*); Type: (.*); Schema: (.*); Owner`)
	var object string
	for start, at, depth := 0, 0, 0; at < len(script); {
		token := script[at:sqlscan.End(script, at)]
		if token == `\` { // a command of psql
			token = script[at:sqlscan.LineEnd(script, at)]
		}
		between := start == at
		switch at += len(token); {
		case between && (token[0] == '-' || token[0] == '\\' || token[0] <= ' '):
			if m := header.FindStringSubmatch(token); m != nil {
				object = strings.ToLower(m[2]) + " " + strings.TrimPrefix(m[3]+".", "-.") + m[1]
			}
			start = at
		case token == "(" || token == "BEGIN" && strings.HasPrefix(script[at:], " ATOMIC") || token == "CASE":
			depth++
		case token == ")" || token == "END":
			depth--
		case token == ";" && depth <= 0:
			statements, start, depth = append(statements, scriptStatement{object, script[start:at]}), at, 0
		}
	}
	return statements
}

// storeGenerated makes the virtual generated columns of a CREATE TABLE stored ones.
func storeGenerated(sql string) string {
	const generated = "GENERATED ALWAYS AS ("
	if !strings.Contains(sql, generated) || !strings.HasPrefix(sql, "CREATE TABLE") && !strings.HasPrefix(sql, "CREATE UNLOGGED TABLE") {
		return sql
	}
	depth := 0 // within the expression
	return regexp.MustCompile(`'[^']*'|"[^"]*"|GENERATED ALWAYS AS \(|\(|\)( STORED)?`).ReplaceAllStringFunc(sql, func(token string) string {
		if token == generated || token == "(" && depth > 0 {
			depth++
		} else if token[0] == ')' && depth > 0 {
			if depth--; depth == 0 {
				return ") STORED"
			}
		}
		return token
	})
}

// restore runs a script, and reports the objects that the target refuses.
func (p *postgresImport) restore(script []scriptStatement) error {
	return p.withoutDefaultPrivileges(func() (err error) {
		if p.selectedHypertables() != nil {
			script, err = p.runReady(script)
		}
		return cmp.Or(err, p.runScript(script))
	})
}

// runStatement returns the target's refusal, unless that concerns an extension which can be skipped.
func (p *postgresImport) runStatement(s scriptStatement) (refusal *pgconn.PgError, _ error) {
	attempt := func() (err error) { refusal, err = p.target.attempt(s.sql); return err }
	if strings.HasPrefix(s.sql, "REFRESH ") {
		err := p.withSourceSettings(attempt)
		return refusal, err
	} else if p.timescale != nil && strings.HasPrefix(s.sql, createMaterialized) { // an aggregate keeps the time zone of its creation
		zone := cmp.Or(p.sourceSettings[settingKey{name: "timezone"}].value, "UTC")
		s.sql = "SET timezone = " + literal(zone) + "; " + s.sql + "; SET timezone = UTC"
	}
	if err := attempt(); err != nil || refusal == nil || p.ofSkippedExtension(s.object) && isMissing(refusal) {
		return nil, err
	}
	if skipped, err := p.skipExtension(s.object); skipped || err != nil {
		return nil, err
	}
	return refusal, nil
}

// isMissing reports whether a statement was refused for naming an object that does not exist.
func isMissing(refusal *pgconn.PgError) bool {
	missing := []pgerr.Code{pgerr.UndefinedTable, pgerr.UndefinedFunction, pgerr.UndefinedObject, pgerr.InvalidSchemaName}
	return slices.Contains(missing, pgerr.Code(refusal.Code))
}

func (p *postgresImport) runScript(script []scriptStatement) error {
	failed := "" // the object whose other statements are skipped
	for _, s := range script {
		if s.object == failed && failed != "" {
			continue
		}
		if sql := storeGenerated(s.sql); sql != s.sql && !p.target.isDatapunk && p.target.version() < 18 {
			s.sql = sql
			p.report.Changed(s.object, "virtual generated columns become stored ones")
		}
		if p.source.isDatapunk && !p.target.isDatapunk {
			s.sql = p.report.forPostgres(s)
		}
		refusal, err := p.runStatement(s)
		if err == nil && refusal != nil && refusal.Code != string(pgerr.DuplicateObject) {
			err = p.checkGuard(s.sql, refusal)
		}
		switch {
		case err != nil:
			return err
		case refusal == nil || s.object == "" || refusal.Code == string(pgerr.DuplicateSchema): // the settings at the top vary
		case p.cutover && slices.Contains([]pgerr.Code{pgerr.DuplicateTable, pgerr.DuplicateObject}, pgerr.Code(refusal.Code)):
			p.report.Changed(s.object, "the target has an object of this name, which is kept")
		case refusal.Code == string(pgerr.DuplicateTable):
			return fmt.Errorf("cannot create %s: %s\n  Import into an empty database", s.object, refusal.Message)
		case strings.HasPrefix(s.sql, "CREATE") || strings.HasPrefix(s.sql, "SELECT"):
			failed = s.object
			p.report.Omitted(s.object, refusal.Message)
		default:
			p.report.Omitted(fmt.Sprintf("%.200s", strings.Join(strings.Fields(s.sql), " ")), refusal.Message)
		}
	}
	return nil
}
