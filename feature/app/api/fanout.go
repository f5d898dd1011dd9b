package api

import (
	"context"
	"net/http"
	"strconv"
	"time"
)

const defaultFanOut = "2000" // ms

// FanOut describes a path of nested resources. Going down to-many relationships reaches each row once. A step to a row that others share,
// such as a parent, repeats everything below it, so that each further to-many step multiplies the result however small the tables are.
type FanOut struct {
	// Factors counts the steps that multiply.
	Factors int
	shared  bool
}

// Step returns the path with one more relationship. shared tells that several rows can lead to the same target.
func (f FanOut) Step(toMany, shared bool) FanOut {
	if toMany && f.shared {
		f.Factors, f.shared = f.Factors+1, false
	}
	f.shared = f.shared || shared
	return f
}

// LimitFanOut calls cancel when the request has spent datapunk.api_fanout_timeout between LimitFanOut and stop. The steps of a batch
// share that time.
func (r *Request) LimitFanOut(cancel context.CancelCauseFunc) (stop func()) {
	ms, _ := strconv.Atoi(r.Host.Setting(fanOutSetting)) // the server has validated it
	if ms == 0 {
		return func() {}
	}
	began := r.Host.Now()
	timer := time.AfterFunc(time.Duration(ms)*time.Millisecond-*r.fanOutTime, func() {
		cancel(Errorf(http.StatusBadRequest, "54001", "the request is too complex: it exceeded %s", fanOutSetting).WithHint("Nest fewer resources, or limit their rows."))
	})
	return func() {
		timer.Stop()
		*r.fanOutTime += r.Host.Now().Sub(began)
	}
}
