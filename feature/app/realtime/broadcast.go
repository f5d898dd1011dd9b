package realtime

import (
	"encoding/json"
	"errors"
	"net/http"
	"strings"

	"datapunk/feature/app/api"
	"datapunk/internal/pgerr"
)

// addressed is a message with the kind of its topic.
type addressed struct {
	*message
	private bool
}

// serveBroadcast sends all messages of an HTTP request, or none. path is empty for a list, or /TOPIC/events/EVENT for one.
func (h *hub) serveBroadcast(w http.ResponseWriter, r *api.Request, path string) error {
	body, err := r.Memory.ReadAll(http.MaxBytesReader(w, r.HTTP.Body, maxMessage))
	if err != nil {
		return err
	}
	var messages []addressed
	private := r.HTTP.URL.Query().Get("private") == "true"
	switch topic, event, single := strings.Cut(path, "/events/"); {
	case single && strings.HasPrefix(topic, "/"):
		messages = []addressed{{private: private}}
		messages[0].message, err = newBroadcast(topicPrefix+topic[1:], event, body, r.HTTP.Header.Get("Content-Type") != "application/octet-stream")
	case path == "":
		messages, err = decodeBroadcasts(body, private)
	default:
		err = errMalformed
	}
	if errors.Is(err, errMalformed) {
		return pgerr.New(pgerr.InvalidParameterValue, "a broadcast needs a topic, an event and a payload")
	} else if err != nil {
		return err
	}
	if err := h.authorizeSender(r, messages); err != nil {
		return err
	}
	for _, m := range messages {
		h.broadcast(topicKey{r.Catalog.Database(), m.Topic, m.private}, m.message, nil)
	}
	w.WriteHeader(http.StatusAccepted)
	return nil
}

func decodeBroadcasts(body []byte, private bool) (messages []addressed, err error) {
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
		m, err := newBroadcast(topicPrefix+entry.Topic, entry.Event, entry.Payload, true)
		if err != nil {
			return nil, err
		}
		messages = append(messages, addressed{m, private || entry.Private})
	}
	return messages, nil
}
