package http_fdw

import (
	"bytes"
	"cmp"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"datapunk/feature/internal/connector"
	"datapunk/ingest/format"
	"datapunk/ingest/format/bom"
	"datapunk/internal/budget"
	"datapunk/internal/pgerr"
	pgformat "datapunk/types/format"
	"datapunk/types/jsonb"
	"datapunk/types/jsonpath"
)

// page is a parsed response. All values are jsonb.
type page struct {
	response *http.Response
	document []byte
	escaped  bool     // by connector.EscapeJSON
	rows     [][]byte // what the table's path selects
	items    [][]byte // what the API has counted
	size     int      // the number of those, also if the pages are not counted
	link     string   // the value at the path next
	envelope envelope
}

// parseJSON reports whether it has had to escape a body.
func parseJSON(body []byte) (document []byte, escaped bool, err error) {
	body = bom.Decode(body)
	if err := budget.Check(int64(format.ParseCost(len(body)))); err != nil {
		return nil, false, err
	}
	if pgformat.CheckText(body) == nil {
		if document, err = jsonb.Parse(string(body)); err == nil {
			return document, false, nil
		}
	}
	if body = connector.EscapeJSON(body); pgformat.CheckText(body) != nil {
		return nil, false, pgformat.CheckText(body)
	}
	if err := budget.Check(int64(format.ParseCost(len(body)))); err != nil {
		return nil, false, err
	}
	document, err = jsonb.Parse(string(body))
	return document, true, err
}

// parse finds a page's rows. It returns the page too if that reports an error.
func (s *scan) parse(response *http.Response, body []byte) (p *page, err error) {
	p = &page{response: response, envelope: envelope{}}
	if p.document, p.escaped, err = parseJSON(body); pgerr.Is(err, pgerr.InvalidTextRepresentation) {
		return nil, pgerr.Newf(pgerr.InvalidTextRepresentation, "server \"%s\" returned no valid JSON", s.client.Server.Name).
			WithDetail("Its %d bytes have Content-Type %q.", len(body), response.Header.Get("Content-Type"))
	} else if err != nil {
		return nil, err
	}
	path := strings.TrimSpace(cmp.Or(connector.Text(s.table.Options, "path"), "$[*]"))
	if p.rows, err = s.list(path, p.document); err != nil {
		return p, err
	}
	if p.items = p.rows; s.counted() {
		p.items, err = s.pageItems(path, p)
	} else if s.next != "" {
		p.link, err = s.link(p.document)
	}
	if err != nil {
		return nil, err
	}
	if p.size = len(p.items); !s.counted() { // the path may select only some
		items, _ := s.pageItems(path, p)
		if list := lastSubscript.ReplaceAllString(path, "[*]$1"); list != path && len(items) <= 1 {
			items, _ = s.pageItems(list, p)
		}
		p.size = max(p.size, len(items))
	}
	return p, s.check(p, path)
}

// check fills a page's envelope, and fails if the page reports an error or is something else than a page.
func (s *scan) check(p *page, path string) error {
	list, found, err := s.findList(p, path)
	if err != nil || strings.HasPrefix(path, "lax") {
		return err
	}
	if list != nil && jsonb.KindOf(list) == jsonb.Object { // an object stands for the list
		whole := bytes.Equal(list, p.document)
		if row := !(whole && s.listed) && s.describesRow(list); row && whole {
			clear(p.envelope)
		} else if !row && len(p.rows) == 1 && bytes.Equal(p.rows[0], list) {
			p.rows, p.items, found = nil, nil, false
			p.envelope.add(list)
		}
	}
	s.listed = s.listed || jsonb.KindOf(p.document) == jsonb.Array
	member := p.envelope.failure(path, len(p.items) > 0)
	switch {
	case len(p.items) > 0:
		s.usual = scalars{}
		if s.usual.add(p.document); member != "" { // an object further down, or with an ID, describes what the items belong to
			top := envelope{}
			if top.add(p.document); top["id"] != nil {
				return nil
			}
			member = top.failure(path, true)
		}
	case s.outlook != promised && nothingFound.MatchString(message(p.document)):
		return nil
	case member == "" && (!found || list != nil):
		member = p.envelope.otherCode(s.usual)
	}
	var e *pgerr.Error
	if member != "" {
		e = pgerr.Newf(pgerr.FdwError, "server \"%s\" reported an error in member \"%s\" of its response", s.client.Server.Name, member)
	} else if !found && !onlyDescribes(p.document, s.usual) {
		e = pgerr.Newf(pgerr.FdwError, "the response of server \"%s\" has no rows at path %s", s.client.Server.Name, path)
	} else {
		return nil
	}
	return s.client.withMessage(e, p.document, s.url).WithHint("If such a response is normal, begin the table's option \"path\" with lax.")
}

