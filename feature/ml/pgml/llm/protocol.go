package llm

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"datapunk/feature/internal/outbox"
	"datapunk/internal/pgerr"
)

// endpoint is a path of OpenAI's API.
type endpoint string

const (
	embeddings  endpoint = "embeddings"
	completions endpoint = "chat/completions"
)

// Estimates for reservations.
const (
	bytesPerToken       = 4
	tokensPerCompletion = 256
)

// kwargs are the caller's additions to a request.
type kwargs struct {
	Prefix              string `json:"prompt"`
	System              string `json:"system"`
	MaxTokens           uint32 `json:"max_tokens"`
	MaxCompletionTokens uint32 `json:"max_completion_tokens"`

	forwarded map[string]json.RawMessage
}

func parseKwargs(text string) (k kwargs, _ error) {
	if json.Unmarshal([]byte(text), &k.forwarded) != nil || json.Unmarshal([]byte(text), &k) != nil {
		return k, pgerr.New(pgerr.InvalidParameterValue, "kwargs must be a JSON object, with strings for prompt and system, and a count for max_tokens")
	}
	for name := range k.forwarded {
		for _, reserved := range []string{"model", "input", "messages", "stream", "n", "encoding_format"} {
			if strings.EqualFold(name, reserved) { // some servers ignore case
				return k, pgerr.Newf(pgerr.FeatureNotSupported, "%q is not supported in kwargs", name)
			}
		}
	}
	return k, nil
}

// encode returns the body of a request and an estimate of its tokens.
func (e endpoint) encode(model string, k kwargs, texts []string) (body []byte, tokens int64) {
	fields := map[string]any{"model": model}
	for name, value := range k.forwarded {
		fields[name] = value
	}
	delete(fields, "prompt")
	inputs := make([]string, len(texts))
	for i, text := range texts {
		inputs[i] = k.Prefix + text
	}
	if e == embeddings {
		fields["input"] = inputs
	} else {
		delete(fields, "system")
		messages := []map[string]string{{"role": "system", "content": k.System}, {"role": "user", "content": inputs[0]}}
		if k.System == "" {
			messages = messages[1:]
		}
		fields["messages"] = messages
		tokens = int64(cmp.Or(k.MaxCompletionTokens, k.MaxTokens, tokensPerCompletion))
	}
	body, _ = json.Marshal(fields) // strings and valid JSON cannot fail
	return body, tokens + int64(len(body)/bytesPerToken)
}

type response struct {
	Data []struct {
		Index     int
		Embedding []json.Number
	}
	Choices []struct{ Message struct{ Content *string } }
	Usage   struct {
		Tokens uint32 `json:"total_tokens"`
	}
}

// decode returns the n answers in a response, and its tokens or 0.
func (e endpoint) decode(body []byte, n int) (answers []string, tokens int64, err error) {
	var r response
	switch {
	case json.Unmarshal(body, &r) != nil:
		err = errors.New("it is not the expected JSON")
	case e == embeddings:
		answers, err = r.embeddings(n)
	case len(r.Choices) == 0 || r.Choices[0].Message.Content == nil:
		err = errors.New("it has no message text")
	default:
		answers = []string{outbox.ValidText(*r.Choices[0].Message.Content)}
	}
	return answers, int64(r.Usage.Tokens), err
}

// embeddings returns array literals in the order of the inputs.
func (r *response) embeddings(n int) ([]string, error) {
	if len(r.Data) != n {
		return nil, fmt.Errorf("it has %d embeddings for %d texts", len(r.Data), n)
	}
	answers := make([]string, n)
	for _, d := range r.Data {
		if d.Index < 0 || d.Index >= n || answers[d.Index] != "" || len(d.Embedding) == 0 {
			return nil, errors.New("an embedding is empty or has a wrong index")
		}
		var text []byte
		for _, number := range d.Embedding {
			x, err := strconv.ParseFloat(string(number), 32)
			if err != nil {
				return nil, errors.New("an embedding has a value that is not a real")
			}
			text = strconv.AppendFloat(append(text, ','), x, 'g', -1, 32)
		}
		answers[d.Index] = "{" + string(text[1:]) + "}"
	}
	return answers, nil
}
