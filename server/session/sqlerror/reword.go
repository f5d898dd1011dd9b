package sqlerror

import (
	_ "embed"
	"regexp"
	"slices"
	"strconv"
	"sync"

	"datapunk/internal/compat"
	"datapunk/internal/pgerr"
	"datapunk/types"
)

//go:embed messages.tsv
var table string

// rule is a row of the table.
type rule struct {
	change          compat.Change
	pattern         *regexp.Regexp
	code            pgerr.Code
	message, detail string
}

// rules are indexed by the SQLSTATE that they apply to.
var rules = sync.OnceValue(func() map[pgerr.Code][]rule {
	byCode := map[pgerr.Code][]rule{}
	for _, f := range types.Facts(table) {
		since, _ := strconv.Atoi(f[0])
		r := rule{change: compat.Change{Since: since}, pattern: regexp.MustCompile("(?s)^" + f[2] + "$"), code: pgerr.Code(f[3]), message: f[4]}
		if len(f) > 5 {
			r.detail = f[5]
		}
		byCode[pgerr.Code(f[1])] = append(byCode[pgerr.Code(f[1])], r)
	}
	return byCode
})

//go:embed fields.tsv
var fieldTable string

// fieldRule replaces a phrase in the secondary fields of any message.
type fieldRule struct {
	change  compat.Change
	pattern *regexp.Regexp
	phrase  string
}

var fieldRules = sync.OnceValue(func() (list []fieldRule) {
	for _, f := range types.Facts(fieldTable) {
		since, _ := strconv.Atoi(f[0])
		list = append(list, fieldRule{compat.Change{Since: since}, regexp.MustCompile(f[1]), f[2]})
	}
	return list
})

// rewordFields is At for the detail, the hint and the context.
func rewordFields(level compat.Level, e *pgerr.Error) *pgerr.Error {
	for _, r := range fieldRules() {
		if r.change.In(level) && slices.ContainsFunc([]string{e.Detail, e.Hint, e.Where}, r.pattern.MatchString) {
			worded := *e
			for _, field := range []*string{&worded.Detail, &worded.Hint, &worded.Where} {
				*field = r.pattern.ReplaceAllString(*field, r.phrase)
			}
			e = &worded
		}
	}
	return e
}

// Reword returns e as a level words it. It does not modify e.
func Reword(level compat.Level, e *pgerr.Error) *pgerr.Error {
	if level == compat.PG15 {
		return e
	}
	e = rewordFields(level, e)
	for _, r := range rules()[e.Code] {
		if !r.change.In(level) || !r.pattern.MatchString(e.Message) {
			continue
		}
		if e.Code == pgerr.WrongObjectType && e.Hint != "" { // "Use ALTER TYPE instead": such errors kept their wording
			break
		}
		worded := *e
		worded.Code, worded.Message = r.code, r.pattern.ReplaceAllString(e.Message, r.message)
		if r.detail != "" {
			worded.Detail = r.pattern.ReplaceAllString(e.Message, r.detail)
		}
		return &worded
	}
	return e
}
