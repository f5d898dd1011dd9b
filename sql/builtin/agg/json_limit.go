package agg

import (
	"context"

	"datapunk/internal/pgerr"
)

type jsonLimitKey struct{}

type jsonLimit struct {
	bytes    int
	exceeded func()
}

// WithJSONLimit returns a context in which an ungrouped json_agg calls exceeded and fails once it has more than a
// number of bytes. Results of up to 1 MB always pass.
func WithJSONLimit(ctx context.Context, bytes int, exceeded func()) context.Context {
	return context.WithValue(ctx, jsonLimitKey{}, jsonLimit{bytes, exceeded})
}

func (a *jsonList) checkLimit() error {
	if len(a.text) != 1 || len(a.text[0]) <= 1<<20 || a.call.Env == nil || a.call.Env.Context == nil {
		return nil
	}
	limit, ok := a.call.Env.Context.Value(jsonLimitKey{}).(jsonLimit)
	if !ok || len(a.text[0]) <= limit.bytes {
		return nil
	}
	limit.exceeded()
	return pgerr.Newf(pgerr.ProgramLimitExceeded, "the result of json_agg exceeds %d bytes", limit.bytes)
}
