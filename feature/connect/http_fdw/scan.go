package http_fdw

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"io"
	"net/http"
	"slices"
	"strings"

	"datapunk/feature/internal/connector"
	"datapunk/ingest/record"
	"datapunk/internal/pgerr"
	"datapunk/sql/builtin/json"
	"datapunk/sql/fdw"
	"datapunk/sql/function"
	"datapunk/types/jsonb"
	"datapunk/types/jsonpath"
)

// scan holds one page at a time.
type scan struct {
	paging
	client     *Client
	table      *fdw.Table
	decoder    *connector.Decoder
	paths      *jsonpath.Runner
	parameters []record.Field // the values of parameter columns, for items that lack them
	source     string
	rows       [][]byte // what remains of the page, as jsonb
	escaped    bool
	line       int64

	listed  bool    // a page was an array, so that an object is no row
	usual   scalars // of the last page with items
	repeats bool    // the last page was a repetition, which is the end if no new page follows
	// visited has the number of the last page with each URL, and returned that of the first with each list of items.
	visited, returned map[[sha256.Size]byte]int
}

func (wrapper) Scan(env *function.Env, r fdw.Request) (fdw.Rows, error) {
	remote, err := spec.OpenTable(env, r.Table, r.User)
	if err != nil {
		return nil, err
	}
	s := &scan{table: r.Table, paths: json.NewRunner(env), visited: map[[sha256.Size]byte]int{}, returned: map[[sha256.Size]byte]int{}}
	if s.client, err = newClient(remote, r.Table); err != nil {
		return nil, err
	}
	if s.decoder, err = connector.NewDecoder(r.Table); err != nil {
		return nil, err
	}
	if s.paging, err = newPaging(r.Table); err != nil {
		return nil, err
	}
	s.parameters, _ = s.bind(env, r)
	return connector.Rows(env, r, s), nil
}

func (*scan) Close() {}

func (s *scan) Read(ctx context.Context, limit int) (out []record.Record, _ error) {
	if len(s.rows) == 0 {
		if s.url == nil {
			return nil, s.checkEnd()
		}
		page := s.pages + 1
		s.source = displayURL(s.url)
		if err := s.readPage(ctx); err != nil {
			return nil, cmp.Or[error](context.Cause(ctx), new(*pgerr.Of(err)).WithWhere("page %d of %s", page, s.source))
		}
	}
	for ; len(s.rows) > 0 && len(out) < limit; s.rows = s.rows[1:] {
		s.line++
		r := s.decoder.Decode(s.source, s.line, jsonb.AppendText(nil, s.rows[0]), nil)
		if s.escaped {
			connector.Unescape(&r)
		}
		fillParameters(&r, s.parameters)
		out = append(out, r)
	}
	return out, nil
}

func (s *scan) readPage(ctx context.Context) error {
	response, body, err := s.client.Send(ctx, http.MethodGet, s.url.String(), nil)
	var p *page
	if err == nil && response.StatusCode != http.StatusNoContent {
		p, err = s.parse(response, body)
	}
	if err != nil || p == nil {
		if response != nil && (p == nil || len(p.items) == 0) && s.pastEnd(response.StatusCode, body) {
			err = nil
		}
		s.url = nil
		return err
	}
	switch repeated, err := s.checkRepetition(p); {
	case repeated && err == nil && s.counted() && s.outlook == unknown && !s.repeats: // new items may have shifted the pages by one
		s.repeats = true
		s.skip(len(p.items))
		return nil
	case repeated:
		s.url = nil
		return err
	case s.repeats && len(p.items) > 0:
		return pagingLoop()
	}
	if err := s.advance(p); err != nil {
		return err
	}
	if limit := connector.Int(s.table.Options, "max_pages", defaultPages); s.pages > limit && (s.url != nil || len(p.rows) > 0) {
		return pgerr.Newf(pgerr.ProgramLimitExceeded, "the API has more than %d pages", limit).WithHint("Raise the table's option max_pages.")
	}
	s.rows, s.escaped = p.rows, p.escaped
	return nil
}

// checkEnd returns io.EOF, unless the pages have ended before the API's rows.
func (s *scan) checkEnd() error {
	counts := s.total > s.seen && !s.skips && !strings.HasPrefix(strings.TrimSpace(connector.Text(s.table.Options, "path")), "lax")
	if !counts && (s.counted() || s.outlook != promised) {
		return io.EOF
	}
	e := pgerr.Newf(pgerr.FdwError, "the API has more rows than foreign table \"%s\" reads", s.table.Name).
		WithHint("Check the table's paging options. Pages are counted from 1, unless the URL has another number.")
	if counts {
		e = e.WithDetail("It counts %d items, and its pages had %d. If that number is no count, begin the table's option \"path\" with lax.", s.total, s.seen)
	}
	return e
}

// pastEnd reports whether a failure only says that a counted page follows the last.
func (s *scan) pastEnd(status int, body []byte) bool {
	document, _, _ := parseJSON(body)
	switch text := message(document); {
	case !s.counted() || s.items == 0 || s.outlook == promised:
		return false
	case s.outlook == exhausted:
		return true
	case trouble.MatchString(text):
		return false
	case status == http.StatusNotFound || status == http.StatusGone || status == http.StatusRequestedRangeNotSatisfiable:
		return true
	case !slices.Contains([]int{http.StatusOK, http.StatusBadRequest, http.StatusUnprocessableEntity}, status):
		return false
	default:
		return beyondEnd.MatchString(text) || nothingFound.MatchString(text) || status != http.StatusOK && s.outlook != unknown
	}
}

// checkRepetition reports whether a page is one that was read. That is how some APIs end, but also what a wrong option leads to.
func (s *scan) checkRepetition(p *page) (repeated bool, _ error) {
	address, items := sha256.Sum256([]byte(s.url.String())), sha256.Sum256(bytes.Join(p.items, nil))
	visited, returned := s.visited[address], s.returned[items]
	if s.visited[address] = s.pages + 1; returned == 0 {
		s.returned[items] = s.pages + 1
	}
	var end bool
	switch {
	case s.counted():
		// If the second page repeats the first, the API may ignore the parameter.
		repeated, end = returned > 0 && len(p.items) > 0, s.pages > 1 || s.outlook != unknown
	case visited > 0 && visited == s.pages: // the cursor has stayed the same, as some do throughout
		repeated, end = returned > 0 || len(p.items) == 0, returned == s.pages || len(p.items) == 0
	default:
		repeated = visited > 0
	}
	if !repeated || end && s.outlook != promised {
		return repeated, nil
	}
	return true, pagingLoop()
}

func pagingLoop() error {
	return pgerr.New(pgerr.FdwError, "paging loop: the API repeated an earlier page").WithHint("Check the table's paging options.")
}
