package manual

import (
	"errors"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"datapunk/internal/testsize"
	"datapunk/server/config"
	"datapunk/server/nodetest"
	"datapunk/server/servertest"
	"datapunk/sql/parser"
)

var (
	// nodeWide matches examples that reach beyond their database. Their pages get a node of their own.
	nodeWide = regexp.MustCompile(`CREATE (ROLE|DATABASE|TABLESPACE)|ALTER SYSTEM|pg_stat_|\bpostgres\b|cron\.|\.jobs|rebalance|scaling|trace_status`)
	// absolutePath matches the start of a quoted path, which the test moves below a temporary directory.
	absolutePath = regexp.MustCompile(`'(/(?:data|srv|var|etc|mnt)\b)`)
	// webServer matches the start of a quoted URL, which the test points at its mock.
	webServer    = regexp.MustCompile(`'https?://[\w.:-]+`)
	statementEnd = regexp.MustCompile(`;\s*(--.*)?\n$`)
)

// TestExamples runs the SQL of the README, the guides and the reference.
func TestExamples(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	shared := startNode(t, nil)
	for _, page := range pages(t, "README.md", "docs/guide/*.md", "docs/reference/*.md") {
		text := readFile(t, page)
		if !strings.Contains(text, "```sql") {
			continue
		}
		t.Run(pageName(page), func(t *testing.T) {
			t.Parallel()
			s := newSession(t, fixtures[pageName(page)])
			if nodeWide.MatchString(strings.Join(fenced.FindAllString(text, -1), "")) {
				s.url = startNode(t, map[string]string{"datapunk.trace_endpoint": s.web.URL})
				s.connect("postgres")
			} else {
				s.url = shared
				nodetest.Connect(t, shared).Run(`CREATE DATABASE "` + pageName(page) + `"`)
				s.connect(pageName(page))
			}
			checkPage(t, page, s.runBlock)
			for trigger := range s.pending {
				if servertest.Replayed() == "" {
					t.Errorf("the fixture waits for %q, which no example has", trigger)
				}
			}
			if outcome := fixtures[pageName(page)].outcome; outcome != "" {
				s.admin().Await(outcome, "t")
			}
		})
	}
}

// startNode starts a node that may call only this machine, and returns its URL.
func startNode(t *testing.T, settings map[string]string) string {
	options := config.Options{Data: t.TempDir(), Listen: "127.0.0.1:0", Settings: map[string]string{"datapunk.outbound_allow": "127.0.0.1"}}
	maps.Copy(options.Settings, settings)
	return servertest.StartWith(t, options)
}

// session runs the examples of one page.
type session struct {
	t             *testing.T
	url, database string
	conn          *pgconn.PgConn
	files         string // the directory that stands for /
	web           *webMock
	addresses     []string // pairs of a printed address and that of its mock
	pending       steps
	notices       strings.Builder
}

func newSession(t *testing.T, f fixture) *session {
	s := &session{t: t, files: t.TempDir(), web: startWebMock(t), pending: maps.Clone(f.before)}
	nodetest.Must(t, os.CopyFS(filepath.Join(s.files, "data"), os.DirFS(root+"/testdata/files/data")))
	t.Cleanup(s.disconnect)
	return s
}

func (s *session) connect(database string) {
	s.disconnect()
	options, err := pgconn.ParseConfig(s.url)
	nodetest.Must(s.t, err)
	options.Database, s.database = database, database
	options.OnNotice = func(_ *pgconn.PgConn, n *pgconn.Notice) {
		s.notices.WriteString(labelled(n.Severity, n.Message) + labelled("DETAIL", n.Detail))
	}
	s.conn, err = pgconn.ConnectConfig(s.t.Context(), options)
	nodetest.Must(s.t, err)
}

func (s *session) disconnect() {
	if s.conn != nil {
		_ = s.conn.Close(s.t.Context()) // the node may have stopped
	}
}

// admin opens another connection to the current database.
func (s *session) admin() *nodetest.Conn { return nodetest.Connect(s.t, s.url+"&dbname="+s.database) }

// localize replaces the paths and servers in an example by the test's own.
func (s *session) localize(sql string) string {
	sql = absolutePath.ReplaceAllString(sql, "'"+s.files+"$1")
	return strings.NewReplacer(s.addresses...).Replace(webServer.ReplaceAllString(sql, "'"+s.web.URL))
}

func (s *session) runBlock(b block) string {
	switch b.kind {
	case "sql":
		return s.runScript(b)
	case "sql quiet":
		s.runScript(b)
		return ""
	case "sql external":
		if _, err := parser.Parse(b.code); err != nil {
			s.t.Errorf("%s%v", b.code, err)
		}
	case "sh": // runs only in tutorials
	default:
		s.t.Errorf("unknown kind of block %q", b.kind)
	}
	return b.output
}

// runScript returns the notices and results of a block. It stops at an error, which the page has to show.
func (s *session) runScript(b block) string {
	s.notices.Reset()
	var tables []string
	var failure string
	for _, statement := range splitScript(b.code) {
		results, err := s.exec(statement)
		for _, r := range results {
			if r.Err == nil && len(r.FieldDescriptions) > 0 {
				tables = append(tables, formatResult(r, s.files))
			}
		}
		if err != nil {
			var e *pgconn.PgError
			compared := strings.Contains(b.output, "ERROR:") || servertest.Replayed() != "" && b.kind == "sql"
			if !errors.As(err, &e) || !compared {
				s.t.Fatalf("%s%s", statement, nodetest.Describe(err))
			}
			failure = labelled("ERROR", e.Message) + labelled("DETAIL", e.Detail) + labelled("HINT", e.Hint)
			break
		}
	}
	return strings.ReplaceAll(s.notices.String()+strings.Join(tables, "\n")+failure, s.files, "")
}

func (s *session) exec(statement string) ([]*pgconn.Result, error) {
	for trigger, step := range s.pending {
		if strings.Contains(statement, trigger) {
			delete(s.pending, trigger)
			step(s)
		}
	}
	if database, ok := strings.CutPrefix(statement, `\c `); ok {
		s.connect(strings.TrimSpace(database))
		return nil, nil
	}
	return s.conn.Exec(s.t.Context(), s.localize(strings.TrimRight(statement, ";\n"))).ReadAll()
}

// splitScript cuts a script after each line that completes a statement or is a \c command, so that each commits as in a shell.
func splitScript(script string) (statements []string) {
	var pending string
	for line := range strings.Lines(script) {
		pending += line
		complete := strings.HasPrefix(pending, `\c `)
		if statementEnd.MatchString(line) {
			_, err := parser.Parse(pending)
			complete = err == nil
		}
		if complete {
			statements, pending = append(statements, pending), ""
		}
	}
	if pending != "" {
		statements = append(statements, pending)
	}
	return statements
}
