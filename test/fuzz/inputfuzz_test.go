package fuzz

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/jackc/pgx/v5/pgconn"

	"datapunk/internal/sqlfuzz"
	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
	"datapunk/server/servertest"
)

var inputCount = flag.Int("inputs", 0, "how many random texts TestInputFuzz lets both read")

// textsAtOnce are sent without waiting for the answers between, each of them failing by itself.
const textsAtOnce = 100

// TestInputFuzz lets a node and a PostgreSQL read the same random texts as values, patterns and
// templates, and reports every difference without a reason, one of each kind.
func TestInputFuzz(t *testing.T) {
	testsize.Slow(t)
	sides := [2]*side{{url: servertest.Start(t)}, {url: servertest.ScratchPostgres(t)}}
	for _, s := range sides {
		s.connect(t)
		defer func() { s.conn.Close(context.Background()) }()
	}
	g := sqlfuzz.New(*servertest.Seed)
	inputs := sqlfuzz.Inputs()
	counts, first := map[string]int{}, map[string]string{}
	for done := 0; done < *inputCount; done += textsAtOnce {
		if done%(len(inputs)*textsAtOnce) == 0 {
			for _, sql := range g.Settings() {
				for _, s := range sides {
					s.conn.Exec(context.Background(), sql).ReadAll()
				}
			}
		}
		in := inputs[done/textsAtOnce%len(inputs)]
		texts := make([][]string, min(textsAtOnce, *inputCount-done))
		for i := range texts {
			texts[i] = g.Texts(in)
		}
		ours, theirs := read(t, sides, in.SQL, texts)
		for i := range texts {
			kind := readingKind(ours[i], theirs[i])
			if kind == "" || readingReason(fmt.Sprintf("%s: %s %q", in.SQL, kind, texts[i])) {
				continue
			}
			kind = in.SQL + ": " + kind
			if counts[kind]++; counts[kind] > 1 {
				continue
			}
			short := sqlfuzz.ShortenTexts(texts[i], 100, func(texts []string) bool {
				ours, theirs := read(t, sides, in.SQL, [][]string{texts})
				return in.SQL+": "+readingKind(ours[0], theirs[0]) == kind
			})
			ours, theirs := read(t, sides, in.SQL, [][]string{short})
			first[kind] = fmt.Sprintf("%q\ngot  %s\nwant %s", short, ours[0], theirs[0])
		}
	}
	for _, kind := range slices.Sorted(maps.Keys(counts)) {
		t.Errorf("seed %d: %d times %s\n%s", *servertest.Seed, counts[kind], kind, first[kind])
	}
}

// read gives what both sides say to a question about each of the texts.
func read(t *testing.T, sides [2]*side, sql string, texts [][]string) (ours, theirs []string) {
	answers := [2]chan []string{make(chan []string, 1), make(chan []string, 1)}
	for i, s := range sides {
		go func() { answers[i] <- s.read(sql, texts) }()
	}
	ours, theirs = <-answers[0], <-answers[1]
	for _, s := range sides {
		if s.conn.IsClosed() {
			s.connect(t)
		}
	}
	return ours, theirs
}

func (s *side) read(sql string, texts [][]string) []string {
	ctx, cancel := context.WithTimeout(context.Background(), textsAtOnce*patience)
	defer cancel()
	out := make([]string, len(texts))
	if _, err := s.conn.Prepare(ctx, "", sql, nil); err != nil {
		for i := range out {
			out[i] = mistake(err)
		}
		return out
	}
	p := s.conn.StartPipeline(ctx)
	defer p.Close()
	for _, row := range texts {
		values := make([][]byte, len(row))
		for i, text := range row {
			values[i] = []byte(text)
		}
		p.SendQueryPrepared("", values, nil, nil)
		p.SendPipelineSync()
	}
	if err := p.Flush(); err != nil {
		return []string{mistake(err)}
	}
	for i := range out {
		for synced := false; !synced; {
			result, err := p.GetResults()
			if reader, ok := result.(*pgconn.ResultReader); ok && err == nil {
				answer := reader.Read()
				if err = answer.Err; err == nil {
					out[i] = printed(answer.Rows)
				}
			}
			if err != nil {
				out[i] = mistake(err)
			}
			_, synced = result.(*pgconn.PipelineSync)
			synced = synced || s.conn.IsClosed()
		}
	}
	return out
}

// longest is how many bytes of a value are compared: templates can ask for as many as there is memory.
const longest = 10000

func printed(rows [][][]byte) string {
	var out []string
	for _, row := range rows {
		for _, value := range row {
			switch {
			case value == nil:
				out = append(out, "NULL")
			case len(value) > longest:
				out = append(out, fmt.Sprintf("%q… of %d bytes", value[:longest], len(value)))
			default:
				out = append(out, fmt.Sprintf("%q", value))
			}
		}
	}
	return strings.Join(out, " ")
}

func mistake(err error) string {
	var e *pgconn.PgError
	if !errors.As(err, &e) {
		return "LOST: " + err.Error()
	}
	out := fmt.Sprintf("ERROR %s: %s", e.Code, e.Message)
	if e.Detail != "" {
		out += "\nDETAIL: " + e.Detail
	}
	if e.Hint != "" {
		out += "\nHINT: " + e.Hint
	}
	return out
}

var quotation = regexp.MustCompile(`(?s)".*"|\d+`)

// readingKind names what is different between two answers, without the texts in them.
func readingKind(ours, theirs string) string {
	if ours == theirs || !utf8.ValidString(theirs) { // libxml2 cuts characters of several bytes at the ends of a line
		return ""
	}
	// Later versions word some errors differently, and of several faults in a text may name another.
	if nodetest.Level != "15" && isInputError(ours) && isInputError(theirs) {
		return ""
	}
	return quotation.ReplaceAllString(ours, "…") + ", want " + quotation.ReplaceAllString(theirs, "…")
}

