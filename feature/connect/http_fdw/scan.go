package http_fdw

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"io"
	"net/http"
	"regexp"
	"slices"

	"datapunk/feature/internal/connector"
	"datapunk/ingest/format"
	"datapunk/ingest/record"
	"datapunk/internal/pgerr"
	"datapunk/internal/room"
	"datapunk/sql/builtin/json"
	"datapunk/sql/fdw"
	"datapunk/sql/function"
	pgformat "datapunk/types/format"
	"datapunk/types/jsonb"
	"datapunk/types/jsonpath"
)

// scan holds one page at a time.
type scan struct {
	paging
	client     *Client
	options    fdw.Options
	decoder    *connector.Decoder
	paths      *jsonpath.Runner
	parameters []record.Field // the values of parameter columns, for items that lack them
	seen       map[[sha256.Size]byte]bool
	source     string
	items      [][]byte // what remains of the page, as jsonb
	line       int64
}

func (wrapper) Scan(env *function.Env, r fdw.Request) (fdw.Rows, error) {
	remote, err := spec.OpenTable(env, r.Table, r.User)
	if err != nil {
		return nil, err
	}
	s := &scan{options: r.Table.Options, paths: json.NewRunner(env), seen: map[[sha256.Size]byte]bool{}}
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
	if len(s.items) == 0 {
		if s.url == nil {
			return nil, io.EOF
		}
		page := len(s.seen) + 1
		s.source = displayURL(s.url)
		if err := s.readPage(ctx); err != nil {
			return nil, cmp.Or[error](context.Cause(ctx), new(*pgerr.Of(err)).WithWhere("page %d of %s", page, s.source))
		}
	}
	for ; len(s.items) > 0 && len(out) < limit; s.items = s.items[1:] {
		s.line++
		r := s.decoder.Decode(s.source, s.line, jsonb.AppendText(nil, s.items[0]), nil)
		fillParameters(&r, s.parameters)
		out = append(out, r)
	}
	return out, nil
}

func (s *scan) readPage(ctx context.Context) error {
	response, body, err := s.client.Send(ctx, http.MethodGet, s.url.String(), nil)
	if err != nil || response.StatusCode == http.StatusNoContent {
		s.url = nil
		return err
	}
	listed, link, err := s.parse(bytes.TrimPrefix(body, []byte("\ufeff")))
	if err != nil {
		return err
	}
	identity := []byte(s.url.String())
	if s.counted() { // an API that ignores the parameter returns the same items for ever
		identity = bytes.Join(listed, nil)
	}
	hash := sha256.Sum256(identity)
	if s.seen[hash] {
		return pgerr.New(pgerr.FdwError, "paging loop: the API repeated an earlier page").WithHint("Check the table's paging options.")
	}
	s.seen[hash] = true
	if err := s.advance(response, len(listed), link); err != nil {
		return err
	}
	if limit := connector.Int(s.options, "max_pages", defaultPages); len(s.seen) > limit && (s.url != nil || len(s.items) > 0) {
		return pgerr.Newf(pgerr.ProgramLimitExceeded, "the API has more than %d pages", limit).WithHint("Raise the table's option max_pages.")
	}
	return nil
}

// parse finds a page's rows. It returns the API's items if pages are counted, and else the link or cursor.
func (s *scan) parse(body []byte) (listed [][]byte, link string, err error) {
	if err := cmp.Or(pgformat.CheckText(body), room.For(int64(format.ParseCost(len(body))))); err != nil {
		return nil, "", err
	}
	document, err := jsonb.Parse(string(body))
	if err != nil {
		return nil, "", err
	}
	path := cmp.Or(connector.Text(s.options, "path"), "$[*]")
	switch s.items, err = s.list(path, document); {
	case err != nil:
	case s.counted():
		listed, err = s.pageItems(path, document)
	case s.next != "":
		link, err = s.link(document)
	}
	return listed, link, err
}

func (s *scan) list(path string, document []byte) ([][]byte, error) {
	items, err := s.paths.Query(path, document, jsonpath.Options{})
	if len(items) == 1 && jsonb.KindOf(items[0]) == jsonb.Null { // how many APIs write an empty list
		items = nil
	}
	return slices.Clone(items), err
}

// pathStep matches what may begin an accessor, other than a single subscript. The text before a false match is not a path.
var pathStep = regexp.MustCompile(`\.\*+|[.?]|\[\s*(\*|\d+\s*(,|to))`)

// pageItems returns the items that the API has counted: those of the first list that a path iterates over. The path itself may
// select fewer or more rows.
func (s *scan) pageItems(path string, document []byte) ([][]byte, error) {
	if given := connector.Text(s.options, "items_path"); given != "" {
		return s.list(given, document)
	}
	for _, at := range pathStep.FindAllStringIndex(path, -1) {
		prefix, step := path[:at[0]], path[at[0]:at[1]]
		if checkPath(prefix) != nil {
			continue
		}
		switch found, err := s.list(prefix, document); {
		case err != nil || len(found) != 1:
			return found, err
		case jsonb.KindOf(found[0]) == jsonb.Array:
			return s.list(prefix+"[*]", document)
		case step == ".*":
			return s.list(prefix+step, document)
		case step == ".**":
			return nil, connector.Invalid("counting pages by a path with .** needs option \"items_path\"")
		}
	}
	return s.items, nil
}

func (s *scan) link(document []byte) (string, error) {
	found, err := s.paths.Query(s.next, document, jsonpath.Options{})
	if err != nil || len(found) == 0 || bytes.Equal(found[0], jsonb.Bool(false)) {
		return "", err
	}
	if len(found) > 1 || !jsonb.IsScalar(found[0]) {
		return "", connector.Invalid("option \"next\" must select one string or number")
	}
	text, _ := jsonb.AsText(nil, found[0])
	return string(text), nil
}
