package realtime

import (
	"encoding/json"
	"errors"
	"net/http"
	"strings"

	"datapunk/feature/app/api"
	"datapunk/internal/pgerr"
)

// serveBroadcast sends the messages of an HTTP request. path is empty for a list, or /TOPIC/events/EVENT for one.
func (h *hub) serveBroadcast(w http.ResponseWriter, r *api.Request, path string) error {
	body, err := r.Memory.ReadAll(http.MaxBytesReader(w, r.HTTP.Body, maxMessage))
	if err != nil {
		return err
	}
	messages := make([]*message, 1)
	switch topic, event, single := strings.Cut(path, "/events/"); {
	case r.HTTP.URL.Query().Get("private") == "true":
		err = errPrivate()
	case single && strings.HasPrefix(topic, "/"):
		messages[0], err = newBroadcast(topicPrefix+topic[1:], event, body, r.HTTP.Header.Get("Content-Type") != "application/octet-stream")
	case path == "":
		messages, err = decodeBroadcasts(body)
	default:
		err = errMalformed
	}
	if errors.Is(err, errMalformed) {
		return pgerr.New(pgerr.InvalidParameterValue, "a broadcast needs a topic, an event and a payload")
	} else if err != nil {
		return err
	}
	for _, m := range messages {
		h.broadcast(r.Catalog.Database(), m, nil)
	}
	w.WriteHeader(http.StatusAccepted)
	return nil
}

func decodeBroadcasts(body []byte) (messages []*message, err error) {
	var list struct {
		Messages []struct {
			Topic, Event string
			Payload      json.RawMessage
			Private      bool
		}
	}
	if json.Unmarshal(body, &list) != nil || list.Messages == nil {
		return nil, errMalformed
	}
	for _, entry := range list.Messages {
		if entry.Private {
			return nil, errPrivate()
		}
		m, err := newBroadcast(topicPrefix+entry.Topic, entry.Event, entry.Payload, true)
		if err != nil {
			return nil, err
		}
		messages = append(messages, m)
	}
	return messages, nil
}