func isInputError(answer string) bool {
	return strings.HasPrefix(answer, "ERROR ") && !strings.HasPrefix(answer, "ERROR XX")
}

// plusInfinity matches +infinity in a quoted list of texts, if it is a whole text or a whole bound of a range.
const (
	padding      = `( |\\[tnrfv])*`
	plusInfinity = `(\["|" "|[\[(,])` + ignored + `\+` + padding + `infinity` + ignored + `("\]$|" "|[\]),])`
	ignored      = `([^[:alnum:]+-]|\\[tnrfv]|\b(ad|bc|am|pm|at|on|dst|mon)\b)*`
)

// readingReasons are the differences that are right, by question, kind and texts.
var readingReasons = []struct {
	where  *regexp.Regexp
	reason string
}{
	{regexp.MustCompile(`want (ERROR …: canceling statement|LOST)`), "there is nothing to compare with"},
	{regexp.MustCompile(`(?s)(jsonpath|jsonb_path).*trailing junk after numeric literal`), "PostgreSQL cuts characters of several bytes behind a number"},
	{regexp.MustCompile(`(?s)(jsonpath|jsonb_path).*want ERROR …A…: XQuery`), "of two faults PostgreSQL names a flag's before it reads on"},
	{regexp.MustCompile(`(?s)regtype.*want ERROR …: trailing junk after`), "the grammar is that of PostgreSQL 17, which has more numbers"},
	{regexp.MustCompile(`(?s)to_(date|timestamp).*: .*, want ….*[0-9]{8}.*I.*IW`), "PostgreSQL's days of weeks begin again after some million years"},
	{regexp.MustCompile(`(?s)(inet|cidr): .*/0*[1-9][0-9]{9}`), "PostgreSQL's widths of networks begin again at 2³²"},
	{regexp.MustCompile(`(?s)to_char.*::int4.*integer out of range, want ….*[Vv]`), "PostgreSQL 15.18 lets an integer overflow that V shifts"},
	{regexp.MustCompile(`(?s)(xml|xpath).*ERROR …[MN]: invalid XML .*<!DOCTYPE.*want ERROR …[MN]: invalid XML `), "of a DTD with faults libxml2 tells some further ones"},
	{regexp.MustCompile(`(?s)xpath.*ERROR XX….*want ERROR XX….*DETAIL.*(Unf|Inv|St|Un)`), "libxml2 may tell several faults of an expression"},
	{regexp.MustCompile(`(?is)date_trunc.*: …, want ERROR ….*(unit|time zone) .*inf`), "PostgreSQL 18 checks the unit and zone of an infinite time too"},
	{regexp.MustCompile(`(?s)date_trunc.*: …, want ….*"[A-Z]ST\d[A-Z]DT"\]$`), "since tzdata 2024b these zones are links, with a local mean time"},
	{regexp.MustCompile(`(?s)xml.*want ERROR …[MN]: invalid XML .*"standalone`), "newer libxml2 wants a blank there"},
	{regexp.MustCompile(`(?s)(xml|xpath).*: …, want ERROR …[MN]: invalid XML .*<!DOCTYPE(\w|[^>\[]*>\[)`), "newer libxml2 is stricter about a DOCTYPE"},
	{regexp.MustCompile(`(?is)::interval: ERROR .*, want … .*\d *mm\b`), "PostgreSQL 17 reads the ISO field name mm as minutes; here it is an error"},
	{regexp.MustCompile(`(?is)to_number.*: ERROR .*, want … .*[09].*RN`), "PostgreSQL 18 checks a format with RN only when the text reaches it"},
	{regexp.MustCompile(`(?s)(xml|xpath).*Unsupported encoding`), "the C library has more names for encodings"},
	{regexp.MustCompile(`(?s)(xml|xpath).*want .*Unregistered error message`), "libxml2 has no words for a CDATA section that ends at once"},
	{regexp.MustCompile(`(?s)date_trunc.*: …, want ….*"[0-9]*[A-Z]"\]$`), "PostgreSQL has the summer of zones without a name begin and end on other days long ago"},
	{regexp.MustCompile(`(?s)\[\]: .*sub-arrays with matching dimensions., want …`), "PostgreSQL 15 takes arrays whose parts have several depths, and loses values"},
	{regexp.MustCompile(`(?is)want ERROR …P…: invalid input syntax for type (\w*int\w*|numeric|oid): .*(0[xob]_?[0-9a-f]|\d_\d)`), "numbers are read as in PostgreSQL 16"},
	{regexp.MustCompile(`(?is)want ERROR …: invalid input syntax for type interval: .*infinity`), "intervals may be infinite, as in PostgreSQL 17"},
	{regexp.MustCompile(`(?is), want ERROR …: invalid input syntax for type (date|timestamp).*` + plusInfinity), "+infinity is read as in PostgreSQL 16"},
	{regexp.MustCompile(`(?is): ERROR ….*, want ERROR …: (invalid input syntax for type (date|timestamp)|unit ).*\+` + padding + `infinity`), "PostgreSQL 15 stops at +infinity, and 16 at a later fault"},
	{regexp.MustCompile(`(?s)want ERROR …P…: malformed array literal: … character\..*\{.*\{( |\\[tnrfv])*\}`), "sub-arrays may be empty, as in PostgreSQL 17"},
	{regexp.MustCompile(`want ERROR …A…: (formatting field … is only supported in to_char|… not supported for input)`), "TZ, OF and RN are read as in PostgreSQL 18"},
}

func readingReason(difference string) bool {
	for _, r := range readingReasons {
		if r.where.MatchString(difference) {
			return true
		}
	}
	return false
}
