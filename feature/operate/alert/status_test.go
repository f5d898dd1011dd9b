package alert

import (
	"testing"
	"time"
)

func TestHistoryIsCapped(t *testing.T) {
	var s status
	for i := range int64(maxEvents) {
		s.observe([]byte("[]"), time.Unix(2*i, 0), 0)
		s.observe(nil, time.Unix(2*i+1, 0), 0)
	}
	if queue := s.undelivered(); len(queue) != maxEvents || queue[0].Number != maxEvents+1 || queue[maxEvents-1].State != resolved {
		t.Errorf("the queue is %v", queue)
	}
}
