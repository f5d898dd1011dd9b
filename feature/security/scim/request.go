package scim

import (
	"cmp"
	"encoding/json"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"datapunk/ext"
	"datapunk/internal/textutil"
	"datapunk/server/auth/provision"
)

const maxResults = 1000

// request is one call of scim_request.
type request struct {
	session      ext.Session
	method       string
	base         string // the URL up to the endpoint
	endpoint, id string
	query        url.Values
	body         object
}

// call answers a request, which changes nothing if it fails.
func call(s ext.Session, args ext.Row) ([]ext.Row, error) {
	var status int
	var answer object
	var failure error
	err := s.Try(func() error {
		var r *request
		if r, failure = parseRequest(s, args.Text(0), args.Text(1), args.Text(2)); failure == nil {
			status, answer, failure = r.answer()
		}
		return failure
	})
	switch {
	case failure != nil && problemOf(failure).status != http.StatusServiceUnavailable:
		status, body := problemOf(failure).response()
		return []ext.Row{{status, body}}, nil
	case answer == nil:
		return []ext.Row{{status, ""}}, err
	}
	return []ext.Row{{status, textutil.JSON(answer)}}, err
}

func parseRequest(s ext.Session, method, address, body string) (*request, error) {
	u, err := url.Parse(address)
	if err != nil || !strings.HasPrefix(u.Path, root) {
		return nil, notFound()
	}
	r := &request{session: s, method: method, base: (&url.URL{Scheme: u.Scheme, Host: u.Host, Path: root}).String()}
	r.endpoint, r.id, _ = strings.Cut(u.Path[len(root):], "/")
	if r.query, err = url.ParseQuery(u.RawQuery); err != nil { // a lost filter would match everybody
		return nil, invalid("invalidSyntax", "%v", err)
	}
	if method != http.MethodGet && method != http.MethodDelete && (json.Unmarshal([]byte(body), &r.body) != nil || r.body == nil) {
		return nil, invalid("invalidSyntax", "the body is not a JSON object")
	}
	return r, nil
}

func (r *request) answer() (status int, answer object, err error) {
	isResource := r.endpoint == "Users" || r.endpoint == "Groups"
	switch {
	case r.endpoint == "Bulk", r.endpoint == "Me", r.endpoint == ".search", r.id == ".search", r.query.Has("sortBy"):
		return 0, nil, &problem{status: http.StatusNotImplemented, detail: "Bulk, Me, .search and sortBy are not supported"}
	case r.method == http.MethodGet && !isResource:
		answer, err = r.discover()
		return http.StatusOK, answer, err
	case r.method == http.MethodGet:
		answer, err = r.get()
		return http.StatusOK, answer, err
	}
	status = map[string]int{http.MethodPost: http.StatusCreated, http.MethodPut: http.StatusOK, http.MethodPatch: http.StatusOK, http.MethodDelete: http.StatusNoContent}[r.method]
	if !isResource || status == 0 || (r.method == http.MethodPost) != (r.id == "") {
		return 0, nil, &problem{status: http.StatusMethodNotAllowed, detail: "the method does not apply to this endpoint"}
	}
	err = provision.Edit(r.session, func(e *provision.Editor) error { return writer{r, e, load(e.Catalog)}.write() })
	if err == nil && status != http.StatusNoContent {
		answer, err = r.get()
	}
	return status, answer, err
}

func (r *request) kind() kind { return kind(strings.TrimSuffix(r.endpoint, "s")) }

func (r *request) get() (object, error) {
	c, err := r.session.Catalog()
	if err != nil {
		return nil, err
	}
	all := load(c)
	if r.id != "" {
		if x := all.find(r.kind(), r.id); x != nil {
			return r.project(x.render(r.base)), nil
		}
		return nil, notFound()
	}
	matches := func(object) bool { return true }
	if r.query.Has("filter") {
		if matches, err = parseFilter(r.query.Get("filter")); err != nil {
			return nil, err
		}
	}
	found := []object{}
	for _, x := range all.list {
		if x.kind != r.kind() {
			continue
		}
		if o := x.render(r.base); matches(o) {
			found = append(found, r.project(o))
		}
	}
	return r.page(found)
}

func (r *request) page(all []object) (object, error) {
	start, badStart := strconv.Atoi(cmp.Or(r.query.Get("startIndex"), "1"))
	count, badCount := strconv.Atoi(cmp.Or(r.query.Get("count"), strconv.Itoa(maxResults)))
	if badStart != nil || badCount != nil {
		return nil, invalid("invalidValue", "startIndex and count must be integers")
	}
	start = max(start, 1)
	page := all[min(start-1, len(all)):]
	page = page[:min(max(count, 0), maxResults, len(page))]
	return object{"schemas": []any{messages + "ListResponse"}, "totalResults": len(all), "startIndex": start, "itemsPerPage": len(page), "Resources": page}, nil
}

// project applies the parameters attributes and excludedAttributes.
func (r *request) project(o object) object {
	for parameter, keep := range map[string]bool{"attributes": true, "excludedAttributes": false} {
		if names := r.query.Get(parameter); names != "" {
			var paths [][]string
			for name := range strings.SplitSeq(names, ",") {
				paths = append(paths, splitPath(strings.TrimSpace(name)))
			}
			always := object{"id": o["id"], "schemas": o["schemas"]}
			prune(o, paths, keep)
			maps.Copy(o, always)
		}
	}
	return o
}

// prune removes the attributes at some paths, or with keep all others.
func prune(o object, paths [][]string, keep bool) {
	for name, value := range o {
		var below [][]string
		for _, path := range paths {
			if strings.EqualFold(path[0], name) {
				below = append(below, path[1:])
			}
		}
		if whole := slices.ContainsFunc(below, func(p []string) bool { return len(p) == 0 }); below != nil && !whole {
			for _, element := range elements(value) {
				prune(asObject(element), below, keep)
			}
		} else if whole != keep {
			delete(o, name)
		}
	}
}
