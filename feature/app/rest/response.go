package rest

import (
	"net/http"
	"strconv"

	"datapunk/feature/app/api"
)

const sizeSetting = "datapunk.rest_max_response_mb"

// maxResponse bounds the body of a response, also that of a batch.
func maxResponse(r *api.Request) int {
	megabytes, _ := strconv.Atoi(r.Host.Setting(sizeSetting)) // the server has validated it
	return megabytes << 20
}

func responseTooLarge() error {
	return api.Errorf(http.StatusRequestEntityTooLarge, "54000", "the response exceeds %s", sizeSetting).WithHint("Read it in pages, or select fewer columns.")
}

type response struct {
	status int
	header http.Header
	body   []byte
}

func (r *response) setBody(contentType string, body []byte) {
	r.header.Set("Content-Type", contentType)
	r.body = body
}