// describesRow reports whether an object has a member that the table reads. In what looks like an error, one such as "status" counts only
// if the table reads all its members, or no others.
func (s *scan) describesRow(object []byte) bool {
	members, e, read, lacksData := jsonb.Pairs(object), envelope{}, 0, false
	e.add(object)
	failed := e.failure("", false) != ""
	for _, c := range s.table.Columns {
		field := cmp.Or(connector.Text(c.Options, "field"), c.Name)
		first, _, _ := strings.Cut(field, ".")
		present := slices.ContainsFunc(members, func(p jsonb.Pair) bool { return strings.EqualFold(p.Key, field) || p.Key == first })
		switch data := !slices.Contains(outcomeNames, normalName(first)); {
		case connector.Text(c.Options, "metadata") != "" || present && (data || !failed):
			return true
		case present:
			read++
		case data && connector.Text(c.Options, "parameter") == "":
			lacksData = true
		}
	}
	return len(s.table.Columns) == 0 || read > 0 && (!lacksData || read >= len(members))
}

// findList follows a path to the first list that it iterates over, and adds the objects on the way to the envelope. It returns what is
// in the list's place if that is no array.
func (s *scan) findList(p *page, path string) (instead []byte, exists bool, _ error) {
	for _, at := range append(pathStep.FindAllStringIndex(path, -1), []int{len(path), len(path)}) {
		prefix, step := path[:at[0]], path[at[0]:at[1]]
		if checkPath(prefix) != nil {
			continue
		}
		found, err := s.paths.Query(prefix, p.document, jsonpath.Options{})
		if i := strings.LastIndex(prefix, "["); err == nil && len(found) == 0 && strings.HasSuffix(prefix, "]") && checkPath(prefix[:i]) == nil {
			found, err = s.paths.Query(prefix[:i], p.document, jsonpath.Options{}) // the subscript is beyond the end of its array
			return nil, len(found) > 0 && jsonb.KindOf(found[0]) == jsonb.Array, err
		}
		if err != nil || len(found) != 1 || jsonb.KindOf(found[0]) == jsonb.Array {
			return nil, len(found) > 0, err
		}
		if step == "." || len(p.envelope) == 0 { // otherwise it is a row
			p.envelope.add(found[0])
		}
		if step != "." || jsonb.KindOf(found[0]) == jsonb.Null && message(p.document) == "" { // null is how many APIs write an empty list
			return slices.Clone(found[0]), true, nil
		}
	}
	return nil, true, nil
}

func (s *scan) list(path string, document []byte) ([][]byte, error) {
	items, err := s.paths.Query(path, document, jsonpath.Options{})
	if len(items) == 1 && jsonb.KindOf(items[0]) == jsonb.Null {
		items = nil
	}
	return slices.Clone(items), err
}

// lastSubscript matches the last single subscript of a path, and what follows it.
var lastSubscript = regexp.MustCompile(`\[\s*(?:\d+|last[-\s\d]*)\s*\]([^[]*)$`)

// pathStep matches what may begin an accessor, other than a single subscript. The text before a false match is not a path.
var pathStep = regexp.MustCompile(`\.\*+|[.?]|\[\s*(\*|\d+\s*(,|to))`)

// pageItems returns the items that the API has counted: those of the first list that a path iterates over. The path itself may
// select fewer or more rows.
func (s *scan) pageItems(path string, p *page) ([][]byte, error) {
	document := p.document
	if given := connector.Text(s.table.Options, "items_path"); given != "" {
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
	return p.rows, nil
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

// count returns the number in the first of some headers or members, or -1.
func (p *page) count(members []string, headers ...string) int {
	for _, name := range headers {
		if n, err := strconv.Atoi(p.response.Header.Get(name)); err == nil {
			return n
		}
	}
	return p.envelope.number(members)
}

// total returns the number of the items of all pages, or -1.
func (p *page) total() int {
	total := p.count(totalNames, "X-Total-Count", "X-Total", "X-WP-Total")
	if count := p.count([]string{"count"}); total < 0 && count > p.size { // otherwise it may be that of the page
		return count
	}
	return total
}

// pageCount returns the number of all pages, or -1.
func (p *page) pageCount() int { return p.count(pagesNames, "X-Total-Pages", "X-WP-TotalPages") }
