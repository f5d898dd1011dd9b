package registry

import (
	"cmp"
	"context"

	"datapunk/ext"
	"datapunk/feature/ml/pgml/model"
	"datapunk/internal/pgerr"
	"datapunk/types"
)

// Resolved is a model with which the current role may predict.
type Resolved struct {
	Project *Project
	ModelID int64
	Model   *model.Model
}

// Resolve finds a model by its ID (an int64), or the deployed one by its project's name (a string). The answer is kept for the
// client's statement, unless that changes a project or rolls back.
func Resolve(s ext.Session, reference any) (*Resolved, error) {
	r, key := resolutionsOf(s), resolutionKey{s.User().OID, reference}
	if now := s.Env().Clock.Statement(); now != r.statement || len(r.found) > maxCached {
		r.forget()
		r.statement = now
	}
	if found := r.found[key]; found != nil {
		return found, nil
	}
	p, id, err := locate(s, reference)
	if err != nil {
		return nil, err
	}
	m, err := p.Load(s, id)
	if err != nil {
		return nil, err
	}
	r.found[key] = &Resolved{p, id, m}
	return r.found[key], nil
}

func locate(s ext.Session, reference any) (*Project, int64, error) {
	if id, ok := reference.(int64); ok {
		p, err := OfModel(s, id, Predict)
		return p, id, err
	}
	p, err := Find(s, reference.(string), Predict)
	if err != nil {
		return nil, 0, err
	}
	id, err := p.Deployed(s)
	if id == 0 {
		err = cmp.Or[error](err, pgerr.Newf(pgerr.UndefinedObject, "project %q has no deployed model", p.Name).WithHint("Call pgml.deploy."))
	}
	return p, id, err
}

type resolutionKey struct {
	role      types.OID
	reference any
}

// resolutions is the ext.Participant that keeps the answers of Resolve.
type resolutions struct {
	statement int64 // its start time
	found     map[resolutionKey]*Resolved
}

func resolutionsOf(s ext.Session) *resolutions {
	return s.State("pgml.resolutions", func() ext.SessionState { return &resolutions{found: map[resolutionKey]*Resolved{}} }).(*resolutions)
}

func (r *resolutions) forget()                         { clear(r.found) }
func (r *resolutions) RollbackTo(context.Context, int) { r.forget() }
func (r *resolutions) End(context.Context)             { r.forget() }
func (*resolutions) PreCommit(context.Context) error   { return nil }
func (*resolutions) PrePrepare() error                 { return nil }
func (*resolutions) Release(context.Context, int)      {}
func (*resolutions) Shareable()                        {}
func (*resolutions) Close()                            {}
