package http_fdw

import (
	"cmp"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"datapunk/feature/internal/connector"
	"datapunk/internal/pgerr"
	"datapunk/sql/fdw"
)

// paging finds the URL of each page.
type paging struct {
	url                  *url.URL // of the next page, or nil after the last
	next                 string   // the JSON path of a link or cursor
	cursor, page, offset string   // names of query parameters
	counter              int      // the value of page or offset
}

func newPaging(t *fdw.Table) (p paging, err error) {
	p = paging{next: connector.Text(t.Options, "next"), cursor: connector.Text(t.Options, "cursor_parameter"),
		page: connector.Text(t.Options, "page_parameter"), offset: connector.Text(t.Options, "offset_parameter")}
	if p.cursor != "" && p.next == "" {
		return p, connector.Invalid("option \"cursor_parameter\" needs option \"next\"")
	}
	if p.next+p.page+p.offset != cmp.Or(p.next, p.page, p.offset) {
		return p, connector.Invalid("only one of the options \"next\", \"page_parameter\" and \"offset_parameter\" can be set")
	}
	if connector.Text(t.Options, "items_path") != "" && !p.counted() {
		return p, connector.Invalid("option \"items_path\" needs option \"page_parameter\" or \"offset_parameter\"")
	}
	if p.url, err = tableURL(t); err != nil || !p.counted() {
		return p, err
	}
	if first, err := strconv.Atoi(p.url.Query().Get(p.page + p.offset)); err == nil {
		p.counter = first
	} else if p.page != "" {
		p.counter = 1
	}
	p.count(0)
	return p, nil
}

func (p *paging) counted() bool { return p.page+p.offset != "" }

func (p *paging) count(n int) {
	p.counter += n
	p.set(p.page+p.offset, strconv.Itoa(p.counter))
}

// set replaces a query parameter, and leaves the others as they were written.
func (p *paging) set(name, value string) {
	others := slices.DeleteFunc(strings.Split(p.url.RawQuery, "&"), func(pair string) bool {
		parsed, _ := url.ParseQuery(pair)
		return pair == "" || parsed.Has(name)
	})
	p.url.RawQuery = strings.Join(append(others, url.Values{name: {value}}.Encode()), "&")
}

// advance moves past a page, given its number of items and the value at the path next.
func (p *paging) advance(response *http.Response, items int, link string) (err error) {
	if p.next == "" && !p.counted() {
		link = nextLink(response.Header)
	}
	switch {
	case p.page != "" && items > 0:
		p.count(1)
	case p.offset != "" && items > 0:
		p.count(items)
	case link == "":
		p.url = nil
	case p.cursor != "":
		p.set(p.cursor, link)
	default:
		if p.url, err = response.Request.URL.Parse(link); err != nil || connector.HTTPURL(p.url.String()) != nil {
			return pgerr.New(pgerr.FdwError, "the link to the next page is not an HTTP URL")
		}
	}
	return nil
}

var (
	linkPattern      = regexp.MustCompile(`<([^>]*)>((?:"(?:[^"\\]|\\.)*"|[^,"])*)`)
	parameterPattern = regexp.MustCompile(`;\s*([^=;\s]+)\s*=\s*(?:"((?:[^"\\]|\\.)*)"|([^;\s]*))`)
)

// nextLink returns the target of the Link header with the relation "next" (RFC 8288).
func nextLink(header http.Header) string {
	for _, link := range linkPattern.FindAllStringSubmatch(strings.Join(header.Values("Link"), ","), -1) {
		for _, p := range parameterPattern.FindAllStringSubmatch(strings.ToLower(link[2]), -1) {
			if p[1] == "rel" && slices.Contains(strings.Fields(p[2]+p[3]), "next") {
				return link[1]
			}
		}
	}
	return ""
}
